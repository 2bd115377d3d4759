// Serves an embedded database.
#include "cmd/directory_owner.h"
#include "cmd/nokv-redis/modes.h"
#include "gateway/backend/embedded.h"
#include "gateway/backend/embedded_user_store.h"
#include "ops/backup/online_copy/checkpoint_server.h"
#include "ops/daemon/process_health.h"

#include <spdlog/spdlog.h>

namespace nokv::redis {
namespace {

// Don't use a shorter time, because each check counts the files of the database.
constexpr absl::Duration kLookPeriod = absl::Seconds(5);

// The part of --memory for small rows and the usage of keys. The engine gets the rest.
uint64_t RowCacheBytes(const Settings& settings) {
  constexpr uint64_t kMemoryBytesMin = 1 << 20;
  return settings.memory_bytes < kMemoryBytesMin ? 0 : settings.memory_bytes / 8;
}

Options EngineOptions(const Settings& settings) {
  Options options;
  options.directory = settings.workdir;
  options.durability = settings.durability;
  options.memory_bytes = settings.memory_bytes - RowCacheBytes(settings);
  options.repair_damage = true;
  return options;
}

// Returns advice for a user whose database can't be opened.
std::string_view AdviceFor(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kNotFound:
      return "create the parent directory first, or choose another --workdir";
    case absl::StatusCode::kAlreadyExists:
      return "--workdir must be a directory, but this path is a file";
    case absl::StatusCode::kFailedPrecondition:
      return "choose another --workdir, because each process needs its own";
    case absl::StatusCode::kDataLoss:
      return "make a copy of the damaged directory, then restore the database from a checkpoint";
    case absl::StatusCode::kUnimplemented:
      return "use the version of nokv-redis that wrote the directory, or a newer version";
    case absl::StatusCode::kResourceExhausted:
      return "free some disk space, then start again";
    case absl::StatusCode::kPermissionDenied:
      return "run as a user who may read and write this path, or choose another --workdir";
    default:
      return "if the cause is not clear, look for disk errors in the system log";
  }
}

absl::StatusOr<std::unique_ptr<DB>> OpenUsersOwn(const Options& options, RecoveryReport* report) {
  RETURN_IF_ERROR(CheckIsNoClusters(options));
  return DB::Open(options, report);
}

absl::StatusOr<std::unique_ptr<DB>> OpenDatabase(const Settings& settings, RecoveryReport* report) {
  absl::StatusOr<std::unique_ptr<DB>> db = OpenUsersOwn(EngineOptions(settings), report);
  if (db.ok()) return db;
  const std::string text =
      fmt::format("{}; {}", StdView(db.status().message()), AdviceFor(db.status().code()));
  return absl::Status(db.status().code(), AbslView(text));
}

std::string ReadyText(const Settings& settings, const RecoveryReport& report) {
  return fmt::format("data in {}, recovered {} {} in {:.2f} s", settings.workdir,
                     report.records_replayed, report.records_replayed == 1 ? "record" : "records",
                     report.seconds);
}

HealthFaults WithDiskFaults(HealthFaults faults, const Stats& stats) {
  if (stats.read_only) faults.push_back({HealthCause::kDiskFailed});
  if (stats.disk_full) faults.push_back({HealthCause::kDiskFull});
  return faults;
}

std::vector<daemon::Problem> ProblemsOf(DB& db) {
  const Stats stats = db.GetStats();
  std::vector<daemon::Problem> problems;
  if (stats.read_only) {
    problems.push_back(
        {.text = fmt::format("the database is read-only: {}", stats.read_only_cause)});
  }
  if (stats.disk_full) {
    problems.push_back({.text = "the disk is full: only reads and deletes work"});
  }
  return problems;
}

}  // namespace

absl::Status ServeEmbedded(const Settings& settings, daemon::Security& security) {
  RecoveryReport report;
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenDatabase(settings, &report));
  if (report.bytes_cut > 0) {
    spdlog::warn(
        "recovery truncated the log: it removed {} bytes ({} complete records) from {} on; at L2, "
        "none of these writes was acknowledged",
        report.bytes_cut, report.records_cut, report.cut_position);
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<backend::EmbeddedBackend> backend,
                   backend::EmbeddedBackend::Create(*db, SystemClock(), RowCacheBytes(settings)));
  backend->set_kept_bytes_max(settings.command_limits.command_bytes_max);
  ASSIGN_OR_RETURN(const std::unique_ptr<users::UserStore> user_store,
                   backend::OpenEmbeddedUserStore(*db, security.guard().directory));
  Watch watch([&db](const auto&) { return ProblemsOf(*db); }, kLookPeriod);
  Service service{.backend = *backend,
                  .security = security,
                  .user_store = *user_store,
                  .db = db.get(),
                  .durability = settings.durability == Durability::kPower ? "L2" : "L1",
                  .ready = ReadyText(settings, report),
                  .watch = watch,
                  .readiness = [&watch] {
                    watch.LookNow();
                    return watch.status();
                  }};
  const daemon::ProcessHealth process(SystemClock(), security.guard().certificates,
                                      security.guard().redis_certificates);
  service.faults = [&process, &db] { return WithDiskFaults(process.faults(), db->GetStats()); };
  const online_copy::CheckpointServer checkpoints(
      *db, settings.workdir, SystemClock(),
      [](const std::string& text) { spdlog::warn("{}", text); },
      {.store = user_store.get(), .audit = &security.guard().audit});
  service.last_backup_ms = &checkpoints.last_backup_ms();
  const auto scrub =
      daemon::Scrub::Start(*db->integrity(), settings.workdir, settings.scrub_interval);
  service.scrub = scrub.get();
  service.size_limit = &backend->size_limit();
  if (settings.durability == Durability::kProcess) {
    service.request_sync = [&backend] { backend->RequestSync(); };
    service.sync_writes = [&backend](bool each) {
      backend->set_durability(each ? Durability::kPower : Durability::kProcess);
    };
  }
  RETURN_IF_ERROR(ServeClients(settings, service));
  spdlog::info("stopping: no more commands run; closing the database");
  return absl::OkStatus();
}

}  // namespace nokv::redis
