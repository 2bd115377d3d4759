// For tests: runs the service on a loopback port. Its client uses a TestWorld, which runs on its
// own thread.
//
// Thread-safety: the test's thread sets `world` up before the first call.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/poller.h"
#include "percolator/client/testing/test_world.h"
#include "percolator/service/transaction_service.h"
#include "proto/txn.grpc.pb.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <grpcpp/channel.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::txn {

// Runs a TestWorld on its own thread. Virtual time advances as fast as possible.
class WorldThread final : public client::KvNetwork,
                          public pd::PdClient,
                          public client::Timer,
                          public Executor,
                          public Clock {
 public:
  explicit WorldThread(const std::vector<std::string>& borders) : world(borders) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            client::KvNetwork::Done done) override {
    commands += command.has_scan() ? 1 : 0;
    Do([=, this] { world.Call(address, command, timeout, done); });
  }

  void Tso(pd::v1::TsoRequest request, pd::Done<pd::v1::TsoResponse> done) override {
    Do([=, this] { world.Tso(request, done); });
  }

  void GetRegionByKey(pd::v1::GetRegionByKeyRequest request,
                      pd::Done<pd::v1::GetRegionByKeyResponse> done) override {
    Do([=, this] { world.GetRegionByKey(request, done); });
  }

  void StoreHeartbeat(pd::v1::StoreHeartbeatRequest,
                      pd::Done<pd::v1::StoreHeartbeatResponse>) override {}

  void RegionHeartbeat(pd::v1::RegionHeartbeatRequest,
                       pd::Done<pd::v1::RegionHeartbeatResponse>) override {}

  void ScanRegions(pd::v1::ScanRegionsRequest request,
                   pd::Done<pd::v1::ScanRegionsResponse> done) override {
    Do([=, this] { world.ScanRegions(request, done); });
  }

  void AllocId(pd::v1::AllocIdRequest, pd::Done<pd::v1::AllocIdResponse>) override {}

  void After(absl::Duration delay, client::Timer::Task task) override {
    Do([=, this] { world.time.After(delay, task); });
  }

  void Submit(Priority priority, Executor::Task task) override {
    Do([=, this] { world.time.Submit(priority, task); });
  }

  uint64_t WallMillis() override { return SystemClock().WallMillis(); }

  uint64_t MonotonicNanos() override { return now_nanos_; }

  void SleepFor(absl::Duration) override {}

  client::TestWorld world;
  std::atomic<int> commands = 0;  // Number of scan commands sent.

 private:
  void Do(Executor::Task task) {
    thread_->Submit(Priority::kHigh, [this, task = std::move(task)] {
      task();
      while (world.time.HelpOnce()) now_nanos_ = world.time.MonotonicNanos();
    });
  }

  std::atomic<uint64_t> now_nanos_ = 1'000'000'000;
  const std::unique_ptr<Executor> thread_ = NewThreadPool(1);
};

struct TestServer {
  explicit TestServer(const Limits& limits = {}, Clock& clock = SystemClock())
      : client(
            {.network = thread, .pd = thread, .timer = thread, .clock = thread, .executor = thread},
            {}),
        service({.clients = {&client}, .clock = clock, .executor = *requests}, limits) {
    const std::unique_ptr<grpc::ServerBuilder> builder = poller->TakeBuilder();
    int port = 0;
    builder->AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    net::SetLimits(*builder, {.message_bytes_max = static_cast<int>(service.message_bytes_max())});
    builder->RegisterService(&service.service());
    server = builder->BuildAndStart();
    REQUIRE(server != nullptr);
    service.Start({loop});
    address = "127.0.0.1:" + std::to_string(port);
    channel = net::NewChannel(address, {.message_bytes_max = 128 << 20});
    stub = v1::Transactions::NewStub(channel);
  }

  ~TestServer() {
    server->Shutdown(gpr_inf_past(GPR_CLOCK_MONOTONIC));
    loop->Stop();
    requests.reset();
  }

  TestServer(const TestServer&) = delete;
  TestServer& operator=(const TestServer&) = delete;

  WorldThread thread{{"h", "p"}};
  client::Client client;
  std::unique_ptr<Executor> requests = NewThreadPool(1);
  TransactionService service;
  std::shared_ptr<net::Poller> poller = net::Poller::OfServer();
  std::shared_ptr<net::CompletionLoop> loop = std::make_shared<net::CompletionLoop>(poller);
  std::unique_ptr<grpc::Server> server;
  std::string address;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::Transactions::Stub> stub;
};

}  // namespace nokv::txn
