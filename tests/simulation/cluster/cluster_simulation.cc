#include "tests/simulation/cluster/cluster_simulation.h"

#include "engine/base/clock.h"
#include "tests/checker/linearizability.h"
#include "tests/simulation/cluster/bit_flips.h"
#include "tests/simulation/cluster/cluster_run.h"

#include <algorithm>
#include <set>
#include <utility>

namespace nokv::simulation {
namespace {

// Small enough for the few bytes that a simulated cluster writes in some seconds.
void MakeLogsSmall(nokv::Options& engine) {
  engine.group_log_bytes_max = 128 << 10;
  engine.segment_bytes_max = 64 << 10;
}

class Judge {
 public:
  explicit Judge(ClusterRun& run) : run_(run) {}

  void Run();

 private:
  void JudgeKeys(const std::vector<std::string>& keys, const checker::ModelFactory& model,
                 const checker::History& history);

  ClusterRun& run_;
};

void Judge::Run() {
  if (!run_.is_well()) return;
  const checker::History history = run_.cluster().recorder().TakeHistory();
  const WorkloadOptions& workload = run_.cluster().options().workload;
  JudgeKeys(workload.registers, checker::NewRegister, history);
  JudgeKeys(workload.counters, checker::NewCounter, history);
}

void Judge::JudgeKeys(const std::vector<std::string>& keys, const checker::ModelFactory& model,
                      const checker::History& history) {
  const std::set<std::string> wanted(keys.begin(), keys.end());
  checker::History part;
  for (const checker::Operation& operation : history) {
    if (wanted.contains(operation.key)) part.push_back(operation);
  }
  // This clock never advances. So only the memory limit can stop the check, and the result is the
  // same on every machine.
  ManualClock clock;
  const absl::StatusOr<checker::Report> report =
      CheckLinearizable(part, model, clock, {.memory_bytes_max = size_t{256} << 20});
  if (!report.ok()) return run_.world().oracle.Violate(report.status().ToString());
  if (report->verdict != checker::Verdict::kLinearizable) {
    run_.world().oracle.Violate("not linearizable: " + checker::Describe(*report));
  }
}

SimulationResult ResultOf(ClusterRun& run) {
  const Oracle& oracle = run.world().oracle;
  const Recorder& recorder = run.cluster().recorder();
  return {.violation = oracle.violation(),
          .trace = run.world().queue.trace(),
          .events = run.world().queue.events(),
          .operations = recorder.ended(),
          .unknown = recorder.forgotten() + recorder.open(),
          .dropped = recorder.dropped(),
          .acts = run.nemesis().acts(),
          .terms = oracle.terms(),
          .replicas_compared = oracle.replicas_compared(),
          .replicas_left_behind = run.cluster().replicas_left_behind(),
          .copies_done = run.cluster().copies_done(),
          .turnover = run.administrator().turnover(),
          .disks_emptied = run.supervisor().disks_emptied(),
          .disks_returned = run.supervisor().disks_returned(),
          .splits = run.cluster().splits(),
          .merges = run.cluster().merges(),
          .moves = run.reshaper().moves(),
          .sleeps = run.cluster().sleeps(),
          .reads = run.cluster().read_paths(),
          .comparisons = run.cluster().comparisons(),
          .timestamps = oracle.timestamps(),
          .pd_elections = run.cluster().PdElections(),
          .healing_seconds = run.healing_seconds()};
}

}  // namespace

void SimulationResult::Add(const SimulationResult& other) {
  events += other.events;
  operations += other.operations;
  unknown += other.unknown;
  dropped += other.dropped;
  acts += other.acts;
  terms += other.terms;
  replicas_compared += other.replicas_compared;
  replicas_left_behind += other.replicas_left_behind;
  copies_done += other.copies_done;
  turnover.Add(other.turnover);
  disks_emptied += other.disks_emptied;
  disks_returned += other.disks_returned;
  splits += other.splits;
  merges += other.merges;
  moves += other.moves;
  sleeps += other.sleeps;
  reads.Add(other.reads);
  comparisons += other.comparisons;
  timestamps += other.timestamps;
  pd_elections += other.pd_elections;
  flips += other.flips;
  healing_seconds = std::max(healing_seconds, other.healing_seconds);
}

std::string ToString(const SimulationResult& result) {
  return fmt::format(
      "{} events, {} operations, {} unknown, {} dropped, {} acts of harm, {} terms, {} replicas "
      "compared, {} left behind, {} copied regions, {} comparisons by stores, {} timestamps, {}, "
      "{} splits, {} merges, {} moves, {} sleeps, {}, {} elections of PD, healed within {} s",
      result.events, result.operations, result.unknown, result.dropped, result.acts, result.terms,
      result.replicas_compared, result.replicas_left_behind, result.copies_done, result.comparisons,
      result.timestamps, ToString(result.turnover), result.splits, result.merges, result.moves,
      result.sleeps, ToString(result.reads), result.pd_elections, result.healing_seconds);
}

ClusterOptions DrawCluster(uint64_t seed) {
  Random random(seed * 2 + 1);
  ClusterOptions options{.seed = seed};
  options.stores = random.OneIn(4) ? 5 : 3;
  options.pds = seed % 7 == 0 ? 3 : 1;
  options.regions = 1 + random.Uniform(4);
  options.clients = 1 + random.Uniform(4);
  options.registers = 2 + random.Uniform(6);
  options.counters = 1 + random.Uniform(4);
  options.workload.workers = 1 + random.Uniform(4);
  options.workload.think_max = absl::Milliseconds(20 + random.Uniform(300));
  options.workload.timeout = absl::Seconds(2 + random.Uniform(9));
  options.workload.attempt_timeout = absl::Milliseconds(100 << random.Uniform(6));
  options.disk_delay_max = absl::Milliseconds(1 << random.Uniform(7));

  options.engine.memory_bytes = random.OneIn(2) ? 512 << 10 : 4 << 20;
  options.engine.segment_bytes_max = random.OneIn(2) ? 64 << 10 : 1 << 20;
  options.engine.log_distance_bytes_max = 1 << 20;
  options.engine.reserve_bytes = 0;
  options.engine.table_bytes_target = 16 << 10;
  options.engine.level_base_bytes = 64 << 10;
  options.engine.sorted_after_scans = 0;  // Scans are counted by thread, not by simulation.

  options.store.tick = absl::Milliseconds(random.OneIn(2) ? 20 : 100);
  options.store.unknown_outcome_wait = absl::Milliseconds(100 << random.Uniform(6));
  options.store.batch_bytes = random.OneIn(3) ? 1 : 256 << 10;
  options.store.log_entries = random.OneIn(2) ? 64 : 16'384;
  options.store.commands_max = random.OneIn(4) ? 8 : 1024;
  options.store.copy_load_bytes = 1 << 10;  // Regions are small, but new replicas should use loads.
  options.store.ownerless_rows_wait = absl::Seconds(5);
  options.store.store_heartbeat_interval = absl::Seconds(1);
  options.store.region_heartbeat_interval = absl::Seconds(1 + random.Uniform(10));
  options.store.compare_interval = absl::Seconds(1 + random.Uniform(10));
  // Half of the seeds have workers, as with `--threads 8`. Simulated rounds have few reads.
  if (seed / 3 % 2 == 1) options.store.loop_reads_max = random.OneIn(4) ? 1 : 0;
  return options;
}

ClusterOptions WithTurnover(ClusterOptions options) {
  Random random(options.seed * 7 + 3);
  options.stores = 3 + random.Uniform(3);
  options.down_after = absl::Seconds(8);
  if (!options.gc_lag.has_value()) options.gc_lag = absl::Seconds(10 + random.Uniform(20));
  options.store.region_heartbeat_interval = absl::Seconds(1 + random.Uniform(3));
  options.store.lineage_interval = absl::Seconds(5);
  // Some copies of regions take seconds, so that much happens meanwhile.
  if (random.OneIn(2)) options.store.copy_bytes_per_second = 16 << 10;
  if (!random.OneIn(3)) MakeLogsSmall(options.engine);
  return options;
}

SimulationResult Simulate(const SimulationOptions& options) {
  ClusterOptions cluster = options.cluster.value_or(DrawCluster(options.seed));
  if (options.has_turnover || options.bad_disks > 0) cluster = WithTurnover(std::move(cluster));
  cluster.leases = options.leases;
  if (options.has_small_logs) MakeLogsSmall(cluster.engine);
  Random random(options.seed * 2);
  Harm drawn = options.has_turnover ? DrawTurnoverHarm(random) : DrawHarm(random);
  if (options.has_splits) drawn = WithSplits(drawn, random);
  drawn.sleep = options.has_sleep;
  const Harm harm = options.harm.value_or(drawn);
  if (harm.moves) cluster.stores = std::max<uint64_t>(cluster.stores, 4);
  ClusterRun run(cluster, harm);
  BitFlips flips(run.cluster(), run.administrator(), options.bad_disks,
                 absl::Seconds(options.seconds));
  if (options.bad_disks > 1) {
    run.Work(options.seconds);
  } else {
    run.Run(options.seconds);
    flips.CheckRepaired();
  }
  Judge(run).Run();
  SimulationResult result = ResultOf(run);
  result.flips = flips.flips();
  result.setting =
      fmt::format("{} PDs, {} stores, {} regions, {} clients of {} workers, {}, harm: {}",
                  cluster.pds, cluster.stores, cluster.regions, cluster.clients,
                  cluster.workload.workers, NameOf(cluster.leases), Describe(harm));
  return result;
}

}  // namespace nokv::simulation
