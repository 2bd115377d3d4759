#include "lib/hot/hot_keys.h"

#include <algorithm>

namespace nokv::hot {
namespace {

using FoundKeys = std::vector<TopKeys::Found>;

double RateIn(const FoundKeys& keys, uint64_t hash) {
  const auto found = std::find_if(keys.begin(), keys.end(),
                                  [hash](const TopKeys::Found& each) { return each.hash == hash; });
  return found == keys.end() ? 0 : found->per_second;
}

}  // namespace

void HotKeys::Note(const Key& key, Use use, double weight) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  MutexLock lock(mutex_);
  (use == Use::kRead ? reads_ : writes_).Add(key, weight, now_nanos);
}

Hottest HotKeys::List(size_t keys_max) const {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  FoundKeys read;
  FoundKeys written;
  {
    MutexLock lock(mutex_);
    read = reads_.List(now_nanos);
    written = writes_.List(now_nanos);
  }
  const auto first_of = [&](const FoundKeys& keys) {
    std::vector<KeyRates> rates;
    for (size_t i = 0; i < std::min(keys.size(), keys_max); ++i) {
      rates.push_back({.key = keys[i].key,
                       .space = keys[i].space,
                       .reads_per_second = RateIn(read, keys[i].hash),
                       .writes_per_second = RateIn(written, keys[i].hash)});
    }
    return rates;
  };
  return {.most_read = first_of(read), .most_written = first_of(written)};
}

}  // namespace nokv::hot
