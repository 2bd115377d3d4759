#include "engine/db/jobs/sparse_files.h"

#include "engine/log/value_file.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

// A file is sparse if rows need less than this share of the bytes that count as live.
constexpr double kSparseNeededShare = 2.0 / 3;

// Headers that a part needs beside its key. So an entry with a single row counts as needed.
constexpr uint64_t kSparsePartOverheadBytes = 96;

constexpr uint64_t kSparseFreedBytesMin = 16 << 10;  // Less is not worth a new file.
constexpr uint64_t kSparseCountedBytesPerStep = 1 << 20;

// A busy database replaces its tables all the time, so it counts them only this often.
constexpr uint64_t kSparseBusyPauseNanos = 60'000'000'000;

lsm::TableList TablesWithValues(const lsm::Version& version) {
  lsm::TableList tables;
  for (const auto& [id, family] : version.families()) {
    for (const lsm::TableList& level : family.levels) {
      for (const lsm::TableRef& file : level) {
        if (!file->summary.segments.empty()) tables.push_back(file);
      }
    }
  }
  return tables;
}

// Returns the bytes that `file` needs of each segment in its summary.
absl::StatusOr<std::vector<uint64_t>> CountNeededBytes(const lsm::TableFile& file) {
  const std::vector<table::SegmentReference>& segments = file.summary.segments;
  std::vector<uint64_t> needed(segments.size());
  if (segments.front().segment < log::kFirstOwnSegment) {
    const std::unique_ptr<table::TableIterator> it = file.table->NewIterator(/*fill_cache=*/false);
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      const table::Entry& entry = it->entry();
      if (!entry.has_handle()) continue;
      const auto found = std::lower_bound(
          segments.begin(), segments.end(), entry.handle.segment,
          [](const table::SegmentReference& a, uint32_t number) { return a.segment < number; });
      if (found == segments.end() || found->segment != entry.handle.segment) {
        return DataLossError("table {}: an entry refers to segment {}, which its summary lacks",
                             file.number, entry.handle.segment);
      }
      needed[static_cast<size_t>(found - segments.begin())] +=
          entry.kind == table::EntryKind::kPart
              ? entry.part.size + entry.key.size() + kSparsePartOverheadBytes
              : entry.handle.record_bytes;
    }
    RETURN_IF_ERROR(it->status());
  }
  for (size_t i = 0; i < segments.size(); ++i) {
    const bool is_own = segments[i].segment >= log::kFirstOwnSegment;  // No record is shared.
    if (is_own || needed[i] > segments[i].record_bytes) needed[i] = segments[i].record_bytes;
  }
  return needed;
}

}  // namespace

absl::StatusOr<SparseFiles::Choice> SparseFiles::Choose(
    const std::shared_ptr<const lsm::Version>& version) {
  if (!context_.has_groups || !IsDue(version)) return Choice();
  const uint64_t room_bytes = context_.space.OptionalMergeBytesMax();
  if (room_bytes < 2 * context_.options.table_bytes_target) return Choice();
  ASSIGN_OR_RETURN(const bool is_counted, CountSome(*version));
  if (!is_counted) return Choice{.is_counting = true};
  Choice choice = ChooseBest(*version, room_bytes);
  if (!choice.compaction.has_value()) {
    settled_ = version;
    settled_nanos_ = context_.clock.MonotonicNanos();
  }
  return choice;
}

bool SparseFiles::IsDue(const std::shared_ptr<const lsm::Version>& version) {
  if (settled_.lock() == version) return false;
  const uint64_t now = context_.clock.MonotonicNanos();
  if (!settled_nanos_.has_value()) settled_nanos_ = now;
  return context_.host.WantsSpace() || now - *settled_nanos_ >= kSparseBusyPauseNanos;
}

absl::StatusOr<bool> SparseFiles::CountSome(const lsm::Version& version) {
  const lsm::TableList tables = TablesWithValues(version);
  std::set<uint64_t> numbers;
  for (const lsm::TableRef& file : tables) numbers.insert(file->number);
  std::erase_if(needed_, [&](const auto& counted) { return !numbers.contains(counted.first); });
  uint64_t read_bytes = 0;
  for (const lsm::TableRef& file : tables) {
    if (needed_.contains(file->number)) continue;
    if (read_bytes >= kSparseCountedBytesPerStep) return false;
    ASSIGN_OR_RETURN(std::vector<uint64_t> bytes, CountNeededBytes(*file));
    needed_[file->number] = std::move(bytes);
    read_bytes += file->summary.size_bytes;
  }
  return true;
}

SparseFiles::Yields SparseFiles::FindSparse(const lsm::Version& version) const {
  std::map<uint32_t, uint64_t> by_segment;
  for (const lsm::TableRef& file : TablesWithValues(version)) {
    const std::vector<uint64_t>& needed = needed_.at(file->number);
    for (size_t i = 0; i < needed.size(); ++i) {
      by_segment[file->summary.segments[i].segment] += needed[i];
    }
  }
  std::map<uint32_t, uint64_t> by_value_file;
  for (const auto& [number, bytes] : by_segment) {
    by_value_file[version.segments().at(number).value_file] += bytes;
  }
  Yields yields;
  for (const auto& [number, bytes] : by_segment) {
    // The file of a held segment must stay anyway, and memtables may need more of it.
    if (number >= log::kFirstOwnSegment || version.held_segments().contains(number)) continue;
    const lsm::SegmentSpace& space = version.segments().at(number);
    auto needed = static_cast<double>(bytes);
    auto kept = static_cast<double>(std::min(space.live_bytes, space.size_bytes));
    if (space.value_file != 0) {
      const lsm::ValueFileSpace& whole = version.value_files().at(space.value_file);
      needed = static_cast<double>(by_value_file.at(space.value_file));
      kept = static_cast<double>(std::min(whole.live_bytes, whole.size_bytes));
    }
    if (needed > 0 && needed < kSparseNeededShare * kept) yields[number] = kept / needed - 1;
  }
  return yields;
}

// The tables' share of what is freed when all tables have left the sparse files.
double SparseFiles::FreedBy(const lsm::TableList& tables, const Yields& yields) const {
  double freed = 0;
  for (const lsm::TableRef& file : tables) {
    for (size_t i = 0; i < file->summary.segments.size(); ++i) {
      const auto found = yields.find(file->summary.segments[i].segment);
      if (found == yields.end()) continue;
      freed += found->second * static_cast<double>(needed_.at(file->number)[i]);
    }
  }
  return freed;
}

// Chooses the compaction that frees the most beyond the bytes of the tables that it rewrites.
SparseFiles::Choice SparseFiles::ChooseBest(const lsm::Version& version,
                                            uint64_t room_bytes) const {
  const Yields yields = FindSparse(version);
  Choice best;
  if (yields.empty()) return best;
  auto best_gain = static_cast<double>(kSparseFreedBytesMin);
  const auto consider = [&](lsm::Compaction compaction) {
    const uint64_t cost = lsm::BytesOf(compaction.inputs) + lsm::BytesOf(compaction.overlapping);
    const double gain = FreedBy(compaction.inputs, yields) - static_cast<double>(cost);
    if (cost > room_bytes || gain <= best_gain) return;
    best_gain = gain;
    best.compaction = std::move(compaction);
  };
  const uint64_t copied_bytes = std::min(room_bytes, MovedBytesMax(version.live_value_bytes()));
  for (const auto& [id, family] : version.families()) {
    // Tables of level 0 overlap, so none can be rewritten alone. They are merged down first.
    if (!family.levels[0].empty()) {
      consider(*lsm::PickManual(version, id, {}, {}, lsm::PickerOptions()));
    }
    for (uint32_t level = 1; level < lsm::kLevels; ++level) {
      for (const lsm::TableRef& file : family.levels[level]) {
        lsm::Compaction rewrite;
        rewrite.column_family = id;
        rewrite.level = level;
        rewrite.output_level = level;
        rewrite.inputs = {file};
        rewrite.sorted_bytes = copied_bytes;
        consider(std::move(rewrite));
      }
    }
  }
  if (best.compaction.has_value() && best.compaction->sorted_bytes > 0) {
    for (const auto& [number, yield] : yields) best.segments.insert(number);
  }
  return best;
}

}  // namespace nokv
