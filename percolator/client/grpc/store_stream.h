// One stream of batches to one store, from the attempt to connect until the stream ends.
// GrpcKvNetwork then creates a new StoreStream.
//
//   Add() ─► waiting ─► sent, after the previous message ─► in flight ─► answered or timed out
//
// Invariants: every call that was added gets one answer: its result, a timeout, or the failure of
// the stream. Only Forget() drops calls without an answer. Add() never runs `done` itself, and adds
// nothing after the stream has ended.
//
// Thread-safety: safe. Steps run on the loop's thread.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/dialer.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "percolator/client/grpc/store_refusals.h"
#include "proto/kv.grpc.pb.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

namespace nokv::client {

// The protocol's limits for one message.
inline constexpr size_t kBatchCommandsMax = 256;
inline constexpr size_t kBatchBytesMax = 8 << 20;

class StoreStream final : public std::enable_shared_from_this<StoreStream> {
 public:
  struct Dependencies {
    std::shared_ptr<net::CompletionLoop> loop;
    Executor& executor;
    Clock& clock;
    StoreRefusals& refusals;
  };

  StoreStream(const std::string& address, const GrpcKvOptions& options,
              const Dependencies& dependencies);

  // If there is no connection after `wait`, calls fail as not sent while the attempt goes on.
  void Start(absl::Duration wait);

  // Returns false if the stream has ended, and leaves `command` and `done` unchanged. If there is
  // no room or the command is too large, returns true, and `done` gets the failure.
  bool Add(kv::v1::Command& command, absl::Duration timeout, KvNetwork::Done& done);

  // Fails the calls that have timed out. Call this on the loop's thread, while calls wait and once
  // more after their last answer.
  void Tick();

  // Ends the stream and drops its calls without an answer.
  void Forget();

  // Whether calls wait for a reply.
  bool is_busy();

  // Whether, when and why this stream has ended.
  struct Ended {
    bool is_ended = false;
    bool has_served = false;  // The stream has received at least one reply.
    uint64_t at_nanos = 0;
    absl::Status why = {};
  };

  Ended ended();

 private:
  struct Call {
    KvNetwork::Done done;
    uint64_t until_nanos = 0;
  };

  struct Waiting {
    kv::v1::Command command;
    size_t size_bytes = 0;
  };

  using Answers = std::vector<std::pair<KvNetwork::Done, absl::StatusOr<kv::v1::CommandResult>>>;

  void OnDialed(const net::Connected& channel);
  void OnStarted(bool ok);
  void OnWoken(bool ok);
  void OnWritten(bool ok);
  void OnRead(bool ok);
  void OnFinished(bool ok);

  void Read();
  void Write();
  void Finish();
  kv::v1::KvBatchRequest TakeBatchLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsWaitingLocked(uint64_t id) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Answers FailAllLocked(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Deliver(Answers answers);

  const std::string address_;
  const GrpcKvOptions options_;
  const Dependencies dependencies_;

  net::Dialer dialer_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<kv::v1::KvBatchRequest, kv::v1::KvBatchResponse>>
      stream_;
  grpc::Alarm alarm_;

  // These four members are only used on the completion loop's thread. `is_writing_` starts as
  // true, because nothing can be written until the stream has started.
  bool is_writing_ = true;
  bool may_read_ = false;  // The stream has started, and has neither a read pending nor ended.
  kv::v1::KvBatchResponse received_;
  grpc::Status status_;

  Mutex mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::unordered_map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mutex_);
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  uint64_t waiting_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_awake_ ABSL_GUARDED_BY(mutex_) = true;  // The loop's thread is going to check `waiting_`.
  bool is_started_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t wait_until_nanos_ ABSL_GUARDED_BY(mutex_) = 0;  // For the start.
  Ended ended_ ABSL_GUARDED_BY(mutex_);

  net::Step<StoreStream> start_{&StoreStream::OnStarted};
  net::Step<StoreStream> wake_{&StoreStream::OnWoken};
  net::Step<StoreStream> write_{&StoreStream::OnWritten};
  net::Step<StoreStream> read_{&StoreStream::OnRead};
  net::Step<StoreStream> finish_{&StoreStream::OnFinished};
};

}  // namespace nokv::client
