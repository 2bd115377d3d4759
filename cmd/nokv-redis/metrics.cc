#include "cmd/nokv-redis/metrics.h"

#include "gateway/command/command.h"
#include "ops/daemon/metrics.h"
#include "ops/daemon/process_health.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace nokv::redis {
namespace {

using daemon::AddValue;
using daemon::Counter;
using daemon::CounterFamily;
using daemon::Gauge;
using daemon::GaugeFamily;
using prometheus::MetricFamily;

using Families = std::vector<MetricFamily>;

double Number(uint64_t value) { return static_cast<double>(value); }

double Number(const command::Counter& counter) { return Number(counter.value()); }

template <size_t kBuckets>
MetricFamily HistogramFamily(daemon::FamilyName name, const command::Histogram<kBuckets>& histogram,
                             double unit) {
  MetricFamily family{
      std::move(name.name), std::move(name.help), prometheus::MetricType::Histogram, {}};
  prometheus::ClientMetric::Histogram& out = family.metric.emplace_back().histogram;
  uint64_t count = 0;
  for (size_t i = 0; i < kBuckets; ++i) {
    count += histogram.count(i);
    const bool is_last = i + 1 == kBuckets;
    out.bucket.push_back({.cumulative_count = count,
                          .upper_bound = is_last ? std::numeric_limits<double>::infinity()
                                                 : Number(histogram.bound(i)) * unit});
  }
  out.sample_count = count;
  out.sample_sum = Number(histogram.sum()) * unit;
  return family;
}

void AddConnections(const command::Statistics& statistics, Families& out) {
  out.push_back(
      Gauge({"nokv_gateway_connections", "Connected clients"}, Number(statistics.connections)));
  out.push_back(
      Counter({"nokv_gateway_connections_accepted_total", "Clients accepted since the start"},
              Number(statistics.connections_accepted)));
  out.push_back(Counter({"nokv_gateway_connections_rejected_total",
                         "Clients refused because a limit was reached (--maxclients, ulimit -n)"},
                        Number(statistics.connections_rejected)));
  out.push_back(
      Counter({"nokv_gateway_connections_dropped_total",
               "Clients disconnected because of invalid input, or because a buffer was full"},
              Number(statistics.connections_dropped)));
  out.push_back(Counter({"nokv_gateway_received_bytes_total", "Bytes read from clients"},
                        Number(statistics.bytes_received)));
  out.push_back(Counter({"nokv_gateway_sent_bytes_total", "Bytes sent to clients"},
                        Number(statistics.bytes_sent)));
}

struct Calls {
  uint64_t ok = 0;
  uint64_t error = 0;
};

Calls CallsOf(const command::Statistics& statistics, const command::Command& command) {
  const auto& figures = statistics.per_command[command::PlaceOf(command)];
  // Read `failed` before `calls`, because a failed call is counted in both. The event loop counts
  // at the same time, and the difference must not become negative.
  const uint64_t failed = figures.failed.value();
  return {.ok = figures.calls.value() - failed, .error = failed + figures.rejected.value()};
}

void AddCommands(const command::Statistics& statistics, Families& out) {
  MetricFamily family =
      CounterFamily({"nokv_gateway_commands_total", "Commands by name and result"});
  for (const command::Command& command : command::Table()) {
    const std::string name(command.name);
    Calls calls = CallsOf(statistics, command);
    for (const command::Command& subcommand : command.subcommands) {
      const Calls more = CallsOf(statistics, subcommand);
      calls = {calls.ok + more.ok, calls.error + more.error};
    }
    AddValue(family, Number(calls.ok), {{"command", name}, {"result", "ok"}});
    AddValue(family, Number(calls.error), {{"command", name}, {"result", "error"}});
  }
  AddValue(family, Number(statistics.unknown_commands),
           {{"command", "unknown"}, {"result", "error"}});
  out.push_back(std::move(family));
  out.push_back(HistogramFamily({"nokv_gateway_round_commands", "Number of commands in a batch"},
                                statistics.batch_commands, 1));
  out.push_back(HistogramFamily({"nokv_gateway_round_duration_seconds",
                                 "Time from the first byte of a command batch to its replies"},
                                statistics.batch_nanos, 1e-9));
}

void AddKeyspace(const Sources& sources, Families& out) {
  out.push_back(Counter({"nokv_gateway_keyspace_hits_total", "Reads that found their key"},
                        Number(sources.statistics.keyspace_hits)));
  out.push_back(Counter({"nokv_gateway_keyspace_misses_total", "Reads that found no key"},
                        Number(sources.statistics.keyspace_misses)));
  out.push_back(Counter({"nokv_gateway_expired_keys_total", "Keys removed because they expired"},
                        Number(sources.backend.expired_keys())));
  if (sources.db == nullptr) return;  // The keys of a cluster are not counted.
  MetricFamily keys = GaugeFamily({"nokv_gateway_keys", "Keys by database"});
  for (int i = 0; i < backend::kDatabases; ++i) {
    AddValue(keys, Number(sources.backend.Counts(i).keys), {{"database", std::to_string(i)}});
  }
  out.push_back(std::move(keys));
  const backend::LimitFigures limit = sources.size_limit->figures();
  out.push_back(Counter({"nokv_gateway_evicted_keys_total", "Keys removed because of maxmemory"},
                        Number(limit.evicted_keys)));
  out.push_back(Gauge({"nokv_gateway_maxmemory_bytes", "Limit for the data; 0 for none"},
                      Number(limit.bytes_max)));
  out.push_back(Gauge({"nokv_gateway_maxmemory_used_bytes", "Size of the data; 0 without a limit"},
                      Number(limit.used_bytes)));
}

void AddSaves(const command::Statistics& statistics, Families& out) {
  out.push_back(Counter({"nokv_gateway_rdb_saves_total", "RDB files that SAVE and BGSAVE wrote"},
                        Number(statistics.saves)));
  out.push_back(Counter({"nokv_gateway_rdb_save_failures_total", "Saves that failed"},
                        Number(statistics.failed_saves)));
  out.push_back(Gauge({"nokv_gateway_rdb_last_save_timestamp_seconds",
                       "End of this process's last successful save; 0 without one"},
                      Number(statistics.last_save_ms.load() / 1000)));
}

// Adds a time series for each of the first 100 problems. It exists as long as the problem lasts.
void AddProblems(const std::vector<daemon::Problem>& problems, Families& out) {
  constexpr size_t kLabelledMax = 100;
  out.push_back(Gauge({"nokv_gateway_problems", "Number of problems that /readyz reports"},
                      Number(problems.size())));
  MetricFamily family =
      GaugeFamily({"nokv_gateway_problem_seconds", "Age of each problem that /readyz reports"});
  for (size_t i = 0; i < std::min(problems.size(), kLabelledMax); ++i) {
    AddValue(family, absl::ToDoubleSeconds(problems[i].age), {{"problem", problems[i].text}});
  }
  if (!problems.empty()) out.push_back(std::move(family));
}

void AddEngineCounters(const Stats& stats, Families& out) {
  out.push_back(
      Counter({"nokv_engine_writes_total", "Acknowledged changes"}, Number(stats.writes)));
  out.push_back(Counter({"nokv_engine_reads_total", "Keys looked up"}, Number(stats.reads)));
  out.push_back(Counter({"nokv_engine_log_written_bytes_total", "Bytes written to the log"},
                        Number(stats.log_bytes_written)));
  out.push_back(Counter({"nokv_engine_table_written_bytes_total", "Bytes written to tables"},
                        Number(stats.table_bytes_written)));
  out.push_back(Counter(
      {"nokv_engine_collected_written_bytes_total", "Bytes of values copied by garbage collection"},
      Number(stats.collected_bytes_written)));
  out.push_back(
      Counter({"nokv_engine_sorted_written_bytes_total", "Bytes of values copied into key order"},
              Number(stats.sorted_bytes_written)));
  out.push_back(Counter({"nokv_engine_staged_written_bytes_total",
                         "Bytes of temporary copies of values that wait to be sorted"},
                        Number(stats.staged_bytes_written)));
  out.push_back(Counter({"nokv_engine_flushes_total", "Memtables flushed"}, Number(stats.flushes)));
  out.push_back(
      Counter({"nokv_engine_compactions_total", "Compactions done"}, Number(stats.compactions)));
  out.push_back(
      Counter({"nokv_engine_syncs_total", "Number of syncs of the log"}, Number(stats.syncs)));
  out.push_back(Counter({"nokv_engine_write_stall_seconds_total",
                         "Total delay of writes, because flushes or compaction were behind"},
                        Number(stats.throttle_nanos) * 1e-9));
  out.push_back(Counter({"nokv_engine_block_cache_hits_total", "Blocks found in the cache"},
                        Number(stats.block_cache_hits)));
  out.push_back(Counter({"nokv_engine_block_cache_misses_total", "Blocks read from a table"},
                        Number(stats.block_cache_misses)));
}

void AddEngineSizes(const Stats& stats, Families& out) {
  out.push_back(
      Gauge({"nokv_engine_memtable_bytes", "Memory of memtables"}, Number(stats.memtable_bytes)));
  out.push_back(Gauge({"nokv_engine_block_cache_bytes", "Memory of cached blocks"},
                      Number(stats.block_cache_bytes)));
  MetricFamily level_bytes = GaugeFamily({"nokv_engine_level_bytes", "Bytes of tables by level"});
  MetricFamily level_files = GaugeFamily({"nokv_engine_level_files", "Tables by level"});
  for (size_t i = 0; i < stats.level_tables.size(); ++i) {
    AddValue(level_files, Number(stats.level_tables[i]), {{"level", std::to_string(i)}});
    const uint64_t bytes = i < stats.level_bytes.size() ? stats.level_bytes[i] : 0;
    AddValue(level_bytes, Number(bytes), {{"level", std::to_string(i)}});
  }
  out.push_back(std::move(level_bytes));
  out.push_back(std::move(level_files));
  out.push_back(Gauge({"nokv_engine_log_live_bytes", "Bytes of live values in sealed segments"},
                      Number(stats.value_bytes_live)));
  out.push_back(
      Gauge({"nokv_engine_log_bytes", "Bytes of log segments"}, Number(stats.segment_bytes)));
  out.push_back(Gauge({"nokv_engine_disk_bytes", "Bytes of all files in the database directory"},
                      Number(stats.disk_bytes)));
  out.push_back(Gauge({"nokv_engine_read_only", "1 if the database refuses writes"},
                      stats.read_only ? 1 : 0));
  out.push_back(Gauge({"nokv_engine_disk_full", "1 if the disk is full"}, stats.disk_full ? 1 : 0));
}

}  // namespace

std::vector<MetricFamily> Metrics::Collect() const {
  Families out = daemon::ProcessMetrics();
  MetricFamily build = GaugeFamily({"nokv_build_info", "Always 1"});
  AddValue(build, 1, {{"version", NOKV_VERSION}});
  out.push_back(std::move(build));
  AddConnections(sources_.statistics, out);
  AddCommands(sources_.statistics, out);
  AddKeyspace(sources_, out);
  AddSaves(sources_.statistics, out);
  AddProblems(sources_.watch.problems(), out);
  out.push_back(daemon::HealthMetric(sources_.faults()));
  for (MetricFamily& family : sources_.security.Metrics()) out.push_back(std::move(family));
  if (sources_.db == nullptr) {
    for (MetricFamily& family : sources_.cluster_metrics()) out.push_back(std::move(family));
    return out;
  }
  for (MetricFamily& family : sources_.scrub->Metrics()) out.push_back(std::move(family));
  out.push_back(Gauge({"nokv_gateway_last_backup_timestamp_seconds",
                       "Time of the data in the last `nokv backup create`; 0 without one"},
                      Number(sources_.last_backup_ms->load() / 1000)));
  const Stats stats = sources_.db->GetStats();
  AddEngineCounters(stats, out);
  AddEngineSizes(stats, out);
  return out;
}

}  // namespace nokv::redis
