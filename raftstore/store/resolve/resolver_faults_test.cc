// Each scenario returns true if a store resolves more than it may. It must do so exactly while its
// fault is injected.
#include "percolator/mvcc/watch_fault.h"
#include "raftstore/store/resolve/test_watched_cluster.h"

#include <absl/cleanup/cleanup.h>

namespace nokv::store::resolver_test {
namespace {

bool ResolvesAlone(const StoreOptions& options) {
  WatchedCluster cluster(options);
  Watcher watcher(cluster, cluster.leader);
  cluster.Isolate(cluster.leader);
  return watcher.ReachesNow();
}

bool PassesProposal(bool is_one_phase) {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  cluster.LoseAppends();
  kv::v1::Command command = cluster.LockCommand(cluster.leader, "a", cluster.GetTimestamp());
  command.mutable_prewrite()->set_is_one_phase(is_one_phase);
  const ReplyPtr write = cluster.Submit(cluster.leader, command);
  cluster.Settle();
  REQUIRE_FALSE(write->is_there());
  return watcher.ReachesNow();
}

// The primary is committed, and the store gets a later timestamp before it applies the lock.
bool MissesSecondary() {
  WatchedCluster cluster;
  Watcher watcher(cluster, cluster.leader);
  const uint64_t start = cluster.GetTimestamp();
  cluster.LoseAppends();
  const ReplyPtr lock =
      cluster.Submit(cluster.leader, cluster.LockCommand(cluster.leader, "b", start));
  cluster.Settle();
  const uint64_t commit = cluster.GetTimestamp();
  REQUIRE_FALSE(watcher.Reaches(commit));
  cluster.Lose(nullptr);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(lock->prewrite().has_done());
  watcher.Reaches(commit);
  cluster.MustResolve(cluster.leader, start, commit);
  REQUIRE(watcher.ReachesNow());
  return watcher.keys != "b";
}

bool MissesBackdatedCommit() {
  WatchedCluster cluster;
  const uint64_t start = cluster.GetTimestamp();
  Watcher watcher(cluster, cluster.leader);
  cluster.MustLock(cluster.leader, "b", start);
  cluster.MustResolve(cluster.leader, start, start + 1);
  REQUIRE(watcher.ReachesNow());
  return watcher.keys != "b";
}

// The followers elect another leader, while the old one hears only their beats.
bool SleepsThroughElection() {
  WatchedCluster cluster(WatchedCluster::Sleepy());
  Watcher watcher(cluster, cluster.leader);
  bool is_heard = false;
  cluster.Filter([&](StoreId from, StoreId to, const transport::Envelope& envelope) {
    if (from == cluster.leader && !is_heard) return true;
    return (from == cluster.leader || to == cluster.leader) &&
           envelope.signal != transport::Signal::kBeat;
  });
  const raft::Term term = cluster.StatusOf(cluster.leader, 1)->term;
  cluster.Pass(absl::Seconds(8));
  REQUIRE(cluster.StatusOf(cluster.leader % 3 + 1, 1)->term > term);
  is_heard = true;
  return watcher.ReachesNow();
}

// The followers never get the signal to sleep, so they would send none before a vote.
bool TrustsFollowersThatAreAwake() {
  WatchedCluster cluster(WatchedCluster::Sleepy());
  Watcher watcher(cluster, cluster.leader);
  cluster.MustGet("a");
  bool has_slept = false;
  cluster.Filter([&](StoreId, StoreId, const transport::Envelope& envelope) {
    has_slept |= envelope.signal == transport::Signal::kSleep;
    return has_slept && envelope.signal != transport::Signal::kBeat;
  });
  for (int i = 0; i < 500 && !has_slept; ++i) cluster.Pass(absl::Milliseconds(20));
  REQUIRE(has_slept);
  return watcher.ReachesNow();
}

bool CoversSealedRegion() {
  MergeCluster cluster;
  cluster.BeginUnconfirmedMerge(CopyFate::kWait);
  return Watcher(cluster, cluster.leader).covered_end != "m";
}

}  // namespace

TEST_CASE("each injected fault of the resolver is found", "[store][resolve]") {
  using mvcc::WatchFault;
  const std::vector<std::pair<WatchFault, std::function<bool()>>> scenarios = {
      {WatchFault::kConfirmedBeforeTimestamp, [] { return ResolvesAlone({}); }},
      {WatchFault::kLatchesIgnored, [] { return PassesProposal(/*is_one_phase=*/true); }},
      {WatchFault::kLatchesIgnored, [] { return PassesProposal(/*is_one_phase=*/false); }},
      {WatchFault::kSecondaryLockIgnored, MissesSecondary},
      {WatchFault::kFloorTakenAtApply, MissesSecondary},
      {WatchFault::kCommitBelowFloor, MissesBackdatedCommit},
      {WatchFault::kSleeperTrustsBeats, [] { return ResolvesAlone(WatchedCluster::Sleepy()); }},
      {WatchFault::kSignalGapIgnored, SleepsThroughElection},
      {WatchFault::kSignalGapIgnored, TrustsFollowersThatAreAwake},
      {WatchFault::kSealedRegionResolves, CoversSealedRegion}};
  const size_t i = GENERATE_REF(range<size_t>(0, scenarios.size()));
  CAPTURE(i);
  CHECK_FALSE(scenarios[i].second());
  mvcc::injected_watch_fault = scenarios[i].first;
  const absl::Cleanup reset = [] { mvcc::injected_watch_fault = WatchFault::kNone; };
  CHECK(scenarios[i].second());
}

}  // namespace nokv::store::resolver_test
