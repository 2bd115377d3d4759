// The class behind DB. Implements the public interface and connects the parts of the database. Each
// part has a class of its own; README.md has their folders and the order of their locks.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/epoch.h"
#include "engine/base/executor.h"
#include "engine/base/fork.h"
#include "engine/base/mutex.h"
#include "engine/base/periodic_call.h"
#include "engine/db.h"
#include "engine/db/files/backup_list.h"
#include "engine/db/files/disk_space.h"
#include "engine/db/files/live_files.h"
#include "engine/db/hot_keys.h"
#include "engine/db/jobs/background_work.h"
#include "engine/db/point/lookup_prefetch.h"
#include "engine/db/point/point_table.h"
#include "engine/db/scan/read_ahead.h"
#include "engine/db/scan/repeated_scans.h"
#include "engine/db/state/claims.h"
#include "engine/db/state/counters.h"
#include "engine/db/state/current_manifest.h"
#include "engine/db/state/current_state.h"
#include "engine/db/state/failures.h"
#include "engine/db/state/read_state.h"
#include "engine/db/state/write_throttle.h"
#include "engine/db/write_buffer.h"
#include "engine/log/replay.h"
#include "engine/log/writer.h"
#include "engine/lsm/compaction_job.h"
#include "engine/lsm/compaction_picker.h"
#include "engine/lsm/manifest.h"
#include "engine/lsm/placement.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <forward_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace nokv {

class BackupDirectory;
class ConflictCheck;
class GroupsImpl;
class IntegrityImpl;
class LoadFiles;
class SnapshotImpl;
class WriteCondition;
struct FrozenState;
struct RecoveredState;

// The result of a search for a key.
struct FoundValue {
  bool exists = false;
  uint64_t expiry_ms = 0;
  std::string_view value;   // Not copied: valid inside the EpochGuard of the search.
  bool in_block = false;    // In a table block, which the read state doesn't pin in memory.
  bool wants_value = true;  // Set by the caller. False if only existence and expiry are needed.
};

// The newest version of a key, unless it is a deletion. It is in a memtable, in a table, or
// nowhere.
struct FoundVersion {
  const MemtableSet* memtables = nullptr;
  const lsm::MemVersion* version = nullptr;  // Null if `memtables` has no version of the key.
  bool is_in_table = false;
  table::Entry entry;
  const log::ValueLogReader* reader = nullptr;  // Reads the value. Null if inline or missing.

  bool has_handle() const { return is_in_table && entry.kind != table::EntryKind::kInline; }

  // Number of bytes that must be read from the log to get the value.
  uint64_t stored_bytes() const {
    if (version != nullptr) return version->record_bytes;
    if (!has_handle()) return 0;
    return entry.kind == table::EntryKind::kPart ? entry.part.size : entry.handle.record_bytes;
  }

  // If the value is not in memory, starts to read it from disk and returns true.
  bool StartRead() const;
};

class DBImpl final : public DB, private ReadState::Owner, private JobHost {
 public:
  static absl::StatusOr<std::unique_ptr<DBImpl>> Open(const Options& options,
                                                      RecoveryReport* report);
  ~DBImpl() override;

  absl::Status Write(const WriteBatch& batch, const WriteOptions& options) override;
  absl::Status Apply(const Change& change, const WriteOptions& options) override;
  absl::Status SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                          const WriteOptions& options) override;
  absl::Duration WriteDelay(uint64_t bytes) const override;
  absl::StatusOr<std::unique_ptr<BulkLoad>> NewBulkLoad() override;
  absl::StatusOr<std::string> Merge(std::string_view key, std::string_view operand,
                                    const WriteOptions& options,
                                    ColumnFamilyHandle column_family) override;
  std::unique_ptr<Transaction> BeginTransaction(const TransactionOptions& options) override;
  void SyncLog(std::function<void(absl::Status)> done) override;

  using DB::Get;
  absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                           std::string* value) override;
  absl::StatusOr<bool> Get(const ReadOptions& options, std::string_view key,
                           PinnedValue* value) override;
  absl::StatusOr<bool> GetExpiry(const ReadOptions& options, std::string_view key,
                                 uint64_t* expiry_ms) override;
  absl::StatusOr<std::vector<std::optional<std::string>>> MultiGet(
      const ReadOptions& options, std::span<const std::string_view> keys) override;
  absl::Status MultiGet(const ReadOptions& options, std::span<Lookup> lookups,
                        PinnedValues* values) override;
  std::unique_ptr<Iterator> NewIterator(const IteratorOptions& options) override;
  std::unique_ptr<Snapshot> NewSnapshot() override;

  absl::StatusOr<ColumnFamilyHandle> CreateColumnFamily(std::string_view name) override;
  absl::Status DropColumnFamily(ColumnFamilyHandle column_family) override;
  absl::StatusOr<ColumnFamilyHandle> FindColumnFamily(std::string_view name) override;
  std::vector<std::pair<std::string, ColumnFamilyHandle>> ListColumnFamilies() override;

  Groups& groups() override;
  Integrity* integrity() override;

  absl::Status Flush() override;
  absl::Status CompactRange(ColumnFamilyHandle column_family, std::string_view start,
                            std::string_view end) override;
  absl::StatusOr<uint64_t> RunValueLogGC(double dead_ratio) override;
  absl::Status WaitForBackgroundWork() override;
  absl::Status Checkpoint(const std::string& directory) override;
  absl::StatusOr<BackupInfo> Backup(const std::string& directory) override;
  absl::Status Verify(const std::function<void(uint64_t, uint64_t)>& progress) override;

  absl::StatusOr<uint64_t> ApproximateSize(ColumnFamilyHandle column_family, std::string_view start,
                                           std::string_view end) override;
  Stats GetStats() override;

  std::vector<HotKey> HotKeys() override { return hot_keys_.List(); }

  std::vector<TableInfo> ListTables() override;
  std::vector<SegmentInfo> ListSegments() override;

 private:
  friend class BulkLoadImpl;
  friend class GroupsImpl;
  friend absl::StatusOr<FrozenState> StateOfReadOnly(DB& db);
  friend class IntegrityImpl;
  friend class SnapshotImpl;
  friend class TransactionImpl;
  friend class UserIterator;

  struct PlannedBatch;

  explicit DBImpl(const Options& options);

  // Takes over the recovered state. After this call the database can be read.
  void TakeOver(RecoveredState& recovered);
  absl::Status StartWriting(RecoveredState recovered, RecoveryReport* report);
  void StartBackgroundWork();
  absl::Status StartLog(RecoveredState* recovered);
  absl::Status StartManifest(const lsm::Version& version)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(install_mutex_);

  // --- close.cc
  absl::Status CloseLog();
  void LeaveToParent();

  // --- write_path.cc
  absl::Status CheckChange(const Change& change) const;
  // If the change has a time to live, replaces it by an expiry.
  absl::Status ResolveTTL(Change* change) const;
  absl::Status CheckNotForked() const;
  // Returns an error if the database doesn't accept this kind of write now.
  absl::Status CheckAdmission(bool only_deletes);
  // Like CheckAdmission(), but also delays the caller while background work is behind. With
  // never_wait there is no delay.
  absl::Status Admit(uint64_t bytes, bool only_deletes, const WriteOptions& options);
  // Waits while a transaction has its turn on a key of the batch (state/claims.h).
  void AwaitClaims(const WriteBatch& batch);
  bool WaitsForSync(const WriteOptions& options) const;
  absl::Status FinishWrite(const WriteOptions& options, log::Position end);

  // If `with_parts` is false, all values are written out, even those that are already in the log as
  // part of a group's entry.
  absl::Status PlanBatch(const WriteBatch& batch, const WriteOptions& options, bool with_parts,
                         PlannedBatch* planned) const;
  bool MayBePart(const Change& change) const;
  absl::Status AppendMembers(PlannedBatch& planned) ABSL_EXCLUSIVE_LOCKS_REQUIRED(buffer_.mutex());
  // Returns the end of the batch in the log. If a referenced group entry is gone, writes nothing
  // and returns nullopt.
  absl::StatusOr<std::optional<log::Position>> AppendBatch(PlannedBatch& planned,
                                                           const WriteOptions& options,
                                                           WriteCondition* condition);
  // Like Write(). If `condition` isn't null and fails, writes nothing and returns its error.
  absl::Status WriteIf(const WriteBatch& batch, const WriteOptions& options,
                       WriteCondition* condition);

  // Writes the batch unless a key or range of `check` has changed. Then it writes nothing and
  // returns Aborted.
  absl::Status WriteUnlessChanged(const WriteBatch& batch, const WriteOptions& options,
                                  ConflictCheck* check);

  // Returns a state that contains all writes up to its bound, and no newer writes in its tables.
  // Call it inside an EpochGuard.
  CurrentState::Reading WholeReading() const;

  // --- bulk_load.cc
  using OpenFiles = std::vector<std::shared_ptr<const log::ValueLogReader>>;
  absl::Status CommitLoad(const LoadFiles& files);
  absl::Status PrepareLoad(const std::optional<lsm::MergeOutput>& merge, lsm::VersionEdit* edit,
                           OpenFiles* open);
  // Call this between HoldRows() and ReleaseRows() of WriteBuffer, while no rows are written.
  absl::Status InstallLoad(const std::optional<lsm::MergeOutput>& merge, lsm::VersionEdit* edit);
  void NoteManifestEnd();
  // True if a memtable has a row, or a deletion, in the key range of one of the tables.
  bool HasUnflushedRowsIn(const std::vector<lsm::NewTable>& tables) const;
  // Chooses a level for each table of a bulk load. `merge` is the output of the running compaction.
  // No other compaction may begin until the tables are installed.
  absl::Status ChooseLevels(const std::optional<lsm::MergeOutput>& merge,
                            std::vector<lsm::NewTable>* tables) const;
  // Syncs the log up to its current end.
  absl::Status SyncAppended();

  // --- write_path.cc
  log::RecordDraft MakeDraft(const Change& change, bool in_batch) const;
  // Prefetches the hash slots that a write of a key will change. They arrive while the checksum is
  // computed, and not under the lock.
  void PrefetchIndexes(uint16_t family, uint64_t key_hash) const;

  // --- read_path.cc
  log::ReadChecks value_checks() const {
    return {.verify = options_.verify_reads,
            .again = options_.paranoid_reads,
            .copy = read_ahead_.is_active()};
  }

  // Returns the hash of a key, and starts to load its bucket of the point table. Call it as early
  // as possible: the rest of a read takes less time than this cache miss.
  uint64_t HashAndPrefetch(uint16_t family, std::string_view key) const {
    const uint64_t key_hash = table::Table::HashKey(key);
    points_->Prefetch(PointTable::HashOf(key_hash, family));
    return key_hash;
  }

  // Looks in the point table first. If the key isn't there, calls FindVersion() and ReadVersion().
  // All three must be called inside an EpochGuard. Views in `found` are valid inside that guard, as
  // long as `scratch` doesn't change.
  absl::Status Find(const ReadState& state, const PointTable::Wanted& point, std::string* scratch,
                    FoundValue* found);
  // Find() calls this if the key has no `place`, or if the value is not in memory there.
  absl::Status FindSlowly(const ReadState& state, const PointTable::Wanted& point,
                          PointTable::Place* place, std::string* scratch, FoundValue* found);
  // Finds the newest version of a key that is visible at `bound`. `version` must be empty.
  absl::Status FindVersion(const ReadState& state, uint16_t family, std::string_view key,
                           Sequence bound, FoundVersion* version,
                           const BottomPlace& bottom = {}) const;
  absl::Status ReadVersion(const FoundVersion& version, std::string* scratch, FoundValue* found);
  // Asks the system to read the value from disk if `read_ahead_` says so. The read that follows
  // then waits less. `is_only_one`: the caller needs no other values.
  void StartRead(const FoundVersion& version, bool is_only_one);

  // --- multi_get.cc

  // Searches the point table for all keys, and prefetches what their lookups will read.
  void PrepareLookups(const CurrentState::Reading& reading, uint16_t family,
                      std::span<const Lookup> lookups, std::span<LookupHint> hints) const;
  // Looks up the first few keys together. Returns how many, at least one.
  absl::StatusOr<size_t> LookUpSome(const CurrentState::Reading& reading, uint16_t family,
                                    std::span<Lookup> lookups,
                                    std::forward_list<std::string>* copies);
  struct SlowLookup;
  absl::Status ReadTogether(const CurrentState::Reading& reading, std::span<SlowLookup> others,
                            std::forward_list<std::string>* copies);

  absl::Status CheckKey(std::string_view key) const {
    const size_t bytes_max = has_groups_ ? kEncodedKeyBytesMax : kKeyBytesMax;
    return !key.empty() && key.size() <= bytes_max ? absl::OkStatus()
                                                   : KeySizeError(key.size(), bytes_max);
  }

  static absl::Status KeySizeError(size_t size_bytes, size_t bytes_max);
  void ReleaseSnapshot(Sequence sequence, SnapshotUse use);
  Sequence BoundOf(const Snapshot* snapshot) const;
  // The state and bound for reading several keys. `snapshot` may be null.
  CurrentState::Reading ReadingOf(const Snapshot* snapshot) const;

  // --- point_reads.h, point_reads.cc

  // The results of a search in the point table count only if this is true before and after it.
  bool MayUsePlaces(const ReadState& state) const;
  // Returns true if the record is that of the key, even if it has expired. `found` is as for
  // Find().
  bool ReadPlace(const PointTable::Wanted& wanted, PointTable::Place& place, FoundValue* found);
  // The same, but returns false while values come from the disk.
  bool ReadPlaceInMemory(const PointTable::Wanted& wanted, PointTable::Place& place,
                         FoundValue* found);
  // True if values come from the disk, and a copy of this record is the cheapest way to its value.
  bool WantsCopy(const PointTable::Wanted& wanted, const PointTable::Place& place) const;
  // True if the record at `place` is on the disk and should not come into the page cache.
  bool WantsDirectRead(const PointTable::Wanted& wanted, const PointTable::Place& place);
  // Like place.Copy(), which makes `place` refer to the copy. For a caller that needs no other
  // record. May bypass the page cache.
  bool CopyAlone(PointTable::Place& place, std::string* copy);
  // Adds a key to the point table. Does nothing unless its value was found through a table and its
  // file is mapped into memory.
  void RememberPoint(const ReadState& state, const PointTable::Wanted& wanted,
                     const FoundVersion& version, const FoundValue& found);
  PointTable::Wanted PointOf(uint16_t family, std::string_view key, uint64_t key_hash,
                             Sequence bound) const;
  // Adapts the limit of the point table to the data. Returns false if the table is far larger.
  bool LimitPoints(const lsm::Version& version);
  // Replaces the point table by an empty one, whose size fits the number of keys.
  void RenewPoints();
  void MakeRoomForPoints() override;
  // Makes room for more keys.
  void EnlargePoints() ABSL_EXCLUSIVE_LOCKS_REQUIRED(install_mutex_);
  // Makes the point table refer to the new places of these values.
  void MovePoints(const lsm::Version& before, const lsm::Version& after,
                  std::span<const MovedValues> moved) ABSL_EXCLUSIVE_LOCKS_REQUIRED(install_mutex_);
  // Empties the point table, a hash table that speeds up reads of single keys (point_table.h). It
  // stays empty until RenewPoints().
  void StopPoints();

  // --- install.cc: the functions that background jobs call.
  JobContext MakeJobContext();

  absl::Status Install(const lsm::VersionEdit& edit, const MemtableSet* flushed) override {
    return InstallEdit(edit, flushed, /*load=*/0, /*moved=*/{});
  }

  absl::Status InstallMoved(const lsm::VersionEdit& edit,
                            std::span<const MovedValues> moved) override {
    return InstallEdit(edit, nullptr, /*load=*/0, moved);
  }

  // `load` is the sequence of the bulk load in `edit`, or 0 if there is none.
  absl::Status InstallEdit(const lsm::VersionEdit& edit, const MemtableSet* flushed, Sequence load,
                           std::span<const MovedValues> moved);
  void RetireAfter(const lsm::VersionEdit& edit, const lsm::Version& before,
                   const lsm::Version& after);
  void OnStateReleased() override;
  void OnScatteredReads(const lsm::Version& version, uint16_t family, std::string_view key,
                        uint32_t reads) override;
  void OnSeeks(const lsm::Version& version, uint16_t family, const lsm::Seeks& seeks) override;
  void OnSkippedRows(const lsm::Version& version, uint16_t family,
                     const SkippedRows& rows) override;
  void NoteJobFailure(const absl::Status& status) override;

  void PurgeSoon() override { background_->PurgeSoon(); }

  bool IsClosing() const override { return background_->is_closing(); }

  bool WantsSpace() const override { return is_quiet_.load() || space_.is_full(); }

  bool IsUrgent() const override { return space_.is_full() || throttle_.is_urgent(); }

  // The first segment that is still needed by groups or by references in memtables. At most
  // `boundary`.
  uint32_t HeldBegin(uint32_t boundary);

  uint32_t LogVersion() const {
    return has_groups_ ? log::kFormatWithGroups : log::kFormatWithoutGroups;
  }

  absl::Status HoldForGroups(uint32_t first, uint32_t boundary, lsm::VersionEdit* edit) override;
  absl::StatusOr<bool> ReleaseGroupSegments() override;
  // Syncs the log before segments are freed, so that a power cut can't undo the records that made
  // them unnecessary.
  absl::Status SyncBeforeRelease();
  // False if nothing was left to move. With Options::repair_damage, passes over damaged groups.
  absl::StatusOr<bool> MoveGroupTails(uint32_t segment);
  // Call after a change of groups that may make segments unnecessary.
  void WakeCollection();
  void WakeRepair();

  // Makes the block cache shrink by the memory that others take from it: the point table beyond its
  // usual size, or with shared memory all of it and the memtables.
  void ChargeMemory();

  // --- upkeep.cc, checkpoint.cc
  absl::Status CheckWritable();

  absl::Status CheckMayCopy() { return options_.read_only ? absl::OkStatus() : CheckWritable(); }

  void StartUpkeep();
  void StartPeriodicSync();
  void FlushIfQuiet();  // See Groups::FlushIfQuiet().
  void FlushIfUseful() override;
  absl::StatusOr<FrozenState> LinkState(const std::string& directory);
  absl::Status FinishCheckpoint(const FrozenState& state, const std::string& directory);
  // Opens the version to verify, and the segments that are kept for groups. Call it between
  // HoldRemovals() and ReleaseRemovals().
  absl::Status OpenToVerify(std::shared_ptr<const lsm::Version>* version,
                            std::vector<std::shared_ptr<const log::Segment>>* held);
  absl::Status VerifyFiles(const std::function<void(uint64_t, uint64_t)>& progress);
  absl::Status VerifyValue(const lsm::Version& version, const table::Entry& entry) const;

  // Seals and syncs the log, and returns the current state. The caller must keep the files of the
  // state from being removed.
  absl::StatusOr<FrozenState> Freeze();
  absl::StatusOr<FrozenState> FreezeReadOnly();
  // Writes the manifest of a copy into `directory`, and then CURRENT.
  absl::Status WriteManifest(const FrozenState& state, const std::string& directory);

  // Calls Freeze() and opens the segments that the state doesn't keep open itself. Call it between
  // HoldRemovals() and ReleaseRemovals().
  absl::Status OpenFrozen(FrozenState* state,
                          std::vector<std::shared_ptr<const log::Segment>>* segments);
  absl::StatusOr<BackupInfo> CopyState(const FrozenState& state, BackupDirectory* target);

  // --- space.cc
  void NoteDiskFull();
  absl::Status TryLeaveDiskFull();
  // On a full disk: true if `bytes` can be written without using the space that flushes and merges
  // need. If not, frees the space of replaced values and waits for that.
  bool AwaitReserve(uint64_t bytes);
  absl::Status TryAfterShortage();
  void RetryBackgroundWork();

  // Constant after Open().
  const Options options_;
  vfs::FileSystem& files_;
  Clock& clock_;
  Executor& executor_;
  std::unique_ptr<vfs::DirectoryLock> lock_;
  std::unique_ptr<LiveFiles> live_files_;
  std::unique_ptr<log::Writer> log_;
  uint64_t database_id_ = 0;
  bool has_groups_ = false;
  const uint32_t forks_;  // ForkCount() when the database was opened.

  // Allows one CompactRange(), RunValueLogGC(), CommitLoad() or change of families at a time.
  Mutex manual_mutex_;
  std::set<uint16_t> dropped_families_ ABSL_GUARDED_BY(manual_mutex_);  // Since Open().

  // Allows one version edit at a time. Held during its I/O, but never taken to read or write data.
  Mutex install_mutex_;
  std::unique_ptr<CurrentManifest> manifest_ ABSL_GUARDED_BY(install_mutex_);

  // The files of the last backup, by name. The next backup reads their copies instead of the
  // originals.
  Mutex backup_mutex_;
  std::map<std::string, BackupFile> backed_up_ ABSL_GUARDED_BY(backup_mutex_);

  std::atomic<bool> is_quiet_{false};  // Few writes: background work frees more space.
  std::atomic<uint64_t> awaits_reserve_from_nanos_{0};  // After a wait in vain.
  Counters counters_;
  ReadAhead read_ahead_;
  CacheBypass bypass_{options_.direct_reads ? files_.MemoryBytes() : UINT64_MAX};
  RepeatedScans repeated_scans_;
  HotKeyCounts hot_keys_;
  std::atomic<uint64_t> charged_bytes_{0};  // Memory counted by ChargeMemory().
  Claims claims_{clock_};
  DiskSpace space_;
  WriteThrottle throttle_;
  CurrentState state_;
  Failures failures_;
  DamageList damage_{options_, [this] { WakeRepair(); }};
  std::unique_ptr<PointTable> points_;
  WriteBuffer buffer_;
  std::unique_ptr<GroupsImpl> groups_;
  std::unique_ptr<IntegrityImpl> integrity_;
  std::unique_ptr<BackgroundWork> background_;  // Null in a read-only database.
  std::unique_ptr<PeriodicCall> upkeep_;
  std::unique_ptr<PeriodicCall> periodic_sync_;
};

}  // namespace nokv
