// One stream of batches: commands in, results out. Each result has the ID of its command. Results
// come in any order.
//
// Results that arrive while a message is being sent are collected for the next message. So a
// message has many results under load and one result otherwise, and no result waits for a batch to
// fill.
//
// Invariants: the stream is read only while fewer than `commands_max` commands are unanswered.
// Unread results take at most `answer_bytes_max` bytes, not counting results of writes. Above this
// limit, or if all clients together leave too many bytes unread, refusals replace the results of
// reads.
//
// Thread-safety: steps run on the loop's thread. Results may come on any thread.
#pragma once

#include "engine/base/mutex.h"
#include "lib/net/grpc/completion_loop.h"
#include "raftstore/rpc/kv_core.h"

#include <atomic>
#include <cstdint>
#include <deque>
#include <grpcpp/alarm.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/byte_buffer.h>
#include <memory>
#include <optional>

namespace nokv::rpc {

class KvStream final : public std::enable_shared_from_this<KvStream> {
 public:
  KvStream(std::shared_ptr<KvCore> core, std::shared_ptr<net::CompletionLoop> loop)
      : core_(std::move(core)), loop_(std::move(loop)), stream_(&context_) {}

  ~KvStream();

  // Accepts the next stream and all later ones.
  static void AcceptNext(const std::shared_ptr<KvCore>& core,
                         const std::shared_ptr<net::CompletionLoop>& loop);

 private:
  struct Result {
    kv::v1::CommandResult result;
    size_t size_bytes = 0;
  };

  void OnAccepted(bool ok);
  void OnAdmitted(absl::StatusOr<net::Pass> pass);
  void OnRead(bool ok);
  void OnWoken(bool ok);
  void OnWritten(bool ok);

  void OnFinished(bool) {}

  void OnEnded(bool) {}

  void Read();
  void RunBatch();
  absl::Status TakeBatch();
  void Run(kv::v1::Command command);
  void Answer(uint64_t id, kv::v1::CommandResult answer);
  bool Keep(Result result);
  void Write();
  kv::v1::KvBatchResponse TakeResultsLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void End(const absl::Status& why);
  void EndIdle();
  void Finish();

  const std::shared_ptr<KvCore> core_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer> stream_;
  grpc::Alarm alarm_;

  // Used on the loop's thread only.
  grpc::ByteBuffer received_;
  // The memory of `received_`, if that is large. Its commands share the claim until they end.
  std::shared_ptr<net::Claim> claim_;
  uint64_t waiting_bytes_ = 0;  // Counted in `waiting_batches`.
  net::Pass pass_;
  // Why the caller is no longer admitted. The stream ends with this when all results are sent.
  absl::Status refusal_;
  std::optional<StreamLimit::Place> place_;
  bool is_read_over_ = false;  // No more messages are read.
  bool is_paused_ = false;     // Not reading: too many commands are unanswered.
  bool is_finishing_ = false;
  size_t unanswered_ = 0;  // Commands whose results are not sent yet.
  size_t writing_ = 0;     // Results in the message being sent; 0 if there is none.
  uint64_t writing_bytes_ = 0;
  uint64_t delivery_ = 0;  // ID of the message being sent in `deliveries`.
  absl::Status why_;

  // Calls of KvChanges that the handler has. It limits them, and they don't pause the stream.
  std::atomic<size_t> watching_ = 0;

  Mutex mutex_;
  std::deque<Result> results_ ABSL_GUARDED_BY(mutex_);
  uint64_t result_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_awake_ ABSL_GUARDED_BY(mutex_) = false;  // The loop's thread will send the results.
  bool is_over_ ABSL_GUARDED_BY(mutex_) = false;   // The stream has ended: results are dropped.

  net::Step<KvStream> accept_{&KvStream::OnAccepted};
  net::Step<KvStream> read_{&KvStream::OnRead};
  net::Step<KvStream> wake_{&KvStream::OnWoken};
  net::Step<KvStream> write_{&KvStream::OnWritten};
  net::Step<KvStream> finish_{&KvStream::OnFinished};
  net::Step<KvStream> end_{&KvStream::OnEnded};  // Keeps a stream alive while its batch waits.
};

}  // namespace nokv::rpc
