#include "pd/schedule/region_command.h"

#include "pd/schedule/test_world.h"

#include <catch2/catch.hpp>

namespace nokv::pd::region_command_test {
namespace {

using Catch::Contains;
using Kind = RegionCommand::Kind;

constexpr uint64_t kRegion = 100;

// Five stores. Region 100 is on the first three of them, and store 1 leads it.
struct Fixture {
  RepairWorld world;

  Fixture() {
    for (uint64_t id = 1; id <= 5; ++id) world.AddStore(id);
    world.next_id = kRegion;
    world.AddRegion({1, 2, 3});
    world.Step();
  }

  absl::StatusOr<Operator> Plan(Kind kind, uint64_t store, uint64_t region = kRegion) {
    return PlanCommand(world.pd->cluster, world.pd->book, {kind, RegionId{region}, StoreId{store}},
                       world.now_ms);
  }

  std::string Refusal(Kind kind, uint64_t store, uint64_t region = kRegion) {
    const absl::Status status = Plan(kind, store, region).status();
    REQUIRE(absl::IsFailedPrecondition(status));
    return std::string(StdView(status.message()));
  }
};

TEST_CASE("a command becomes an operator of the region's leader", "[pd][schedule]") {
  Fixture fixture;
  const auto add = fixture.Plan(Kind::kAddPeer, 4);
  REQUIRE(NeedsPeerId(*add));
  REQUIRE(std::get<ChangePeers>(add->step).add.front().role == PeerRole::kLearner);
  REQUIRE(std::get<ChangePeers>(add->step).leader_store == StoreId{1});
  const auto remove = fixture.Plan(Kind::kRemovePeer, 3);
  REQUIRE(std::get<ChangePeers>(remove->step).remove == std::vector<PeerId>{PeerId{103}});
  const auto transfer = fixture.Plan(Kind::kTransferLeader, 2);
  REQUIRE(std::get<TransferLeader>(transfer->step).to == PeerId{102});
}

TEST_CASE("an impossible command is refused with the reason and the next step", "[pd][schedule]") {
  Fixture fixture;
  REQUIRE_THAT(fixture.Refusal(Kind::kAddPeer, 4, 7), Contains("there is no region 7"));
  REQUIRE_THAT(fixture.Refusal(Kind::kAddPeer, 9), Contains("there is no store 9"));
  REQUIRE_THAT(fixture.Refusal(Kind::kRemovePeer, 4), Contains("has no replica on store 4"));
  REQUIRE_THAT(fixture.Refusal(Kind::kTransferLeader, 1), Contains("already leads"));
  REQUIRE_THAT(fixture.Refusal(Kind::kTransferLeader, 4), Contains("has no replica on store 4"));
  fixture.world.Drain(5);
  REQUIRE_THAT(fixture.Refusal(Kind::kAddPeer, 5), Contains("it is draining"));
}

TEST_CASE("a region keeps a live majority and its last voter", "[pd][schedule]") {
  Fixture fixture;
  fixture.world.hosts[StoreId{3}].is_alive = false;
  fixture.world.Step(6);
  REQUIRE_THAT(fixture.Refusal(Kind::kRemovePeer, 2), Contains("no live majority"));
  REQUIRE_THAT(fixture.Refusal(Kind::kTransferLeader, 3), Contains("can't lead now"));
  REQUIRE(fixture.Plan(Kind::kRemovePeer, 3).ok());
  const uint64_t single = fixture.world.AddRegion({2}).id;
  fixture.world.Step();
  REQUIRE_THAT(fixture.Refusal(Kind::kRemovePeer, 2, single), Contains("the last voter"));
}

TEST_CASE("the replicas that stay must be up to date", "[pd][schedule]") {
  Fixture fixture;
  RegionReport report = fixture.world.reports[0];
  report.pending_peers = {PeerId{102}};  // Store 2 still copies the region.
  fixture.world.pd->cluster.Apply(report);
  const absl::Status status = fixture.Plan(Kind::kRemovePeer, 3).status();
  REQUIRE(absl::IsResourceExhausted(status));
  REQUIRE_THAT(std::string(StdView(status.message())), Contains("must be up to date"));
  REQUIRE(fixture.Plan(Kind::kRemovePeer, 2).ok());
  REQUIRE(fixture.Plan(Kind::kAddPeer, 4).ok());
  report.left_behind_peers = {PeerId{103}};
  fixture.world.pd->cluster.Apply(report);
  REQUIRE(absl::IsResourceExhausted(fixture.Plan(Kind::kAddPeer, 4).status()));
}

TEST_CASE("a replica waits for a store that is silent for a moment", "[pd][schedule]") {
  Fixture fixture;
  fixture.world.hosts[StoreId{4}].is_alive = false;
  fixture.world.Step(4);
  REQUIRE(absl::IsResourceExhausted(fixture.Plan(Kind::kAddPeer, 4).status()));
  fixture.world.Step(2);
  REQUIRE_THAT(fixture.Refusal(Kind::kAddPeer, 4), Contains("is silent"));
}

TEST_CASE("a region that is being changed or has no leader takes no command", "[pd][schedule]") {
  Fixture fixture;
  REQUIRE(fixture.world.pd->book.Add(*fixture.Plan(Kind::kRemovePeer, 3), 0).ok());
  const absl::Status status = fixture.Plan(Kind::kAddPeer, 4).status();
  REQUIRE(absl::IsResourceExhausted(status));  // This status tells callers that waiting helps.
  REQUIRE_THAT(std::string(StdView(status.message())), Contains("is being changed already"));
  fixture.world.RestartPd();
  const absl::Status leaderless = fixture.Plan(Kind::kAddPeer, 4).status();
  REQUIRE(absl::IsAborted(leaderless));  // There will usually be a new leader soon.
  REQUIRE_THAT(std::string(StdView(leaderless.message())), Contains("has no leader"));
}

}  // namespace
}  // namespace nokv::pd::region_command_test
