#include "cmd/serve/metrics.h"

#include "ops/daemon/metrics.h"
#include "ops/daemon/process_health.h"
#include "ops/topology/key_text.h"
#include "proto/pd.pb.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

namespace nokv::serve {
namespace {

using daemon::AddValue;
using daemon::Counter;
using daemon::CounterFamily;
using daemon::Gauge;
using daemon::GaugeFamily;
using Families = std::vector<prometheus::MetricFamily>;
using Json = nlohmann::ordered_json;

constexpr size_t kRegionsLabelledMax = 100;  // Limit for time series with a region as their label.

double Number(uint64_t value) { return static_cast<double>(value); }

struct Figure {
  const char* name;
  const char* help;
  uint64_t value;
};

std::vector<Figure> StoreCounters(const store::Statistics& from) {
  return {
      {"rounds", "Rounds of the store's loop", from.rounds},
      {"log_writes", "Rounds that wrote to the log", from.log_writes},
      {"log_entries", "Entries written to the log", from.entries},
      {"applied_entries", "Entries applied", from.applied_entries},
      {"applied_commands", "Commands applied", from.applied_commands},
      {"stale_commands", "Commands without effect: the region had changed", from.stale_commands},
      {"reads", "Reads answered", from.reads},
      {"reads_handed_off", "Reads that ran on reader threads, because they may wait for the disk",
       from.reads_handed_off},
      {"records_read", "Versions and other records of keys that reads have visited",
       from.records_read},
      {"backlog_scans", "Scans for watches that catch up from older changes", from.backlog_scans},
      {"backlog_records", "Records that these scans have visited", from.backlog_records},
      {"read_confirmations", "Confirmations of leadership that reads shared", from.read_rounds},
      {"read_questions", "ReadIndex requests to other stores, each for many regions",
       from.questions},
      {"read_leases", "Confirmations that a lease gave without a message", from.leased_reads},
      {"read_fallbacks", "ReadIndex requests that fell back to Raft heartbeats",
       from.read_fallbacks},
      {"timestamp_calls", "Calls for timestamps that writes shared", from.timestamp_calls},
      {"messages_dropped", "Messages of other stores without room or peer", from.messages_dropped},
      {"messages_of_other_regions", "Messages whose sender has a different region with the same ID",
       from.messages_of_other_regions},
      {"elections_won", "Times that a peer here became the leader", from.elections_won},
      {"elections_after_timeout", "Won without a transfer or split", from.elections_after_timeout},
      {"splits", "Splits that peers here have applied", from.splits},
      {"merges", "Regions that peers here have absorbed", from.merges},
      {"sleeps", "Times that a region led from here hibernated", from.sleeps},
      {"compactions", "Times that a region's log was truncated", from.compactions},
      {"versions_deleted", "Old versions of keys that garbage collection deleted from here",
       from.versions_deleted},
      {"region_copies", "Raft snapshots received", from.copies_done},
      {"copied_in_bytes", "Rows received in Raft snapshots", from.copied_in_bytes},
      {"copied_out_bytes", "Rows sent in Raft snapshots", from.copied_out_bytes},
      {"comparisons", "Consistency checks in regions led from here", from.comparisons},
      {"replicas_different", "Replicas that these checks found to differ from the majority",
       from.replicas_different},
      {"undecided_comparisons",
       "Consistency checks of replicas that differ without an equal majority",
       from.comparisons_undecided},
      {"busy_refusals", "Commands refused because the store was busy", from.refused_busy},
      {"expired_turns", "Turns whose owner was silent or held up others too long",
       from.turns_expired},
  };
}

std::vector<Figure> StoreGauges(const Overview& overview) {
  return {
      {"regions", "Regions with a peer here", overview.regions},
      {"regions_led", "Regions led from here", overview.regions_led},
      {"regions_asleep", "Replicas here that are idle and send no heartbeats",
       overview.regions_asleep},
      {"regions_without_leader", "Regions with a peer here that have no leader, as far as it knows",
       overview.regions_without_leader},
      {"regions_quarantined", "Replicas here that differ from the others and are copied again",
       overview.regions_quarantined},
      {"replicas_behind", "Replicas here that have not caught up, so that the store is not ready",
       overview.catch_up.replicas_behind},
      {"commands_waiting", "Commands that are not answered yet",
       overview.statistics.commands_waiting},
      {"cluster_version", "Which log entries and record formats the store may use",
       overview.cluster_version},
  };
}

std::vector<Figure> EngineCounters(const Stats& from) {
  return {
      {"log_written_bytes", "Bytes written to the log", from.log_bytes_written},
      {"table_written_bytes", "Bytes written by flush and compaction", from.table_bytes_written},
      {"syncs", "Syncs of the log", from.syncs},
      {"flushes", "Memtables flushed", from.flushes},
      {"engine_compactions", "Compactions of tables", from.compactions},
      {"skipped_rows", "Deleted rows that reads had to pass in the engine", from.skipped_rows},
  };
}

// Adds the metrics of the disk, except for unknown values.
void AddDisk(const store::DiskReport& disk, Families& out) {
  out.push_back(
      Gauge({"nokv_store_disk_full", "1 while the disk is full, so that puts are refused"},
            disk.is_full ? 1 : 0));
  out.push_back(Gauge({"nokv_store_disk_reserve_bytes", "Puts are refused while less is free"},
                      Number(disk.reserve_bytes)));
  out.push_back(Gauge({"nokv_store_disk_wait_seconds",
                       "How long the oldest write to the log has waited for the disk"},
                      Number(disk.wait_ms) * 1e-3));
  if (disk.available_bytes == UINT64_MAX) return;
  out.push_back(Gauge({"nokv_store_disk_available_bytes", "Free space of the store's disk"},
                      Number(disk.available_bytes)));
  out.push_back(Gauge({"nokv_store_disk_capacity_bytes", "Free space and the store's own files"},
                      Number(disk.capacity_bytes)));
}

// Adds the lags of the peers with the largest lags. A peer without a lag gets no time series.
void AddLags(const Overview& overview, Families& out) {
  std::vector<std::pair<uint64_t, RegionId>> lags;
  for (const store::PeerStatus& peer : overview.peers) {
    if (peer.lag > 0) lags.emplace_back(peer.lag, peer.region.id);
  }
  std::sort(lags.rbegin(), lags.rend());
  out.push_back(Gauge({"nokv_store_lag_max_entries", "Committed entries that a peer here lacks"},
                      Number(overview.lag_max)));
  auto family = GaugeFamily(
      {"nokv_store_region_lag_entries", "The same by region, of the 100 that lack most"});
  for (size_t i = 0; i < std::min(lags.size(), kRegionsLabelledMax); ++i) {
    AddValue(family, Number(lags[i].first), {{"region", std::to_string(lags[i].second)}});
  }
  out.push_back(std::move(family));
}

daemon::Durations DurationsOf(const store::Latencies& from) {
  daemon::Durations durations{.bounds_seconds = {},
                              .counts = {from.counts.begin(), from.counts.end()},
                              .sum_seconds = Number(from.sum_nanos) * 1e-9};
  for (const uint64_t micros : store::Latencies::kBoundsMicros) {
    durations.bounds_seconds.push_back(Number(micros) / 1e6);
  }
  return durations;
}

void AddCommands(const CommandCounts& commands, const store::Statistics& stages, Families& out) {
  auto errors = CounterFamily({"nokv_store_errors_total", "Commands that were refused, by cause"});
  for (const auto& [cause, count] : commands.errors) {
    AddValue(errors, Number(count), {{"cause", cause}});
  }
  out.push_back(std::move(errors));
  auto whole = daemon::HistogramFamily(
      {"nokv_store_command_duration_seconds", "Commands from their arrival to the answer"});
  daemon::AddDurations(whole, DurationsOf(commands.latencies));
  out.push_back(std::move(whole));
  auto parts = daemon::HistogramFamily(
      {"nokv_store_stage_duration_seconds",
       "Parts of a write: timestamp (until PD answers), log (until it is durable here), apply"});
  daemon::AddDurations(parts, DurationsOf(stages.timestamp_latencies), {{"stage", "timestamp"}});
  daemon::AddDurations(parts, DurationsOf(stages.log_latencies), {{"stage", "log"}});
  daemon::AddDurations(parts, DurationsOf(stages.apply_latencies), {{"stage", "apply"}});
  out.push_back(std::move(parts));
  auto turns = daemon::HistogramFamily(
      {"nokv_store_turn_wait_seconds", "Waits for contended keys: of a turn, or of another write"});
  daemon::AddDurations(turns, DurationsOf(stages.turn_latencies), {{"kind", "turn"}});
  daemon::AddDurations(turns, DurationsOf(stages.behind_turn_latencies), {{"kind", "write"}});
  out.push_back(std::move(turns));
}

void AddClientTraffic(const ClientTraffic& from, Families& out) {
  pd::v1::StoreTraffic traffic;
  from.Fill(traffic);
  out.push_back(Counter({"nokv_store_keys_read_total", "Keys that clients have read"},
                        Number(traffic.reads())));
  out.push_back(Counter({"nokv_store_keys_written_total", "Keys that clients have written"},
                        Number(traffic.writes())));
  out.push_back(Counter({"nokv_store_conflicts_total",
                         "Commands that another transaction's write or lock has made fail"},
                        Number(traffic.conflicts())));
}

void AddCalls(const txn::CallCounts& counts, Families& out) {
  auto calls = CounterFamily({"nokv_store_txn_calls_total", "Ended calls of nokv.txn.v1"});
  for (const txn::CallCounts::Row& row : counts.Rows()) {
    AddValue(calls, Number(row.calls),
             {{"method", std::string(row.method)}, {"code", absl::StatusCodeToString(row.code)}});
  }
  out.push_back(std::move(calls));
}

void AddWatches(const txn::WatchStats& stats, Families& out) {
  out.push_back(Gauge({"nokv_store_watches", "Open calls of Watch"}, Number(stats.watches)));
  out.push_back(Gauge({"nokv_store_watch_feeds", "Reads of the cluster that the watches share"},
                      Number(stats.feeds)));
  out.push_back(Gauge({"nokv_store_watch_bytes", "Responses that wait for consumers"},
                      Number(stats.memory_bytes)));
  out.push_back(Gauge({"nokv_store_watch_lag_seconds", "Age of the slowest consumer's progress"},
                      Number(stats.lag_ms) / 1e3));
  out.push_back(
      Gauge({"nokv_store_watch_stuck_seconds", "Time for which the cluster has held a watch back"},
            Number(stats.stuck_ms) / 1e3));
}

void AddLanes(transport::Transport& transport, Families& out) {
  auto messages = CounterFamily({"nokv_store_lane_messages_total", "Raft messages sent"});
  auto frames = CounterFamily({"nokv_store_lane_frames_total", "Frames that carried them"});
  auto dropped = CounterFamily({"nokv_store_lane_dropped_total", "Raft messages never sent"});
  auto failures = CounterFamily({"nokv_store_lane_failures_total", "Streams that broke"});
  auto up = GaugeFamily({"nokv_store_lane_up", "Whether the stream is open"});
  for (const transport::LaneStatus& lane : transport.lanes()) {
    const daemon::Labels labels = {{"store", std::to_string(lane.to)},
                                   {"lane", std::string(transport::ToString(lane.lane))}};
    AddValue(messages, Number(lane.messages), labels);
    AddValue(frames, Number(lane.frames), labels);
    AddValue(dropped, Number(lane.dropped), labels);
    AddValue(failures, Number(lane.failures), labels);
    AddValue(up, lane.state == transport::LaneState::kUp ? 1 : 0, labels);
  }
  for (auto* family : {&messages, &frames, &dropped, &failures, &up}) {
    out.push_back(std::move(*family));
  }
}

Json HotKeyRows(const std::vector<hot::KeyRates>& keys) {
  const auto rounded = [](double rate) { return std::round(rate * 100) / 100; };
  Json rows = Json::array();
  for (const hot::KeyRates& key : keys) {
    rows.push_back({{"key", config::KeyToText(key.key)},
                    {"reads_per_second", rounded(key.reads_per_second)},
                    {"writes_per_second", rounded(key.writes_per_second)}});
  }
  return rows;
}

}  // namespace

Families Metrics::Collect() const {
  const Overview overview = sources_.overview();
  const Stats stats = sources_.db.GetStats();
  Families out;
  for (const auto& figures : {StoreCounters(overview.statistics), EngineCounters(stats)}) {
    for (const Figure& figure : figures) {
      out.push_back(Counter({fmt::format("nokv_store_{}_total", figure.name), figure.help},
                            Number(figure.value)));
    }
  }
  for (const Figure& figure : StoreGauges(overview)) {
    out.push_back(
        Gauge({fmt::format("nokv_store_{}", figure.name), figure.help}, Number(figure.value)));
  }
  out.push_back(Gauge({"nokv_store_disk_bytes", "Everything in the store's directory"},
                      Number(stats.disk_bytes)));
  out.push_back(daemon::HealthMetric(overview.health.faults));
  const GroupPressure log = sources_.db.groups().Pressure();
  out.push_back(Gauge({"nokv_store_raft_log_bytes", "Segments that hold the regions' Raft logs"},
                      Number(log.held_bytes)));
  out.push_back(Gauge({"nokv_store_raft_log_max_bytes",
                       "Above this the log is truncated, whether all stores have it or not"},
                      Number(log.held_bytes_max)));
  auto left = GaugeFamily({"nokv_store_regions_left_behind",
                           "Regions in which a store lacks truncated entries and needs a Raft "
                           "snapshot, as far as this store knows"});
  for (const auto& [store, regions] : overview.left_behind) {
    AddValue(left, Number(regions), {{"store", std::to_string(store)}});
  }
  out.push_back(std::move(left));
  AddDisk(overview.disk, out);
  out.push_back(Gauge({"nokv_store_pd_silent_seconds", "Time since PD's last answer"},
                      Number(overview.pd_silent_ms) * 1e-3));
  AddLags(overview, out);
  AddCommands(sources_.commands.Get(), overview.statistics, out);
  AddClientTraffic(sources_.commands.Traffic(), out);
  AddCalls(sources_.transactions.counts(), out);
  AddWatches(sources_.transactions.watch_stats(), out);
  AddLanes(sources_.transport, out);
  for (auto& family : sources_.security.Metrics()) out.push_back(std::move(family));
  for (auto& family : sources_.scrub.Metrics()) out.push_back(std::move(family));
  out.push_back(daemon::BuildInfo());
  for (auto& family : daemon::ProcessMetrics()) out.push_back(std::move(family));
  return out;
}

std::string Metrics::MakeJson(bool has_keys) const {
  const Overview overview = sources_.overview();
  Json store = Json::object();
  for (const Figure& figure : StoreCounters(overview.statistics)) store[figure.name] = figure.value;
  for (const Figure& figure : StoreGauges(overview)) store[figure.name] = figure.value;
  Json engine = Json::object();
  for (const Figure& figure : EngineCounters(sources_.db.GetStats())) {
    engine[figure.name] = figure.value;
  }
  Json regions = Json::array();
  for (const store::PeerStatus& peer : overview.peers) {
    regions.push_back({{"id", peer.region.id.number},
                       {"peer", peer.peer},
                       {"term", peer.term},
                       {"leader", peer.leader},
                       {"committed", peer.committed},
                       {"applied", peer.applied},
                       {"lag", peer.lag},
                       {"asleep", peer.is_asleep}});
  }
  Json lanes = Json::array();
  for (const transport::LaneStatus& lane : sources_.transport.lanes()) {
    lanes.push_back({{"store", lane.to.number},
                     {"lane", transport::ToString(lane.lane)},
                     {"state", transport::ToString(lane.state)},
                     {"messages", lane.messages},
                     {"last_error", lane.last_error}});
  }
  Json hot_keys = Json::object();
  hot_keys["most_read"] = HotKeyRows(overview.hot_keys.most_read);
  hot_keys["most_written"] = HotKeyRows(overview.hot_keys.most_written);
  Json all = {{"NoKV.Store", store},
              {"NoKV.Stats", engine},
              {"NoKV.HotKeys", hot_keys},
              {"NoKV.Regions", regions},
              {"NoKV.Lanes", lanes}};
  if (!has_keys) all.erase("NoKV.HotKeys");  // Empty lists would say that no key is hot.
  return all.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace nokv::serve
