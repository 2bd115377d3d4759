// A call of Multiplex: one stream that carries many small calls, and their replies in any order.
//
// The stream reads on while its calls run, because a call may wait for a later one, as for the end
// of a turn. It pauses only while its client doesn't take replies.
//
// Thread-safety: steps run on the completion loop's thread. Replies come from any thread.
#pragma once

#include "engine/base/mutex.h"
#include "percolator/service/core.h"
#include "percolator/service/operations.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace nokv::txn {

class MultiplexStream final : public std::enable_shared_from_this<MultiplexStream> {
 public:
  static constexpr size_t kCallsMax = 1024;  // Calls that run at a time, and calls in a message.
  static constexpr size_t kMessageBytesMax = 256 << 10;

  MultiplexStream(std::shared_ptr<Core> core, std::shared_ptr<net::CompletionLoop> loop)
      : core_(std::move(core)), loop_(std::move(loop)), client_(core_->ClientOf(*loop_)) {}

  ~MultiplexStream();

  // Accepts the next stream, and then the one after it.
  static void AcceptNext(const std::shared_ptr<Core>& core,
                         const std::shared_ptr<net::CompletionLoop>& loop);

 private:
  struct Reply {
    v1::Reply message;
    uint64_t size_bytes = 0;
  };

  void OnAccepted(bool ok);
  void OnAdmitted(absl::StatusOr<net::Pass> pass);
  void OnRead(bool ok);
  absl::Status RunMessage();
  void Run(v1::Call& call);
  template <typename Request, typename Response>
  void Start(std::string_view method, Operation<Request, Response>* run, const v1::Call& call,
             Request& request, Response* (v1::Reply::*field)());
  void Send(uint64_t id, v1::Reply reply);
  void OnWoken(bool ok);
  void Advance();
  void WriteReplies();
  void OnWritten(bool ok);

  void OnEnded(bool) { is_over_ = true; }

  const std::shared_ptr<Core> core_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  client::Client& client_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<v1::MultiplexResponse, grpc::ByteBuffer> stream_{&context_};
  net::Pass pass_;
  grpc::ByteBuffer received_;
  v1::MultiplexResponse next_;  // Collects the hints until a reply is ready.
  size_t unanswered_ = 0;       // Calls whose replies have not been passed to gRPC.
  uint64_t writing_bytes_ = 0;
  uint64_t delivery_ = 0;
  bool has_place_ = false;
  bool is_reading_ = false;
  bool is_writing_ = false;
  std::optional<absl::Status> end_;  // The stream ends with this after the last reply.

  std::atomic<size_t> running_ = 0;
  std::atomic<uint64_t> reply_bytes_ = 0;  // The size of `replies_`.
  std::atomic<bool> is_over_ = false;
  Mutex mutex_;
  std::deque<Reply> replies_ ABSL_GUARDED_BY(mutex_);
  bool is_wake_due_ ABSL_GUARDED_BY(mutex_) = false;

  net::Step<MultiplexStream> accept_{&MultiplexStream::OnAccepted};
  net::Step<MultiplexStream> read_{&MultiplexStream::OnRead};
  net::Step<MultiplexStream> wake_{&MultiplexStream::OnWoken};
  net::Step<MultiplexStream> write_{&MultiplexStream::OnWritten};
  net::Step<MultiplexStream> finish_{&MultiplexStream::OnEnded};
  net::Step<MultiplexStream> ended_{&MultiplexStream::OnEnded};
};

}  // namespace nokv::txn
