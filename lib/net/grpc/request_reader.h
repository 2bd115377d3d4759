// Reads the only request of a call, when it is the call's turn.
//
// Thread-safety: Read() and its callback run on the thread of the call's loop.
#pragma once

#include "lib/net/grpc/request_queue.h"

#include <functional>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/async_stream.h>
#include <grpcpp/support/byte_buffer.h>
#include <memory>
#include <optional>

namespace nokv::net {

class RequestReader {
 public:
  template <typename Stream>
  RequestReader(const grpc::ServerContext& context, Stream& stream)
      : context_(context),
        read_from_stream_([this, &stream](void* tag) { stream.Read(&bytes_, tag); }) {}

  // `call` owns this object. A wait doesn't keep it alive, and `done` runs only while it lives.
  // Without a `queue` the request is read at once.
  void Read(const std::shared_ptr<void>& call, std::shared_ptr<CompletionLoop> loop,
            RequestQueue* queue, Claim::Done done);

  // Moves the request out. `Message` may be grpc::ByteBuffer.
  template <typename Message>
  absl::Status Parse(Message* message) {
    if (grpc::SerializationTraits<Message>::Deserialize(&bytes_, message).ok()) {
      bytes_.Release();  // Deserialize() has taken over the buffer.
      return absl::OkStatus();
    }
    return InternalError("the request can't be parsed");
  }

  // 0 without a queue.
  uint64_t connection() const { return connection_; }

  // Call this when the request is freed, or another claim covers it.
  void Release() { claim_.reset(); }

 private:
  void Enter();
  void OnTurn();
  void OnRead(bool ok);
  void End(const absl::Status& status);

  const grpc::ServerContext& context_;
  const std::function<void(void*)> read_from_stream_;
  std::weak_ptr<RequestReader> self_;
  std::shared_ptr<CompletionLoop> loop_;
  RequestQueue* queue_ = nullptr;
  Claim::Done done_;  // Null once it has run.
  uint64_t connection_ = 0;
  std::optional<Claim> claim_;
  grpc::ByteBuffer bytes_;
  Step<RequestReader> read_{&RequestReader::OnRead};
};

}  // namespace nokv::net
