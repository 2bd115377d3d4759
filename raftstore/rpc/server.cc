#include "raftstore/rpc/server.h"

#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/health.h"
#include "lib/net/grpc/port.h"
#include "raftstore/rpc/frame_buffer.h"
#include "raftstore/rpc/kv_service.h"
#include "raftstore/rpc/raft_service.h"

#include <algorithm>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <utility>

namespace nokv::rpc {
namespace {

class GrpcServer final : public Server {
 public:
  GrpcServer(const ServerOptions& options, const ServerDependencies& dependencies,
             std::shared_ptr<net::Poller> poller)
      : poller_(std::move(poller)),
        kv_(dependencies.handler, dependencies.clock, options.kv,
            net::Authorizer(dependencies.guard)),
        raft_(dependencies.acceptor, net::Authorizer(dependencies.guard)),
        others_(dependencies.services),
        health_(NamesOf(dependencies.services), options.kv.requests) {}

  ~GrpcServer() override {
    if (server_ == nullptr) return;
    Drain(absl::ZeroDuration());
    for (const auto& loop : worker_loops_) loop->Stop();
    if (loop_ != nullptr) loop_->Stop();
  }

  absl::Status Listen(const ServerOptions& options, const users::Guard* guard) {
    const std::unique_ptr<grpc::ServerBuilder> builder = poller_->TakeBuilder();
    // gRPC has one limit for all services, so use the largest. A service with a lower limit checks
    // its messages itself.
    size_t message_bytes_max = kMessageBytesMax;
    for (const net::HostedService* const other : others_) {
      message_bytes_max = std::max(message_bytes_max, other->message_bytes_max());
    }
    ASSIGN_OR_RETURN(port_,
                     net::Port::Open(*builder, options.address,
                                     {.message_bytes_max = static_cast<int>(message_bytes_max),
                                      .memory_bytes = options.receive_bytes_max,
                                      .window_bytes = options.window_bytes},
                                     guard));
    builder->RegisterService(&kv_.service());
    builder->RegisterService(&raft_.service());
    builder->RegisterService(&health_.service());
    for (net::HostedService* const other : others_) builder->RegisterService(&other->service());
    server_ = builder->BuildAndStart();
    if (server_ == nullptr || port_->number() == 0) {
      return AlreadyExistsError(
          "cannot listen on {}: another program uses it, or the address does not belong to this "
          "machine",
          options.address);
    }
    grpc::ServerCompletionQueue* const queue = poller_->server_queue();
    loop_ = std::make_shared<net::CompletionLoop>(poller_);
    for (const auto& worker : poller_->workers()) {
      worker_loops_.push_back(std::make_shared<net::CompletionLoop>(worker, worker_loops_.size()));
    }
    const net::Loops loops = worker_loops_.empty() ? net::Loops{loop_} : worker_loops_;
    kv_.Start(loops);
    raft_.Start(loop_, queue);
    health_.Start(loop_, queue);
    for (net::HostedService* const other : others_) other->Start(loops);
    port_->Start();
    return absl::OkStatus();
  }

  uint16_t port() const override { return port_->number(); }

  void SetServing(bool is_serving) override { health_.Set(is_serving); }

  void Drain(absl::Duration time) override {
    health_.Close();
    port_->Close();
    server_->Shutdown(gpr_time_from_micros(absl::ToInt64Microseconds(time), GPR_TIMESPAN));
  }

 private:
  static std::vector<std::string> NamesOf(const std::vector<net::HostedService*>& others) {
    std::vector<std::string> names = {"nokv.kv.v1.Kv", "nokv.raft.v1.RaftTransport"};
    for (const net::HostedService* const other : others) names.push_back(other->name());
    return names;
  }

  const std::shared_ptr<net::Poller> poller_;  // Must outlive `server_`, which uses its queue.
  KvService kv_;
  RaftService raft_;
  const std::vector<net::HostedService*> others_;
  net::Health health_;
  std::shared_ptr<net::CompletionLoop> loop_;
  net::Loops worker_loops_;
  std::unique_ptr<net::Port> port_;
  std::unique_ptr<grpc::Server> server_;  // Destroyed before `loop_`, which serves it.
};

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options,
                                                      const ServerDependencies& dependencies,
                                                      std::shared_ptr<net::Poller> poller) {
  auto server = std::make_unique<GrpcServer>(options, dependencies, std::move(poller));
  RETURN_IF_ERROR(server->Listen(options, dependencies.guard));
  return server;
}

}  // namespace nokv::rpc
