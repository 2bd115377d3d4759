// Tests when a store says that it has caught up.
#include "raftstore/store/replicas/catch_up_watch.h"

#include "raftstore/store/test_log_limit.h"
#include "raftstore/store/test_split_cluster.h"

#include <absl/functional/function_ref.h>

namespace nokv::store::catch_up_watch_test {
namespace {

constexpr absl::Duration kStep = absl::Milliseconds(100);

StoreId Next(StoreId id) { return id % 3 + 1; }

uint64_t Behind(TestCluster& cluster, StoreId id) {
  return cluster.ReportOf(id).catch_up.replicas_behind;
}

uint64_t BehindForPd(TestCluster& cluster, StoreId id) {
  return cluster.pd(id).store_heartbeats.back().stats().catch_up().replicas_behind();
}

// Calls `act` before each step.
void AwaitCatchUp(
    TestCluster& cluster, StoreId id, absl::FunctionRef<void()> act = [] {}) {
  for (int steps = 0; Behind(cluster, id) > 0; ++steps) {
    REQUIRE(steps < 200);
    act();
    cluster.Pass(kStep);
  }
}

void AwaitAll(TestCluster& cluster) {
  for (const StoreId id : {1, 2, 3}) AwaitCatchUp(cluster, id);
}

void RequireBehindFor(TestCluster& cluster, StoreId id, absl::Duration time) {
  for (absl::Duration passed; passed < time; passed += kStep) {
    cluster.Pass(kStep);
    REQUIRE(Behind(cluster, id) > 0);
    REQUIRE(BehindForPd(cluster, id) > 0);
  }
}

// Each change is reported at once, so the heartbeats show even a short one.
void RequireNeverBehind(TestCluster& cluster, StoreId id) {
  REQUIRE_FALSE(cluster.pd(id).store_heartbeats.empty());
  for (const pd::v1::StoreHeartbeatRequest& heartbeat : cluster.pd(id).store_heartbeats) {
    REQUIRE(heartbeat.stats().catch_up().replicas_behind() == 0);
  }
}

void ForgetHeartbeats(TestCluster& cluster) {
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).store_heartbeats.clear();
}

Shortfall FirstShortfall(TestCluster& cluster, StoreId id) {
  return cluster.ReportOf(id).catch_up.examples.at(0).shortfall;
}

void LoseEntriesTo(TestCluster& cluster, StoreId id) {
  cluster.Lose([id](StoreId, StoreId to, const raft::Message& message) {
    return to == id && !message.entries.empty();
  });
}

}  // namespace

TEST_CASE("a restarted store that lacks a few entries has not caught up", "[store][catch-up]") {
  TestCluster cluster;
  const StoreId away = Next(cluster.Leader());
  AwaitAll(cluster);
  cluster.Stop(away);
  for (int i = 0; i < 5; ++i) cluster.MustPut("k", "missed");
  LoseEntriesTo(cluster, away);
  cluster.Open(away);
  RequireBehindFor(cluster, away, absl::Seconds(5));
  REQUIRE(cluster.StatusOf(away, 1)->lag == 5);
  REQUIRE(FirstShortfall(cluster, away) == Shortfall::kEntries);

  cluster.Lose(nullptr);
  AwaitCatchUp(cluster, away);
  REQUIRE(BehindForPd(cluster, away) == 0);
  REQUIRE(cluster.DataOf(away) == cluster.DataOf(cluster.Leader()));
}

TEST_CASE("a restarted store has not caught up while it can't apply its log", "[store][catch-up]") {
  TestCluster cluster;
  const StoreId away = Next(cluster.Leader());
  AwaitAll(cluster);
  cluster.Stop(away);
  cluster.MustPut("k", "missed");
  cluster.Open(away);
  cluster.Freeze(away);
  RequireBehindFor(cluster, away, absl::Seconds(3));
  REQUIRE(cluster.StatusOf(away, 1)->lag == 0);
  cluster.Thaw(away);
  AwaitCatchUp(cluster, away);
}

TEST_CASE("a restarted store waits for the last of many sleeping regions", "[store][catch-up]") {
  constexpr uint64_t kRegions = CatchUpReport::kExamplesMax + 44;
  const auto boundary = [](uint64_t i) { return i % kRegions == 0 ? "" : fmt::format("{:03}", i); };
  std::vector<Region> regions;
  for (uint64_t i = 0; i < kRegions; ++i) {
    regions.push_back(TestCluster::Region(i + 1, boundary(i), boundary(i + 1)));
  }
  TestCluster cluster(regions, {.sleep_after = absl::Seconds(1)});
  AwaitAll(cluster);
  cluster.Stop(3);
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.ReportOf(1).asleep.peers == kRegions);

  cluster.Filter([](StoreId, StoreId to, const transport::Envelope& envelope) {
    return to == 3 && envelope.region.number == kRegions;
  });
  cluster.Open(3);
  REQUIRE(Behind(cluster, 3) == kRegions);
  REQUIRE(cluster.ReportOf(3).catch_up.examples.size() == CatchUpReport::kExamplesMax);
  RequireBehindFor(cluster, 3, absl::Seconds(4));
  REQUIRE(Behind(cluster, 3) == 1);
  REQUIRE(FirstShortfall(cluster, 3) == Shortfall::kLeader);

  cluster.Filter(nullptr);
  AwaitCatchUp(cluster, 3);
  ForgetHeartbeats(cluster);
  cluster.Pass(absl::Seconds(20));
  cluster.MustPut("0", "wakes region 1");
  cluster.Pass(absl::Seconds(2));
  for (const StoreId id : {1, 2, 3}) RequireNeverBehind(cluster, id);
}

TEST_CASE("a store that has missed a split has not caught up without the new region",
          "[store][catch-up]") {
  SplitCluster cluster;
  SetLogLimit(cluster, 2 << 20);
  const StoreId away = Next(cluster.Leader());
  AwaitAll(cluster);
  cluster.Stop(away);
  cluster.MustSplit(1, "m", 2);
  cluster.MustPutIn(2, "x", "missed");
  for (int i = 0; i < 100; ++i) cluster.MustPutIn(1, "a", std::string(64 << 10, 'v'));
  cluster.Pass(absl::Seconds(3));
  const bool may_open = GENERATE(false, true);
  cluster.SetCopyRule([may_open](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    const bool passes = request.region_id() == 1 || (may_open && request.has_open());
    return passes ? CopyFate::kDeliver : CopyFate::kWait;
  });
  cluster.OpenWithout(away);
  cluster.pd(away).store_reply.set_copies_max(2);
  RequireBehindFor(cluster, away, absl::Seconds(15));

  // The only peer here is well, and the store has no alarm.
  const Report report = cluster.ReportOf(away);
  REQUIRE(report.peers.size() == 1);
  REQUIRE(report.peers[0].applied == cluster.StatusOf(cluster.Leader(), 1)->applied);
  REQUIRE(report.why_not_ready.empty());
  REQUIRE(report.catch_up.examples.at(0).region.number == 2);
  REQUIRE(FirstShortfall(cluster, away) == Shortfall::kCopy);

  cluster.SetCopyRule([](auto...) { return CopyFate::kDeliver; });
  AwaitCatchUp(cluster, away);
  REQUIRE(cluster.DataOf(away) == cluster.DataOf(cluster.Leader()));
}

TEST_CASE("splits, elections and moves put no store behind", "[store][catch-up]") {
  SplitCluster cluster;
  AwaitAll(cluster);
  cluster.OpenEmpty(4);
  REQUIRE(Behind(cluster, 4) == 0);
  ForgetHeartbeats(cluster);
  for (int i = 0; i < 40; ++i) cluster.MustPut(fmt::format("a{}", i), std::string(64 << 10, 'v'));
  cluster.MustSplit(1, "m", 2);

  cluster.copies().LimitLink(200 << 10);
  cluster.MustAdd(1, {14, 4, PeerRole::kLearner});
  cluster.Pass(absl::Seconds(9));
  const pd::v1::StoreStats copying = cluster.pd(4).store_heartbeats.back().stats();
  REQUIRE(copying.copies_size() == 1);
  REQUIRE(copying.copies(0).region_id() == 1);
  REQUIRE(copying.copies(0).received_bytes() > 0);
  REQUIRE(copying.copies(0).received_bytes() == copying.copied_bytes());
  cluster.Pass(absl::Seconds(15));
  REQUIRE(cluster.pd(4).store_heartbeats.back().stats().copies().empty());
  cluster.MustAdd(1, {14, 4, PeerRole::kVoter});

  const StoreId lost = cluster.Leader(1);
  cluster.Stop(lost);
  cluster.Pass(absl::Seconds(12));
  for (const StoreId id : {1, 2, 3, 4}) {
    if (id != lost) RequireNeverBehind(cluster, id);
  }
}

TEST_CASE("a store catches up although it always lacks the latest writes", "[store][catch-up]") {
  TestCluster cluster;
  const StoreId away = Next(cluster.Leader());
  AwaitAll(cluster);
  cluster.Stop(away);
  cluster.Open(away);
  const auto write = [&cluster] { cluster.MustPut("k", "v"); };
  AwaitCatchUp(cluster, away, write);

  ForgetHeartbeats(cluster);
  LoseEntriesTo(cluster, away);
  for (int i = 0; i < 2'000; ++i) write();
  cluster.Pass(absl::Seconds(5));
  RequireNeverBehind(cluster, away);
  cluster.Pass(absl::Seconds(7));
  REQUIRE(FirstShortfall(cluster, away) == Shortfall::kEntries);
}

TEST_CASE("a store falls behind if a region has no leader for long", "[store][catch-up]") {
  TestCluster cluster;
  AwaitAll(cluster);
  cluster.Isolate(1);
  cluster.Pass(absl::Seconds(4));
  REQUIRE(Behind(cluster, 1) == 0);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(FirstShortfall(cluster, 1) == Shortfall::kLeader);
  cluster.Rejoin(1);
  AwaitCatchUp(cluster, 1);
}

TEST_CASE("a replica that is always a second late becomes current, unlike a later one",
          "[store][catch-up]") {
  constexpr uint64_t kElectionTicks = 10;
  const uint64_t late_ticks = GENERATE(10U, 30U);
  const bool is_in_term = GENERATE(false, true);
  Freshness freshness;
  for (uint64_t tick = 100; tick < 400; ++tick) {
    const raft::Index has = (tick - late_ticks) * 5'000;
    freshness.Observe({.tick = tick,
                       .has_leader = true,
                       .is_in_term = is_in_term,
                       .leader_committed = tick * 5'000,
                       .committed = has,
                       .applied = has},
                      kElectionTicks);
    REQUIRE(freshness.is_behind() == (!is_in_term || late_ticks == 30 || tick < 110));
  }
}

}  // namespace nokv::store::catch_up_watch_test
