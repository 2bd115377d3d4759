// Empty, moved and copied directories of PD, and stray processes of other clusters.
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "pd/group/recovery.h"
#include "pd/group/wire.h"
#include "tests/simulation/pd/sim_group.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

namespace nokv::simulation::accidents {
namespace {

using Catch::Contains;

constexpr uint64_t kOtherCluster = 0xabc;

// Six machines. A single PD runs on the first. Nobody asks the oracle, which allows one cluster.
class Site : public SimGroup {
 public:
  Site() : SimGroup({.members = 6}) {
    host(1).Init();
    Restart(1);
  }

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

  // Makes one call of `nokv init`. An answer is dropped if the process ends first.
  absl::Status Init(HostId id, uint64_t cluster_id = kOtherCluster) {
    const auto status = std::make_shared<absl::Status>(UnavailableError("no answer"));
    pd::v1::MemberRequest request;
    request.mutable_init()->set_cluster_id(cluster_id);
    host(id).member()->Handle(request,
                              [status](const auto& answer) { *status = pd::ErrorOf(*answer); });
    Run();
    return *status;
  }
};

TEST_CASE("an empty PD waits for nokv init, however long it runs", "[pd][accidents]") {
  Site site;
  std::vector<std::string> list;
  if (GENERATE(false, true)) list = {MemberAddress(4), MemberAddress(5), MemberAddress(6)};
  for (const HostId id : {4, 5, 6}) site.Restart(id, {.join = list});
  site.Run(absl::Seconds(20));
  for (const HostId id : {4, 5, 6}) {
    REQUIRE(site.ClusterOf(id) == 0);
    REQUIRE_THAT(site.Timestamp(id).ToString(), Contains("waits for `nokv init`"));
    REQUIRE_THAT(site.host(id).member()->CheckServes().ToString(), Contains("`nokv init`"));
  }

  REQUIRE_OK(site.Init(5));
  REQUIRE_OK(site.Timestamp(5));
  REQUIRE(site.ClusterOf(4) == (list.empty() ? 0 : kOtherCluster));
  REQUIRE_OK(site.Init(5));  // The first reply may have been lost.
  REQUIRE(absl::IsAlreadyExists(site.Init(5, kOtherCluster + 1)));
  REQUIRE(site.ClusterOf(5) == kOtherCluster);
}

TEST_CASE("nokv init creates no cluster while a silent member may have one", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.TurnOffAll();
  site.host(1).LoseDisk();
  site.host(2).LoseDisk();
  const MemberFlags flags{.join = {MemberAddress(1), MemberAddress(2), MemberAddress(3)}};
  for (const HostId id : {1, 2}) site.Restart(id, flags);
  for (const HostId id : {1, 2}) {
    REQUIRE_THAT(site.Init(id).ToString(), Contains("waits for pd3"));
  }

  // A refused call has no effect later.
  site.host(3).LoseDisk();
  site.Restart(3, flags);
  REQUIRE(site.ClusterOf(1) == 0);
}

TEST_CASE("nokv init is refused while a store of a cluster calls PD", "[pd][accidents]") {
  Site site;
  site.Restart(2);
  pd::v1::MembersRequest request;
  request.set_store_cluster_id(site.ClusterOf(1));
  request.set_store_id(7);
  REQUIRE_THAT(site.host(2).member()->GetMembers(request)->waits_for(), Contains("its volume, "));
  const absl::Status refusal = site.Init(2);
  REQUIRE(absl::IsAlreadyExists(refusal));
  REQUIRE_THAT(refusal.ToString(), Contains("store 7"));
  site.Run();
  REQUIRE_OK(site.Init(2));
}

TEST_CASE("nokv init is refused if members only name each other", "[pd][accidents]") {
  Site site;
  site.Restart(2, {.join = {MemberAddress(3)}});
  site.Restart(3, {.join = {MemberAddress(2)}});
  REQUIRE_THAT(site.Init(2).ToString(), Contains("give all members the same list"));
}

TEST_CASE("another cluster at an address of --join doesn't stop a voter", "[pd][accidents]") {
  Site site;
  site.Grow();
  site.Restart(4);
  REQUIRE_OK(site.Init(4));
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
  REQUIRE_FALSE(site.Init(2).ok());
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
