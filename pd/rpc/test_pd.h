// For tests: a PD that is served on a free port of this machine. A group of three:
//
//   TestPd a, b({a.address()}), c({a.address()});
//   a.AwaitVoters(3);
//
// Thread-safety: see the members.
#pragma once

#include "engine/base/call_results.h"
#include "engine/base/periodic_call.h"
#include "engine/base/retry.h"
#include "engine/vfs/mem_file_system.h"
#include "lib/auth/authn/guard.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/group/member.h"
#include "pd/rpc/grpc_member_network.h"
#include "pd/rpc/server.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <arpa/inet.h>
#include <functional>
#include <memory>
#include <netinet/in.h>
#include <string>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace nokv::pd {

// Linux gives the ports from 32768 on to any program that asks for none in particular, also between
// this call and the start of a server.
inline uint16_t FreeTestPort() {
  Random random(EntropySeed());
  while (true) {
    const auto port = static_cast<uint16_t>(10'000 + random.Uniform(22'768));
    const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const bool free = ::bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
    ::close(listener);
    if (free) return port;
  }
}

// The test fails if `holds` stays false for a minute.
inline void AwaitThat(const std::function<bool()>& holds) {
  Retry retry(SystemClock(), {.pause = absl::Milliseconds(2), .retries_max = 30'000});
  if (!retry.Until(holds)) FAIL("the condition did not come true");
}

struct TestPd {
  std::vector<std::string> join;
  uint16_t port = FreeTestPort();
  ServerLimits limits = {};             // For the next Start().
  const users::Guard* guard = nullptr;  // For the next Start().
  vfs::MemFileSystem files;
  Random random{EntropySeed()};
  std::unique_ptr<Executor> database_executor = NewThreadPool(1);
  std::unique_ptr<Executor> log_executor = NewThreadPool(1);
  std::unique_ptr<Executor> executor = NewThreadPool(2);
  std::unique_ptr<GrpcMemberNetwork> network;
  std::unique_ptr<Member> member;
  std::unique_ptr<PeriodicCall> ticker;
  std::unique_ptr<Server> server;

  TestPd() { Start(); }

  // Joins the cluster of these PDs.
  explicit TestPd(std::vector<std::string> others) : join(std::move(others)) { Start(); }

  explicit TestPd(std::initializer_list<std::string> others) : join(others) { Start(); }

  // A single PD serves when this returns. A member of a group may still wait for a leader.
  void Start() {
    const std::shared_ptr<net::Poller> poller = net::Poller::OfServer();
    network = std::make_unique<GrpcMemberNetwork>(SystemClock(), poller);
    auto opened = Member::Open({.placement = {.directory = "/pd"},
                                .address = address(),
                                .join = join,
                                .skips_init = join.empty()},
                               {.files = files,
                                .clock = SystemClock(),
                                .random = random,
                                .executor = *executor,
                                .database_executor = *database_executor,
                                .log_executor = *log_executor,
                                .network = *network,
                                .directory = guard == nullptr ? nullptr : &guard->directory});
    INFO(opened.status().ToString());
    REQUIRE(opened.ok());
    member = *std::move(opened);
    auto started =
        Server::Start({.address = address(), .limits = limits, .guard = guard}, *member, poller);
    INFO(started.status().ToString());
    REQUIRE(started.ok());
    server = *std::move(started);
    ticker = std::make_unique<PeriodicCall>([this](const auto&) { return member->Tick(); });
    AwaitThat([this] { return member->CheckJoined().ok(); });
    if (members().members_size() == 1) AwaitThat([this] { return leads(); });
  }

  // Like a crash, this doesn't pass the leadership on.
  void Stop() {
    server.reset();
    ticker.reset();
    member.reset();
    network.reset();
  }

  std::string address() const { return fmt::format("127.0.0.1:{}", port); }

  // Null unless it leads.
  std::shared_ptr<PlacementDriver> driver() const { return member->driver(); }

  bool leads() const { return member != nullptr && driver() != nullptr; }

  v1::MembersResponse members() const { return *member->GetMembers(); }

  uint64_t cluster_id() const { return members().cluster_id(); }

  // Waits until this member knows of so many voters, and can answer calls.
  void AwaitVoters(int count) const {
    AwaitThat([&] {
      const v1::MembersResponse view = members();
      const auto voters =
          std::count_if(view.members().begin(), view.members().end(),
                        [](const v1::MemberStatus& row) { return !row.member().is_learner(); });
      return voters == count && member->CheckServes().ok();
    });
  }
};

// Makes a call and waits for the answer.
template <typename Request, typename Response>
absl::StatusOr<Response> Await(PdClient& client, void (PdClient::*call)(Request, Done<Response>),
                               Request request) {
  const CallResults<absl::StatusOr<Response>> answer;
  (client.*call)(std::move(request), answer.callback());
  return answer.Await();
}

}  // namespace nokv::pd
