// `nokv backup`: creates, lists, checks, restores and deletes backups of a database.
#include "engine/backup.h"

#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <memory>
#include <string>

namespace nokv::cli {
namespace {

struct BackupFlags : CommonFlags {
  std::string backups;
  std::string to;
  uint32_t id = 0;  // 0 if none was given.
};

absl::Status HintFor(const absl::Status& status, const BackupFlags& flags) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return status;
    case absl::StatusCode::kNotFound:
      return WithHint(status, "`nokv backup list --backups DIR` shows the backups of a directory");
    case absl::StatusCode::kDataLoss:
      return WithHint(status, fmt::format("restore another backup of {}", flags.backups));
    case absl::StatusCode::kAlreadyExists:
      return WithHint(status, "choose a directory for --to that is empty or does not exist yet");
    case absl::StatusCode::kFailedPrecondition:
      return WithHint(status,
                      "choose another directory, or wait until no process changes this one");
    default:
      return WithHint(status, "check that you may write there, and that the disk has enough space");
  }
}

nlohmann::ordered_json ToJson(const BackupInfo& info) {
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

absl::Status MakeOne(const BackupFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.backups, "--backups"));
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenToCopy(flags.workdir));
  const absl::StatusOr<BackupInfo> info = db->Backup(flags.backups);
  if (!info.ok()) return HintFor(info.status(), flags);
  if (flags.json) {
    nlohmann::ordered_json out = ToJson(*info);
    out["copied_bytes"] = info->copied_bytes;
    PrintLine(JsonText(out));
  } else {
    PrintLine(fmt::format("backup {} in {}: {}, of which {} were copied", info->id, flags.backups,
                          HumanBytes(info->size_bytes), HumanBytes(info->copied_bytes)));
  }
  return absl::OkStatus();
}

absl::Status ShowAll(const BackupFlags& flags) {
  const auto infos = ListBackups(flags.backups);
  if (!infos.ok()) return HintFor(infos.status(), flags);
  if (flags.json) {
    nlohmann::ordered_json backups = nlohmann::ordered_json::array();
    for (const BackupInfo& info : *infos) backups.push_back(ToJson(info));
    PrintLine(JsonText({{"backups", std::move(backups)}}));
    return absl::OkStatus();
  }
  TextTable table({{"ID"}, {"CREATED", Align::kLeft}, {"FILES"}, {"SIZE"}});
  for (const BackupInfo& info : *infos) {
    const std::string id = std::to_string(info.id);
    if (info.status.ok()) {
      table.AddRow({id, ExpiryText(info.created_ms), std::to_string(info.files),
                    HumanBytes(info.size_bytes)});
    } else {
      table.AddRow({id, "can't be read", "-", "-"});
    }
  }
  Print(table.ToString());
  return absl::OkStatus();
}

absl::Status VerifyAll(const BackupFlags& flags) {
  const auto infos = ListBackups(flags.backups);
  if (!infos.ok()) return HintFor(infos.status(), flags);
  uint64_t checked = 0;
  for (const BackupInfo& info : *infos) {
    if (flags.id != 0 && info.id != flags.id) continue;
    RETURN_IF_ERROR(HintFor(VerifyBackup(flags.backups, info.id), flags));
    ++checked;
  }
  if (flags.id != 0 && checked == 0) {
    return HintFor(NotFoundError("{}: no backup {}", flags.backups, flags.id), flags);
  }
  if (flags.json) {
    PrintLine(JsonText({{"backups_checked", checked}}));
  } else {
    PrintLine(fmt::format("no damage found: {} checked", Counted(checked, "backup", "backups")));
  }
  return absl::OkStatus();
}

absl::Status RestoreOne(const BackupFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.to, "--to"));
  RETURN_IF_ERROR(HintFor(RestoreBackup(flags.backups, flags.id, flags.to), flags));
  if (flags.json) {
    PrintLine(JsonText({{"id", flags.id}, {"directory", flags.to}}));
  } else {
    PrintLine(fmt::format("restored backup {} to {}", flags.id, flags.to));
  }
  return absl::OkStatus();
}

absl::Status DeleteOne(const BackupFlags& flags) {
  RETURN_IF_ERROR(HintFor(DeleteBackup(flags.backups, flags.id), flags));
  if (flags.json) {
    PrintLine(JsonText({{"id", flags.id}}));
  } else {
    PrintLine(fmt::format("deleted backup {}", flags.id));
  }
  return absl::OkStatus();
}

CLI::App& AddBackupCommand(CLI::App& app, Action& chosen, const std::shared_ptr<BackupFlags>& flags,
                           const CommandText& text, absl::Status (*run)(const BackupFlags&)) {
  CLI::App& command = AddBareCommand(
      app, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  command.add_option("--backups", flags->backups, "Directory of the backups")
      ->required()
      ->type_name("DIR");
  AddJsonFlag(command, *flags);
  return command;
}

CLI::Option& AddId(CLI::App& command, BackupFlags& flags) {
  return *command.add_option("id", flags.id, "ID of the backup")->check(CheckWhole)->type_name("");
}

}  // namespace

void AddBackup(CLI::App& app, Action& chosen) {
  CLI::App& backup = *app.add_subcommand("backup", "Make, list, check, restore and delete backups");
  backup.require_subcommand(1);
  const auto flags = std::make_shared<BackupFlags>();
  AddWorkdirFlag(AddBackupCommand(backup, chosen, flags,
                                  {.name = "create",
                                   .description = "Add a backup; copies only what is new",
                                   .example = "nokv backup create --workdir ./nokv-data --backups "
                                              "/mnt/backups"},
                                  MakeOne),
                 *flags);
  AddBackupCommand(backup, chosen, flags,
                   {.name = "list",
                    .description = "Show the backups of a directory",
                    .example = "nokv backup list --backups /mnt/backups"},
                   ShowAll);
  AddId(AddBackupCommand(backup, chosen, flags,
                         {.name = "verify",
                          .description = "Read one backup, or all, and report the first damage",
                          .example = "nokv backup verify --backups /mnt/backups"},
                         VerifyAll),
        *flags);
  CLI::App& restore =
      AddBackupCommand(backup, chosen, flags,
                       {.name = "restore",
                        .description = "Create a database from a backup",
                        .example = "nokv backup restore --backups /mnt/backups 3 --to ./nokv-data"},
                       RestoreOne);
  AddId(restore, *flags).required();
  restore.add_option("--to", flags->to, "Directory for the database; it must be empty or absent")
      ->required()
      ->type_name("DIR");
  AddId(AddBackupCommand(backup, chosen, flags,
                         {.name = "delete",
                          .description = "Delete a backup; the others stay complete",
                          .example = "nokv backup delete --backups /mnt/backups 1"},
                         DeleteOne),
        *flags)
      .required();
}

}  // namespace nokv::cli
