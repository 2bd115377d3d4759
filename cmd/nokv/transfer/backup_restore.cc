// `nokv backup restore`: restores a backup of either kind into a directory or into a cluster.
//
// Each direction first checks the target, which is quick, and then the whole backup. Only then does
// it write data or close the cluster.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/cluster_target.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "cmd/nokv/transfer/restore_source.h"
#include "gateway/backend/key_encoding.h"
#include "ops/backup/changes/times.h"
#include "ops/backup/embedded/embedded_restore.h"
#include "ops/backup/embedded/embedded_rows.h"
#include "ops/backup/embedded/new_directory.h"
#include "ops/backup/embedded/row_forms.h"
#include "ops/backup/embedded/stored_backup.h"
#include "ops/backup/partial/selected_rows.h"
#include "ops/text/text.h"

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>
#include <vector>

namespace nokv::cli {
namespace {

using backup::RestoredUsers;

constexpr size_t kKeptUsersShownMax = 10;
constexpr uint64_t kRestoreMemoryBytes = 256 << 20;

// --rate limits only the copy, not the check before it.
std::unique_ptr<backup::Progress> ShowCheckProgress(const BackupFlags& flags) {
  return ShowProgress({.json = flags.json});
}

// Calls `fill` for the new directory --to. Leaves nothing behind if that fails.
absl::Status FillNewDirectory(const BackupFlags& flags,
                              const std::function<absl::Status(backup::NewDirectory&)>& fill) {
  const auto directory = backup::NewDirectory::Begin(vfs::PosixFileSystem(), flags.to,
                                                     backup::NewDirectory::Leftovers::kRemove);
  if (absl::IsAlreadyExists(directory.status())) {
    return WithHint(directory.status(),
                    "choose a directory for --to that is empty or does not exist yet");
  }
  RETURN_IF_ERROR(WithBackupHint(directory.status(), flags));
  absl::Status status = fill(**directory);
  if (status.ok()) status = (*directory)->Finish();
  if (!status.ok()) (*directory)->Abandon().IgnoreError();  // Else the next run cleans up.
  return WithBackupHint(status, flags);
}

absl::StatusOr<backup::Selection> SelectionOf(const BackupFlags& flags) {
  backup::Selection selection;
  ASSIGN_OR_RETURN(selection.prefix, KeyFromText(flags, flags.prefix));
  if (flags.redis) selection.redis_database = flags.redis_database;
  if (flags.redis || !selection.prefix.starts_with(backend::kSystemByte)) return selection;
  return WithHint(InvalidArgumentError("--prefix names keys of the system"),
                  "for Redis keys, add --redis and write the beginning of their names");
}

absl::StatusOr<RestoredUsers> FillCluster(const std::string& pd_address,
                                          const net::Credentials& credentials,
                                          const backup::RestoreOptions& options,
                                          backup::RowSource& rows, backup::Progress& progress) {
  ASSIGN_OR_RETURN(const std::unique_ptr<backup::ClusterRestore> restore,
                   BeginClusterTarget(pd_address, credentials, options, progress));
  if (restore->is_continued()) progress.Say("continuing an interrupted restore");
  absl::Status status = restore->Copy(rows, progress);
  if (status.ok()) status = restore->Finish(progress);
  if (status.ok()) return restore->restored_users();
  if (StdView(status.message()).find('\n') != std::string_view::npos) return status;
  return WithHint(status,
                  "the cluster stays in restore mode and refuses clients; run the same command "
                  "again to continue");
}

struct Restored {
  uint32_t id = 0;
  uint64_t at_ts = 0;  // Set with --at.
  backup::Selection selection = {};
  std::optional<uint64_t> keys = {};  // Set for a part.
  RestoredUsers users = {};           // Empty for a directory, which simply gets all users.
};

class RestoreRun {
 public:
  // `pd_address` is empty for a restore into a directory.
  RestoreRun(const BackupFlags& flags, const std::string& pd_address)
      : flags_(flags), pd_address_(pd_address), progress_(ShowBackupProgress(flags)) {}

  absl::StatusOr<Restored> Run() {
    result_.id = flags_.id;
    ASSIGN_OR_RETURN(result_.selection, SelectionOf(flags_));
    ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags_));
    if (kind == backup::BackupKind::kNone && flags_.at) {
      return Hinted(NotFoundError("{}: there is no full backup", flags_.backups));
    }
    const bool is_cluster = kind == backup::BackupKind::kCluster;
    const absl::Status status = is_cluster ? FromCluster() : FromEmbedded();
    if (is_cluster && absl::IsDataLoss(status) && !flags_.skips_damaged) {
      return WithHint(status,
                      "if only files in parts/ are damaged, --skip-damaged restores the rest");
    }
    RETURN_IF_ERROR(status);
    return result_;
  }

 private:
  using LoadRows = std::function<absl::StatusOr<backup::RowSource*>(backup::Progress& check)>;

  absl::Status Hinted(const absl::Status& status) const { return WithBackupHint(status, flags_); }

  bool is_partial() const {
    return !result_.selection.has_all_keys() || !result_.selection.missing.empty();
  }

  absl::Status FromEmbedded() {
    if (flags_.at || flags_.skips_damaged) {
      return WithHint(InvalidArgumentError("{} needs the backups of a cluster",
                                           flags_.at ? "--at" : "--skip-damaged"),
                      "restore an intact backup of the embedded database by its ID");
    }
    if (pd_address_.empty() && !is_partial()) {
      RETURN_IF_ERROR(FindEmbeddedBackup(flags_).status());
      return FillNewDirectory(flags_, [&](backup::NewDirectory& directory) {
        return RestoreEmbeddedFiles(flags_, directory, *progress_);
      });
    }
    const auto check_target = [&](const std::string& fingerprint) {
      return CheckTarget("embedded backup " + fingerprint);
    };
    ASSIGN_OR_RETURN(const auto stored, OpenEmbeddedBackup(flags_, check_target));
    std::unique_ptr<backup::RowSource> rows;
    return Fill([&](backup::Progress& check) -> absl::StatusOr<backup::RowSource*> {
      ASSIGN_OR_RETURN(rows, backup::CheckedRowsOf(stored->db(), check));
      ASSIGN_OR_RETURN(options_.timestamp, backup::HighestCollectionId(stored->db()));
      return rows.get();
    });
  }

  absl::Status FromCluster() {
    ASSIGN_OR_RETURN(backup::Archive archive, OpenArchive(flags_, backup::Archive::Use::kRead));
    RestoreSource source(flags_, std::move(archive));
    RETURN_IF_ERROR(Hinted(source.Plan()));
    result_.id = source.id();
    options_.timestamp = source.timestamp();
    if (flags_.at) result_.at_ts = source.timestamp();
    // The missing ranges are part of the source's identity, which the check of the target needs.
    if (flags_.skips_damaged)
      RETURN_IF_ERROR(Hinted(FindMissing(source, *ShowCheckProgress(flags_))));
    RETURN_IF_ERROR(CheckTarget(source.Fingerprint()));
    return Fill([&](backup::Progress& check) -> absl::StatusOr<backup::RowSource*> {
      if (flags_.skips_damaged) return source.Load(check);
      // A restore into a directory reads all rows for its own check.
      if (is_partial()) {
        RETURN_IF_ERROR(FindMissing(source, check));
      } else if (!pd_address_.empty()) {
        RETURN_IF_ERROR(source.Verify(check));
      }
      return source.Load(check);
    });
  }

  absl::Status FindMissing(RestoreSource& source, backup::Progress& check) {
    ASSIGN_OR_RETURN(const auto damaged, source.FindDamage(result_.selection.Ranges(), check));
    for (const backup::DamagedRange& each : damaged) {
      if (!flags_.skips_damaged) return each.cause;
      check.Say(fmt::format("skipping {}", StdView(each.cause.message())));
      result_.selection.missing.push_back(each.range);
    }
    return absl::OkStatus();
  }

  absl::Status CheckTarget(std::string fingerprint) {
    if (pd_address_.empty()) return absl::OkStatus();
    options_.source = std::move(fingerprint);
    options_.description = fmt::format("{}backup {} of {}", is_partial() ? "a part of " : "",
                                       result_.id, BackupsPath(flags_));
    if (flags_.at) options_.description += fmt::format(" with --at {}", result_.at_ts);
    if (is_partial()) {
      const backup::Selection& selection = result_.selection;
      std::string part =
          fmt::format("{} {}", selection.redis_database.value_or(-1), ToHex(selection.prefix));
      for (const backup::KeyRange& range : selection.missing) {
        part += fmt::format(" {}-{}", ToHex(range.start), ToHex(range.end));
      }
      options_.source += " part " + backup::HashText(backup::HashOfContent(part));
    }
    options_.starts_over = flags_.starts_over;
    ASSIGN_OR_RETURN(credentials_, CredentialsOf(flags_.credentials, flags_.config));
    return CheckClusterTarget(pd_address_, credentials_, options_);
  }

  // Loads the rows, and returns the chosen ones.
  absl::StatusOr<backup::RowSource*> Choose(const LoadRows& load) {
    const std::unique_ptr<backup::Progress> check = ShowCheckProgress(flags_);
    ASSIGN_OR_RETURN(backup::RowSource* const all, load(*check));
    if (!is_partial()) return all;
    ASSIGN_OR_RETURN(result_.keys, selected_.emplace(*all, result_.selection).Prepare(*check));
    if (*result_.keys > 0) return &*selected_;
    return WithHint(
        NotFoundError("the backup has no intact key that was asked for"),
        "check --prefix (it is no pattern), --db and the time; Redis keys need --redis");
  }

  absl::Status Fill(const LoadRows& load) {
    if (!pd_address_.empty()) {
      const absl::StatusOr<backup::RowSource*> rows = Choose(load);
      RETURN_IF_ERROR(Hinted(rows.status()));
      auto users = FillCluster(pd_address_, credentials_, options_, **rows, *progress_);
      if (!users.ok() && flags_.at) {
        return WithHint(users.status(), fmt::format("the same moment is --at {}", result_.at_ts));
      }
      ASSIGN_OR_RETURN(result_.users, std::move(users));
      return absl::OkStatus();
    }
    return FillNewDirectory(flags_, [&](backup::NewDirectory& directory) -> absl::Status {
      ASSIGN_OR_RETURN(backup::RowSource* const rows, Choose(load));
      // This reads every part, so it also finds all damage.
      RETURN_IF_ERROR(backup::CheckFitsEmbedded(*rows, *ShowCheckProgress(flags_)));
      Options options;
      options.directory = directory.work_path();
      options.durability = Durability::kProcess;  // The directory counts only once it is finished.
      options.memory_bytes = kRestoreMemoryBytes;
      ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, DB::Open(options));
      return backup::StoreRows(*rows, *db, *progress_);
    });
  }

  const BackupFlags& flags_;
  const std::string& pd_address_;
  const std::unique_ptr<backup::Progress> progress_;
  net::Credentials credentials_;
  backup::RestoreOptions options_;
  std::optional<backup::SelectedRows> selected_;
  Restored result_;
};

// Redis keys are ordered by database and slot, so their names say nothing about a range.
std::string BoundText(const std::string& key, std::string_view if_empty) {
  if (key.empty()) return std::string(if_empty);
  const backup::KeyKind kind = backup::KindOfKey(key);
  if (kind != backup::KeyKind::kObject && kind != backup::KeyKind::kRecord)
    return "'" + Escape(key) + "'";
  const int slot =
      kind == backup::KeyKind::kRecord
          ? backend::CollectionOf(key).slot
          : static_cast<int>(backend::PlaceOf(key) / (backend::kPlaces / backend::kSlots));
  return fmt::format("slot {} of Redis database {}", slot, backend::DatabaseOf(key));
}

std::string UncheckedWarning(const RestoredUsers& users) {
  const std::string_view reason = users.why_not_checking;
  return fmt::format(
      "the backup had authentication enabled, but the cluster is open WITHOUT authentication: {}; "
      "correct this, then run `nokv auth enable`",
      reason.substr(0, reason.find('\n')));
}

nlohmann::ordered_json RestoredUsersJson(const RestoredUsers& users) {
  nlohmann::ordered_json kept = nlohmann::ordered_json::array();
  for (const std::string& name : users.kept_names) kept.push_back(Escape(name));
  return {
      {"restored", users.restored}, {"kept", std::move(kept)}, {"is_checking", users.is_checking}};
}

std::string RestoredUsersText(const RestoredUsers& users) {
  std::string text =
      fmt::format("restored {}; authentication is {}", Counted(users.restored, "user", "users"),
                  users.is_checking ? "enabled" : "disabled");
  const size_t shown = std::min(users.kept_names.size(), kKeptUsersShownMax);
  for (size_t i = 0; i < shown; ++i) {
    text += i == 0 ? "\nthe cluster keeps its own passwords and permissions for: " : ", ";
    text += Escape(users.kept_names[i]);
  }
  if (shown < users.kept_names.size())
    text += fmt::format(" and {} more", users.kept_names.size() - shown);
  return text;
}

std::vector<std::string> RestoreWarnings(const Restored& restored) {
  std::vector<std::string> warnings;
  for (const backup::KeyRange& range : restored.selection.missing) {
    warnings.push_back(fmt::format("the keys from {} to {} are missing",
                                   BoundText(range.start, "the start"),
                                   BoundText(range.end, "the end")));
  }
  if (restored.selection.LacksUsers()) {
    warnings.emplace_back(
        "no users were restored; if there were any, add them and run `nokv auth enable`");
  }
  if (!restored.users.why_not_checking.empty())
    warnings.push_back(UncheckedWarning(restored.users));
  return warnings;
}

void PrintRestored(const BackupFlags& flags, const std::string& pd_address,
                   const Restored& restored) {
  const RestoredUsers& users = restored.users;
  const bool has_users = users.restored > 0 || !users.kept_names.empty();
  const std::vector<std::string> warnings = RestoreWarnings(restored);
  if (flags.json) {
    nlohmann::ordered_json result = {{"id", restored.id}};
    result[pd_address.empty() ? "directory" : "pd_address"] =
        pd_address.empty() ? flags.to : pd_address;
    if (flags.at) result["timestamp"] = restored.at_ts;
    if (restored.keys) result["keys"] = *restored.keys;
    for (const backup::KeyRange& range : restored.selection.missing) {
      result["missing"].push_back({{"start", Escape(range.start)}, {"end", Escape(range.end)}});
    }
    if (has_users) result["users"] = RestoredUsersJson(users);
    if (!warnings.empty()) result["warning"] = fmt::format("{}", fmt::join(warnings, "; "));
    return PrintLine(JsonText(result));
  }
  PrintLine(
      fmt::format("restored {}backup {}{} to {}",
                  restored.keys ? Counted(*restored.keys, "key", "keys") + " of " : "", restored.id,
                  flags.at ? " with the changes until " + backup::TimeText(restored.at_ts) : "",
                  pd_address.empty() ? flags.to : "the cluster at " + pd_address));
  if (has_users) PrintLine(RestoredUsersText(users));
  std::fflush(stdout);
  for (const std::string& warning : warnings) {
    std::fputs(fmt::format("nokv: WARNING: {}\n", warning).c_str(), stderr);
  }
}

}  // namespace

absl::Status RunBackupRestore(const BackupFlags& flags) {
  if (flags.id == 0 && !flags.at) {
    return WithHint(InvalidArgumentError("a backup's id is required, or --at"),
                    "`nokv backup list` shows the IDs and the times");
  }
  std::string pd_address;
  if (flags.names_cluster()) {
    ASSIGN_OR_RETURN(pd_address, BackupPdAddress(flags));
  } else if (flags.to.empty()) {
    return WithHint(InvalidArgumentError("--to, --pd-addr or --config is required"),
                    "name a new directory with --to, or an empty cluster with one of the others");
  }
  ASSIGN_OR_RETURN(const Restored restored, RestoreRun(flags, pd_address).Run());
  PrintRestored(flags, pd_address, restored);
  return absl::OkStatus();
}

}  // namespace nokv::cli
