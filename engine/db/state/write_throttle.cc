#include "engine/db/state/write_throttle.h"

#include "engine/db/files/throttle.h"
#include "engine/lsm/value_order.h"

#include <algorithm>

namespace nokv {
namespace {

uint64_t Level0Tables(const lsm::Version& version) {
  uint64_t most = 0;
  for (const auto& [id, family] : version.families()) {
    most = std::max<uint64_t>(most, family.levels[0].size());
  }
  return most;
}

// Total size of values that newer entries replace, as estimated when the tables were written.
uint64_t ReplacedBytes(const lsm::Version& version) {
  uint64_t bytes = 0;
  for (const auto& [id, family] : version.families()) {
    for (uint32_t level = 0; level < lsm::kBottomLevel; ++level) {
      for (const lsm::TableRef& table : family.levels[level]) {
        bytes += static_cast<uint64_t>(table->replaced_share *
                                       static_cast<double>(table->value_bytes()));
      }
    }
  }
  return bytes;
}

}  // namespace

void WriteThrottle::Update(const lsm::Version& version,
                           const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets,
                           double replaced_share) {
  ValueSpace values{.live_bytes = version.live_value_bytes(),
                    .replaced_bytes = ReplacedBytes(version)};
  // log_bytes() doesn't include the active segment, which is counted below.
  for (const std::shared_ptr<MemtableSet>& memtables : memtable_sets) {
    values.unflushed_bytes += memtables->log_bytes();
    const double share = std::max(replaced_share, memtables->replaced_share());
    values.replaced_bytes +=
        static_cast<uint64_t>(share * static_cast<double>(memtables->log_bytes()));
  }
  const uint64_t tables = version.table_bytes();
  const uint64_t live = LikelyLiveBytes(values) + tables;
  const uint64_t overshoot = 2 * options_.segment_bytes_max;
  const uint64_t target = DiskTarget(options_.space_target, live, overshoot);
  // Groups and sorting leave garbage that is not collected yet, so they need all of the space.
  const bool keeps_garbage = options_.groups || !version.held_segments().empty() ||
                             lsm::HasTableToSort(version, options_.sorted_after_scans);
  const uint64_t early =
      DiskBytesSlow(options_.space_target, live, overshoot) + options_.reserve_bytes;
  const uint64_t slow = keeps_garbage ? target : std::min(early, target);
  const uint64_t sorting = space_.SortingBytes();
  const Debts debts{.immutable_memtables = memtable_sets.empty() ? 0 : memtable_sets.size() - 1,
                    .immutable_memtables_max = 4,
                    .level0_tables = Level0Tables(version),
                    .level0_tables_slow = 20,
                    // Count the active segment and the spare with their full size.
                    .disk_bytes = version.segment_bytes() + values.unflushed_bytes + tables +
                                  2 * space_.NextSegmentBytes() + options_.reserve_bytes,
                    .disk_bytes_slow = slow + sorting,
                    .disk_bytes_target = target + sorting};
  const absl::Duration delay = ThrottleDelay(debts, 1024 - 256);
  nanos_per_kib_.store(static_cast<uint64_t>(absl::ToInt64Nanoseconds(delay)));
  is_urgent_.store(IsUrgent(debts));
}

void WriteThrottle::SampleActiveSet(const lsm::Version& version,
                                    const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets,
                                    double replaced_share) const {
  if (options_.groups) return;       // The keys don't tell what the log contains.
  if (replaced_share > 0.9) return;  // A sample could hardly raise it.
  constexpr size_t kSample = 64;     // Few, because writers wait meanwhile.
  MemtableSet& active = *memtable_sets.front();
  // An earlier sample must be renewed, because it counts for all log of the set.
  if (memtable_sets.size() < 2 && active.replaced_share() == 0) return;
  size_t keys = 0;
  for (const auto& [id, memtable] : active.tables()) keys += memtable->keys();
  double share = 0;
  for (const auto& [id, memtable] : active.tables()) {
    const lsm::Family* const family = version.family(id);
    if (family == nullptr || memtable->keys() == 0) continue;
    std::vector<const lsm::MemTable*> older;
    for (size_t i = 1; i < memtable_sets.size(); ++i) {
      if (const lsm::MemTable* const other = memtable_sets[i]->table(id)) older.push_back(other);
    }
    const double weight = static_cast<double>(memtable->keys()) / static_cast<double>(keys);
    const size_t sample = 1 + kSample * memtable->keys() / keys;
    share += weight * lsm::ReplacedShare(*memtable, *family, older, sample);
  }
  active.set_replaced_share(share);
}

}  // namespace nokv
