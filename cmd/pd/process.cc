#include "cmd/pd/process.h"

#include "cmd/pd/health_text.h"
#include "cmd/pd/metrics.h"
#include "cmd/pd/relay.h"
#include "cmd/pd/store_addresses.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/health_text.h"
#include "engine/base/periodic_call.h"
#include "engine/base/random.h"
#include "engine/base/retry.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"
#include "lib/net/grpc/poller.h"
#include "ops/daemon/admin_server.h"
#include "ops/daemon/allocator.h"
#include "ops/daemon/metrics.h"
#include "ops/daemon/problems.h"
#include "ops/daemon/process_health.h"
#include "ops/daemon/security.h"
#include "ops/dashboard/cluster/dashboard.h"
#include "ops/health/member_health.h"
#include "pd/group/member.h"
#include "pd/rpc/grpc_member_network.h"
#include "pd/rpc/server.h"
#include "pd/scrub_report.h"
#include "pd/server/placement_driver.h"
#include "pd/tso/clock_watch.h"
#include "pd/tso/followed_clock.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::placement {
namespace {

// This is also the maximum delay before a stop request is noticed.
constexpr absl::Duration kPause = absl::Milliseconds(50);
constexpr int kPausesPerTick = 20;
constexpr absl::Duration kShortPause = absl::Milliseconds(5);
constexpr int kShortPausesPerLog = 200;
constexpr absl::Duration kLeaveTime = absl::Seconds(1);
constexpr absl::Duration kDrainTime = absl::Milliseconds(200);
constexpr absl::Duration kLastReportTime = absl::Milliseconds(400);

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

meta::v1::ProcessSecurity Describe(const daemon::Security& security) {
  meta::v1::ProcessSecurity report;
  report.set_listens_beyond_loopback(security.listens_beyond_loopback());
  if (const std::shared_ptr<tls::Certificates>& certificates = security.guard().certificates) {
    report.set_tls_mode(static_cast<meta::v1::TlsMode>(certificates->settings().mode));
    const std::shared_ptr<const tls::Material> material = certificates->Current();
    report.set_certificate_start_ms(material->certificate_start_ms);
    report.set_certificate_expiry_ms(material->certificate_expiry_ms);
  }
  return report;
}

dashboard::Calls CallsOf(pd::Member& member) {
  return {.members = [&member] { return member.GetMembers().value_or(pd::v1::MembersResponse()); },
          .overview =
              [&member](pd::v1::OverviewRequest request, pd::Reply<pd::v1::OverviewResponse> done) {
                member.Call(&pd::Service::GetOverview, std::move(request), std::move(done));
              },
          .status =
              [&member](pd::v1::StatusRequest request, pd::Reply<pd::v1::StatusResponse> done) {
                member.Call(&pd::Service::GetStatus, std::move(request), std::move(done));
              }};
}

class PdProcess final : public Process {
 public:
  PdProcess(const Settings& settings, std::unique_ptr<daemon::Security> security)
      : settings_(settings),
        security_(std::move(security)),
        random_(EntropySeed()),
        database_executor_(NewThreadPool(kDatabaseThreads)),
        executor_(NewThreadPool(kServiceThreads)) {}

  absl::Status Open() {
    ASSIGN_OR_RETURN(
        member_, pd::Member::Open({.placement = PlacementOptionsOf(settings_),
                                   .first_regions = settings_.regions,
                                   .address = settings_.address,
                                   .join = settings_.join,
                                   .expected_cluster_id = settings_.expected_cluster_id},
                                  {.files = vfs::PosixFileSystem(),
                                   .clock = clock_,
                                   .random = random_,
                                   .executor = *executor_,
                                   .database_executor = *database_executor_,
                                   .log_executor = *log_executor_,
                                   .network = network_,
                                   .directory = &security_->guard().directory,
                                   .security = [this] { return Describe(*security_); },
                                   .scrub = [this] { return pd::ScrubReportOf(scrub_->status()); },
                                   .faults = [this] { return process_health_.faults(); }}));
    scrub_ = daemon::Scrub::Start(*member_->db().integrity(), settings_.workdir,
                                  settings_.scrub_interval);
    return absl::OkStatus();
  }

  absl::Status Start() override {
    const users::Guard& guard = security_->guard();
    security_->NoteListening(settings_.listen_address);
    relay_.emplace(std::make_shared<StoreAddresses>(*member_, clock_), *member_, guard, *executor_,
                   poller_);
    ASSIGN_OR_RETURN(
        server_,
        pd::Server::Start({.address = settings_.listen_address,
                           .limits = {.requests = {.process_bytes = daemon::OwnMemoryBytes}},
                           .hosted = &*relay_,
                           .guard = &guard},
                          *member_, poller_));
    server_->SetServing(CheckReady().ok());
    ticker_.emplace([this](const auto&) { return member_->Tick(); });
    metrics_.emplace(Sources{
        .member = *member_,
        .security = *security_,
        .scrub = *scrub_,
        .clock_steps_back = clock_steps_back_,
        .free_bytes = [this] { return vfs::PosixFileSystem().FreeBytes(settings_.workdir); }});
    return settings_.metrics_address ? ServeHttp(*settings_.metrics_address) : absl::OkStatus();
  }

  absl::Status Run(const ShouldStop& should_stop, const OnReady& on_ready) override {
    if (const std::optional<Summary> summary = AwaitCluster(should_stop)) {
      server_->SetServing(CheckReady().ok());
      on_ready(*summary);
      Serve(should_stop);
    }
    dashboard_ticker_.reset();
    const absl::Status health = member_->health();
    server_->SetServing(false);
    const pd::v1::MembersResponse view = Members();
    const bool has_bad_disk = HasFault(pd::OwnFaults(view), HealthCause::kDiskFailed);
    if (health.ok() || has_bad_disk) Leave();
    // The other members must hear the cause, so that the status can name it.
    if (has_bad_disk && view.members_size() > 1) clock_.SleepFor(kLastReportTime);
    relay_->Stop();
    security_->guard().verifier.Stop();  // The server waits for calls that wait for a hash.
    server_->Drain(kDrainTime);
    if (!absl::IsNotFound(health)) return health;
    spdlog::warn("{}", StdView(health.message()));  // An error would make systemd start it again.
    return absl::OkStatus();
  }

 private:
  absl::Status ServeHttp(const net::Address& http) {
    security_->NoteListening(ToText(http));
    const bool uses_tls = settings_.tls && settings_.tls->mode != tls::Mode::kAccept;
    const std::string url =
        dashboard::UrlOf(settings_.page_address.value_or(http), settings_.address, uses_tls);
    dashboard_.emplace(clock_, CallsOf(*member_), url);
    const auto variables = [this] { return metrics_->ToJson(); };
    const auto site = [this](const daemon::HttpRequest& request) {
      return dashboard_->Answer(request);
    };
    ASSIGN_OR_RETURN(admin_, daemon::AdminServer::Start(
                                 http.host, http.port,
                                 {.metrics = [this] { return daemon::ToPrometheusText(*metrics_); },
                                  .variables = variables,
                                  .readiness = [this] { return CheckReady(); },
                                  .details = [this] { return problems_.ToText(); },
                                  .variables_without_keys = variables,
                                  .site = site},
                                 &security_->guard()));
    dashboard_ticker_.emplace(dashboard::Dashboard::kTickInterval, [this] { dashboard_->Tick(); });
    spdlog::info("dashboard: the cluster's page is at {}", url);
    return absl::OkStatus();
  }

  pd::v1::MembersResponse Members() {
    return member_->GetMembers().value_or(pd::v1::MembersResponse());
  }

  // Returns nullopt if the process must end first.
  std::optional<Summary> AwaitCluster(const ShouldStop& should_stop) {
    std::string logged;
    for (int pauses = 1; !should_stop() && member_->health().ok(); ++pauses) {
      const absl::Status joined = member_->CheckJoined();
      if (joined.ok()) {
        if (std::optional<Summary> summary = Summarize()) return summary;
      } else if (pauses % kShortPausesPerLog == 0 && logged != StdView(joined.message())) {
        logged = StdView(joined.message());
        spdlog::info("not ready yet: {}", logged);
      }
      clock_.SleepFor(kShortPause);
    }
    return std::nullopt;
  }

  // Returns nullopt while a single PD doesn't serve yet. A group needs the ready line earlier,
  // because its other members may be started only after that.
  std::optional<Summary> Summarize() {
    const pd::v1::MembersResponse view = Members();
    if (view.members_size() > 1) {
      return Summary{.cluster_id = view.cluster_id(), .member_id = view.member_id()};
    }
    const std::shared_ptr<pd::PlacementDriver> driver = member_->driver();
    if (driver == nullptr) return std::nullopt;
    const pd::PlacementStats stats = driver->GetStats();
    return Summary{.cluster_id = driver->cluster_id(),
                   .cluster_version = stats.version.version,
                   .regions = stats.regions,
                   .gc_lag_ms = stats.gc.lag_ms};
  }

  void WarnOfLostUsers() const {
    const std::shared_ptr<const users::UserSet> all = member_->user_directory().Current();
    if (all == nullptr || !all->is_checking() || !all->accounts().empty()) return;
    spdlog::warn(
        "PD began with an empty directory and --cluster-id, so it has no users and admits only "
        "nodes; with a node's certificate, run `nokv user add NAME --admin` or `nokv auth "
        "disable`");
  }

  void Serve(const ShouldStop& should_stop) {
    WarnOfLostUsers();
    for (int pauses = 1; !should_stop(); ++pauses) {
      clock_.SleepFor(kPause);
      if (!member_->health().ok()) return;
      server_->SetServing(CheckReady().ok());
      const pd::v1::MembersResponse view = Members();
      WatchMembers(view);
      const std::shared_ptr<pd::PlacementDriver> driver = member_->driver();
      WatchClock(driver.get());
      if (pauses % kPausesPerTick != 0) continue;
      std::vector<daemon::Problem> problems = health::ProblemsOf(view);
      if (driver != nullptr) {
        driver->Tick();
        const std::vector<daemon::Problem> of_cluster = ProblemsOf(driver->GetHealth());
        problems.insert(problems.end(), of_cluster.begin(), of_cluster.end());
        WatchVersion(*driver);
        WatchGc(*driver);
        WatchRepairs(*driver);
        WatchGrowth(*driver);
      }
      problems_.Observe(problems);
    }
  }

  void Leave() {
    Retry retry(clock_, {.pause = kShortPause, .timeout = kLeaveTime});
    retry.Until([this] { return member_->Leave(); });
  }

  absl::Status CheckReady() {
    RETURN_IF_ERROR(member_->health());
    RETURN_IF_ERROR(member_->CheckJoined());
    RETURN_IF_ERROR(member_->CheckServes());
    const std::shared_ptr<pd::PlacementDriver> driver = member_->driver();
    if (driver == nullptr || driver->GivesTimestamps()) return absl::OkStatus();
    return UnavailableError("PD issues no timestamps: the disk hangs");
  }

  // Logs changes of the members and of the leader. A single PD has none.
  void WatchMembers(const pd::v1::MembersResponse& view) {
    if (members_text_.empty() && view.members_size() <= 1) return;
    std::string text;
    for (const pd::v1::MemberStatus& row : view.members()) {
      text += fmt::format("{}{} at {}{}", text.empty() ? "" : ", ", row.member().id(),
                          row.member().address(), row.member().is_learner() ? " (learner)" : "");
    }
    if (text != members_text_) spdlog::info("the members of PD are {}", text);
    members_text_ = std::move(text);
    if (view.leader_id() == 0 || view.term() == std::exchange(led_term_, view.term())) return;
    spdlog::info("member {}{} leads PD in term {}", view.leader_id(),
                 view.leader_id() == view.member_id() ? ", this one," : "", view.term());
  }

  // When the cluster version changes, or the stores that prevent it from rising, logs this.
  void WatchVersion(pd::PlacementDriver& driver) {
    std::string text = driver.GetStats().version.Explain();
    if (text == version_text_) return;
    version_text_ = std::move(text);
    spdlog::info("{}", version_text_);
  }

  void WatchGc(pd::PlacementDriver& driver) {
    const pd::GcStatus gc = driver.GetStats().gc;
    if (gc.is_stalled() == is_gc_stalled_) return;
    is_gc_stalled_ = gc.is_stalled();
    if (is_gc_stalled_) {
      spdlog::warn("garbage collection is behind, and old versions accumulate: {}", gc.Explain());
    } else {
      spdlog::info("old versions are deleted again: {}", gc.Explain());
    }
  }

  // Logs when repairs begin and end.
  void WatchRepairs(pd::PlacementDriver& driver) {
    const pd::PlacementStats stats = driver.GetStats();
    const bool is_repairing = stats.regions_in_repair > 0;
    if (is_repairing == is_repairing_) return;
    is_repairing_ = is_repairing;
    if (is_repairing) {
      spdlog::info("{}", driver.Diagnose().repair);
    } else {
      spdlog::info(
          "no region needs a repair any more; PD has replaced {} replicas since it started",
          stats.replicas_replaced);
    }
  }

  // Logs what a cluster without regions waits for, and when replicas begin and cease to move.
  void WatchGrowth(pd::PlacementDriver& driver) {
    const pd::PlacementStats stats = driver.GetStats();
    const bool is_moving = stats.growth.running_moves > 0;
    if (stats.regions > 0 && is_moving == std::exchange(is_moving_, is_moving)) return;
    std::string text = driver.Diagnose().growth;
    if (text == growth_text_) return;
    growth_text_ = std::move(text);
    spdlog::info("{}", growth_text_);
  }

  // `driver` is null unless this member leads.
  void WatchClock(pd::PlacementDriver* driver) {
    const uint64_t held_back_ms = driver == nullptr ? 0 : driver->GetStats().clock_held_back_ms;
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
    if (driver == nullptr) return spdlog::error("the clock went back by {} ms", back_ms);
    spdlog::error("the clock went back by {} ms; timestamps do not: they are {} ms ahead of it now",
                  back_ms, driver->GetStats().timestamp_lead_ms);
  }

  const Settings settings_;
  const std::unique_ptr<daemon::Security> security_;
  Clock& clock_ = SystemClock();
  Random random_;
  daemon::ProcessHealth process_health_{clock_, security_->guard().certificates};
  pd::ClockWatch watch_;
  bool is_held_back_ = false;
  std::string members_text_;
  uint64_t led_term_ = 0;  // The last term whose leader was logged.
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
  const std::unique_ptr<Executor> log_executor_ = NewThreadPool(1);
  const std::shared_ptr<net::Poller> poller_ = net::Poller::OfServer();
  pd::GrpcMemberNetwork network_{
      clock_, poller_, {.certificates = security_->guard().certificates}};
  std::unique_ptr<pd::Member> member_;
  std::unique_ptr<daemon::Scrub> scrub_;
  std::optional<PeriodicCall> ticker_;  // The server waits for calls that need its ticks.
  std::optional<Relay> relay_;
  std::unique_ptr<pd::Server> server_;
  std::optional<Metrics> metrics_;
  std::optional<dashboard::Dashboard> dashboard_;
  std::optional<PeriodicCall> dashboard_ticker_;
  std::unique_ptr<daemon::AdminServer> admin_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Process>> Process::Open(const Settings& settings,
                                                       std::unique_ptr<daemon::Security> security) {
  RETURN_IF_ERROR(vfs::CreateDirectories(vfs::PosixFileSystem(), settings.workdir));
  auto process = std::make_unique<PdProcess>(settings, std::move(security));
  RETURN_IF_ERROR(process->Open());
  return process;
}

}  // namespace nokv::placement
