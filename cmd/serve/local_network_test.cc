#include "cmd/serve/local_network.h"

#include <catch2/catch.hpp>

#include <utility>
#include <vector>

namespace nokv::serve {
namespace {

struct LocalBench : client::KvNetwork, rpc::KvHandler {
  LocalBench() { network->SetHandler(this); }

  void Call(const std::string&, kv::v1::Command, absl::Duration, Done) override { ++remote; }

  void Submit(kv::v1::Command, rpc::KvDone done) override { local.push_back(std::move(done)); }

  void Get(const std::string& address, size_t key_bytes = 1) {
    kv::v1::Command command;
    command.mutable_get()->set_key(std::string(key_bytes, 'k'));
    network->Call(address, command, absl::Seconds(1),
                  [this](const auto& answer) { answers.push_back(answer.status()); });
  }

  int remote = 0;
  std::vector<rpc::KvDone> local;
  std::vector<absl::Status> answers;
  ManualClock clock;
  ManualExecutor executor;
  std::unique_ptr<LocalNetwork> network =
      std::make_unique<LocalNetwork>("own:1", *this, executor, clock);
};

TEST_CASE_METHOD(LocalBench, "only small commands for the own store skip gRPC", "[serve][local]") {
  Get("own:1");
  Get("other:1");
  Get("own:1", 1 << 20);
  network->SetHandler(nullptr);
  Get("own:1");
  CHECK(remote == 3);
  REQUIRE(local.size() == 1);
  local[0](kv::v1::CommandResult());
  CHECK(answers.empty());
  executor.RunUntilIdle();
  CHECK(answers.at(0).ok());
}

TEST_CASE_METHOD(LocalBench, "a local call that fails may have happened", "[serve][local]") {
  for (int i = 0; i < 3; ++i) Get("own:1");
  kv::v1::CommandResult unknown;
  unknown.mutable_unknown();
  local[0](unknown);
  local[1](InvalidArgumentError("any error"));
  clock.Advance(absl::Seconds(1));
  network->Tick();
  local[2](kv::v1::CommandResult());
  executor.RunUntilIdle();
  REQUIRE(answers.size() == 3);
  CHECK(absl::IsUnavailable(answers[0]));
  CHECK(absl::IsUnavailable(answers[1]));
  CHECK(absl::IsDeadlineExceeded(answers[2]));
  for (const absl::Status& answer : answers) CHECK_FALSE(client::WasNotSent(answer));
}

TEST_CASE_METHOD(LocalBench, "the store may answer after its client is gone", "[serve][local]") {
  Get("own:1");
  network.reset();
  local[0](kv::v1::CommandResult());
  CHECK_FALSE(executor.RunOne());
}

}  // namespace
}  // namespace nokv::serve
