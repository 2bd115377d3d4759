#include "pd/rpc/server.h"

#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/health.h"
#include "lib/net/grpc/port.h"
#include "pd/rpc/core.h"
#include "pd/rpc/unknown_calls.h"

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

class GrpcServer final : public Server {
 public:
  GrpcServer(const ServerOptions& options, Member& member, std::shared_ptr<net::Poller> poller)
      : poller_(std::move(poller)),
        core_(new Core{.member = member,
                       .limits = options.limits,
                       .authorizer = net::Authorizer(options.guard)}),
        group_(new GroupCore{.member = member,
                             .limits = options.limits,
                             .authorizer = net::Authorizer(options.guard)}) {}

  ~GrpcServer() override {
    if (server_ == nullptr) return;
    Drain(absl::ZeroDuration());
    if (core_->loop != nullptr) core_->loop->Stop();
  }

  absl::Status Listen(const ServerOptions& options) {
    net::HostedService* const hosted = options.hosted;
    const std::unique_ptr<grpc::ServerBuilder> builder = poller_->TakeBuilder();
    ASSIGN_OR_RETURN(port_, net::Port::Open(*builder, options.address, {}, options.guard));
    builder->RegisterService(&core_->calls);
    builder->RegisterService(&group_->calls);
    builder->RegisterAsyncGenericService(&core_->unknown_calls);
    builder->RegisterService(&health_.service());
    if (hosted != nullptr) builder->RegisterService(&hosted->service());
    server_ = builder->BuildAndStart();
    if (server_ == nullptr || port_->number() == 0) {
      return AlreadyExistsError(
          "cannot listen on {}: another program uses it, or the address does not belong to this "
          "machine",
          options.address);
    }
    core_->queue = poller_->server_queue();
    core_->loop = std::make_shared<net::CompletionLoop>(poller_);
    group_->loop = core_->loop;
    AcceptEverything(core_);
    AcceptEverything(group_);
    AcceptUnknownCalls(core_);
    if (hosted != nullptr) hosted->Start({core_->loop});
    health_.Start(core_->loop, core_->queue);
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
  // Owns the completion queue, which must outlive the server.
  const std::shared_ptr<net::Poller> poller_;
  const std::shared_ptr<Core> core_;
  const std::shared_ptr<GroupCore> group_;
  net::Health health_{std::vector<std::string>{"nokv.pd.v1.Pd", "nokv.pd.v1.PdGroup"},
                      core_->limits.requests};
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<net::Port> port_;
};

}  // namespace

absl::Status Readmit(Member& member, net::Pass& pass) {
  const absl::Status knows = member.CheckKnowsUsers();
  if (knows.ok()) return pass.Renew();
  // No change of the users takes anything from a node, so old users are good enough for it.
  const bool is_node =
      member.user_directory().Current() != nullptr && pass.Renew().ok() && pass.caller().is_node();
  return is_node ? absl::OkStatus() : knows;
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options, Member& member,
                                                      std::shared_ptr<net::Poller> poller) {
  auto server = std::make_unique<GrpcServer>(options, member, std::move(poller));
  RETURN_IF_ERROR(server->Listen(options));
  return server;
}

}  // namespace nokv::pd
