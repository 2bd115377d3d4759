#include "tests/simulation/transactions/transaction_simulation.h"

#include "engine/base/clock.h"
#include "tests/checker/transactions/isolation.h"
#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/cluster/cluster_simulation.h"
#include "tests/simulation/transactions/transaction_recorder.h"
#include "tests/simulation/transactions/transaction_user.h"

#include <algorithm>
#include <memory>
#include <set>

namespace nokv::simulation {

using transactions::Level;
using transactions::Operation;
using transactions::Outcome;

namespace {

// Locks of the client library live for 3 s after their owner's last sign of life. Only a jump of
// PD's clock can shorten that.
constexpr absl::Duration kLockLifeMin = absl::Seconds(2);

ClusterOptions DrawTransactionCluster(uint64_t seed) {
  ClusterOptions options = DrawCluster(seed);
  Random random(seed * 3 + 2);
  options.regions = 2 + random.Uniform(3);
  options.clients = 3 + random.Uniform(3);
  options.registers = 8 + random.Uniform(17);
  options.counters = 0;
  options.restricted_clients = seed % 3;
  options.workload.workers = 3 + random.Uniform(4);
  options.disk_delay_max = absl::Milliseconds(1 << random.Uniform(4));
  options.gc_lag = absl::Milliseconds(1000 + random.Uniform(2000));
  options.store.region_heartbeat_interval = absl::Seconds(1);
  options.store.tick = absl::Milliseconds(random.OneIn(4) ? 100 : 20);
  options.workload.attempt_timeout = absl::Milliseconds(100 << random.Uniform(4));
  return options;
}

// A cluster, its users and what they record.
class Run {
 public:
  Run(const ClusterOptions& cluster, const Harm& harm, WorkloadKind kind,
      const TransactionUserOptions& user)
      : harm_(harm),
        options_(user),
        run_(WithUsers(cluster), harm),
        workload_(kind, run_.cluster().options().workload.registers) {}

  void Go(uint64_t seconds) {
    run_.AwaitTransactions();
    run_.Run(seconds);
    Judge();
  }

  TransactionSimulationResult TakeResult();

 private:
  // The cluster creates the users before `workload_` exists. They use it only once they start.
  ClusterOptions WithUsers(ClusterOptions options) {
    options.new_user = [this](const UserContext& context) {
      return std::make_unique<TransactionUser>(context, options_, workload_, recorder_, counters_);
    };
    return options;
  }

  void Judge();
  bool IsSpanning(const transactions::Transaction& transaction);

  const Harm harm_;
  const TransactionUserOptions options_;
  TransactionRecorder recorder_;
  TransactionCounters counters_;
  ClusterRun run_;
  Workload workload_;
};

void Run::Judge() {
  if (!run_.is_well()) return;
  if (!harm_.clocks && counters_.shortest_life.value_or(kLockLifeMin) < kLockLifeMin) {
    return run_.world().oracle.Violate(
        fmt::format("locks expired after {} ms, their owner alive",
                    absl::ToInt64Milliseconds(*counters_.shortest_life)));
  }
  transactions::Options options;
  if (workload_.kind() == WorkloadKind::kBank) options.bank = transactions::Bank{.sum = 0};
  // This clock never advances. So only the memory limit can stop the check, and the result is the
  // same on every machine.
  ManualClock clock;
  const absl::StatusOr<transactions::Report> report =
      CheckTransactions(recorder_.history(), options_.level, clock, options);
  if (!report.ok()) return run_.world().oracle.Violate(report.status().ToString());
  if (report->verdict != transactions::Verdict::kIsolated) {
    run_.world().oracle.Violate(transactions::Describe(*report));
  }
}

bool Run::IsSpanning(const transactions::Transaction& transaction) {
  const Cluster& cluster = run_.cluster();
  std::set<uint64_t> regions;
  for (const Operation& operation : transaction.operations) {
    regions.insert(cluster.RegionOf(operation.key));
    if (operation.kind != Operation::Kind::kScan) continue;
    regions.insert(operation.end.empty() ? cluster.options().regions
                                         : cluster.RegionOf(operation.end));
  }
  return regions.size() > 1;
}

TransactionSimulationResult Run::TakeResult() {
  TransactionSimulationResult result{.violation = run_.world().oracle.violation(),
                                     .trace = run_.world().queue.trace(),
                                     .transactions = recorder_.history().size(),
                                     .conflicts = counters_.conflicts,
                                     .old_snapshots = counters_.old_snapshots,
                                     .too_old = counters_.too_old,
                                     .acts = run_.nemesis().acts(),
                                     .turnover = run_.administrator().turnover(),
                                     .splits = run_.cluster().splits(),
                                     .merges = run_.cluster().merges(),
                                     .moves = run_.reshaper().moves(),
                                     .sleeps = run_.cluster().sleeps(),
                                     .reads = run_.cluster().read_paths(),
                                     .terms = run_.world().oracle.terms(),
                                     .versions_deleted = run_.cluster().versions_deleted()};
  for (const transactions::Transaction& transaction : recorder_.history()) {
    if (transaction.outcome == Outcome::kCommitted) ++result.committed;
    if (transaction.outcome == Outcome::kUnknown) ++result.unknown;
    if (IsSpanning(transaction)) ++result.spanning;
  }
  return result;
}

}  // namespace

void TransactionSimulationResult::Add(const TransactionSimulationResult& other) {
  transactions += other.transactions;
  committed += other.committed;
  unknown += other.unknown;
  conflicts += other.conflicts;
  spanning += other.spanning;
  old_snapshots += other.old_snapshots;
  too_old += other.too_old;
  acts += other.acts;
  turnover.Add(other.turnover);
  splits += other.splits;
  merges += other.merges;
  moves += other.moves;
  sleeps += other.sleeps;
  reads.Add(other.reads);
  terms += other.terms;
  versions_deleted += other.versions_deleted;
}

std::string ToString(const TransactionSimulationResult& result) {
  return fmt::format(
      "{} transactions, {} committed, {} of unknown outcome, {} conflicts, {} span regions, {} "
      "read "
      "old snapshots, {} of them too old, {} acts of harm, {} terms, {} versions deleted, {} "
      "splits, {} merges, {} moves, {} sleeps, {}, {}",
      result.transactions, result.committed, result.unknown, result.conflicts, result.spanning,
      result.old_snapshots, result.too_old, result.acts, result.terms, result.versions_deleted,
      result.splits, result.merges, result.moves, result.sleeps, ToString(result.reads),
      ToString(result.turnover));
}

TransactionSetting DrawSetting(const TransactionSimulationOptions& options) {
  Random random(options.seed * 5);
  Harm drawn = options.has_turnover ? DrawTurnoverHarm(random) : DrawTransactionHarm(random);
  if (options.has_splits) drawn = WithSplits(drawn, random);
  drawn.sleep = options.has_sleep;
  const Harm harm = options.harm.value_or(drawn);
  ClusterOptions cluster = DrawTransactionCluster(options.seed);
  if (options.has_turnover) cluster = WithTurnover(std::move(cluster));
  if (harm.moves) cluster.stores = std::max<uint64_t>(cluster.stores, 4);
  cluster.leases = options.leases;
  if (options.user.repeats_commits) cluster.store.key_writes_max = 10;
  cluster.registers = options.keys.value_or(cluster.registers);
  return {std::move(cluster), harm};
}

TransactionSimulationResult SimulateTransactions(const TransactionSimulationOptions& options) {
  const auto [cluster, harm] = DrawSetting(options);
  const auto kind =
      options.workload.value_or(static_cast<WorkloadKind>(options.seed % kWorkloadKinds));
  const Level level = options.level.value_or(
      options.seed / kWorkloadKinds % 2 == 0 ? Level::kSnapshot : Level::kSerializable);
  TransactionUserOptions user = options.user;
  user.level = level;
  user.timeout = cluster.workload.timeout;
  Run run(cluster, harm, kind, user);
  run.Go(options.seconds);
  TransactionSimulationResult result = run.TakeResult();
  result.setting = fmt::format(
      "{}, {}, {} stores, {} regions, {} keys, {} clients of {} users, {}, harm: {}", NameOf(kind),
      level == Level::kSerializable ? "serializable" : "snapshot isolation", cluster.stores,
      cluster.regions, cluster.registers, cluster.clients, cluster.workload.workers,
      NameOf(cluster.leases), Describe(harm));
  return result;
}

}  // namespace nokv::simulation
