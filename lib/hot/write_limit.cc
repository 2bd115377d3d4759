#include "lib/hot/write_limit.h"

#include "engine/base/check.h"

#include <algorithm>

namespace nokv::hot {
namespace {

uint64_t NanosPerWrite(uint64_t writes_per_second) {
  NOKV_CHECK(writes_per_second >= 1 && writes_per_second <= WriteLimit::kWritesPerSecondMax);
  return 1'000'000'000 / writes_per_second;
}

}  // namespace

WriteLimit::WriteLimit(uint64_t writes_per_second)
    : writes_per_second_(writes_per_second),
      nanos_per_write_(NanosPerWrite(writes_per_second)),
      ahead_nanos_max_(nanos_per_write_ * writes_per_second),
      sets_(kSets) {}

bool WriteLimit::Allows(const Key& key, uint64_t now_nanos) const {
  const uint64_t hash = key.Hash();
  for (const Entry& entry : sets_[hash % kSets].entries) {
    if (entry.hash != hash) continue;
    return entry.paid_nanos + nanos_per_write_ <= now_nanos + ahead_nanos_max_;
  }
  return true;
}

void WriteLimit::Count(const Key& key, uint64_t now_nanos) {
  const uint64_t hash = key.Hash();
  std::array<Entry, 4>& entries = sets_[hash % kSets].entries;
  Entry* chosen = &entries.front();
  for (Entry& entry : entries) {
    if (entry.hash == hash || entry.paid_nanos < chosen->paid_nanos) chosen = &entry;
    if (entry.hash == hash) break;
  }
  const uint64_t from_nanos = std::max(chosen->hash == hash ? chosen->paid_nanos : 0, now_nanos);
  *chosen = {
      .hash = hash,
      .paid_nanos = std::min(from_nanos + nanos_per_write_, now_nanos + 2 * ahead_nanos_max_)};
}

}  // namespace nokv::hot
