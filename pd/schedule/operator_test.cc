#include "pd/schedule/operator.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

const OperatorLimits kLimits{
    .send_within_ms = 100, .finish_within_ms = 300, .per_store_max = 2, .ended_kept_max = 3};

Operator MoveOf(uint64_t region, uint64_t from = 1, uint64_t to = 2) {
  return {.region = RegionId{region},
          .epoch = {1, 1},
          .step = TransferLeader{.from = PeerId{region * 10 + from},
                                 .to = PeerId{region * 10 + to},
                                 .from_store = StoreId{from},
                                 .to_store = StoreId{to}}};
}

KnownRegion RegionLedFrom(uint64_t region, uint64_t store, Epoch epoch = {1, 1}) {
  return {.region = {.id = RegionId{region}, .epoch = epoch},
          .leader = PeerId{region * 10 + store}};
}

OperatorEnd LastEnd(const OperatorBook& book) {
  REQUIRE_FALSE(book.ended().empty());
  return book.ended().back().end;
}

TEST_CASE("an operator is done when the leader has moved", "[pd][schedule]") {
  OperatorBook book(kLimits);
  REQUIRE(book.Add(MoveOf(7), 0).ok());
  REQUIRE(book.InfluenceOn(StoreId{1}) == -1);
  REQUIRE(book.InfluenceOn(StoreId{2}) == 1);
  const KnownRegion before = RegionLedFrom(7, 1);
  book.Observe(RegionId{7}, &before, 10);
  REQUIRE(book.Find(RegionId{7}) != nullptr);
  const KnownRegion after = RegionLedFrom(7, 2);
  book.Observe(RegionId{7}, &after, 20);
  REQUIRE(book.Find(RegionId{7}) == nullptr);
  REQUIRE(LastEnd(book) == OperatorEnd::kDone);
  REQUIRE(book.InfluenceOn(StoreId{1}) == 0);
  REQUIRE(book.InfluenceOn(StoreId{2}) == 0);
}

TEST_CASE("an operator ends when what it was decided about has changed", "[pd][schedule]") {
  OperatorBook book(kLimits);
  REQUIRE(book.Add(MoveOf(7), 0).ok());
  const KnownRegion split = RegionLedFrom(7, 1, {2, 1});
  book.Observe(RegionId{7}, &split, 10);
  REQUIRE(LastEnd(book) == OperatorEnd::kRegionChanged);

  REQUIRE(book.Add(MoveOf(7), 0).ok());
  book.Observe(RegionId{7}, nullptr, 10);
  REQUIRE(LastEnd(book) == OperatorEnd::kRegionGone);

  REQUIRE(book.Add(MoveOf(7), 0).ok());
  const KnownRegion elsewhere = RegionLedFrom(7, 3);
  book.Observe(RegionId{7}, &elsewhere, 10);
  REQUIRE(LastEnd(book) == OperatorEnd::kLeaderMoved);
}

TEST_CASE("an order for a peer that has died does not delay a repair", "[pd][schedule]") {
  OperatorBook book(kLimits);
  REQUIRE(book.Add(MoveOf(7), 0).ok());
  KnownRegion known = RegionLedFrom(7, 1);
  known.down_peers = {PeerId{73}};
  book.Observe(RegionId{7}, &known, 10);
  REQUIRE(book.Find(RegionId{7}) != nullptr);
  known.down_peers = {PeerId{72}};
  book.Observe(RegionId{7}, &known, 10);
  REQUIRE(LastEnd(book) == OperatorEnd::kTargetSilent);
}

TEST_CASE("orders are repeated to the leader's store until they expire", "[pd][schedule]") {
  OperatorBook book(kLimits);
  REQUIRE(book.Add(MoveOf(7), 0).ok());
  REQUIRE(book.Add(MoveOf(8, 2, 3), 0).ok());
  REQUIRE(book.OrdersFor(StoreId{3}, 50).empty());
  REQUIRE(book.OrdersFor(StoreId{1}, 50).size() == 1);
  REQUIRE(book.OrdersFor(StoreId{1}, 60).front().region == RegionId{7});
  book.Expire(99);
  REQUIRE(book.running().size() == 2);
  book.Expire(100);
  REQUIRE(LastEnd(book) == OperatorEnd::kNeverSent);
  book.Expire(349);
  REQUIRE(book.running().size() == 1);
  book.Expire(350);
  REQUIRE(LastEnd(book) == OperatorEnd::kNotCarriedOut);
  REQUIRE(book.running().empty());
}

TEST_CASE("operators are few on each store, and one on each region", "[pd][schedule]") {
  OperatorBook book(kLimits);
  REQUIRE(book.Add(MoveOf(1), 0).ok());
  REQUIRE(absl::IsFailedPrecondition(book.Add(MoveOf(1, 3, 4), 0)));
  REQUIRE(book.Add(MoveOf(2), 0).ok());
  REQUIRE(absl::IsResourceExhausted(book.Add(MoveOf(3), 0)));
  REQUIRE(absl::IsResourceExhausted(book.Add(MoveOf(3, 4, 2), 0)));
  REQUIRE(book.Add(MoveOf(3, 4, 5), 0).ok());
  book.EndAll(OperatorEnd::kPaused, 10);
  REQUIRE(book.running().empty());
  REQUIRE(book.HasRoomOn(StoreId{1}));
}

TEST_CASE("a change of peers is done when the region shows it, and follows the leader",
          "[pd][schedule]") {
  OperatorBook book(kLimits);
  KnownRegion known = RegionLedFrom(7, 1);
  known.region.peers = {{PeerId{71}, StoreId{1}},
                        {PeerId{72}, StoreId{2}},
                        {PeerId{73}, StoreId{3}, PeerRole::kLearner}};
  const Operator replace{.region = RegionId{7},
                         .epoch = {1, 1},
                         .step = ChangePeers{.add = {{PeerId{73}, StoreId{3}, PeerRole::kVoter}},
                                             .remove = {PeerId{71}},
                                             .leader_store = StoreId{1}}};
  REQUIRE(book.Add(replace, 0).ok());
  REQUIRE(book.OrdersFor(StoreId{1}, 10).size() == 1);
  known.leader = PeerId{72};
  book.Observe(RegionId{7}, &known, 20);
  REQUIRE(book.OrdersFor(StoreId{1}, 30).empty());
  REQUIRE(book.OrdersFor(StoreId{2}, 30).size() == 1);

  known.region.epoch.conf_version = 2;
  known.region.peers[0].role = PeerRole::kDemotingVoter;
  known.region.peers[2].role = PeerRole::kIncomingVoter;
  book.Observe(RegionId{7}, &known, 40);
  REQUIRE(LastEnd(book) == OperatorEnd::kDone);
  REQUIRE(book.replaced_count() == 1);

  // The region may leave the joint configuration before the leader reports.
  REQUIRE(book.Add(replace, 50).ok());
  known.region.peers[0].role = PeerRole::kLearner;
  known.region.peers[2].role = PeerRole::kVoter;
  book.Observe(RegionId{7}, &known, 50);
  REQUIRE(LastEnd(book) == OperatorEnd::kDone);
  REQUIRE(book.replaced_count() == 2);

  REQUIRE(book.Add(replace, 50).ok());
  known.region.peers.pop_back();  // Another change was carried out first.
  book.Observe(RegionId{7}, &known, 60);
  REQUIRE(LastEnd(book) == OperatorEnd::kRegionChanged);
  for (const uint64_t store : {1, 2, 3}) REQUIRE(book.RoomOn(StoreId{store}) == 2);

  Operator removal = replace;
  removal.epoch = known.region.epoch;
  removal.step = ChangePeers{.remove = {PeerId{71}}, .leader_store = StoreId{1}};
  REQUIRE(book.Add(removal, 70).ok());
  book.Observe(RegionId{7}, &known, 80);
  REQUIRE(book.Find(RegionId{7}) != nullptr);
  ++known.region.epoch.conf_version;
  book.Observe(RegionId{7}, &known, 90);
  REQUIRE(LastEnd(book) == OperatorEnd::kDone);
}

TEST_CASE("a merge is the operator of both regions", "[pd][schedule]") {
  OperatorBook book(kLimits);
  KnownRegion left = RegionLedFrom(7, 1);
  KnownRegion right = RegionLedFrom(8, 1);
  left.region.end_key = "m";
  right.region.start_key = "m";
  const Operator merge{.region = RegionId{7},
                       .epoch = {1, 1},
                       .step = MergeRegions{.right = right.region, .leader_store = StoreId{1}},
                       .is_routine = true};
  REQUIRE(book.Add(merge, 0).ok());
  REQUIRE(absl::IsFailedPrecondition(book.Add(MoveOf(8), 0)));
  ++right.region.epoch.conf_version;
  book.Observe(RegionId{8}, &right, 10);
  REQUIRE(LastEnd(book) == OperatorEnd::kRegionChanged);
  REQUIRE(book.Find(RegionId{8}) == nullptr);

  REQUIRE(book.Add(merge, 20).ok());
  ++left.region.epoch.version;  // The region has cancelled the merge.
  book.Observe(RegionId{7}, &left, 30);
  REQUIRE(LastEnd(book) == OperatorEnd::kRegionChanged);

  REQUIRE(book.Add(merge, 40).ok());
  left.region.end_key.clear();
  book.Observe(RegionId{7}, &left, 50);
  REQUIRE(book.done().merges == 1);
  REQUIRE_FALSE(book.Involves(StoreId{1}));
}

TEST_CASE("a split ends when its leader finds no key, and only one by load ends at a pause",
          "[pd][schedule]") {
  OperatorBook book(kLimits);
  const auto split = [](uint64_t region, SplitGoal goal) {
    return Operator{.region = RegionId{region},
                    .epoch = {1, 1},
                    .step = SplitRegion{.goal = goal, .leader_store = StoreId{1}},
                    .is_routine = true};
  };
  REQUIRE(book.Add(split(7, SplitGoal::kSize), 0).ok());
  REQUIRE(book.Add(split(8, SplitGoal::kLoad), 0).ok());
  book.EndBalancing(10);
  REQUIRE(book.running().size() == 1);
  KnownRegion known = RegionLedFrom(7, 1);
  known.stats.has_one_key = true;
  book.Observe(RegionId{7}, &known, 20);
  REQUIRE(LastEnd(book) == OperatorEnd::kNoSplitKey);
}

TEST_CASE("the newest ends are remembered", "[pd][schedule]") {
  OperatorBook book(kLimits);
  for (uint64_t region = 1; region <= 5; ++region) {
    REQUIRE(book.Add(MoveOf(region), region).ok());
    book.Observe(RegionId{region}, nullptr, region);
  }
  REQUIRE(book.ended().size() == 3);
  REQUIRE(book.ended().front().op.region == RegionId{3});
}

}  // namespace
}  // namespace nokv::pd
