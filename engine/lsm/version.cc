#include "engine/lsm/version.h"

#include "engine/base/check.h"
#include "engine/base/epoch.h"

#include <algorithm>
#include <utility>

namespace nokv::lsm {
namespace {

bool NewerFirst(const TableRef& a, const TableRef& b) {
  return a->summary.sequence_max != b->summary.sequence_max
             ? a->summary.sequence_max > b->summary.sequence_max
             : a->number > b->number;
}

bool ByKey(const TableRef& a, const TableRef& b) {
  return a->summary.smallest_key < b->summary.smallest_key;
}

// Calls `is_last` for each table that may have the key, the newest first, until it returns true.
template <typename Visit>
bool AnyTableWith(const Family& family, std::string_view key, uint64_t hash, const Visit& is_last) {
  for (const TableRef& file : family.levels[0]) {
    if (file->table->MayContain(hash) && is_last(*file)) return true;
  }
  for (uint32_t number = 1; number < kLevels; ++number) {
    const TableList& level = family.levels[number];
    const auto [first, end] = OverlappingRange(level, key, key);
    for (size_t i = first; i < end; ++i) {
      if (level[i]->table->MayContain(hash) && is_last(*level[i])) return true;
    }
  }
  return false;
}

// The size of the newest value of `key` in the tables, if it is stored in the log. Otherwise 0.
uint64_t LoggedBytesOf(const Family& family, std::string_view key, uint64_t hash) {
  const EpochGuard guard;
  table::Entry entry;
  const bool is_found = AnyTableWith(family, key, hash, [&](const TableFile& file) {
    return file.table->Get(key, hash, kSequenceMax, &entry).value_or(false);
  });
  if (!is_found || !entry.has_handle()) return 0;
  return entry.kind == table::EntryKind::kPart ? entry.part.size : entry.handle.record_bytes;
}

absl::StatusOr<TableRef> MakeTableFile(const NewTable& added, FileOpener* opener) {
  const uint64_t number = added.number;
  const table::TableSummary& summary = added.summary;
  auto file = std::make_shared<TableFile>();
  file->number = number;
  file->summary = summary;
  file->replaced_share = added.replaced_share;
  file->deleted_value_bytes = added.deleted_value_bytes;
  file->scattered_reads.store(added.scattered_reads, std::memory_order_relaxed);
  if (opener != nullptr) {
    auto opened = opener->OpenTable(number, summary.sequence_max);
    ASSIGN_OR_RETURN(file->table,
                     opened.ok() ? opened : opener->OpenDamagedTable(added, opened.status()));
    if (file->table->summary() != summary) {
      return DataLossError("table {}: its summary differs from the one in the manifest", number);
    }
    if (!file->table->range_tombstones().empty()) {
      file->range_tombstones =
          std::make_unique<const RangeTombstones>(file->table->range_tombstones());
    }
  }
  return TableRef(std::move(file));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Version>> Version::Apply(const VersionEdit& edit,
                                                              FileOpener& opener) const {
  auto next = std::make_shared<Version>(*this);
  next->ApplyNumbers(edit);
  next->ApplyGroups(edit);
  RETURN_IF_ERROR(next->ApplyFamilies(edit));
  RETURN_IF_ERROR(next->ApplySegments(edit, &opener));
  RETURN_IF_ERROR(next->ApplyTables(edit, &opener));
  RETURN_IF_ERROR(next->CheckReferences());
  next->IndexHosts();
  return std::shared_ptr<const Version>(std::move(next));
}

absl::Status Version::Fold(const VersionEdit& edit) {
  if (edit.database_id.has_value()) database_id_ = *edit.database_id;
  ApplyNumbers(edit);
  ApplyGroups(edit);
  RETURN_IF_ERROR(ApplyFamilies(edit));
  RETURN_IF_ERROR(ApplySegments(edit, nullptr));
  return ApplyTables(edit, nullptr);
}

absl::Status Version::FinishFold(FileOpener& opener) {
  for (auto& [id, family] : families_) {
    for (TableList& level : family.levels) {
      for (TableRef& table : level) {
        ASSIGN_OR_RETURN(
            table, MakeTableFile({.number = table->number, .summary = table->summary}, &opener));
      }
    }
  }
  for (auto& [number, space] : segments_) {
    if (space.value_file == 0) {
      ASSIGN_OR_RETURN(space.reader, opener.OpenSegment(number));
    } else {
      ASSIGN_OR_RETURN(space.reader, opener.OpenInValueFile(space.value_file, number));
    }
  }
  RETURN_IF_ERROR(CheckReferences());
  IndexHosts();
  return absl::OkStatus();
}

void Version::ApplyNumbers(const VersionEdit& edit) {
  if (edit.log_boundary.has_value()) log_boundary_ = *edit.log_boundary;
  if (edit.next_file_number.has_value()) next_file_number_ = *edit.next_file_number;
  if (edit.boot_id.has_value()) boot_id_ = *edit.boot_id;
  closed_log_end_ = edit.closed_log_end;
}

uint64_t Version::entries() const {
  uint64_t entries = 0;
  for (const auto& [id, family] : families_) {
    for (const TableList& level : family.levels) {
      for (const TableRef& table : level) entries += table->summary.entries;
    }
  }
  return entries;
}

// Concurrent edits may free the same held segments, or one may hold a segment that another has
// freed. The highest `held_begin` wins.
void Version::ApplyGroups(const VersionEdit& edit) {
  for (const HeldSegment& segment : edit.held_segments) {
    held_segments_[segment.number] = segment.size_bytes;
  }
  held_begin_ = std::max(held_begin_, edit.held_begin.value_or(0));
  held_segments_.erase(held_segments_.begin(), held_segments_.lower_bound(held_begin_));
  for (const GroupMarkEdit& mark : edit.marks) {
    if (mark.index == 0) {
      marks_.erase(mark.group);
    } else {
      marks_[mark.group] = mark.index;
    }
  }
}

absl::Status Version::ApplyFamilies(const VersionEdit& edit) {
  for (const NewFamily& family : edit.new_families) {
    if (!families_.try_emplace(family.id, Family{family.name, {}}).second) {
      return DataLossError("manifest: column family {} is created twice", family.id);
    }
    highest_family_ = std::max(highest_family_, family.id);
  }
  for (const uint16_t id : edit.dropped_families) {
    const auto found = families_.find(id);
    if (found == families_.end()) {
      return DataLossError("manifest: column family {} is dropped but does not exist", id);
    }
    for (const TableList& level : found->second.levels) {
      for (const TableRef& table : level) AddLive(table->summary, false);
    }
    families_.erase(found);
  }
  return absl::OkStatus();
}

absl::Status Version::ApplyTables(const VersionEdit& edit, FileOpener* opener) {
  for (const DeletedTable& deleted : edit.deleted_tables) {
    const auto family = families_.find(deleted.column_family);
    if (family == families_.end()) continue;  // Dropped while the edit was made.
    if (deleted.level >= kLevels) {
      return DataLossError("manifest: table {} at level {}", deleted.number, deleted.level);
    }
    TableList& level = family->second.levels[deleted.level];
    const auto found = std::find_if(level.begin(), level.end(), [&](const TableRef& table) {
      return table->number == deleted.number;
    });
    if (found == level.end()) {
      return DataLossError("manifest: table {} is deleted from level {} but is not in it",
                           deleted.number, deleted.level);
    }
    AddLive((*found)->summary, false);
    level.erase(found);
  }
  for (const NewTable& added : edit.new_tables) {
    const auto family = families_.find(added.column_family);
    if (family == families_.end()) continue;
    if (added.level >= kLevels) {
      return DataLossError("manifest: table {} at level {}", added.number, added.level);
    }
    ASSIGN_OR_RETURN(TableRef file, MakeTableFile(added, opener));
    AddLive(file->summary, true);
    TableList& level = family->second.levels[added.level];
    const auto at =
        std::upper_bound(level.begin(), level.end(), file, added.level == 0 ? NewerFirst : ByKey);
    level.insert(at, std::move(file));
  }
  return absl::OkStatus();
}

absl::Status Version::ApplySegments(const VersionEdit& edit, FileOpener* opener) {
  for (const NewValueFile& file : edit.new_value_files) {
    value_files_[file.number].size_bytes = file.size_bytes;
  }
  for (const NewSegment& added : edit.segments) {
    SegmentSpace& space = segments_[added.number];
    if (space.value_file != 0) {
      ValueFileSpace& old = value_files_[space.value_file];
      --old.segments;
      old.live_bytes -= space.live_bytes;
    }
    space.size_bytes = added.size_bytes;
    space.value_file = added.value_file;
    if (added.value_file != 0) {
      const auto file = value_files_.find(added.value_file);
      if (file == value_files_.end()) {
        return DataLossError(
            "manifest: the values of segment {} are in value file {}, which does not exist",
            added.number, added.value_file);
      }
      ++file->second.segments;
      file->second.live_bytes += space.live_bytes;
    }
    if (opener == nullptr) continue;
    if (added.value_file == 0) {
      ASSIGN_OR_RETURN(space.reader, opener->OpenSegment(added.number));
    } else {
      ASSIGN_OR_RETURN(space.reader, opener->OpenInValueFile(added.value_file, added.number));
    }
  }
  for (const uint32_t number : edit.freed_segments) {
    const auto found = segments_.find(number);
    if (found == segments_.end()) {
      return DataLossError("manifest: segment {} is freed but does not exist", number);
    }
    if (found->second.value_file != 0) --value_files_[found->second.value_file].segments;
    segments_.erase(found);
  }
  for (const uint32_t number : edit.deleted_value_files) {
    const auto found = value_files_.find(number);
    if (found == value_files_.end() || found->second.segments != 0) {
      return DataLossError("manifest: value file {} is deleted but is in use or does not exist",
                           number);
    }
    value_files_.erase(found);
  }
  return absl::OkStatus();
}

void Version::AddLive(const table::TableSummary& summary, bool is_added) {
  for (const table::SegmentReference& reference : summary.segments) {
    SegmentSpace& space = segments_[reference.segment];  // CheckReferences() finds unknown ones.
    ValueFileSpace* file = space.value_file == 0 ? nullptr : &value_files_[space.value_file];
    if (is_added) {
      space.live_bytes += reference.record_bytes;
      space.live_values += reference.values;
      if (file != nullptr) file->live_bytes += reference.record_bytes;
    } else {
      space.live_bytes -= reference.record_bytes;
      space.live_values -= reference.values;
      if (file != nullptr) file->live_bytes -= reference.record_bytes;
    }
  }
}

absl::Status Version::CheckReferences() const {
  for (const auto& [number, space] : segments_) {
    if (space.reader == nullptr) {
      return DataLossError("manifest: tables refer to segment {}, which is not recorded", number);
    }
    // With groups, several tables may refer to parts of one log record, and each table counts the
    // whole record.
    if (space.live_bytes > space.size_bytes && held_begin_ == 0) {
      return DataLossError("manifest: tables refer to {} bytes of segment {}, which has {}",
                           space.live_bytes, number, space.size_bytes);
    }
  }
  return absl::OkStatus();
}

void Version::IndexHosts() {
  readers_ = ValueReaderIndex(segments_.size());
  for (const auto& [number, space] : segments_) readers_.Add(number, space.reader.get());
}

VersionEdit Version::ToEdit() const {
  VersionEdit edit;
  edit.database_id = database_id_;
  edit.boot_id = boot_id_;
  edit.log_boundary = log_boundary_;
  edit.next_file_number = next_file_number_;
  for (const auto& [number, file] : value_files_) {
    edit.new_value_files.push_back({number, file.size_bytes});
  }
  for (const auto& [number, space] : segments_) {
    edit.segments.push_back({number, space.size_bytes, space.value_file});
  }
  for (const auto& [number, size] : held_segments_) edit.held_segments.push_back({number, size});
  if (held_begin_ > 0) edit.held_begin = held_begin_;
  for (const auto& [group, index] : marks_) edit.marks.push_back({group, index});
  for (const auto& [id, family] : families_) {
    edit.new_families.push_back({id, family.name});
    for (uint32_t level = 0; level < kLevels; ++level) {
      for (const TableRef& table : family.levels[level]) {
        edit.new_tables.push_back({id, level, table->number, table->summary});
      }
    }
  }
  if (highest_family_ > 0 && !families_.contains(highest_family_)) {
    // Creating and dropping the family again keeps its number taken.
    edit.new_families.push_back({highest_family_, "dropped"});
    edit.dropped_families.push_back(highest_family_);
  }
  return edit;
}

Sequence Version::newest_sequence() const {
  Sequence newest = 0;
  for (const auto& [id, family] : families_) {
    for (const TableList& level : family.levels) {
      for (const TableRef& table : level) newest = std::max(newest, table->summary.sequence_max);
    }
  }
  return newest;
}

uint64_t Version::table_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [id, family] : families_) {
    for (const TableList& level : family.levels) {
      for (const TableRef& table : level) bytes += table->summary.size_bytes;
    }
  }
  return bytes;
}

uint64_t Version::live_value_bytes() const {
  uint64_t bytes = 0;
  // Cap live bytes at the file's size. A record that several tables count must not hide dead bytes
  // in another file.
  for (const auto& [number, space] : segments_) {
    if (space.value_file == 0) bytes += std::min(space.live_bytes, space.size_bytes);
  }
  for (const auto& [number, file] : value_files_) {
    bytes += std::min(file.live_bytes, file.size_bytes);
  }
  return bytes;
}

uint64_t Version::segment_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [number, space] : segments_) {
    if (space.value_file != 0) continue;
    // The rest of a held segment can't be freed by collecting values, so count only live values.
    const bool is_held = held_segments_.contains(number);
    bytes += is_held ? std::min(space.live_bytes, space.size_bytes) : space.size_bytes;
  }
  for (const auto& [number, file] : value_files_) bytes += file.size_bytes;
  return bytes;
}

double Version::dead_value_share() const {
  constexpr uint64_t kDeadBytesMin = 64 << 10;  // Less is not worth a file.
  const uint64_t live = live_value_bytes();
  const uint64_t total = segment_bytes();
  if (total < live + kDeadBytesMin) return 0;
  return static_cast<double>(total - live) / static_cast<double>(live + 1);
}

size_t FirstTableFor(const TableList& level, std::string_view key) {
  const auto found = std::lower_bound(
      level.begin(), level.end(), key,
      [](const TableRef& table, std::string_view k) { return table->summary.largest_key < k; });
  return static_cast<size_t>(found - level.begin());
}

bool MayContain(const Family& family, std::string_view key, uint64_t hash) {
  return AnyTableWith(family, key, hash, [](const TableFile&) { return true; });
}

uint64_t DeletedValueBytes(const MemTable& memtable, const Family& family, bool counts_puts) {
  constexpr size_t kSample = 1024;
  const std::vector<std::string_view> keys = memtable.SampleKeys(kSample);
  uint64_t bytes = 0;
  for (const std::string_view key : keys) {
    const uint64_t hash = table::Table::HashKey(key);
    const MemVersion* const newest = memtable.Find(key, hash, kSequenceMax);
    if (newest == nullptr) continue;
    const bool is_large = newest->ordinal != kNoOrdinal || newest->is_part;
    if (!is_large || counts_puts) bytes += LoggedBytesOf(family, key, hash);
  }
  return keys.empty() ? 0 : bytes * memtable.keys() / keys.size();
}

double ReplacedShare(const MemTable& memtable, const Family& family,
                     const std::vector<const MemTable*>& older, size_t sample) {
  const std::vector<std::string_view> keys = memtable.SampleKeys(sample);
  const auto found = std::count_if(keys.begin(), keys.end(), [&](std::string_view key) {
    const uint64_t hash = table::Table::HashKey(key);
    for (const MemTable* const other : older) {
      if (other->Find(key, hash, kSequenceMax) != nullptr) return true;
    }
    return MayContain(family, key, hash);
  });
  return keys.empty() ? 0 : static_cast<double>(found) / static_cast<double>(keys.size());
}

std::pair<size_t, size_t> OverlappingRange(const TableList& level, std::string_view start,
                                           std::string_view end) {
  const size_t first = FirstTableFor(level, start);
  size_t last = first;
  while (last < level.size() && level[last]->summary.smallest_key <= end) ++last;
  return {first, last};
}

uint64_t BytesOf(std::span<const TableRef> tables) {
  uint64_t bytes = 0;
  for (const TableRef& table : tables) bytes += table->summary.size_bytes;
  return bytes;
}

std::span<const TableRef> Overlapping(const TableList& level, std::span<const TableRef> tables) {
  std::string_view smallest = tables.front()->summary.smallest_key;
  std::string_view largest = tables.front()->summary.largest_key;
  for (const TableRef& table : tables) {
    smallest = std::min<std::string_view>(smallest, table->summary.smallest_key);
    largest = std::max<std::string_view>(largest, table->summary.largest_key);
  }
  const auto [first, last] = OverlappingRange(level, smallest, largest);
  return std::span(level).subspan(first, last - first);
}

}  // namespace nokv::lsm
