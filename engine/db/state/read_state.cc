#include "engine/db/state/read_state.h"

#include <optional>
#include <utility>

namespace nokv {

MemtableSet::MemtableSet(uint32_t first_segment, const std::vector<uint16_t>& families,
                         size_t keys_expected)
    : first_segment_(first_segment) {
  for (const uint16_t id : families) {
    tables_.emplace_back(id, std::make_unique<lsm::MemTable>(id == 0 ? keys_expected : 0));
    if (id >= by_family_.size()) by_family_.resize(size_t{id} + 1);
    by_family_[id] = tables_.back().second.get();
    const size_t empty_bytes = by_family_[id]->TakeGrowth();
    if (id == 0) used_bytes_.store(empty_bytes);
  }
}

void MemtableSet::AddReferred(std::shared_ptr<const log::Segment> segment) {
  const uint32_t number = segment->number();
  if (FindSegment(number) == nullptr) {
    referred_.push_back({std::move(segment), last_referred_.load(std::memory_order_relaxed)});
    last_referred_.store(&referred_.back(), std::memory_order_release);
  }
  if (number < oldest_referred()) oldest_referred_.store(number, std::memory_order_release);
}

const log::Segment* MemtableSet::FindSegment(uint32_t number) const {
  if (IsOwn(number)) return segments_[number - first_segment_].load(std::memory_order_acquire);
  const Referred* referred = last_referred_.load(std::memory_order_acquire);
  while (referred != nullptr && referred->segment->number() != number) referred = referred->next;
  return referred == nullptr ? nullptr : referred->segment.get();
}

absl::StatusOr<MemtableSet::RecordOfPart> MemtableSet::ReadRecordOfPart(
    const lsm::MemVersion& version, std::string* scratch, log::ReadChecks checks) const {
  const log::Segment& own = *SegmentOfVersion(version);
  const uint32_t offset = log::OffsetOf(version.sequence);
  ASSIGN_OR_RETURN(const log::Record record,
                   own.Doubts(checks) ? own.ReadCheckedAt(offset, version.record_bytes, scratch)
                                      : own.ReadAt(offset, version.record_bytes, scratch));
  const auto reference = log::DecodePartReference(record.value, version.sequence);
  if (reference.has_value()) return RecordOfPart{record, *reference};
  return DataLossError("{} at {}: a malformed reference to a value", own.file_name(), offset);
}

absl::StatusOr<std::string_view> MemtableSet::ReadHead(const lsm::MemVersion& version,
                                                       std::string* scratch,
                                                       log::ReadChecks checks) const {
  ASSIGN_OR_RETURN(const RecordOfPart found, ReadRecordOfPart(version, scratch, checks));
  return found.reference.head;
}

bool MemtableSet::StartRead(const lsm::MemVersion& version) const {
  if (!version.is_part) {
    return SegmentOfVersion(version)->StartReadAt(log::OffsetOf(version.sequence),
                                                  version.record_bytes);
  }
  // Reading the reference may itself wait for the disk. But references are small, so a page
  // contains many of them.
  std::string scratch;
  const absl::StatusOr<RecordOfPart> found = ReadRecordOfPart(version, &scratch);
  if (!found.ok()) return false;  // The read that follows returns the error.
  const log::PartReference& reference = found->reference;
  const log::Segment* const segment = FindSegment(log::SegmentOf(reference.position));
  if (segment == nullptr) return false;
  const uint64_t place = log::OffsetOf(reference.position);
  return log::StartReadPart(
      reference.record_bytes, reference.part,
      [&](uint32_t begin, uint32_t size) { return segment->StartReadAt(place + begin, size); });
}

absl::StatusOr<log::Record> MemtableSet::ReadWithPart(const lsm::MemVersion& version,
                                                      std::string* scratch,
                                                      log::ReadChecks checks) const {
  ASSIGN_OR_RETURN(auto found, ReadRecordOfPart(version, scratch, checks));
  auto& [record, reference] = found;
  const uint32_t number = log::SegmentOf(reference.position);
  const log::Segment* const segment = FindSegment(number);
  if (segment == nullptr) {
    return DataLossError("{} at {}: refers to a value in segment {}, which is missing",
                         SegmentOfVersion(version)->file_name(), log::OffsetOf(version.sequence),
                         number);
  }
  const uint32_t place = log::OffsetOf(reference.position);
  const bool copy = checks.copy && reference.record_bytes <= log::kWholeBytesMax;
  ASSIGN_OR_RETURN(const log::Record whole, segment->ReadAt(place, reference.record_bytes, scratch,
                                                            {.verify = false, .copy = copy}));
  // The part needs no first check: before the reference was written, its bytes were compared with
  // the value.
  const absl::StatusOr<std::string_view> part =
      log::ReadPart(whole, reference.part, segment->Doubts(checks), segment->file_name(), place);
  if (!part.ok()) segment->NoteDamage();
  ASSIGN_OR_RETURN(record.value, part);
  record.key = {};  // The old key may point into `scratch`, which was overwritten.
  return record;
}

absl::StatusOr<table::ValueHandle> MemtableSet::FindReferred(
    const log::PartReference& reference) const {
  const uint32_t number = log::SegmentOf(reference.position);
  const log::Segment* const segment = FindSegment(number);
  if (segment == nullptr) {
    return DataLossError("segment {}: missing, but a key refers to a value in it", number);
  }
  ASSIGN_OR_RETURN(const uint32_t ordinal, segment->FindOrdinal(log::OffsetOf(reference.position)));
  return table::ValueHandle{number, ordinal, reference.record_bytes};
}

void ReadState::NoteSkipped(uint16_t family, Sequence bound, SkippedRows rows) const {
  for (const std::shared_ptr<MemtableSet>& memtables : memtable_sets_) {
    const lsm::MemTable* const memtable = memtables->table(family);
    const lsm::RangeTombstones* const ranges = memtable ? memtable->range_tombstones() : nullptr;
    if (ranges != nullptr && ranges->NewestCovering(rows.key, bound) != 0) {
      rows.memtables = memtables.get();
    }
  }
  owner_.OnSkippedRows(*version_, family, rows);
}

std::optional<Gap> ReadState::PassDeadRun(uint16_t family, const DeadRun& run, Clock& clock) const {
  const MemtableSet& newest = *memtable_sets_.front();
  // An older reader misses rows that are not among the changes of the newest set.
  const bool is_old =
      log::SegmentOf(run.bound) < newest.first_segment() || run.bound < newest_load_;
  if (is_old || newest.table(family) == nullptr) return std::nullopt;
  return gaps_.Pass(newest.table(family), run, newest.changes(), clock);
}

}  // namespace nokv
