// Estimates the size of a key range, from the memtables and the tables.
#include "engine/base/epoch.h"
#include "engine/db/db_impl.h"

#include <algorithm>
#include <optional>
#include <string>

namespace nokv {
namespace {

// Up to kKeysCountedMax keys of a memtable are measured one by one. If the range has more, their
// number is estimated from a sample of the memtable's keys.
constexpr size_t kKeysCountedMax = 256;
constexpr size_t kKeysSampled = 1024;

bool IsBefore(std::string_view key, std::string_view end) { return end.empty() || key < end; }

absl::StatusOr<uint64_t> SizeInMemory(const MemtableSet& memtables, const lsm::MemTable& memtable,
                                      std::string_view start, std::string_view end) {
  std::string scratch;
  uint64_t bytes = 0;
  size_t keys = 0;
  lsm::KeyTree::Cursor cursor = memtable.NewCursor();
  for (cursor.Seek(start); cursor.Valid() && IsBefore(cursor.node().key(), end); cursor.Next()) {
    if (keys == kKeysCountedMax) {
      const std::vector<std::string_view> sample = memtable.SampleKeys(kKeysSampled);
      const auto in_range = static_cast<uint64_t>(std::count_if(
          sample.begin(), sample.end(),
          [start, end](std::string_view key) { return key >= start && IsBefore(key, end); }));
      return std::max(bytes, bytes / keys * memtable.keys() * in_range / sample.size());
    }
    const lsm::MemNode& node = cursor.node();
    ASSIGN_OR_RETURN(const uint64_t size,
                     memtables.SizeOf(*node.newest.load(std::memory_order_acquire), &scratch));
    bytes += node.key_size + size;
    ++keys;
  }
  return bytes;
}

}  // namespace

absl::StatusOr<uint64_t> DBImpl::ApproximateSize(ColumnFamilyHandle column_family,
                                                 std::string_view start, std::string_view end) {
  std::optional<ReadStateRef> state;
  {
    const EpochGuard guard;
    state.emplace(state_.read_state());
  }
  const lsm::Family* const tables = (*state)->version().family(column_family.id);
  if (tables == nullptr) return InvalidArgumentError("no column family {}", column_family.id);
  if (!end.empty() && end <= start) return 0;
  uint64_t bytes = 0;
  for (const std::shared_ptr<MemtableSet>& memtables : (*state)->memtable_sets()) {
    const lsm::MemTable* const memtable = memtables->table(column_family.id);
    if (memtable == nullptr) continue;
    const absl::StatusOr<uint64_t> size = SizeInMemory(*memtables, *memtable, start, end);
    if (!size.ok()) return damage_.Noted(size.status());
    bytes += *size;
  }
  for (uint32_t number = 0; number < lsm::kLevels; ++number) {
    const lsm::TableList& level = tables->levels[number];
    for (size_t i = number == 0 ? 0 : lsm::FirstTableFor(level, start); i < level.size(); ++i) {
      const table::TableSummary& summary = level[i]->summary;
      if (!IsBefore(summary.smallest_key, end)) {
        if (number == 0) continue;  // The tables of level 0 are not in key order.
        break;
      }
      if (summary.largest_key < start) continue;
      const absl::StatusOr<uint64_t> size = level[i]->table->ApproximateSize(start, end);
      if (!size.ok()) return damage_.Noted(size.status());
      bytes += *size;
    }
  }
  return bytes;
}

}  // namespace nokv
