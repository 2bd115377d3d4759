// Frees log segments that were kept for groups.
//
// See ../groups/README.md for the rules. From the oldest segment with a live group record on, all
// segments with group records are kept. Before a segment is freed, the log is synced, so that a
// power cut can't undo the records that made it unnecessary.
#include "engine/base/injected_fault.h"
#include "engine/db/db_impl.h"
#include "engine/db/groups_impl.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv {
namespace {

constexpr uint64_t kMoveBytesPerStep = 256 << 10;
constexpr uint64_t kBytesPerLiveByte = 4;  // Copy records if that frees so many per live byte.

}  // namespace

absl::Status DBImpl::HoldForGroups(uint32_t first, uint32_t boundary, lsm::VersionEdit* edit) {
  if (!has_groups_) return absl::OkStatus();
  const uint32_t begin = HeldBegin(boundary);
  edit->held_begin = begin;
  edit->held_segments = groups_->HeldIn(std::max(begin, first), boundary);
  return SyncBeforeRelease();
}

absl::Status DBImpl::SyncBeforeRelease() {
  if (Injected(Fault::kHeldFreedBeforeLogSync)) return absl::OkStatus();
  return log_->SyncTo(log_->appended());
}

absl::StatusOr<bool> DBImpl::ReleaseGroupSegments() {
  if (!has_groups_) return false;
  uint32_t oldest = 0;
  uint32_t boundary = 0;
  {
    const std::shared_ptr<const lsm::Version> version = state_.version();
    if (version->held_segments().empty()) return false;
    oldest = version->held_segments().begin()->first;
    boundary = version->log_boundary();
  }
  const uint32_t begin = HeldBegin(boundary);
  if (begin <= oldest) {
    // A segment that only memtables refer to is freed after the next flush, so don't move its
    // records.
    if (groups_->OldestLive() > oldest || !groups_->IsWorthMoving(boundary)) return false;
    ASSIGN_OR_RETURN(const bool has_moved, MoveGroupTails(oldest));
    return has_moved || groups_->OldestLive() > oldest;
  }
  RETURN_IF_ERROR(SyncBeforeRelease());
  lsm::VersionEdit edit;
  edit.held_begin = begin;
  RETURN_IF_ERROR(Install(edit, nullptr));
  PurgeSoon();
  return true;
}

absl::StatusOr<bool> DBImpl::MoveGroupTails(uint32_t segment) {
  bool has_moved = false;
  if (groups_->OldestLive() > segment) return false;
  for (const GroupId group : groups_->List()) {
    for (bool more = true; more; has_moved |= more) {
      if (IsClosing()) return absl::CancelledError("closing");
      const absl::StatusOr<bool> moved = groups_->MoveTail(group, segment);
      if (options_.repair_damage && absl::IsDataLoss(damage_.Noted(moved.status()))) break;
      ASSIGN_OR_RETURN(more, moved);
    }
  }
  return has_moved;
}

void DBImpl::WakeCollection() {
  WakeRepair();
  const std::shared_ptr<const lsm::Version> version = state_.version();
  if (version->held_segments().empty()) return;
  const uint32_t boundary = version->log_boundary();
  const uint32_t oldest = version->held_segments().begin()->first;
  if (groups_->OldestLive() <= oldest && !groups_->IsWorthMoving(boundary)) return;
  background_->Schedule({.collection = true});
}

// Check live entries first and memtables second. A write may add a reference in between, but only
// to a live entry, whose segment was already counted by the first check.
uint32_t DBImpl::HeldBegin(uint32_t boundary) {
  uint32_t begin = std::min(groups_->OldestLive(), boundary);
  for (const std::shared_ptr<MemtableSet>& memtables : state_.memtable_sets()) {
    if (Injected(Fault::kReferredNotHeld)) break;
    begin = std::min(begin, memtables->oldest_referred());
  }
  return begin;
}

uint32_t GroupsImpl::OldestLive() const {
  MutexLock lock(mutex_);
  return set_.uses().OldestLive();
}

std::vector<lsm::HeldSegment> GroupsImpl::HeldIn(uint32_t begin, uint32_t end) const {
  std::vector<lsm::HeldSegment> held;
  MutexLock lock(mutex_);
  const auto& uses = set_.uses().all();
  for (auto use = uses.lower_bound(begin); use != uses.end() && use->first < end; ++use) {
    if (Injected(Fault::kHeldOnlyIfAlive) && use->second.live_bytes == 0) continue;
    held.push_back({use->first, use->second.segment->size_bytes()});
  }
  return held;
}

void GroupsImpl::ForgetBelow(uint32_t segment) {
  MutexLock lock(mutex_);
  set_.ForgetBelow(segment);
}

// Segments are freed in order, so one with little live data can block large dead ones behind it.
// Copying its live records is worthwhile if the oldest segments together, up to any point, have few
// enough live bytes.
bool GroupsImpl::IsWorthMoving(uint32_t boundary) const {
  MutexLock lock(mutex_);
  uint64_t live_bytes = 0;
  uint64_t bytes = 0;
  const auto& uses = set_.uses().all();
  for (auto use = uses.lower_bound(set_.uses().OldestLive());
       use != uses.end() && use->first < boundary; ++use) {
    live_bytes += use->second.live_bytes;
    bytes += use->second.end_bytes;
    if (live_bytes * kBytesPerLiveByte <= bytes) return true;
  }
  return false;
}

absl::StatusOr<bool> GroupsImpl::MoveTail(GroupId group, uint32_t segment) {
  {
    MutexLock lock(mutex_);
    if (set_.TailsIn(group, segment, 1).empty()) return false;
  }
  MutexLock write_lock(db_.buffer_.mutex());
  std::vector<groups::Tail> tails;
  std::shared_ptr<const log::Segment> from;
  {
    MutexLock lock(mutex_);
    tails = set_.TailsIn(group, segment, kMoveBytesPerStep);
    if (tails.empty()) return false;
    from = set_.uses().Find(segment)->segment;
  }
  std::vector<std::string> buffers(tails.size());
  std::vector<DraftedRecord> records;
  records.reserve(tails.size());
  for (size_t i = 0; i < tails.size(); ++i) {
    if (tails[i].index == 0) {
      // The state is in memory, so it survives damage to its record.
      GroupInfo info = *Find(group);
      buffers[i] = std::move(info.state);
      const groups::GroupRecord state{.kind = log::RecordKind::kGroupState,
                                      .group = group,
                                      .index = info.start.index,
                                      .term = info.start.term,
                                      .value = buffers[i]};
      records.emplace_back(state, tails.size() > 1);
      continue;
    }
    const groups::Place& place = tails[i].place;
    ASSIGN_OR_RETURN(
        const log::Record record,
        from->ReadCheckedAt(log::OffsetOf(place.position), place.record_bytes, &buffers[i]));
    ASSIGN_OR_RETURN(groups::GroupRecord content,
                     groups::ParseGroupRecord(record, from->file_name(), place.position));
    if (content.group != group || !content.is_entry()) {
      return DataLossError("{} at {}: this is not the record of group {} that was written here",
                           from->file_name(), log::OffsetOf(place.position), group);
    }
    if (!Injected(Fault::kMovedEntryCuts)) content.kind = log::RecordKind::kGroupMoved;
    records.emplace_back(content, tails.size() > 1);
  }
  const uint64_t bytes = AlignedBytes(records) + log::kRecordHeaderBytes + 8;
  RETURN_IF_ERROR(
      db_.buffer_.MakeRoomNow({.bytes = bytes, .members = records.size(), .only_deletes = true}));
  RETURN_IF_ERROR(AppendRecords(records));
  return true;
}

std::vector<LostEntry> GroupsImpl::LostEntriesIn(uint32_t segment) const {
  std::vector<LostEntry> lost;
  for (const GroupId group : List()) {
    std::vector<groups::Tail> tails;
    {
      MutexLock lock(mutex_);
      tails = set_.TailsIn(group, segment, UINT64_MAX);
    }
    const auto last = std::find_if(tails.rbegin(), tails.rend(), [&](const groups::Tail& tail) {
      const auto ignore = [](const GroupEntry&) { return true; };
      return tail.index != 0 && IsUnreadable(Read(group, tail.index, tail.index + 1, ignore));
    });
    if (last != tails.rend()) lost.push_back({group, last->index});
  }
  return lost;
}

GroupPressure GroupsImpl::Pressure() const {
  GroupPressure pressure;
  pressure.held_bytes_max = db_.options_.group_log_bytes_max;
  MutexLock lock(mutex_);
  const uint32_t oldest = set_.uses().OldestLive();
  const auto& uses = set_.uses().all();
  for (auto use = uses.lower_bound(oldest); use != uses.end(); ++use) {
    pressure.held_bytes += use->second.end_bytes;
  }
  if (pressure.held_bytes <= pressure.held_bytes_max) return pressure;
  uint64_t left = pressure.held_bytes;
  auto last = uses.lower_bound(oldest);
  while (std::next(last) != uses.end() &&
         left - last->second.end_bytes > pressure.held_bytes_max * 3 / 4) {
    left -= (last++)->second.end_bytes;
  }
  for (const groups::GroupSet::OldEntries& old : set_.EntriesUpTo(last->first)) {
    pressure.must_compact.push_back(old.group);
    pressure.compact_to.push_back(old.last_index);
  }
  return pressure;
}

}  // namespace nokv
