// Messages of a gRPC stream with nothing around them: raw bytes, and one thread with a completion
// queue on each side.
#include "benchmark/cluster/floor/probe.h"
#include "lib/net/grpc/channel.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

namespace nokv::bench {
namespace {

// Waits for `count` operations. Returns false if one of them has failed.
bool Await(grpc::CompletionQueue& queue, int count) {
  bool are_ok = true;
  for (int i = 0; i < count; ++i) {
    void* tag = nullptr;
    bool is_ok = false;
    if (!queue.Next(&tag, &is_ok) || !is_ok) are_ok = false;
  }
  return are_ok;
}

class GrpcProbe final : public Probe {
 public:
  GrpcProbe(int port, size_t message_bytes)
      : bytes_(std::string(message_bytes, 'x')),
        stub_(net::NewChannel(fmt::format("127.0.0.1:{}", port), {})),
        stream_(stub_.PrepareCall(&context_, "/floor/Echo", &queue_)) {}

  ~GrpcProbe() override {
    context_.TryCancel();
    queue_.Shutdown();
    Await(queue_, 1);  // No operation is pending, so this only sees the shutdown.
  }

  bool Start() {
    stream_->StartCall(this);
    return Await(queue_, 1);
  }

  absl::StatusOr<int> Step() override {
    grpc::ByteBuffer reply;
    stream_->Read(&reply, &reply);
    stream_->Write(grpc::ByteBuffer(&bytes_, 1), this);
    if (!Await(queue_, 2) || reply.Length() != bytes_.size()) {
      return absl::UnavailableError("the gRPC stream has ended");
    }
    return 2;
  }

 private:
  const grpc::Slice bytes_;
  grpc::GenericStub stub_;
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  const std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
};

}  // namespace

absl::Status ServeGrpcEcho(Announce announce) {
  grpc::AsyncGenericService service;
  grpc::ServerBuilder builder;
  int port = 0;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  net::SetLimits(builder, {});
  builder.RegisterAsyncGenericService(&service);
  const std::unique_ptr<grpc::ServerCompletionQueue> queue = builder.AddCompletionQueue();
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("gRPC can't listen on 127.0.0.1");
  announce(port);
  for (;;) {
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter stream(&context);
    service.RequestCall(&context, &stream, queue.get(), queue.get(), &context);
    if (!Await(*queue, 1)) return absl::UnavailableError("gRPC accepts no more streams");
    grpc::ByteBuffer message;
    stream.Read(&message, &message);
    for (int pending = 1; Await(*queue, pending); pending = 2) {
      stream.Write(message, &stream);
      message.Clear();
      stream.Read(&message, &message);
    }
  }
}

ProbeOr NewGrpcProbe(int port, size_t message_bytes) {
  auto probe = std::make_unique<GrpcProbe>(port, message_bytes);
  if (!probe->Start()) return UnavailableError("no gRPC stream to port {}", port);
  return probe;
}

}  // namespace nokv::bench
