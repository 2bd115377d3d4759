#include "cmd/nokv/transfer/restore_source.h"

#include "engine/base/clock.h"
#include "ops/backup/changes/times.h"

#include <sys/stat.h>

namespace nokv::cli {
namespace {

constexpr uint64_t kScratchMemoryBytes = 64 << 20;
constexpr std::string_view kStagingHint =
    "name an empty directory with space for the changes with --staging";

}  // namespace

RestoreSource::~RestoreSource() {
  scratch_.reset();
  if (staging_ != nullptr) staging_->Abandon().IgnoreError();  // Else the next run cleans up.
}

absl::Status RestoreSource::Plan() {
  plan_.backup_id = flags_.id;
  if (flags_.at) {
    const uint64_t now_ms = SystemClock().WallMillis();
    ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive_));
    ASSIGN_OR_RETURN(const uint64_t at_ts, *flags_.at == "latest"
                                               ? timeline.Latest(flags_.id)
                                               : backup::ParseTime(*flags_.at, now_ms));
    ASSIGN_OR_RETURN(plan_, timeline.Plan(at_ts, flags_.id));
  }
  ASSIGN_OR_RETURN(base_, archive_.Rows(id()));
  if (!flags_.at) plan_.changes.complete_ts = base_->list().timestamp;
  return absl::OkStatus();
}

std::string RestoreSource::Fingerprint() const {
  if (!has_changes()) return "cluster backup " + base_->Fingerprint();
  return fmt::format("cluster {:016x} at {}", plan_.changes.cluster_id, timestamp());
}

absl::Status RestoreSource::Verify(backup::Progress& progress) const {
  return archive_.Verify({&plan_.backup_id, 1}, *NewThreadPool(backup::kParallelRequests),
                         progress);
}

absl::StatusOr<std::vector<backup::DamagedRange>> RestoreSource::FindDamage(
    const std::vector<backup::KeyRange>& ranges, backup::Progress& progress) {
  progress.BeginStep("checking the backup", 0);
  return base_->FindDamage(ranges, *NewThreadPool(backup::kParallelRequests), progress);
}

absl::Status RestoreSource::OpenScratch() {
  ASSIGN_OR_RETURN(staging_, backup::NewDirectory::Begin(vfs::PosixFileSystem(), flags_.staging,
                                                         backup::NewDirectory::Leftovers::kRemove));
  Options options;
  options.directory = staging_->work_path();
  options.durability = Durability::kProcess;  // Scratch data.
  options.memory_bytes = kScratchMemoryBytes;
  options.prefer_mapping = false;
  ::chmod(options.directory.c_str(), S_IRWXU);  // The changes are not encrypted here.
  ASSIGN_OR_RETURN(scratch_, DB::Open(options));
  return absl::OkStatus();
}

absl::StatusOr<backup::RowSource*> RestoreSource::Load(backup::Progress& progress) {
  if (!has_changes()) return base_.get();
  if (const absl::Status opened = OpenScratch(); !opened.ok())
    return WithHint(opened, kStagingHint);
  backup::ChangedRows& rows = changed_.emplace(*base_, *scratch_, timestamp());
  progress.BeginStep("reading the changes", 0);
  const absl::Status status =
      backup::SegmentFiles(*archive_.store())
          .Replay(plan_.changes, *NewThreadPool(backup::kParallelRequests), progress,
                  [&](const backup::CommittedRow& change) { return rows.Apply(change); });
  if (absl::IsResourceExhausted(status)) return WithHint(status, kStagingHint);
  RETURN_IF_ERROR(status);
  return &rows;
}

}  // namespace nokv::cli
