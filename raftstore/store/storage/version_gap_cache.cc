#include "raftstore/store/storage/version_gap_cache.h"

#include <algorithm>
#include <iterator>

namespace nokv::store {
namespace {

constexpr uint64_t kGapCacheBytesMax = 8 << 20;
constexpr uint64_t kGapOverheadBytes = 96;

}  // namespace

std::optional<mvcc::VersionGap> VersionGapCache::Find(std::string_view prefix) const {
  MutexLock lock(mutex_);
  const auto found = gaps_.find(prefix);
  if (found == gaps_.end()) return std::nullopt;
  return found->second;
}

void VersionGapCache::Add(std::string_view prefix, const mvcc::VersionGap& gap) {
  const mvcc::Timestamp newest(newest_.load(std::memory_order_relaxed));
  const mvcc::VersionGap known{.above = gap.above, .up_to = std::min(gap.up_to, newest)};
  MutexLock lock(mutex_);
  const auto [added, is_new] = gaps_.emplace(prefix, known);
  if (!is_new) {  // Most reads are of the newest versions.
    if (known.up_to > added->second.up_to) added->second = known;
    return;
  }
  size_bytes_ += prefix.size() + kGapOverheadBytes;
  // Makes room by removing the following keys, so that no part of the keys is preferred.
  for (auto next = std::next(added); size_bytes_ > kGapCacheBytesMax; next = gaps_.erase(next)) {
    if (next == gaps_.end()) next = gaps_.begin();
    size_bytes_ -= next->first.size() + kGapOverheadBytes;
  }
}

void VersionGapCache::Clear() {
  MutexLock lock(mutex_);
  gaps_.clear();
  size_bytes_ = 0;
}

}  // namespace nokv::store
