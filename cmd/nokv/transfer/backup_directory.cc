// `nokv backup list`, `verify` and `delete`, and the other uses of a directory of backups.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/backup_counted_files.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/changes/timeline.h"
#include "ops/text/text.h"
#include "pd/timestamp.h"

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace nokv::cli {
namespace {

constexpr int kVerifyThreads = 4;
constexpr std::string_view kWrongPathHint =
    "check the path of --backups, and that its disk is mounted";

template <typename Info>
nlohmann::ordered_json CommonBackupJson(const Info& info) {
  nlohmann::ordered_json out = {{"id", info.id}};
  if (!info.status.ok()) {
    out["error"] = std::string(StdView(info.status.message()));
    return out;
  }
  out["created_ms"] = info.created_ms;
  out["files"] = info.files;
  out["size_bytes"] = info.size_bytes;
  return out;
}

template <typename Info>
std::vector<std::string> CommonBackupCells(const Info& info) {
  if (!info.status.ok()) return {std::to_string(info.id), "can't be read", "-", "-"};
  return {std::to_string(info.id), ExpiryText(info.created_ms), std::to_string(info.files),
          HumanBytes(info.size_bytes)};
}

std::string BackupTable(const std::vector<BackupInfo>& infos) {
  TextTable table({{"ID"}, {"CREATED", Align::kLeft}, {"FILES"}, {"SIZE"}});
  for (const BackupInfo& info : infos) table.AddRow(CommonBackupCells(info));
  return table.ToString();
}

std::string BackupTable(const std::vector<backup::ArchiveInfo>& infos) {
  TextTable table({{"ID"}, {"CREATED", Align::kLeft}, {"FILES"}, {"SIZE"}, {"DATA"}, {"CLUSTER"}});
  for (const backup::ArchiveInfo& info : infos) {
    std::vector<std::string> cells = CommonBackupCells(info);
    if (info.status.ok()) cells[1] = ExpiryText(pd::PhysicalMs(info.timestamp));  // After --at.
    cells.push_back(info.status.ok() ? HumanBytes(info.data_bytes) : "-");
    cells.push_back(info.status.ok() ? fmt::format("{:016x}", info.cluster_id) : "-");
    table.AddRow(std::move(cells));
  }
  return table.ToString();
}

template <typename Info>
absl::Status PrintBackups(const BackupFlags& flags, const absl::StatusOr<std::vector<Info>>& infos,
                          const std::vector<backup::TimeRange>& ranges = {}) {
  RETURN_IF_ERROR(WithBackupHint(infos.status(), flags));
  if (flags.json) {
    nlohmann::ordered_json backups = nlohmann::ordered_json::array();
    for (const Info& info : *infos) backups.push_back(BackupJson(info));
    nlohmann::ordered_json result = {{"backups", std::move(backups)}};
    for (const backup::TimeRange& range : ranges) {
      result["restorable"].push_back({{"first_timestamp", range.first_ts},
                                      {"last_timestamp", range.last_ts},
                                      {"first_ms", pd::PhysicalMs(range.first_ts)},
                                      {"last_ms", pd::PhysicalMs(range.last_ts)}});
    }
    PrintLine(JsonText(result));
  } else {
    Print(BackupTable(*infos));
    for (const backup::TimeRange& range : ranges) {
      PrintLine("restorable: any time from " + backup::TimeText(range));
    }
  }
  return absl::OkStatus();
}

// Returns the backup `flags.id`, or all if that is 0.
template <typename Info>
absl::StatusOr<std::vector<Info>> ChosenBackups(const BackupFlags& flags,
                                                absl::StatusOr<std::vector<Info>> infos) {
  RETURN_IF_ERROR(WithBackupHint(infos.status(), flags));
  if (flags.id == 0) return infos;
  std::erase_if(*infos, [&](const Info& info) { return info.id != flags.id; });
  if (!infos->empty()) return infos;
  return WithBackupHint(NotFoundError("{}: no backup {}", flags.backups, flags.id), flags);
}

bool IsArchive(const BackupFlags& flags, backup::BackupKind kind) {
  return kind == backup::BackupKind::kCluster || flags.needs_archive();
}

absl::StatusOr<std::vector<BackupInfo>> ListEmbeddedBackups(const BackupFlags& flags) {
  if (!flags.needs_archive()) return ListBackups(flags.backups);
  ASSIGN_OR_RETURN(const backup::Archive archive,
                   OpenArchive(flags, backup::Archive::Use::kList, backup::BackupKind::kEmbedded));
  ASSIGN_OR_RETURN(const std::vector<backup::ArchiveInfo> archived, archive.List());
  std::vector<BackupInfo> infos;
  for (const backup::ArchiveInfo& info : archived) infos.push_back(AsEmbedded(info));
  return infos;
}

// These two return the number of backups.
absl::StatusOr<size_t> VerifyEmbeddedBackups(const BackupFlags& flags) {
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  ASSIGN_OR_RETURN(const auto infos, ChosenBackups(flags, ListBackups(flags.backups)));
  uint64_t total_bytes = 0;
  for (const BackupInfo& info : infos) total_bytes += info.size_bytes;
  progress->BeginStep("checking the backups", total_bytes);
  for (const BackupInfo& info : infos) {
    RETURN_IF_ERROR(VerifyEmbeddedBackup(flags, info.id, *progress));
  }
  return infos.size();
}

absl::StatusOr<size_t> VerifyArchive(const BackupFlags& flags, backup::BackupKind kind) {
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  ASSIGN_OR_RETURN(const backup::Archive archive,
                   OpenArchive(flags, backup::Archive::Use::kRead, kind));
  ASSIGN_OR_RETURN(const auto infos, ChosenBackups(flags, archive.List()));
  std::vector<uint32_t> ids;
  for (const backup::ArchiveInfo& info : infos) ids.push_back(info.id);
  const auto threads =
      NewThreadPool(flags.names_bucket() ? backup::kParallelRequests : kVerifyThreads);
  RETURN_IF_ERROR(WithBackupHint(archive.Verify(ids, *threads, *progress), flags));
  if (flags.id != 0) return ids.size();
  ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive));
  const absl::Status changes = timeline.Verify(*threads, *progress);
  if (absl::IsDataLoss(changes)) {
    return WithHint(changes, "if no full backup is newer than this, run `nokv backup create` now");
  }
  RETURN_IF_ERROR(WithBackupHint(changes, flags));
  return ids.size();
}

absl::Status DeleteFromArchive(const BackupFlags& flags, backup::BackupKind kind) {
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  ASSIGN_OR_RETURN(backup::Archive archive,
                   OpenArchive(flags, backup::Archive::Use::kDelete, kind));
  const absl::Status status = archive.Delete({&flags.id, 1}, *progress);
  if (status.ok()) return TrimChanges(archive, *progress);
  if (!absl::IsFailedPrecondition(status)) return status;
  return WithHint(status, "wait for its end, then run the same command again");
}

}  // namespace

absl::Status WithBackupHint(const absl::Status& status, const BackupFlags& flags) {
  if (status.ok() || StdView(status.message()).find('\n') != std::string_view::npos) return status;
  switch (status.code()) {
    case absl::StatusCode::kNotFound:
      if (!flags.names_bucket() && !vfs::PosixFileSystem().Exists(flags.backups)) {
        return WithHint(status, kWrongPathHint);
      }
      return WithHint(status, "`nokv backup list --backups DIR` shows the backups of a directory");
    case absl::StatusCode::kDataLoss:
      return WithHint(status, "restore another backup of " + flags.backups);
    case absl::StatusCode::kUnimplemented:
      return WithHint(status, "use the version of `nokv` that wrote the backup, or a newer one");
    case absl::StatusCode::kFailedPrecondition:
      return WithHint(status, "choose another directory, or wait until no process uses this one");
    case absl::StatusCode::kCancelled:
      return WithHint(status,
                      "stopping has harmed no backup; run the same command again to finish");
    case absl::StatusCode::kResourceExhausted:
      return WithHint(status, "free some disk space, then run the same command again");
    default:
      return WithHint(status, "check that you may write there, and that the disk has enough space");
  }
}

std::unique_ptr<backup::Progress> ShowBackupProgress(const BackupFlags& flags) {
  return ShowProgress({.json = flags.json, .bytes_per_second = flags.bytes_per_second});
}

absl::StatusOr<BackupInfo> FindEmbeddedBackup(const BackupFlags& flags) {
  const absl::StatusOr<std::vector<BackupInfo>> infos = ListEmbeddedBackups(flags);
  RETURN_IF_ERROR(WithBackupHint(infos.status(), flags));
  for (const BackupInfo& info : *infos) {
    if (info.id != flags.id) continue;
    RETURN_IF_ERROR(WithBackupHint(info.status, flags));
    return info;
  }
  return WithBackupHint(NotFoundError("{}: no backup {}", flags.backups, flags.id), flags);
}

absl::Status VerifyEmbeddedBackup(const BackupFlags& flags, uint32_t id,
                                  backup::Progress& progress) {
  CountedFiles files(vfs::PosixFileSystem(), progress);
  files.StartCounting();
  return WithBackupHint(VerifyBackup(flags.backups, id, &files), flags);
}

absl::Status TrimChanges(const backup::Archive& archive, backup::Progress& progress) {
  ASSIGN_OR_RETURN(const uint64_t last, backup::SegmentFiles(*archive.store()).Last());
  if (last == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive));
  return timeline.Trim(*NewThreadPool(backup::kParallelRequests), progress);
}

BackupInfo AsEmbedded(const backup::ArchiveInfo& info) {
  return {info.id, info.created_ms, info.files, info.size_bytes, info.copied_bytes, info.status};
}

nlohmann::ordered_json BackupJson(const BackupInfo& info) { return CommonBackupJson(info); }

nlohmann::ordered_json BackupJson(const backup::ArchiveInfo& info) {
  nlohmann::ordered_json out = CommonBackupJson(info);
  if (!info.status.ok()) return out;
  out["cluster_id"] = fmt::format("{:016x}", info.cluster_id);
  out["timestamp"] = info.timestamp;
  out["rows"] = info.rows;
  out["data_bytes"] = info.data_bytes;
  return out;
}

absl::Status RunBackupList(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags));
  if (kind != backup::BackupKind::kCluster) return PrintBackups(flags, ListEmbeddedBackups(flags));
  ASSIGN_OR_RETURN(const backup::Archive archive, OpenArchive(flags, backup::Archive::Use::kList));
  ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive));
  return PrintBackups(flags, archive.List(), timeline.Ranges());
}

absl::Status RunBackupVerify(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags));
  ASSIGN_OR_RETURN(const size_t checked, IsArchive(flags, kind) ? VerifyArchive(flags, kind)
                                                                : VerifyEmbeddedBackups(flags));
  if (checked == 0) {
    return WithHint(NotFoundError("{}: there are no backups", flags.backups),
                    flags.names_bucket() ? "check the prefix in --backups" : kWrongPathHint);
  }
  if (flags.json) {
    PrintLine(JsonText({{"backups_checked", checked}}));
  } else {
    PrintLine(fmt::format("no damage found: {} checked", Counted(checked, "backup", "backups")));
  }
  return absl::OkStatus();
}

absl::Status RunBackupDelete(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags));
  RETURN_IF_ERROR(WithBackupHint(IsArchive(flags, kind) ? DeleteFromArchive(flags, kind)
                                                        : DeleteBackup(flags.backups, flags.id),
                                 flags));
  if (flags.json) {
    PrintLine(JsonText({{"id", flags.id}}));
  } else {
    PrintLine(fmt::format("deleted backup {}", flags.id));
  }
  return absl::OkStatus();
}

}  // namespace nokv::cli
