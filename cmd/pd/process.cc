#include "cmd/pd/process.h"

#include "cmd/daemon/admin_server.h"
#include "cmd/daemon/metrics.h"
#include "cmd/daemon/problems.h"
#include "cmd/pd/health_text.h"
#include "cmd/pd/metrics.h"
#include "cmd/pd/relay.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/random.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"
#include "pd/rpc/server.h"
#include "pd/server/placement_driver.h"
#include "pd/service/service.h"
#include "pd/tso/clock_watch.h"
#include "pd/tso/followed_clock.h"
#include "proto/net/poller.h"

#include <absl/cleanup/cleanup.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

namespace nokv::placement {
namespace {

// This is also the maximum delay before a stop request is noticed.
constexpr absl::Duration kPause = absl::Milliseconds(50);
constexpr int kPausesPerTick = 20;
constexpr absl::Duration kDrainTime = absl::Milliseconds(200);

// Number of threads for calls that wait for the disk. Calls that wait at the same time share a
// sync.
constexpr int kServiceThreads = 4;
constexpr int kDatabaseThreads = 1;

pd::GcOptions GcOptionsOf(const Settings& settings) {
  pd::GcOptions options{.lag_ms = settings.gc_lag_ms};
  if (settings.is_gc_lag_fixed) options.full_disk_lag_ms = settings.gc_lag_ms;
  return options;
}

pd::PlacementOptions PlacementOptionsOf(const Settings& settings) {
  pd::LivenessOptions liveness{.down_after_ms = settings.store_down_after_ms};
  liveness.disconnected_after_ms = std::min(liveness.disconnected_after_ms, liveness.down_after_ms);
  return {.directory = settings.workdir,
          .cluster_id = settings.cluster_id,
          .id_start = settings.id_start,
          .timestamp_start = settings.timestamp_start,
          .liveness = liveness,
          .gc = GcOptionsOf(settings),
          .region_bytes = settings.region_bytes,
          .merge_after = settings.merge_after,
          .load = {.split_requests_min = settings.split_requests},
          // With --cluster-id, stores with regions may belong to this PD before it knows them.
          .creates_first_region = settings.cluster_id == 0,
          .highest_store_id = settings.highest_store_id};
}

class PdProcess final : public Process {
 public:
  explicit PdProcess(const Settings& settings)
      : settings_(settings),
        random_(EntropySeed()),
        database_executor_(NewThreadPool(kDatabaseThreads)),
        executor_(NewThreadPool(kServiceThreads)) {}

  absl::Status Open() {
    ASSIGN_OR_RETURN(pd_, pd::PlacementDriver::Open(PlacementOptionsOf(settings_),
                                                    {.files = vfs::PosixFileSystem(),
                                                     .clock = clock_,
                                                     .random = random_,
                                                     .executor = *executor_,
                                                     .database_executor = *database_executor_}));
    return pd_->Bootstrap(settings_.regions).status();
  }

  Summary summary() const override {
    const pd::PlacementStats stats = pd_->GetStats();
    return {.cluster_id = pd_->cluster_id(),
            .cluster_version = stats.version.version,
            .regions = stats.regions,
            .gc_lag_ms = stats.gc.lag_ms};
  }

  absl::Status Start() override {
    service_.emplace(*pd_, *executor_);
    const std::shared_ptr<net::Poller> poller = net::Poller::OfServer();
    relay_.emplace([this](const std::string& address) { return pd_->HasStoreAt(address); },
                   *executor_, poller);
    ASSIGN_OR_RETURN(server_,
                     pd::Server::Start({.address = settings_.listen_address, .hosted = &*relay_},
                                       *service_, poller));
    metrics_.emplace(
        Sources{.pd = *pd_, .clock_steps_back = clock_steps_back_, .free_bytes = [this] {
                  return vfs::PosixFileSystem().FreeBytes(settings_.workdir);
                }});
    if (!settings_.metrics_address) return absl::OkStatus();
    ASSIGN_OR_RETURN(admin_, daemon::AdminServer::Start(
                                 settings_.metrics_address->host, settings_.metrics_address->port,
                                 {.metrics = [this] { return daemon::ToPrometheusText(*metrics_); },
                                  .variables = [this] { return metrics_->ToJson(); },
                                  .readiness = [this] { return CheckReady(); },
                                  .details = [this] { return problems_.ToText(); }}));
    return absl::OkStatus();
  }

  absl::Status Run(const ShouldStop& should_stop) override {
    const absl::Cleanup stop_relay = [this] { relay_->Stop(); };  // Also after a failure.
    for (int pauses = 1; !should_stop(); ++pauses) {
      clock_.SleepFor(kPause);
      RETURN_IF_ERROR(pd_->health());
      WatchClock();
      if (pauses % kPausesPerTick != 0) continue;
      pd_->Tick();
      problems_.Observe(ProblemsOf(pd_->GetHealth()));
      WatchVersion();
      WatchGc();
      WatchRepairs();
      WatchGrowth();
    }
    relay_->Stop();
    server_->Drain(kDrainTime);
    return absl::OkStatus();
  }

 private:
  absl::Status CheckReady() {
    RETURN_IF_ERROR(pd_->health());
    if (pd_->GivesTimestamps()) return absl::OkStatus();
    return UnavailableError("PD issues no timestamps: the disk hangs");
  }

  // When the cluster version changes, or the stores that prevent it from rising, logs this.
  void WatchVersion() {
    std::string text = pd_->GetStats().version.Explain();
    if (text == version_text_) return;
    version_text_ = std::move(text);
    spdlog::info("{}", version_text_);
  }

  void WatchGc() {
    const pd::GcStatus gc = pd_->GetStats().gc;
    if (gc.is_stalled() == is_gc_stalled_) return;
    is_gc_stalled_ = gc.is_stalled();
    if (is_gc_stalled_) {
      spdlog::warn("garbage collection is behind, and old versions accumulate: {}", gc.Explain());
    } else {
      spdlog::info("old versions are deleted again: {}", gc.Explain());
    }
  }

  // Logs when repairs begin and end.
  void WatchRepairs() {
    const pd::PlacementStats stats = pd_->GetStats();
    const bool is_repairing = stats.regions_in_repair > 0;
    if (is_repairing == is_repairing_) return;
    is_repairing_ = is_repairing;
    if (is_repairing) {
      spdlog::info("{}", pd_->Diagnose().repair);
    } else {
      spdlog::info(
          "no region needs a repair any more; PD has replaced {} replicas since it started",
          stats.replicas_replaced);
    }
  }

  // Logs what a cluster without regions waits for, and when replicas begin and cease to move.
  void WatchGrowth() {
    const pd::PlacementStats stats = pd_->GetStats();
    const bool is_moving = stats.growth.running_moves > 0;
    if (stats.regions > 0 && is_moving == std::exchange(is_moving_, is_moving)) return;
    std::string text = pd_->Diagnose().growth;
    if (text == growth_text_) return;
    growth_text_ = std::move(text);
    spdlog::info("{}", growth_text_);
  }

  void WatchClock() {
    const uint64_t held_back_ms = pd_->GetStats().clock_held_back_ms;
    if (held_back_ms != 0 && !std::exchange(is_held_back_, true)) {
      spdlog::error(
          "the clock jumped ahead by {} ms; timestamps follow it when the stores agree, or in {} s "
          "if these say nothing",
          held_back_ms, pd::FollowedClock::kPatienceMs / 1000);
    }
    if (held_back_ms == 0) is_held_back_ = false;
    const uint64_t back_ms =
        watch_.Observe(clock_.WallMillis(), clock_.MonotonicNanos() / 1'000'000);
    if (back_ms == 0) return;
    ++clock_steps_back_;
    spdlog::error("the clock went back by {} ms; timestamps do not: they are {} ms ahead of it now",
                  back_ms, pd_->GetStats().timestamp_lead_ms);
  }

  const Settings settings_;
  Clock& clock_ = SystemClock();
  Random random_;
  pd::ClockWatch watch_;
  bool is_held_back_ = false;
  std::string version_text_;
  bool is_gc_stalled_ = false;
  bool is_repairing_ = false;
  bool is_moving_ = false;
  std::string growth_text_;
  std::atomic<uint64_t> clock_steps_back_{0};
  daemon::Problems problems_{clock_, [](const std::string& line) { spdlog::warn("{}", line); }};

  // Members are destroyed in reverse order. So callers are destroyed before the objects that they
  // call, and threads last.
  const std::unique_ptr<Executor> database_executor_;
  const std::unique_ptr<Executor> executor_;
  std::unique_ptr<pd::PlacementDriver> pd_;
  std::optional<pd::Service> service_;
  std::optional<Relay> relay_;
  std::unique_ptr<pd::Server> server_;
  std::optional<Metrics> metrics_;
  std::unique_ptr<daemon::AdminServer> admin_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Process>> Process::Open(const Settings& settings) {
  RETURN_IF_ERROR(vfs::CreateDirectories(vfs::PosixFileSystem(), settings.workdir));
  auto process = std::make_unique<PdProcess>(settings);
  RETURN_IF_ERROR(process->Open());
  return process;
}

}  // namespace nokv::placement
