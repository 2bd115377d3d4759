#include "cmd/nokv-redis/dashboard.h"

#include "engine/base/machine_memory.h"
#include "gateway/command/key_traffic.h"
#include "ops/daemon/allocator.h"
#include "ops/daemon/disk_usage.h"
#include "ops/daemon/metrics.h"

#include <nlohmann/json.hpp>

#include <utility>

namespace nokv::redis {
namespace {

constexpr absl::Duration kDueCheckPeriod = absl::Milliseconds(100);

site::Series::Point PointOf(const Traffic& traffic, uint64_t clients,
                            const std::optional<DatabaseState>& database) {
  std::optional<double> data_bytes;
  std::optional<double> available_bytes;
  if (database) {
    data_bytes = static_cast<double>(database->data_bytes);
    if (database->capacity_bytes > 0) {
      available_bytes = static_cast<double>(database->available_bytes);
    }
  }
  return {traffic.commands_per_second,
          traffic.errors_per_second,
          traffic.p50_seconds,
          traffic.p99_seconds,
          static_cast<double>(clients),
          static_cast<double>(daemon::OwnMemoryBytes()),
          data_bytes,
          available_bytes};
}

// The names are in the order of PointOf().
site::Series NewSeries() {
  return site::Series({"commands_per_second", "errors_per_second", "p50_seconds", "p99_seconds",
                       "clients", "memory_bytes", "data_bytes", "disk_available_bytes"});
}

}  // namespace

Dashboard::Dashboard(const Settings& settings, const Service& service, const command::Host& host,
                     const std::atomic<bool>& is_stopping)
    : settings_(settings),
      service_(service),
      host_(host),
      is_stopping_(is_stopping),
      started_ms_(host.now_ms()),
      machine_memory_bytes_(MemoryLimitBytes()),
      site_("gateway.html",
            {{"gateway", [this](const site::Query&) { return GatewayJson(); }},
             {"history", [this](const site::Query& query) { return HistoryJson(query); }}}),
      due_ms_(started_ms_),
      series_(NewSeries()) {
  SampleIfDue();  // The first request needs a sample.
  sampler_.emplace(kDueCheckPeriod, [this] { SampleIfDue(); });
}

void Dashboard::SampleIfDue() {
  const uint64_t now_ms = host_.now_ms();
  if (now_ms < due_ms_) return;
  // The points keep their distance, however long a sample takes.
  const uint64_t point_ms = now_ms - (now_ms - due_ms_) % site::Series::kStepMs;
  due_ms_ = point_ms + site::Series::kStepMs;

  const command::Statistics& statistics = host_.statistics;
  const Counts before = std::exchange(counts_, CountsOf(statistics, now_ms));
  Traffic traffic = before.calls.empty() ? Traffic() : TrafficBetween(statistics, before, counts_);
  std::optional<DatabaseState> database = ReadDatabase();
  site::Series::Point point = PointOf(traffic, statistics.clients(), database);

  MutexLock lock(mutex_);
  series_.Add(point_ms, std::move(point));
  traffic_ = std::move(traffic);
  database_ = std::move(database);
}

// This visits all files of the database. So requests use the last sample instead.
std::optional<DatabaseState> Dashboard::ReadDatabase() const {
  if (service_.db == nullptr) return std::nullopt;
  const Stats stats = service_.db->GetStats();
  DatabaseState database{.data_bytes = stats.disk_bytes,
                         .is_disk_full = stats.disk_full,
                         .is_read_only = stats.read_only,
                         .read_only_cause = stats.read_only_cause};
  if (const auto disk = daemon::ReadDiskUsage(settings_.workdir); disk.ok()) {
    database.capacity_bytes = disk->size_bytes;
    database.available_bytes = disk->available_bytes;
  }
  return database;
}

nlohmann::ordered_json Dashboard::GatewayJson() const {
  const command::Statistics& statistics = host_.statistics;
  GatewayState state{.memory_bytes = daemon::OwnMemoryBytes(),
                     .memory_flag_bytes = settings_.memory_bytes,
                     .machine_memory_bytes = machine_memory_bytes_,
                     .clients = statistics.connections.value(),
                     .clients_max = settings_.server.clients_max,
                     .has_last_save_failed = statistics.has_last_save_failed.load(),
                     .is_stopping = is_stopping_.load()};
  Traffic traffic;
  {
    MutexLock lock(mutex_);
    traffic = traffic_;
    state.database = database_;
  }
  if (state.database) {
    state.database->last_backup_ms = service_.last_backup_ms->load();
    state.database->scrub = service_.scrub->status();
  } else {
    state.cluster_problems = service_.watch.problems();
  }
  const uint64_t now_ms = host_.clock.WallMillis();
  return {{"now_ms", now_ms},
          {"version", NOKV_VERSION},
          {"uptime_seconds", (host_.now_ms() - started_ms_) / 1000},
          {"mode", state.database ? "embedded" : "cluster"},
          {"answers", SummaryJson(state, now_ms)},
          {"clients", statistics.clients()},
          {"commands", CommandsJson(statistics, traffic)},
          {"slow_commands", SlowCommandsJson(host_.times.slow_log.Newest(kCommandsShown))},
          {"hot_keys", host_.key_traffic == nullptr
                           ? nlohmann::ordered_json()
                           : HottestJson(host_.key_traffic->List(kHottestShown))}};
}

absl::StatusOr<nlohmann::ordered_json> Dashboard::HistoryJson(const site::Query& query) const {
  ASSIGN_OR_RETURN(const int minutes, site::MinutesOf(query));
  const uint64_t now_ms = host_.now_ms();
  const auto shift_ms = static_cast<int64_t>(host_.clock.WallMillis() - now_ms);
  MutexLock lock(mutex_);
  return series_.ToJson(now_ms, minutes, shift_ms);
}

}  // namespace nokv::redis
