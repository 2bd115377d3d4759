// Implements Groups: an index of all groups, and appends of their records to the database's log.
//
// Lock order: first the lock of WriteBuffer, which orders the log, then mutex_, which guards the
// index and the marks. While mutex_ is held, no other lock is taken and nothing is waited for. A
// record is written to the log before it changes the index. So log::Writer::appended() covers every
// change that readers can see.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/groups.h"
#include "engine/groups/group_record.h"
#include "engine/groups/group_set.h"
#include "engine/integrity.h"
#include "engine/log/part.h"
#include "engine/lsm/version_edit.h"
#include "engine/options.h"
#include "engine/write_batch.h"

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

namespace nokv {

class DBImpl;
class MemtableSet;

// A record of a group that is about to be written to the log.
struct DraftedRecord {
  DraftedRecord(const groups::GroupRecord& content, bool in_batch)
      : record(content), key(content), draft(groups::MakeDraft(content, key, in_batch)) {}

  groups::GroupRecord record;
  groups::GroupKey key;
  log::RecordDraft draft;
  log::Position position = 0;
};

// A value that is already in the log as part of a group's entry. `reference.head` points into the
// value passed to FindPart().
struct FoundPart {
  EntryPart part;
  log::PartReference reference;
  std::shared_ptr<const log::Segment> segment;  // The segment that contains the entry.
};

uint64_t AlignedBytes(const std::vector<DraftedRecord>& records);

class GroupsImpl final : public Groups {
 public:
  explicit GroupsImpl(DBImpl& db) : db_(db) {}

  absl::StatusOr<uint64_t> Append(std::span<const GroupWrite> writes) override;
  void SyncTo(uint64_t position, std::function<void(absl::Status)> done) override;
  uint64_t durable_position() const override;

  std::vector<GroupId> List() const override;
  std::optional<GroupInfo> Find(GroupId group) const override;
  std::optional<GroupPoint> Start(GroupId group) const override;
  std::optional<uint64_t> LastIndex(GroupId group) const override;
  std::optional<uint64_t> TermAt(GroupId group, uint64_t index) const override;
  absl::Status Read(GroupId group, uint64_t first, uint64_t end,
                    const std::function<bool(const GroupEntry&)>& visit) const override;
  uint64_t MarkOf(GroupId group) const override;
  GroupPressure Pressure() const override;
  void FlushIfQuiet() override;

  // --- Marks, the applied indexes of groups. Used by the write path. Call AppendMarks() and
  // SetMarks() under the lock of WriteBuffer.

  absl::StatusOr<std::vector<DraftedRecord>> DraftMarks(std::span<const GroupMark> marks,
                                                        bool in_batch) const;
  absl::Status AppendMarks(std::vector<DraftedRecord>& marks);
  void SetMarks(const std::vector<DraftedRecord>& marks);

  // --- References to values in group entries. Used by the write path. Call AreThere() under the
  // lock of WriteBuffer.
  // Returns nullopt if the entry is gone or too small for references. InvalidArgument if the entry
  // doesn't contain `value` at the given offset.
  absl::StatusOr<std::optional<FoundPart>> FindPart(const EntryPart& part,
                                                    std::string_view value) const;
  // True if all entries are still at the positions that FindPart() found.
  bool AreThere(std::span<const FoundPart> parts) const;

  // --- Recovery.

  void LoadMarks(const std::map<uint64_t, uint64_t>& marks);
  // Replays a record that is older than the log boundary. Ignores marks, because the manifest has
  // them.
  absl::Status ReplayHeld(const log::Record& record, log::Position position,
                          const std::shared_ptr<const log::Segment>& segment);
  // Replays a record from the log boundary on. Marks are also set in `memtables`.
  absl::Status Replay(const log::Record& record, log::Position position,
                      const std::shared_ptr<const log::Segment>& segment, MemtableSet& memtables);
  absl::Status FinishReplay() const;

  // --- Space.

  // The first segment with a live record of a group, or UINT32_MAX if there is none.
  uint32_t OldestLive() const;
  // The segments in [begin, end) that contain records of groups, live or not. All are sealed.
  std::vector<lsm::HeldSegment> HeldIn(uint32_t begin, uint32_t end) const;
  void ForgetBelow(uint32_t segment);
  // True if the oldest segments before `boundary` have so few live records that copying them to the
  // end of the log is worthwhile.
  bool IsWorthMoving(uint32_t boundary) const;
  // Copies live records of the group from `segment` to the end of the log, up to a limit for one
  // step. Returns false if there were none.
  absl::StatusOr<bool> MoveTail(GroupId group, uint32_t segment);
  // The last unreadable entry of each group in the segment.
  std::vector<LostEntry> LostEntriesIn(uint32_t segment) const;

 private:
  struct Found {  // The location of an entry, and its segment.
    groups::Place place;
    std::shared_ptr<const log::Segment> segment;
  };

  absl::Status CheckHasGroups() const;
  std::vector<DraftedRecord> Draft(std::vector<groups::GroupRecord>& records) const;
  absl::Status Plan(std::span<const GroupWrite> writes, groups::PlannedRecords* planned) const;
  // Appends the records as one batch and adds them to the index. The caller holds the lock of
  // WriteBuffer and has made room.
  absl::Status AppendRecords(std::vector<DraftedRecord>& records);
  absl::Status FindEntries(GroupId group, uint64_t first, uint64_t end,
                           std::vector<Found>* found) const;

  DBImpl& db_;
  mutable Mutex mutex_;
  groups::GroupSet set_ ABSL_GUARDED_BY(mutex_);
  std::unordered_map<GroupId, uint64_t> marks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv
