// Tests the callers that a store's services admit. The guard has no certificates, so passwords
// travel in plain text here.
#include "lib/auth/authn/guard.h"
#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/copy_message.h"
#include "raftstore/rpc/copy_service.h"
#include "raftstore/rpc/test_world.h"

#include <catch2/catch.hpp>

#include <grpcpp/client_context.h>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::rpc {
namespace {

// Hashes wait until the test runs them.
class HeldHashes final : public Executor {
 public:
  void Submit(Priority, Task task) override {
    MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
  }

  bool HelpOnce() override {
    Task task;
    {
      MutexLock lock(mutex_);
      if (tasks_.empty()) return false;
      task = std::move(tasks_.back());
      tasks_.pop_back();
    }
    task();
    return true;
  }

 private:
  Mutex mutex_;
  std::vector<Task> tasks_ ABSL_GUARDED_BY(mutex_);
};

// The only user is the administrator "root", whose password "right" is hashed already.
struct GuardedWorld {
  explicit GuardedWorld(const KvLimits& limits = {}) {
    users::User root{.name = "root", .is_administrator = true};
    REQUIRE(users::AddPassword(root.passwords, "right").ok());
    verifier.Check(&root, "root", users::DigestOf("right"), "host:1", [](users::Verdict) {});
    hashes.HelpOnce();
    auto set = users::UserSet().With({.users = {root}, .is_checking = true}, 1);
    REQUIRE(set.ok());
    directory.Publish(std::make_shared<const users::UserSet>(*std::move(set)));
    auto started = Server::Start({.address = "127.0.0.1:0", .kv = limits},
                                 {.handler = echo,
                                  .clock = SystemClock(),
                                  .acceptor = std::make_shared<NobodyCalls>(),
                                  .services = {&copies},
                                  .guard = &guard},
                                 net::Poller::OfServer());
    REQUIRE(started.ok());
    server = *std::move(started);
    channel = net::NewChannel(fmt::format("127.0.0.1:{}", server->port()), {});
  }

  ~GuardedWorld() {
    verifier.Stop();
    while (hashes.HelpOnce()) continue;
  }

  static void Present(grpc::ClientContext& context, const std::string& password) {
    context.AddMetadata("authorization",
                        users::ToAuthorization({.name = "root", .password = password}));
  }

  HeldHashes hashes;
  users::Directory directory;
  users::PasswordVerifier verifier{hashes};
  users::AuditLog audit{SystemClock(), [](const std::string&) {}};
  users::Guard guard{
      .certificates = {}, .directory = directory, .verifier = verifier, .audit = audit};
  Echo echo;
  CopyService copies{
      7,
      [](const raft::v1::CopyRequest&, const CopyDone& done) { done(raft::v1::CopyResponse()); },
      SystemClock(),
      {},
      net::Authorizer(&guard)};
  std::unique_ptr<Server> server;
  std::shared_ptr<grpc::Channel> channel;
};

TEST_CASE("an administrator may compare replicas, but neither copy nor replicate",
          "[rpc][sockets]") {
  GuardedWorld world;
  for (const bool compares : {true, false}) {
    raft::v1::CopyRequest request;
    request.set_cluster_id(7);
    request.set_region_id(1);
    request.set_store_id(1);
    compares ? request.mutable_compare_replicas()->Clear() : request.mutable_open()->Clear();
    grpc::ClientContext context;
    world.Present(context, "right");
    raft::v1::CopyMessage response;
    const grpc::Status status = raft::v1::RegionCopies::NewStub(world.channel)
                                    ->Copy(&context, EncodeCopy(request, 0), &response);
    CHECK(status.error_code() == (compares ? grpc::OK : grpc::PERMISSION_DENIED));
  }
  grpc::ClientContext context;
  world.Present(context, "right");
  CHECK(raft::v1::RaftTransport::NewStub(world.channel)->Stream(&context)->Finish().error_code() ==
        grpc::PERMISSION_DENIED);
}

TEST_CASE("callers that are not admitted take no streams from others", "[rpc][sockets]") {
  GuardedWorld world({.streams_max = 1, .auth_slots_max = 1});
  const auto stub = kv::v1::Kv::NewStub(world.channel);
  grpc::ClientContext waiting;
  world.Present(waiting, "wrong");
  const auto waiting_stream = stub->KvBatch(&waiting);

  grpc::ClientContext nobody;
  CHECK(stub->KvBatch(&nobody)->Finish().error_code() == grpc::UNAUTHENTICATED);
  grpc::ClientContext one_more;
  world.Present(one_more, "also wrong");
  CHECK(stub->KvBatch(&one_more)->Finish().error_code() == grpc::UNAVAILABLE);

  grpc::ClientContext admitted;
  world.Present(admitted, "right");
  const auto stream = stub->KvBatch(&admitted);
  kv::v1::KvBatchRequest request;
  *request.add_commands() = Get(1, "a");
  kv::v1::KvBatchResponse response;
  REQUIRE((stream->Write(request) && stream->Read(&response)));
  CHECK(response.results(0).get().found().value() == "a");
}

TEST_CASE("waiting calls for changes don't pause a stream, and end with the permission",
          "[rpc][sockets]") {
  GuardedWorld world({.commands_max = 1});
  grpc::ClientContext context;
  world.Present(context, "right");
  const auto stream = kv::v1::Kv::NewStub(world.channel)->KvBatch(&context);
  kv::v1::KvBatchRequest request;
  request.add_commands()->mutable_changes();
  REQUIRE(stream->Write(request));
  *request.mutable_commands(0) = Get(1, "a");
  kv::v1::KvBatchResponse response;
  REQUIRE((stream->Write(request) && stream->Read(&response)));

  users::User other{.name = "other", .is_administrator = true};
  REQUIRE(users::AddPassword(other.passwords, "secret").ok());
  auto set = users::UserSet().With({.users = {other}, .is_checking = true}, 2);
  REQUIRE(set.ok());
  world.directory.Publish(std::make_shared<const users::UserSet>(*std::move(set)));
  world.echo.Release();
  REQUIRE(stream->Read(&response));
  CHECK((response.results(0).has_denied() || response.results(0).has_unknown()));
}

}  // namespace
}  // namespace nokv::rpc
