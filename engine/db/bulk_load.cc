// Adds the files of a bulk load to the database.
//
// 1. Flush the memtables if they have rows in the key ranges of the new tables. All older versions
//    are then in tables, and the new tables can be above them.
// 2. Hold rows: no other write gets a sequence until the load is visible. Repeat step 1 if needed.
// 3. Append a record to the log and sync it. Its position becomes the sequence of the load. After a
//    power cut, the load is there only with everything that was written before.
// 4. Install an edit with all tables and value files. It makes the load durable and visible.
// 5. Append to the log how long the manifest is now, see ManifestEnd.
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/jobs/load_files.h"
#include "engine/lsm/placement.h"

#include <utility>

namespace nokv {
namespace {

// Flushes before rows are held. Each leaves only what was written while it ran.
constexpr int kEarlyFlushesMax = 2;

}  // namespace

class BulkLoadImpl final : public BulkLoad {
 public:
  explicit BulkLoadImpl(DBImpl& db) : db_(db), files_(db.MakeJobContext()) {}

  ~BulkLoadImpl() override {
    // After a fork the files belong to the parent.
    if (end_.ok() && db_.CheckNotForked().ok()) files_.Discard();
  }

  absl::Status Add(const Change& given) override {
    RETURN_IF_ERROR(CheckOpen());
    Change change = given;
    RETURN_IF_ERROR(db_.ResolveTTL(&change));
    RETURN_IF_ERROR(db_.CheckChange(change));
    if (change.part.index != 0) {
      return InvalidArgumentError("a bulk load can't refer to entries of groups");
    }
    const uint16_t family = change.column_family.id;
    if (!files_.Has(family) && db_.state_.version()->family(family) == nullptr) {
      return InvalidArgumentError("no column family {}", family);
    }
    RETURN_IF_ERROR(files_.CheckOrder(change));
    absl::Status status = db_.CheckWritable();
    if (status.ok() && db_.space_.is_full()) status = db_.TryLeaveDiskFull();
    if (status.ok()) status = files_.Add(change);
    return EndUnless(std::move(status));
  }

  uint64_t size_bytes() const override { return files_.user_bytes(); }

  absl::Status Commit() override {
    RETURN_IF_ERROR(CheckOpen());
    absl::Status status = files_.Finish();
    if (status.ok()) status = files_.changes() > 0 ? db_.CommitLoad(files_) : db_.SyncAppended();
    RETURN_IF_ERROR(EndUnless(std::move(status)));
    end_ = FailedPreconditionError("this bulk load was committed");
    return absl::OkStatus();
  }

 private:
  // Returns an error in a forked child, without ending the load: the parent may continue it.
  absl::Status CheckOpen() const {
    RETURN_IF_ERROR(db_.CheckNotForked());
    return end_;
  }

  // Ends the load if `status` is an error.
  absl::Status EndUnless(absl::Status status) {
    if (status.ok()) return status;
    end_ = status;
    // After a fatal failure the manifest may list the files. The next open finds out.
    if (!db_.failures_.has_fatal()) files_.Discard();
    return status;
  }

  DBImpl& db_;
  LoadFiles files_;
  absl::Status end_;  // Why the load has ended.
};

absl::StatusOr<std::unique_ptr<BulkLoad>> DBImpl::NewBulkLoad() {
  RETURN_IF_ERROR(CheckAdmission(/*only_deletes=*/false));
  return std::unique_ptr<BulkLoad>(std::make_unique<BulkLoadImpl>(*this));
}

bool DBImpl::HasUnflushedRowsIn(const std::vector<lsm::NewTable>& tables) const {
  for (const std::shared_ptr<MemtableSet>& memtables : state_.memtable_sets()) {
    for (const lsm::NewTable& table : tables) {
      const lsm::MemTable* const memtable = memtables->table(table.column_family);
      const table::TableSummary& summary = table.summary;
      if (memtable != nullptr &&
          lsm::HoldsAnyIn(*memtable, summary.smallest_key, summary.largest_key)) {
        return true;
      }
    }
  }
  return false;
}

absl::Status DBImpl::ChooseLevels(const std::optional<lsm::MergeOutput>& merge,
                                  std::vector<lsm::NewTable>* tables) const {
  const std::shared_ptr<const lsm::Version> version = state_.version();
  for (lsm::NewTable& table : *tables) {
    const lsm::Family* const family = version->family(table.column_family);
    if (family == nullptr) return NotFoundError("no column family {}", table.column_family);
    const bool is_merged = merge.has_value() && merge->column_family == table.column_family;
    ASSIGN_OR_RETURN(table.level,
                     lsm::LevelForNewest(*family, table.summary, is_merged ? &*merge : nullptr));
  }
  return absl::OkStatus();
}

absl::Status DBImpl::CommitLoad(const LoadFiles& files) {
  RETURN_IF_ERROR(CheckAdmission(/*only_deletes=*/false));
  lsm::VersionEdit edit = files.MakeEdit();
  MutexLock manual(manual_mutex_);
  // The chosen levels may not fit if another compaction begins.
  const std::optional<lsm::MergeOutput> merge = background_->PauseNew();
  OpenFiles open;
  absl::Status status = PrepareLoad(merge, &edit, &open);
  if (status.ok()) {
    buffer_.HoldRows();
    status = InstallLoad(merge, &edit);
    buffer_.ReleaseRows();
  }
  background_->Resume();
  RETURN_IF_ERROR(status);
  counters_.Add(Counter::kLoads);
  counters_.Add(Counter::kLoadBytes, files.file_bytes());
  counters_.Add(Counter::kWrites, files.changes());
  counters_.Add(Counter::kWriteBytes, files.user_bytes());
  return absl::OkStatus();
}

// Does as much as possible before HoldRows() stops writes. InstallLoad() repeats some of it, but
// then the files are open, their blocks are in the cache, and little is left to flush and to sync.
absl::Status DBImpl::PrepareLoad(const std::optional<lsm::MergeOutput>& merge,
                                 lsm::VersionEdit* edit, OpenFiles* open) {
  for (const lsm::NewSegment& segment : edit->segments) {
    ASSIGN_OR_RETURN(open->emplace_back(),
                     live_files_->OpenInValueFile(segment.value_file, segment.number));
  }
  for (int i = 0; i < kEarlyFlushesMax && HasUnflushedRowsIn(edit->new_tables); ++i) {
    RETURN_IF_ERROR(Flush());
  }
  RETURN_IF_ERROR(ChooseLevels(merge, &edit->new_tables));
  return SyncAppended();
}

absl::Status DBImpl::InstallLoad(const std::optional<lsm::MergeOutput>& merge,
                                 lsm::VersionEdit* edit) {
  if (HasUnflushedRowsIn(edit->new_tables)) RETURN_IF_ERROR(Flush());
  RETURN_IF_ERROR(ChooseLevels(merge, &edit->new_tables));
  ASSIGN_OR_RETURN(const Sequence sequence, buffer_.AppendFiller(/*note=*/{}));
  RETURN_IF_ERROR(SyncAppended());
  for (lsm::NewTable& table : edit->new_tables) {
    table.summary.sequence_min = sequence;
    table.summary.sequence_max = sequence;
  }
  RETURN_IF_ERROR(InstallEdit(*edit, nullptr, sequence, /*moved=*/{}));
  NoteManifestEnd();
  return absl::OkStatus();
}

// Writes the current length of the manifest to the log. Ignores errors, because the load is already
// durable.
void DBImpl::NoteManifestEnd() {
  ManifestEnd end;
  {
    MutexLock install(install_mutex_);
    if (manifest_->is_whole()) end = manifest_->end();
  }
  buffer_.AppendFiller(end.Encode()).status().IgnoreError();
}

absl::Status DBImpl::SyncAppended() {
  if (Injected(Fault::kLoadBeforeLogSync)) return absl::OkStatus();
  const absl::Status synced = log_->SyncTo(log_->appended());
  if (!synced.ok()) failures_.NoteFatal(synced);
  return synced;
}

}  // namespace nokv
