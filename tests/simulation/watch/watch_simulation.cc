#include "tests/simulation/watch/watch_simulation.h"

#include "percolator/client/cause.h"
#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/watch/watch_users.h"

namespace nokv::simulation {
namespace {

constexpr int kCatchUpSecondsMax = 10;

mvcc::Timestamp GcLimitOf(Cluster& cluster) {
  uint64_t limit = 0;
  for (uint64_t pd = 1; pd <= cluster.pds(); ++pd) {
    if (!cluster.pd(pd).is_up()) return mvcc::Timestamp::Max();  // It may have been the leader.
    if (const auto driver = cluster.pd(pd).driver()) {
      limit = std::max(limit, driver->GetStats().gc.limits.limit_ts);
    }
  }
  return cluster.LeadingPd() == 0 ? mvcc::Timestamp::Max() : mvcc::Timestamp(limit);
}

void AwaitProgress(World& world, const WatchWorkload& workload) {
  const mvcc::Timestamp now(world.oracle.last_timestamp());
  int seconds = 0;
  for (const auto& [user, resolved] : workload.progress) {
    for (; resolved < now && seconds < kCatchUpSecondsMax; ++seconds) {
      world.queue.RunFor(absl::Seconds(1));
    }
    if (resolved >= now) continue;
    const auto last = workload.last_streams.find(user);
    const bool has_batch = last != workload.last_streams.end() && !last->second->batches.empty();
    world.oracle.Violate(fmt::format("user {} stays {} ms behind a healthy cluster: {}", user,
                                     now.millis() - resolved.millis(),
                                     has_batch ? last->second->batches.back().obstacle : ""));
  }
}

std::map<std::string, uint64_t> CountsOf(ClusterRun& run, const WatchWorkload& workload) {
  std::map<std::string, uint64_t> counts = {
      {"resumes", workload.resumes},      {"snapshots", workload.history.snapshots()},
      {"faults", run.nemesis().acts()},   {"splits", run.cluster().splits()},
      {"merges", run.cluster().merges()}, {"copies", run.cluster().copies_done()},
      {"sleeps", run.cluster().sleeps()}};
  for (const Stream& stream : workload.history.streams()) {
    ++counts["streams"];
    counts["changes"] += stream.changes();
    counts["complete"] += stream.is_complete() ? 1 : 0;
    counts["too old"] += client::CauseOf(stream.failure) == client::Cause::kSnapshotTooOld ? 1 : 0;
  }
  return counts;
}

}  // namespace

WatchSimulationResult SimulateWatches(const TransactionSimulationOptions& options) {
  auto [cluster, harm] = DrawSetting(options);
  Random random(options.seed * 11 + 5);
  WatchWorkload workload{.keys = cluster.registers,
                         .think_max = absl::Milliseconds(50 << random.Uniform(4))};
  // Some regions then sleep while others are written.
  if (harm.sleep && random.OneIn(2)) workload.think_max = absl::Seconds(5);
  cluster.workload.workers = kWatchUsersPerClient;
  cluster.new_user = [&workload](const UserContext& user) { return NewWatchUser(user, workload); };
  // With a short lag, a watch that is stuck would soon be replaced, and GC would settle its locks.
  if (!random.OneIn(3)) cluster.gc_lag = absl::Minutes(10);
  if (random.OneIn(2)) cluster.store.recent_commit_bytes_max = 1000 << random.Uniform(5);
  if (random.OneIn(2)) cluster.store.backlog_bytes_max = 4000 << random.Uniform(5);
  ClusterRun run(cluster, harm);
  workload.gc_limit = [&run] { return GcLimitOf(run.cluster()); };
  workload.history.SearchOutcomes(run.cluster());
  run.AwaitTransactions();
  run.Run(options.seconds);
  if (run.is_well()) AwaitProgress(run.world(), workload);
  run.world().queue.RunFor(absl::Milliseconds(300));  // For a last search of outcomes.
  return {.violation =
              run.is_well() ? workload.history.FindViolation() : run.world().oracle.violation(),
          .setting =
              fmt::format("{} stores, {} regions, {} keys, GC lag {}, {}, harm: {}", cluster.stores,
                          cluster.regions, cluster.registers, absl::FormatDuration(*cluster.gc_lag),
                          NameOf(cluster.leases), Describe(harm)),
          .trace = run.world().queue.trace(),
          .counts = CountsOf(run, workload)};
}

}  // namespace nokv::simulation
