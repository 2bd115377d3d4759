// `nokv import --rdb`: stores RDB files in a new directory or an empty cluster.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/cluster_target.h"
#include "cmd/nokv/transfer/import.h"
#include "cmd/nokv/transfer/import_input.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "gateway/rdb/crc64.h"
#include "ops/backup/embedded/embedded_rows.h"
#include "ops/backup/embedded/new_directory.h"
#include "ops/import/rdb/rdb_import.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <memory>
#include <string>
#include <vector>

namespace nokv::cli {
namespace {

// A bulk load needs no memtables, and a scan little cache.
constexpr uint64_t kImportEngineBytes = 64ull << 20;

class FileImport {
 public:
  FileImport(const ImportFlags& flags, backup::Unsupported* unsupported)
      : flags_(flags),
        unsupported_(unsupported),
        is_for_cluster_(!flags.pd_address.empty()),
        path_(is_for_cluster_ ? flags.staging : flags.workdir),
        progress_(ShowProgress({.json = flags.json, .bytes_per_second = flags.bytes_per_second})) {}

  absl::StatusOr<backup::ImportReport> Run();

 private:
  absl::Status BeginDirectory();
  absl::Status Import();
  absl::Status CopyToCluster(DB& db, const std::string& hash);
  absl::Status Explain(const absl::Status& status) const;

  const ImportFlags& flags_;
  backup::Unsupported* const unsupported_;
  const bool is_for_cluster_;
  const std::string& path_;
  const std::unique_ptr<backup::Progress> progress_;
  std::vector<std::unique_ptr<ImportInput>> inputs_;
  std::unique_ptr<backup::NewDirectory> directory_;
  backup::ImportReport report_;
};

absl::StatusOr<backup::ImportReport> FileImport::Run() {
  for (const std::string& path : flags_.rdb) {
    ASSIGN_OR_RETURN(inputs_.emplace_back(), ImportInput::Open(path, *progress_));
  }
  if (is_for_cluster_) {
    // The file's hash is not known yet, so an unfinished restore of any source must pass here.
    RETURN_IF_ERROR(CheckClusterTarget(flags_.pd_address, flags_.cluster_credentials,
                                       {.source = "rdb", .starts_over = true}));
  }
  RETURN_IF_ERROR(BeginDirectory());
  absl::Status status = Import();
  if (status.ok() && !is_for_cluster_) status = Explain(directory_->Finish());
  if (!status.ok() || is_for_cluster_) {
    if (const absl::Status removed = directory_->Abandon(); !removed.ok()) {
      progress_->Say(fmt::format("files remain in {}: {}", path_, StdView(removed.message())));
    }
  }
  RETURN_IF_ERROR(status);
  return report_;
}

absl::Status FileImport::BeginDirectory() {
  auto begun = backup::NewDirectory::Begin(vfs::PosixFileSystem(), path_,
                                           backup::NewDirectory::Leftovers::kRemove);
  if (absl::IsFailedPrecondition(begun.status())) {
    return WithHint(begun.status(), "another process uses this directory; wait until it has ended");
  }
  if (!begun.ok()) {
    return WithHint(begun.status(),
                    fmt::format("set {} to a directory that is empty or absent, on a disk with "
                                "space where you may write",
                                is_for_cluster_ ? "--staging" : "--workdir"));
  }
  directory_ = *std::move(begun);
  if (is_for_cluster_) {
    progress_->Say(fmt::format(
        "the data passes through {}, which needs space for all of it (--staging changes this)",
        path_));
  }
  return absl::OkStatus();
}

absl::Status FileImport::Import() {
  Options options;
  options.directory = directory_->work_path();
  options.durability = Durability::kProcess;  // The directory counts only once it is finished.
  options.memory_bytes = kImportEngineBytes;
  const absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options);
  RETURN_IF_ERROR(Explain(db.status()));
  std::vector<backup::ImportedFile> files;
  uint64_t input_bytes = 0;
  bool has_pipe = false;
  for (const std::unique_ptr<ImportInput>& input : inputs_) {
    files.push_back({.bytes = input.get(), .name = input->name()});
    input_bytes += input->size_bytes();
    has_pipe |= input->size_bytes() == 0;
  }
  const absl::StatusOr<backup::ImportReport> report =
      backup::ImportRdb(files, **db,
                        {.is_for_cluster = is_for_cluster_,
                         .skips_unsupported = flags_.skips_unsupported,
                         .input_bytes = has_pipe ? 0 : input_bytes,
                         .scratch_directory = directory_->scratch_path()},
                        unsupported_, *progress_);
  RETURN_IF_ERROR(Explain(report.status()));
  report_ = *report;
  std::string hash;  // Depends on the order of the files, as the rows do.
  for (const std::unique_ptr<ImportInput>& input : inputs_) {
    ASSIGN_OR_RETURN(const std::string next, input->Finish());
    hash = hash.empty() ? next : fmt::format("{:016x}{}", command::Crc64(hash, 0), next);
  }
  return is_for_cluster_ ? CopyToCluster(**db, hash) : absl::OkStatus();
}

absl::Status FileImport::CopyToCluster(DB& db, const std::string& hash) {
  ASSIGN_OR_RETURN(const std::unique_ptr<backup::RowSource> rows,
                   backup::CheckedRowsOf(db, *progress_));
  ASSIGN_OR_RETURN(const uint64_t timestamp, backup::HighestCollectionId(db));
  // Another version may make other rows of the same file.
  ASSIGN_OR_RETURN(
      const std::unique_ptr<backup::ClusterRestore> restore,
      BeginClusterTarget(
          flags_.pd_address, flags_.cluster_credentials,
          {.source = fmt::format("rdb {} by {}", hash, NOKV_VERSION),
           .description = "the import of " + Escape(inputs_[0]->name()).substr(0, 200) +
                          (inputs_.size() > 1 ? " and other files" : ""),
           .timestamp = timestamp,
           .starts_over = flags_.starts_over},
          *progress_));
  if (restore->is_continued()) progress_->Say("continuing an interrupted import of this file");
  absl::Status status = restore->Copy(*rows, *progress_);
  if (status.ok()) status = restore->Finish(*progress_);
  if (status.ok() || StdView(status.message()).find('\n') != std::string_view::npos) return status;
  return WithHint(status,
                  "the cluster stays in restore mode; the same command continues the import");
}

// For errors before anything was written to a cluster.
absl::Status FileImport::Explain(const absl::Status& status) const {
  switch (status.code()) {
    case absl::StatusCode::kOk:
    case absl::StatusCode::kFailedPrecondition:  // The caller adds the unsupported content.
      return status;
    case absl::StatusCode::kResourceExhausted:
      return WithHint(status,
                      fmt::format("nothing was imported; {} needs a disk with more space", path_));
    default:
      return WithHint(status, "nothing was imported");
  }
}

}  // namespace

absl::Status ImportFromFile(const ImportFlags& flags, backup::Unsupported* unsupported) {
  ASSIGN_OR_RETURN(const backup::ImportReport report, FileImport(flags, unsupported).Run());
  if (flags.json) {
    nlohmann::ordered_json result = {{"keys", report.keys},
                                     {"expired_keys", report.expired_keys},
                                     {"libraries", report.libraries}};
    PutUnsupported(result, *unsupported);
    PrintLine(JsonText(result));
    return absl::OkStatus();
  }
  std::string text = "imported " + Counted(report.keys, "key", "keys");
  if (report.libraries > 0) text += " and " + Counted(report.libraries, "library", "libraries");
  text += " into " + (flags.pd_address.empty() ? flags.workdir : "the cluster");
  if (report.expired_keys > 0) {
    text += fmt::format("; {} expired", Counted(report.expired_keys, "key has", "keys have"));
  }
  PrintLine(text);
  return absl::OkStatus();
}

}  // namespace nokv::cli
