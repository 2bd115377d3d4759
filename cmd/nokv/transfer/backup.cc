// `nokv backup`: the flags of its subcommands.
#include "cmd/nokv/transfer/backup.h"

#include "cmd/nokv/redis_keys.h"
#include "cmd/nokv/transfer/progress_line.h"

#include <CLI/CLI.hpp>
#include <absl/strings/numbers.h>

#include <memory>
#include <string>

namespace nokv::cli {
namespace {

CLI::App& AddBackupCommand(CLI::App& app, Action& chosen, const std::shared_ptr<BackupFlags>& flags,
                           const CommandText& text, absl::Status (*run)(const BackupFlags&)) {
  CLI::App& command = AddBareCommand(
      app, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  command
      .add_option("--backups", flags->backups,
                  "Directory of the backups, or s3://BUCKET/PREFIX with the AWS_* variables")
      ->required()
      ->type_name("DIR");
  // An unset variable in a script must not switch encryption off.
  command
      .add_option("--key-file", flags->key_file,
                  "File with the key of encrypted backups: 64 hex digits")
      ->check([](const std::string& path) { return path.empty() ? "name a file" : ""; })
      ->type_name("FILE");
  AddJsonFlag(command, *flags);
  return command;
}

CLI::Option& AddBackupId(CLI::App& command, BackupFlags& flags) {
  return *command.add_option("id", flags.id, "ID of the backup")->check(CheckWhole)->type_name("");
}

void AddBackupCluster(CLI::App& command, BackupFlags& flags) {
  command
      .add_option("--pd-addr", flags.pd_address,
                  "For a cluster: addresses of members of its placement driver (PD). Default "
                  "without another target: $NOKV_PD_ADDR")
      ->type_name("HOST:PORT[,...]");
  command.add_option("--config", flags.config, "For a cluster: its topology file")
      ->type_name("FILE");
  command
      .add_option("--scope", flags.scope,
                  "Which addresses of the topology file to use: host or docker")
      ->capture_default_str()
      ->check(CLI::IsMember({"host", "docker"}))
      ->type_name("SCOPE");
  AddCredentialFlags(command, flags.credentials);
}

// Adds the flags that name a cluster instead of the option `directory`.
void AddClusterInstead(CLI::App& command, BackupFlags& flags, CLI::Option* directory) {
  AddBackupCluster(command, flags);
  directory->excludes("--pd-addr")->excludes("--config");
}

// Takes days too. Returns zero for a text that is no time.
absl::Duration ParseKeptTime(const std::string& text) {
  absl::Duration time;
  if (uint32_t days = 0; text.ends_with('d')) {
    if (absl::SimpleAtoi(text.substr(0, text.size() - 1), &days)) time = days * absl::Hours(24);
  } else if (!absl::ParseDuration(text, &time)) {
    return absl::ZeroDuration();
  }
  return time;
}

void AddKeepFlags(CLI::App& command, BackupFlags& flags, const std::string& keep_text) {
  const auto check_keep = [](const std::string& text) {
    const std::string error = CheckWhole(text);
    const bool is_zero = error.empty() && text.find_first_not_of('0') == std::string::npos;
    return is_zero ? std::string("keep at least 1 backup, or leave out this flag to keep all")
                   : error;
  };
  command.add_option("--keep", flags.retention.count, keep_text)->check(check_keep)->type_name("N");
  command
      .add_option_function<std::string>(
          "--keep-for",
          [&flags](const std::string& text) { flags.retention.time = ParseKeptTime(text); },
          "Keep what restores this much of the past, such as 36h or 7d, and delete older backups "
          "unless --keep keeps them")
      ->check([](const std::string& text) {
        return ParseKeptTime(text) > absl::ZeroDuration()
                   ? ""
                   : "write a number above 0 with a unit, such as 90m, 36h or 7d";
      })
      ->type_name("DURATION");
}

CLI::Option* AddAtFlag(CLI::App& command, BackupFlags& flags, const std::string& purpose) {
  return command
      .add_option_function<std::string>(
          "--at", [&flags](const std::string& text) { flags.at = text; },
          purpose + ": a timestamp, a date with a zone, or a time before now such as 10m")
      ->type_name("TIME");
}

void AddBackupFollow(CLI::App& backup, Action& chosen, const std::shared_ptr<BackupFlags>& flags) {
  CLI::App& command = AddBackupCommand(
      backup, chosen, flags,
      {.name = "follow",
       .description = "Store a cluster's changes continuously, and make full backups when due",
       .example = "nokv backup follow --pd-addr 127.0.0.1:2379 --backups /mnt/backups --keep 7"},
      RunBackupFollow);
  AddBackupCluster(command, *flags);
  command.add_option("--full-every", flags->full_every, "Make a full backup after this time")
      ->capture_default_str()
      ->type_name("TIME");
  AddKeepFlags(command, *flags,
               "Keep N full backups that are --full-every apart, and all between them");
  command
      .add_option("--hold", flags->hold,
                  "How long the cluster keeps old versions while this backup lags: 1s to 24h")
      ->capture_default_str()
      ->type_name("TIME");
  command.add_flag("--forget", flags->forgets,
                   "Only tell the cluster that this continuous backup has ended for good");
  command
      .add_option("--follower", flags->follower,
                  "The follower to forget, as `nokv status` names it")
      ->needs("--forget")
      ->type_name("ID");
  AddRateFlag(command, flags->bytes_per_second);
}

void AddBackupCreate(CLI::App& backup, Action& chosen, const std::shared_ptr<BackupFlags>& flags) {
  CLI::App& command = AddBackupCommand(
      backup, chosen, flags,
      {.name = "create",
       .description = "Add an incremental backup of a database or a cluster",
       .example = "nokv backup create --workdir ./nokv-data --backups /mnt/backups\n"
                  "  nokv backup create --pd-addr 127.0.0.1:2379 --backups /mnt/backups --keep 7"},
      RunBackupCreate);
  AddClusterInstead(
      command, *flags,
      command.add_option("--workdir", flags->workdir, "Directory of an embedded database")
          ->type_name("DIR"));
  AddKeepFlags(command, *flags, "Afterwards, delete all but the newest N backups");
  AddAtFlag(command, *flags, "Save a past moment of a cluster")
      ->excludes("--workdir")
      ->excludes("--keep")
      ->excludes("--keep-for");
  AddRateFlag(command, flags->bytes_per_second);
}

void AddBackupRestore(CLI::App& backup, Action& chosen, const std::shared_ptr<BackupFlags>& flags) {
  CLI::App& command = AddBackupCommand(
      backup, chosen, flags,
      {.name = "restore",
       .description = "Create a database from a backup, or fill an empty cluster",
       .example = "nokv backup restore --backups /mnt/backups 3 --to ./nokv-data\n"
                  "  nokv backup restore --backups /mnt/backups 3 --pd-addr 127.0.0.1:2379\n"
                  "  nokv backup restore --backups /mnt/backups --at 10m --redis --to ./rescued"},
      RunBackupRestore);
  AddBackupId(command, *flags);
  AddAtFlag(command, *flags, "Restore the `latest` stored state, or that of a moment");
  command.add_option("--prefix", flags->prefix, "Restore only the keys that begin with this")
      ->type_name("KEY");
  AddRedisFlags(command, *flags);
  command.get_option("--redis")->description("Restore only the Redis keys of one database");
  command.add_flag("--skip-damaged", flags->skips_damaged,
                   "Restore the rest of a cluster's damaged backup, and name the missing ranges");
  AddClusterInstead(
      command, *flags,
      command
          .add_option("--to", flags->to,
                      "Directory for an embedded database; it must be empty or absent")
          ->type_name("DIR"));
  command
      .add_option("--staging", flags->staging,
                  "Directory for temporary files: the changes for --at, or an embedded backup that "
                  "is encrypted or in a bucket")
      ->capture_default_str()
      ->type_name("DIR");
  command.add_flag("--start-over", flags->starts_over,
                   "Delete what an unfinished restore of other data has written to the cluster");
  AddRateFlag(command, flags->bytes_per_second);
}

}  // namespace

void AddBackup(CLI::App& app, Action& chosen) {
  CLI::App& backup = *app.add_subcommand("backup", "Make, list, check, restore and delete backups");
  backup.require_subcommand(1);
  const auto flags = std::make_shared<BackupFlags>();
  AddBackupCreate(backup, chosen, flags);
  AddBackupFollow(backup, chosen, flags);
  AddBackupCommand(backup, chosen, flags,
                   {.name = "list",
                    .description = "Show the backups of a directory",
                    .example = "nokv backup list --backups /mnt/backups"},
                   RunBackupList);
  CLI::App& verify =
      AddBackupCommand(backup, chosen, flags,
                       {.name = "verify",
                        .description = "Read one backup, or all, and report the first damage",
                        .example = "nokv backup verify --backups /mnt/backups"},
                       RunBackupVerify);
  AddBackupId(verify, *flags);
  AddRateFlag(verify, flags->bytes_per_second);
  AddBackupRestore(backup, chosen, flags);
  AddBackupId(AddBackupCommand(backup, chosen, flags,
                               {.name = "delete",
                                .description = "Delete a backup; the others stay complete",
                                .example = "nokv backup delete --backups /mnt/backups 1"},
                               RunBackupDelete),
              *flags)
      .required();
}

}  // namespace nokv::cli
