#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup_counted_files.h"
#include "cmd/nokv/transfer/copy_source.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/embedded/new_directory.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli {
namespace {

struct CheckpointFlags : CommonFlags {
  std::string to;
};

absl::Status FillCheckpoint(DB& db, backup::NewDirectory& directory) {
  vfs::FileSystem& files = vfs::PosixFileSystem();
  // DB::Checkpoint() creates its directory, but work_path() exists.
  const std::string copy = vfs::JoinPath(directory.scratch_path(), "checkpoint");
  RETURN_IF_ERROR(db.Checkpoint(copy));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(copy));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(
        files.Rename(vfs::JoinPath(copy, name), vfs::JoinPath(directory.work_path(), name)));
  }
  RETURN_IF_ERROR(files.SyncDirectory(copy));
  return directory.Finish();
}

absl::Status WithCheckpointHint(const absl::Status& status) {
  if (status.ok() || StdView(status.message()).find('\n') != std::string_view::npos) return status;
  switch (status.code()) {
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
      return WithHint(status, "choose a directory for --to that is empty or does not exist yet");
    case absl::StatusCode::kCancelled:
      return WithHint(status, "no copy was made; run the same command again");
    default:
      return WithHint(status,
                      "check that you may write there, and that the disk has enough free space");
  }
}

absl::Status MakeCheckpoint(const CheckpointFlags& flags) {
  const std::unique_ptr<backup::Progress> progress = ShowProgress({.json = flags.json});
  CountedFiles files(vfs::PosixFileSystem(), *progress);
  ASSIGN_OR_RETURN(const CopySource source, CopySource::Open(flags.workdir, files, *progress));
  const auto directory = backup::NewDirectory::Begin(vfs::PosixFileSystem(), flags.to,
                                                     backup::NewDirectory::Leftovers::kRemove);
  RETURN_IF_ERROR(WithCheckpointHint(directory.status()));
  progress->BeginStep("copying the database", source.db().GetStats().disk_bytes);
  files.StartCounting();
  const absl::Status status = FillCheckpoint(source.db(), **directory);
  files.StopCounting();
  if (!status.ok()) (*directory)->Abandon().IgnoreError();  // Else the next run cleans up.
  return WithCheckpointHint(source.Explain(status));
}

absl::Status Checkpoint(const CheckpointFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.to, "--to"));
  RETURN_IF_ERROR(MakeCheckpoint(flags));
  // Read the statistics from the copy. This also checks that the copy can be opened.
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> copy, OpenReadOnly(flags.to));
  const Stats stats = copy->GetStats();
  if (flags.json) {
    PrintLine(JsonText({{"directory", flags.to},
                        {"tables", stats.tables},
                        {"segments", stats.segments},
                        {"disk_bytes", stats.disk_bytes},
                        {"last_sequence", stats.last_sequence}}));
  } else {
    PrintLine(fmt::format(
        "checkpoint in {}: {}, {}, {}", flags.to, Counted(stats.tables, "table", "tables"),
        Counted(stats.segments, "segment", "segments"), HumanBytes(stats.disk_bytes)));
  }
  return absl::OkStatus();
}

}  // namespace

void AddCheckpoint(CLI::App& app, Action& chosen) {
  const auto [command, flags] =
      AddCommand(app, chosen,
                 {.name = "checkpoint",
                  .description = "Copy the database, with hard links where possible",
                  .example = "nokv checkpoint --workdir ./nokv-data --to ./backup-monday"},
                 Checkpoint);
  command.add_option("--to", flags.to, "Directory for the copy; it must be empty or absent")
      ->required()
      ->type_name("DIR");
}

}  // namespace nokv::cli
