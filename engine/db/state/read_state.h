// The state that a reader sees: the memtables and the version of one moment. A new state is
// published whenever a memtable is rotated or a version installed. Readers get the current state
// from an atomic pointer inside an EpochGuard, and take a reference only to keep it longer.
//
// Thread-safety: immutable; the reference count is atomic.
#pragma once

#include "engine/base/check.h"
#include "engine/db/state/gaps.h"
#include "engine/log/part.h"
#include "engine/log/segment.h"
#include "engine/lsm/memtable.h"
#include "engine/lsm/seek_cost.h"
#include "engine/lsm/version.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace nokv {

// The memtables of all column families for a sequence of whole log segments, starting with
// first_segment. The set is flushed as a unit, with one version edit.
//
// Thread-safety: one writer (under the lock of WriteBuffer), and readers at the same time.
class MemtableSet {
 public:
  static constexpr size_t kSegmentsMax = 256;

  MemtableSet(uint32_t first_segment, const std::vector<uint16_t>& families, size_t keys_expected);

  lsm::MemTable* table(uint16_t family) const {
    return family < by_family_.size() ? by_family_[family] : nullptr;
  }

  const std::vector<std::pair<uint16_t, std::unique_ptr<lsm::MemTable>>>& tables() const {
    return tables_;
  }

  // Adds a version to one of tables().
  void Add(lsm::MemTable& memtable, std::string_view key, uint64_t hash,
           const lsm::MemVersion& version) {
    if (version.is_delete) ++deletions_;
    has_large_values_ |= version.ordinal != lsm::kNoOrdinal || version.is_part;
    changes_.Add({&memtable, memtable.Add(key, hash, version), version.sequence});
    used_bytes_.store(used_bytes() + memtable.TakeGrowth(), std::memory_order_relaxed);
  }

  const RecentChanges& changes() const { return changes_; }

  void AddRangeTombstone(lsm::MemTable& memtable, const table::RangeTombstone& tombstone) {
    ++range_tombstones_;
    memtable.AddRangeTombstone(tombstone);
  }

  // Number of deleted keys in these memtables. Only for the writer.
  uint64_t deletions() const { return deletions_; }

  uint64_t range_tombstones() const { return range_tombstones_; }

  bool has_deletions() const { return deletions_ + range_tombstones_ > 0; }

  // True if tables will refer to values in the log. Only for the writer.
  bool has_large_values() const { return has_large_values_; }

  // Counts rows that scans have passed, and that a flush of this set helps to remove. Returns the
  // new total.
  uint64_t AddSkippedRows(uint64_t rows) const {
    return skipped_rows_.fetch_add(rows, std::memory_order_relaxed) + rows;
  }

  uint64_t skipped_rows() const { return skipped_rows_.load(std::memory_order_relaxed); }

  uint32_t first_segment() const { return first_segment_; }

  bool TakesSegments() const { return owners_.size() < kSegmentsMax; }

  // Adds the next segment. Numbers must have no gaps.
  void AddSegment(std::shared_ptr<const log::Segment> segment) {
    NOKV_CHECK(segment->number() == first_segment_ + owners_.size());
    segments_[owners_.size()].store(segment.get(), std::memory_order_release);
    owners_.push_back(std::move(segment));
  }

  const std::vector<std::shared_ptr<const log::Segment>>& segments() const { return owners_; }

  // Keeps `segment` open as long as this object exists. Call this before adding a version that
  // refers to a record in that segment.
  void AddReferred(std::shared_ptr<const log::Segment> segment);

  // The oldest segment to which a version in this set refers, or UINT32_MAX.
  uint32_t oldest_referred() const { return oldest_referred_.load(std::memory_order_acquire); }

  // Returns a segment of this set, or one to which its versions refer. Null for all others.
  const log::Segment* FindSegment(uint32_t number) const;

  // Returns the log record of `version`, which must be in this set. If the record only refers to
  // the value, the returned record has the value itself. For `checks` see log::Segment::ReadAt().
  absl::StatusOr<log::Record> ReadRecord(const lsm::MemVersion& version, std::string* scratch,
                                         log::ReadChecks checks = {.verify = false}) const {
    if (version.is_part) return ReadWithPart(version, scratch, checks);
    return SegmentOfVersion(version)->ReadAt(log::OffsetOf(version.sequence), version.record_bytes,
                                             scratch, checks);
  }

  // Returns the first bytes of the value, which are stored together with the reference. May be
  // empty. Requires `version.is_part`.
  absl::StatusOr<std::string_view> ReadHead(const lsm::MemVersion& version, std::string* scratch,
                                            log::ReadChecks checks) const;

  // Size of the version's record. If the record only refers to the value, size of the value.
  absl::StatusOr<uint64_t> SizeOf(const lsm::MemVersion& version, std::string* scratch) const {
    if (!version.is_part) return version.record_bytes;
    ASSIGN_OR_RETURN(const RecordOfPart found, ReadRecordOfPart(version, scratch));
    return found.reference.part.size;
  }

  // Returns the record exactly as it is in the log, after verifying its checksum. For records that
  // are copied to another file and get a new checksum there.
  absl::StatusOr<log::Record> ReadCheckedRecord(const lsm::MemVersion& version,
                                                std::string* scratch) const {
    return SegmentOfVersion(version)->ReadCheckedAt(log::OffsetOf(version.sequence),
                                                    version.record_bytes, scratch);
  }

  // Returns the handle by which tables refer to the record that `reference` points to.
  absl::StatusOr<table::ValueHandle> FindReferred(const log::PartReference& reference) const;

  // Finds the version's record in the mapping. This process has written or checked it.
  log::MappedRecord Locate(const lsm::MemVersion& version) const {
    const log::Segment& segment = *SegmentOfVersion(version);
    return {.bytes = segment.LocateAt(log::OffsetOf(version.sequence)),
            .is_checked = !segment.is_damaged()};
  }

  // If the value is not in memory, starts to read it from disk and returns true.
  bool StartRead(const lsm::MemVersion& version) const;

  // Leaves out the empty memtables of further column families, because no flush frees them.
  size_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }

  // Total size of its log segments, except the one that is being written.
  uint64_t log_bytes() const { return log_bytes_.load(std::memory_order_relaxed); }

  void add_log_bytes(uint64_t bytes) { log_bytes_.fetch_add(bytes, std::memory_order_relaxed); }

  // Estimated share of its keys that replace older entries, or 0 if there is no estimate. Only
  // under the lock of CurrentState.
  double replaced_share() const { return replaced_share_; }

  void set_replaced_share(double share) { replaced_share_ = share; }

  // Sets the applied index of a group: this set and all older ones contain the group's data up to
  // and including `index`. 0 if the group was removed.
  void SetMark(uint64_t group, uint64_t index) { marks_[group] = index; }

  const std::map<uint64_t, uint64_t>& marks() const { return marks_; }

  bool empty() const {
    if (!marks_.empty()) return false;
    for (const auto& [id, memtable] : tables_) {
      if (!memtable->empty()) return false;
    }
    return true;
  }

 private:
  // An older segment to which versions refer.
  struct Referred {
    std::shared_ptr<const log::Segment> segment;
    const Referred* next = nullptr;
  };

  // The record of a version with is_part, and the reference that it contains.
  struct RecordOfPart {
    log::Record record;
    log::PartReference reference;
  };

  absl::StatusOr<RecordOfPart> ReadRecordOfPart(const lsm::MemVersion& version,
                                                std::string* scratch,
                                                log::ReadChecks checks = {.verify = false}) const;
  absl::StatusOr<log::Record> ReadWithPart(const lsm::MemVersion& version, std::string* scratch,
                                           log::ReadChecks checks) const;

  bool IsOwn(uint32_t number) const {
    return number >= first_segment_ && number - first_segment_ < kSegmentsMax;
  }

  const log::Segment* SegmentOfVersion(const lsm::MemVersion& version) const {
    return segments_[log::SegmentOf(version.sequence) - first_segment_].load(
        std::memory_order_acquire);
  }

  const uint32_t first_segment_;
  std::atomic<uint64_t> log_bytes_{0};
  std::vector<std::pair<uint16_t, std::unique_ptr<lsm::MemTable>>> tables_;
  std::vector<lsm::MemTable*> by_family_;  // Null for numbers that are not in use.
  std::map<uint64_t, uint64_t> marks_;
  std::array<std::atomic<const log::Segment*>, kSegmentsMax> segments_{};
  std::vector<std::shared_ptr<const log::Segment>> owners_;
  uint64_t deletions_ = 0;  // Far from `segments_`, which readers load often.
  uint64_t range_tombstones_ = 0;
  bool has_large_values_ = false;
  std::atomic<size_t> used_bytes_{0};
  RecentChanges changes_;
  mutable std::atomic<uint64_t> skipped_rows_{0};
  double replaced_share_ = 0;
  std::deque<Referred> referred_;
  std::atomic<const Referred*> last_referred_{nullptr};  // First of a list for readers.
  std::atomic<uint32_t> oldest_referred_{UINT32_MAX};
};

// Deleted or expired rows that a scan has passed, and the place of the last one.
struct SkippedRows {
  static constexpr uint32_t kCount = 128;

  const MemtableSet* memtables = nullptr;  // Has the deletion. Null if a table has it.
  uint32_t level = 0;                      // Of that table.
  std::string_view key = {};
};

class ReadState {
 public:
  // The database, as readers of a state see it. Must outlive all references.
  class Owner {
   public:
    // A reader has released the last reference to a state.
    virtual void OnStateReleased() = 0;

    // A scan has read `reads` values around `key` from scattered places in the log: each value was
    // far from the one before. `version` has the tables that refer to them.
    virtual void OnScatteredReads(const lsm::Version& version, uint16_t family,
                                  std::string_view key, uint32_t reads) = 0;

    // Iterators have searched tables of `version` that are above the bottom level.
    virtual void OnSeeks(const lsm::Version& version, uint16_t family, const lsm::Seeks& seeks) = 0;

    virtual void OnSkippedRows(const lsm::Version& version, uint16_t family,
                               const SkippedRows& rows) = 0;

   protected:
    ~Owner() = default;
  };

  ReadState(std::vector<std::shared_ptr<MemtableSet>> memtable_sets,
            std::shared_ptr<const lsm::Version> version, Sequence newest_load, Owner& owner)
      : memtable_sets_(std::move(memtable_sets)),
        version_(std::move(version)),
        newest_load_(newest_load),
        owner_(owner) {}

  // The newest set comes first.
  const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets() const { return memtable_sets_; }

  const lsm::Version& version() const { return *version_; }

  // The sequence of the newest bulk load in the version, or 0 if this process made none.
  Sequence newest_load() const { return newest_load_; }

  void Ref() const { references_.fetch_add(1, std::memory_order_relaxed); }

  // Releases a reference. Returns true if it was the last one.
  bool Unref() const {
    if (references_.fetch_sub(1, std::memory_order_acq_rel) > 1) return false;
    delete this;
    return true;
  }

  Owner& owner() const { return owner_; }

  // Call for seeks that search tables above the bottom level. Tells the owner of a sample.
  void NoteSeeks(uint16_t family, lsm::Seeks seeks) const {
    // A prime, so that the sample is fair to readers that take turns between column families.
    constexpr uint32_t kSeeksPerNote = 251;
    const uint64_t before = seeks_.fetch_add(seeks.count, std::memory_order_relaxed);
    if (before % kSeeksPerNote + seeks.count < kSeeksPerNote) return;
    seeks.count = kSeeksPerNote;
    owner_.OnSeeks(*version_, family, seeks);
  }

  // Tells the owner of rows that a scan with this bound has passed.
  void NoteSkipped(uint16_t family, Sequence bound, SkippedRows rows) const;

  // Like Gaps::Pass(). All readers of this state share the gaps.
  std::optional<Gap> PassDeadRun(uint16_t family, const DeadRun& run, Clock& clock) const;

 private:
  ~ReadState() = default;

  const std::vector<std::shared_ptr<MemtableSet>> memtable_sets_;
  const std::shared_ptr<const lsm::Version> version_;
  const Sequence newest_load_;
  Owner& owner_;
  // On their own cache line: each iterator changes these, and each read loads the other fields.
  alignas(64) mutable std::atomic<uint64_t> references_{1};
  mutable std::atomic<uint64_t> seeks_{0};
  mutable SharedGaps gaps_;
};

// Holds a reference to a state.
class ReadStateRef {
 public:
  explicit ReadStateRef(const ReadState* state) : state_(state) { state_->Ref(); }

  ~ReadStateRef() {
    ReadState::Owner& owner = state_->owner();
    if (state_->Unref()) owner.OnStateReleased();
  }

  ReadStateRef(const ReadStateRef&) = delete;
  ReadStateRef& operator=(const ReadStateRef&) = delete;

  const ReadState* operator->() const { return state_; }

  const ReadState& operator*() const { return *state_; }

 private:
  const ReadState* const state_;
};

}  // namespace nokv
