// Empty, moved and copied directories of PD, and stray processes of other clusters.
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "pd/group/recovery.h"
#include "tests/simulation/pd/sim_group.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <string>

namespace nokv::simulation::accidents {
namespace {

using Catch::Contains;

constexpr uint64_t kOtherCluster = 0xabc;

// Six machines. A single PD runs on the first. Nobody asks the oracle, which allows one cluster.
class Site : public SimGroup {
 public:
  Site() : SimGroup({.members = 6}) { Restart(1); }

  void Run(absl::Duration duration = absl::Seconds(3)) { world().queue.RunFor(duration); }

  void Restart(HostId id, const MemberFlags& flags = {}) {
    host(id).TurnOff(Ending::kPowerCut);
    host(id).Start(flags);
    Run();
  }

  void Grow() {
    for (const HostId id : {2, 3}) Restart(id, {.join = {MemberAddress(1)}});
  }

  void TurnOffAll() {
    for (HostId id = 1; id <= size(); ++id) host(id).TurnOff(Ending::kPowerCut);
  }

  uint64_t ClusterOf(HostId id) { return ReadDirectory(host(id))->saved.cluster_id; }

  absl::Status Timestamp(HostId id) {
    pd::v1::TsoRequest request;
    request.set_cluster_id(ClusterOf(id));
    return Await(id, &pd::Service::Tso, request).status();
  }

  void AddStores(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id) {
      pd::v1::StoreHeartbeatRequest request;
      request.set_store_id(id);
      request.set_identity(id);
      request.set_address(fmt::format("store{}:1", id));
      REQUIRE_FALSE(Await(1, &pd::Service::StoreHeartbeat, request).value().has_refusal());
    }
  }

  // So many stores of another cluster expect their PD on the machine.
  void Claim(HostId id, uint64_t stores) {
    for (uint64_t call = 0; call < 2 * stores; ++call) {
      pd::v1::MembersRequest request;
      request.set_store_cluster_id(kOtherCluster);
      request.set_store_id(1 + call % stores);
      host(id).member()->GetMembers(request).IgnoreError();
    }
    Run();
  }
};

TEST_CASE("a PD that bootstrapped by accident yields to the old members", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.TurnOffAll();
  auto volume = site.host(1).CopyDisk();
  site.host(1).LoseDisk();
  site.Restart(1);
  site.AddStores(1);
  if (GENERATE(false, true)) {
    site.host(1).SetClockError(86'400'000);
    site.Restart(1);
  }
  site.Grow();
  const auto names_cause =
      Contains(fmt::format("cluster {:016x} expect their PD", site.ClusterOf(2)));
  REQUIRE_THAT(site.Timestamp(1).ToString(), names_cause);
  REQUIRE_OK(site.Timestamp(2));

  site.TurnOffAll();
  site.Restart(1);
  REQUIRE_THAT(site.Timestamp(1).ToString(), names_cause);
  REQUIRE_THAT(site.host(1).member()->CheckServes().ToString(), names_cause);

  site.TurnOffAll();
  site.host(1).ReplaceDisk(std::move(volume));
  site.Grow();
  site.Restart(1);
  REQUIRE_OK(site.Timestamp(1));
}

TEST_CASE("only a larger cluster stops a PD, until the operator confirms it", "[pd][accidents]") {
  Site site;
  const uint64_t stores = GENERATE(1, 3);
  site.AddStores(stores);
  if (stores == 1) site.Run(absl::Minutes(11));
  site.Claim(1, stores);
  REQUIRE_OK(site.host(1).member()->CheckServes());
  site.Claim(1, stores + 1);
  REQUIRE_THAT(site.Timestamp(1).ToString(), Contains("--expect-cluster-id"));

  site.Restart(1, {.expected_cluster_id = site.ClusterOf(1)});
  site.Restart(1);
  site.Claim(1, 9);
  REQUIRE_OK(site.host(1).member()->CheckServes());
}

TEST_CASE("a small cluster that has just begun loses a tie", "[pd][accidents]") {
  Site site;
  site.AddStores(1);
  site.Claim(1, 1);
  REQUIRE_THAT(site.Timestamp(1).ToString(), Contains("second cluster"));
}

TEST_CASE("no number of strays stops an established or moved PD", "[pd][accidents]") {
  Site site;
  const HostId id = GENERATE(1, 2);
  site.AddStores(id == 1 ? 3 : 1);
  site.TurnOffAll();
  site.host(id).ReplaceDisk(site.host(1).CopyDisk());
  site.Restart(id);
  site.Claim(id, 9);
  REQUIRE_OK(site.host(id).member()->CheckServes());
}

TEST_CASE("a whole group that began empty yields to the old stores", "[pd][accidents]") {
  Site site;
  site.Grow();
  for (const HostId id : {1, 2, 3}) site.Claim(id, 1);
  for (const HostId id : {1, 2, 3}) {
    REQUIRE_THAT(site.Timestamp(id).ToString(), Contains("second cluster"));
  }
}

TEST_CASE("another cluster at an address of --join doesn't stop a voter", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.Restart(4);
  site.Restart(2, {.join = {MemberAddress(4)}});
  REQUIRE_OK(site.Timestamp(2));
}

TEST_CASE("an empty PD with the old --cluster-id yields to its group", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.TurnOffAll();
  site.host(1).LoseDisk();
  site.Restart(1, {.cluster_id = site.ClusterOf(2)});
  site.Restart(2);
  REQUIRE_OK(site.Timestamp(1));
  site.Restart(3);
  REQUIRE_THAT(site.host(1).failure().ToString(), Contains("has a group with a leader"));
  REQUIRE_OK(site.Timestamp(2));
}

TEST_CASE("a PD that expects a cluster never bootstraps, and joins no other", "[pd][accidents]") {
  Site site;
  const uint64_t cluster = site.ClusterOf(1);
  site.Restart(2, {.expected_cluster_id = cluster});
  REQUIRE_THAT(site.host(2).failure().ToString(), Contains("never bootstraps"));
  site.Restart(2, {.join = {MemberAddress(1)}, .expected_cluster_id = kOtherCluster});
  REQUIRE_THAT(site.host(2).failure().ToString(), Contains("can't join"));

  const std::vector<std::string> list = {MemberAddress(2), MemberAddress(3)};
  const HostId expecting = GENERATE(2, 3);
  site.Restart(expecting, {.join = list, .expected_cluster_id = cluster});
  site.Restart(5 - expecting, {.join = list});
  REQUIRE(site.ClusterOf(2) == 0);

  site.Restart(2, {.join = {MemberAddress(1)}, .expected_cluster_id = cluster});
  REQUIRE(site.ClusterOf(2) == cluster);
  site.Restart(1, {.expected_cluster_id = kOtherCluster});
  REQUIRE_THAT(site.host(1).failure().ToString(), Contains("belongs to cluster"));
}

TEST_CASE("copies of members never take part in the real group", "[pd][accidents]") {
  Site site;
  site.Grow();
  const uint64_t term = site.host(1).View().term();
  for (const HostId id : {1, 2, 3}) {
    site.host(id + 3).ReplaceDisk(site.host(id).CopyDisk());
    site.Restart(id + 3);
    REQUIRE_THAT(site.host(id + 3).failure().ToString(), Contains("belongs to PD member"));
    site.Restart(id + 3, {.advertised = MemberAddress(id)});
    REQUIRE_THAT(site.host(id + 3).failure().ToString(), Contains("is a copy"));
  }

  ManualClock clock;  // The wait of the recovery must not pause the other machines.
  ManualExecutor executor;
  REQUIRE_OK(
      pd::RecoverGroup(kMemberDirectory, {&site.host(4).disk(), &clock, &executor}).status());
  site.Restart(4);
  for (const HostId id : {5, 6}) {
    site.host(id).LoseDisk();
    site.Restart(id, {.join = {MemberAddress(4)}});
  }
  site.Restart(4);
  for (HostId id = 1; id <= 6; ++id) {
    REQUIRE_OK(site.Timestamp(id));
    const pd::v1::MembersResponse view = site.host(id).View();
    std::string addresses;
    for (const auto& row : view.members()) addresses += row.member().address();
    REQUIRE(addresses == (id <= 3 ? "pd1pd2pd3" : "pd4pd5pd6"));
  }
  REQUIRE(site.host(1).View().term() == term);
}

TEST_CASE("a member's replacement is ready only with its vote", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.host(3).TurnOff(Ending::kKill);
  site.Restart(4, {.join = {MemberAddress(1)}});
  pd::Member& member = *site.host(4).member();
  REQUIRE_THAT(member.CheckServes().ToString(), Contains("pd-member remove 3"));

  pd::v1::RemoveMemberRequest request;
  request.set_member_id(3);
  site.Ask(1, &pd::Membership::RemoveMember, request, [](const auto&) {});
  for (int i = 0; i < 10'000 && !member.CheckServes().ok(); ++i) site.world().queue.RunOne();
  REQUIRE_OK(member.CheckServes());
  site.host(1).TurnOff(Ending::kPowerCut);
  site.Run(absl::Seconds(5));
  REQUIRE_OK(site.Timestamp(4));
}

}  // namespace
}  // namespace nokv::simulation::accidents
