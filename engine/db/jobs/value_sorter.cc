#include "engine/db/jobs/value_sorter.h"

#include "engine/base/prefetch.h"
#include "engine/db/point/point_table.h"
#include "engine/db/state/stored_value.h"
#include "engine/log/part.h"

namespace nokv {
namespace {

// So many values before its use, a value is loaded into the processor's cache.
constexpr size_t kSoon = 16;

// Longer records are read in large pieces anyway.
constexpr uint32_t kReadAheadBytesMax = 64 << 10;

}  // namespace

ValueSorter::ValueSorter(const JobContext& context, uint16_t column_family,
                         const lsm::Version& version, const lsm::TableFile& table,
                         ValueStaging* staging)
    : column_family_(column_family),
      staging_(staging),
      table_(table.table),
      ahead_(table_->NewIterator(/*fill_cache=*/false)),
      files_(context) {
  ahead_->SeekToFirst();
  read_ahead_.Note(true);  // Ask about the first values, because they are probably on disk.
  for (const table::SegmentReference& reference : table.summary.segments) {
    readers_[reference.segment] = version.segments().at(reference.segment).reader;
  }
  if (context.bypass.is_on() && !context.has_groups) direct_.emplace(*table_, readers_, staging);
}

void ValueSorter::LimitTo(const std::set<uint32_t>& segments, uint64_t bytes_max) {
  std::erase_if(readers_, [&](const auto& reader) { return !segments.contains(reader.first); });
  copied_bytes_max_ = bytes_max;
}

void ValueSorter::StartReadsAfter(std::string_view key) {
  if (started_ > 0) --started_;
  if (ahead_->Valid() && ahead_->entry().key <= key) {  // Entries were dropped.
    ahead_->Seek(key, 0);
    started_ = 0;
  }
  for (; ahead_->Valid() && started_ < kReadsAhead; ahead_->Next()) {
    const table::Entry& next = ahead_->entry();
    if (!next.has_handle() || !readers_.contains(next.handle.segment)) continue;
    ++started_;
    const uint32_t bytes = next.handle.record_bytes;
    table::ValueHandle& handle = next_handles_[seen_++ % kReadsAhead];
    handle = {};
    if (bytes > kReadAheadBytesMax) continue;
    handle = next.handle;
    const log::ValueLogReader& reader = *readers_.at(handle.segment);
    if (read_ahead_.ShouldAsk(bytes)) {
      read_ahead_.Note(StartReadStored(reader, StoredValue::Of(next)));
    } else {
      reader.PrefetchPlace(handle.ordinal);
    }
  }
  if (started_ <= kSoon) return;
  const auto& [segment, ordinal, bytes] = next_handles_[(seen_ - started_ + kSoon) % kReadsAhead];
  if (bytes == 0) return;
  const log::ValueLogReader& reader = *readers_.at(segment);
  if (!read_ahead_.is_active()) {
    const log::MappedRecord record = reader.Locate(ordinal, bytes);
    if (record.bytes != nullptr) PrefetchBytesForLater(record.bytes, bytes);
  } else if (bytes <= log::kWholeBytesMax) {
    // With little memory, the value may have been read and dropped again. Waiting for one such
    // value after another would take so long that more of them are dropped.
    reader.StartRead(ordinal, 0, bytes);
  }
}

absl::StatusOr<std::string_view> ValueSorter::Read(const table::Entry& entry) {
  if (!direct_) StartReadsAfter(entry.key);
  const log::ValueLogReader& reader = *readers_.at(entry.handle.segment);
  const StoredValue stored = StoredValue::Of(entry);
  // This checks the record or the part, so that damage isn't copied.
  const log::ReadChecks checks{.verify = true,
                               .copy = read_ahead_.is_active(),
                               .is_in_scratch = direct_ && direct_->Take(entry, &scratch_)};
  if (!checks.is_in_scratch && staging_ != nullptr) {
    scratch_ = staging_->Take(entry.handle);
    if (!scratch_.empty()) {
      auto staged = ReadStored(reader, stored, {.verify = true, .is_in_scratch = true}, &scratch_);
      if (staged.ok()) return staged;
    }
  }
  return ReadStored(reader, stored, checks, &scratch_);
}

absl::Status ValueSorter::Move(table::Entry& entry) {
  if (copied_bytes_ >= copied_bytes_max_ || !readers_.contains(entry.handle.segment)) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string_view bytes, Read(entry));
  copied_bytes_ += bytes.size();
  if (staging_ != nullptr) staging_->NoteSorted(entry.handle);
  ASSIGN_OR_RETURN(const table::ValueHandle copy, files_.AddValueOf(entry, column_family_, bytes));
  NoteMove(entry, copy);
  entry.handle = copy;
  return absl::OkStatus();
}

void ValueSorter::NoteMove(const table::Entry& entry, const table::ValueHandle& to) {
  const table::ValueHandle& from = entry.handle;
  // Parts have no places. Neither have compressed values, which are shorter than before.
  if (entry.kind == table::EntryKind::kPart || to.record_bytes != from.record_bytes) return;
  MovedValues& moved = moved_[{from.segment, to.segment}];
  moved.segment = from.segment;
  moved.new_segment = to.segment;
  moved.ordinals.push_back(from.ordinal);
  moved.new_ordinals.push_back(to.ordinal);
  moved.hashes.push_back(PointTable::HashOf(table::Table::HashKey(entry.key), column_family_));
}

std::vector<MovedValues> ValueSorter::TakeMoved() {
  std::vector<MovedValues> all;
  all.reserve(moved_.size());
  for (auto& [segments, moved] : moved_) all.push_back(std::move(moved));
  return all;
}

}  // namespace nokv
