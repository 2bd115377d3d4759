// Members of PD that half work, in virtual time.
#include "pd/health_report.h"
#include "tests/simulation/pd/group_clients.h"
#include "tests/simulation/pd/sim_group.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::simulation {
namespace {

// Three members with clients. Member 1 leads.
class Trio : public SimGroup {
 public:
  explicit Trio(uint64_t seed) : SimGroup({.seed = seed}), clients_(*this) {
    host(1).Start({});
    host(1).Init();
    clients_.Begin();
    for (const HostId id : {2u, 3u}) {
      world().queue.RunFor(absl::Seconds(2));
      host(id).Start({.join = {MemberAddress(1)}});
    }
    REQUIRE(RunUntil(absl::Seconds(10), [this] { return IsComplete(); }));
    REQUIRE(Leader() == 1);
  }

  ~Trio() { CHECK(world().oracle.violation() == ""); }

  // Requires that a leader serves after 12 s, and stays. Returns its machine.
  HostId Settle() {
    world().queue.RunFor(absl::Seconds(12));
    const HostId leader = Leader();
    REQUIRE(leader != 0);
    const uint64_t term = host(leader).View().term();
    pd::v1::TsoRequest request;
    request.set_cluster_id(world().oracle.cluster_id());
    REQUIRE_OK(Await(leader, &pd::Service::Tso, request).status());
    world().queue.RunFor(absl::Seconds(10));
    REQUIRE(host(leader).View().term() == term);
    return leader;
  }

  // Returns the health of a member as the leader knows it.
  meta::v1::ProcessHealth HealthOf(HostId id) {
    return host(Leader()).View().members(static_cast<int>(id) - 1).health();
  }

  bool IsReady(HostId id) { return host(id).member()->CheckServes().ok(); }

  void RequireRecovery() {
    const HostId leader = Leader();
    world().network.Heal();
    world().refused.clear();
    for (HostId id = 1; id <= size(); ++id) host(id).Spare();
    REQUIRE(Settle() == leader);
    for (HostId id = 1; id <= size(); ++id) {
      REQUIRE(HealthOf(id).ShortDebugString() == "");
      REQUIRE(IsReady(id));
    }
  }

 private:
  GroupClients clients_;
};

}  // namespace

TEST_CASE("a leader with a fault hands over to the healthy member", "[simulation][pd][health]") {
  const HealthCause cause =
      GENERATE(HealthCause::kDiskFull, HealthCause::kDiskSlow, HealthCause::kNotAccepting,
               HealthCause::kCertificateExpired, HealthCause::kCpuStarved);
  INFO(HealthTextOf(cause).name);
  Trio trio(static_cast<uint64_t>(cause));
  trio.host(2).SetFaults({{HealthCause::kCpuStarved}});
  if (cause == HealthCause::kDiskFull) {
    trio.host(1).SetDiskFull(true);
  } else if (cause == HealthCause::kDiskSlow) {
    trio.host(1).SlowDisk(absl::Milliseconds(700));
  } else {
    trio.host(1).SetFaults({{cause}});
  }
  REQUIRE(trio.Settle() == 3);
  REQUIRE(pd::HealthFaultsOf(trio.HealthOf(1)) == HealthFaults{{cause}});
  REQUIRE_FALSE(trio.IsReady(1));
  REQUIRE(trio.IsReady(3));
  trio.RequireRecovery();
}

TEST_CASE("a leader stays if no member is better off", "[simulation][pd][health]") {
  Trio trio(1);
  if (GENERATE(true, false)) {
    trio.host(3).TurnOff(Ending::kPowerCut);
  } else {
    for (HostId id = 1; id <= 3; ++id) trio.host(id).SetFaults({{HealthCause::kCpuStarved}});
  }
  REQUIRE(trio.Settle() == 1);
  REQUIRE((trio.IsReady(1) && trio.IsReady(2)));
}

TEST_CASE("the member that reaches all others leads", "[simulation][pd][health]") {
  const HostId from = GENERATE(1u, 2u);
  const HostId to = 3 - from;
  const bool is_refused = GENERATE(true, false);
  CAPTURE(from, is_refused);
  Trio trio(from);
  if (is_refused) {
    trio.world().refused.insert({from, MemberAddress(to)});
  } else {
    trio.world().network.Cut(from, to);
  }
  REQUIRE(trio.Settle() == 3);
  REQUIRE(trio.HealthOf(from).ShortDebugString() == "unreachable_ids: " + std::to_string(to));
  trio.RequireRecovery();
}

TEST_CASE("a leader whose calls work in only one direction hands over",
          "[simulation][pd][health]") {
  Trio trio(1);
  const bool is_inbound = GENERATE(true, false);
  CAPTURE(is_inbound);
  for (const HostId other : {2u, 3u}) {
    trio.world().refused.insert({is_inbound ? other : 1, MemberAddress(is_inbound ? 1 : other)});
  }
  REQUIRE(trio.Settle() != 1);
  trio.RequireRecovery();
}

}  // namespace nokv::simulation
