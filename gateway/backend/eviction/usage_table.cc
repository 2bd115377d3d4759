#include "gateway/backend/eviction/usage_table.h"

#include "gateway/backend/key_encoding.h"

#include <xxhash.h>

#include <algorithm>

namespace nokv::backend {

UsageTable::UsageTable(uint64_t size_bytes, const LimitSettings& settings, Random& random,
                       uint64_t now_ms)
    : settings_(settings),
      random_(random),
      started_ms_(now_ms),
      buckets_(std::max<uint64_t>(size_bytes / sizeof(Bucket), 64)) {}

UsageTable::Place UsageTable::Find(std::string_view key) {
  const uint64_t salt = salts_[static_cast<size_t>(DatabaseOf(key))];
  const uint64_t hash = XXH3_64bits_withSeed(key.data(), key.size(), salt);
  Bucket& bucket = buckets_[(hash >> 16) % buckets_.size()];
  const uint16_t tag = std::max<uint16_t>(static_cast<uint16_t>(hash), 1);
  const auto way = std::find(bucket.tags.begin(), bucket.tags.end(), tag) - bucket.tags.begin();
  return {.bucket = bucket, .tag = tag, .way = static_cast<size_t>(way)};
}

KeyUsage UsageTable::UsageAt(const Place& place) const {
  if (place.way == kWays) return {.idle_ms = now_ticks_ * kTickMs, .frequency = 0};
  const uint64_t idle_ms =
      static_cast<uint32_t>(now_ticks_ - place.bucket.used_ticks[place.way]) * kTickMs;
  // Counts the full minutes of the clock that have begun, as Redis does. Otherwise a key that is
  // used once a minute would keep any frequency for ever.
  constexpr uint64_t kMinuteMs = 60'000;
  const uint64_t minutes = (idle_ms + kMinuteMs - 1 - now_ticks_ * kTickMs % kMinuteMs) / kMinuteMs;
  const uint64_t decay =
      settings_.lfu_decay_minutes == 0 ? 0 : minutes / settings_.lfu_decay_minutes;
  const uint64_t stored = place.bucket.frequencies[place.way];
  return {.idle_ms = idle_ms, .frequency = static_cast<uint8_t>(stored - std::min(stored, decay))};
}

uint64_t UsageTable::RankAt(const Place& place) const {
  if (place.way == kWays) return 0;
  const KeyUsage usage = UsageAt(place);
  const uint64_t frequency = settings_.policy.order == EvictionOrder::kLfu ? usage.frequency : 0;
  // RESTORE can name a use before the table was made, hence the offset.
  return (frequency << 48) + (uint64_t{1} << 32) + now_ticks_ - usage.idle_ms / kTickMs;
}

size_t UsageTable::WayToReplace(Bucket& bucket) const {
  std::array<uint64_t, kWays> ranks{};
  for (size_t way = 0; way < kWays; ++way) {
    if (bucket.tags[way] == 0) return way;
    ranks[way] = RankAt({.bucket = bucket, .tag = bucket.tags[way], .way = way});
  }
  return static_cast<size_t>(std::min_element(ranks.begin(), ranks.end()) - ranks.begin());
}

void UsageTable::Store(const Place& place, const KeyUsage& usage) {
  const size_t way = place.way == kWays ? WayToReplace(place.bucket) : place.way;
  const uint64_t idle_ticks = std::min<uint64_t>(usage.idle_ms / kTickMs, INT32_MAX);
  place.bucket.tags[way] = place.tag;
  place.bucket.used_ticks[way] = static_cast<uint32_t>(now_ticks_ - idle_ticks);
  place.bucket.frequencies[way] = usage.frequency;
}

void UsageTable::Touch(std::string_view key) {
  const Place place = Find(key);
  if (place.way == kWays) return Store(place, {});
  uint8_t frequency = UsageAt(place).frequency;
  const auto steps = static_cast<uint64_t>(std::max(frequency - kNewKeyFrequency, 0));
  if (frequency < UINT8_MAX && random_.OneIn(steps * settings_.lfu_log_factor + 1)) ++frequency;
  Store(place, {.frequency = frequency});
}

void UsageTable::AddIfUnknown(std::string_view key) {
  if (const Place place = Find(key); place.way == kWays) Store(place, {});
}

void UsageTable::Forget(std::string_view key) {
  if (const Place place = Find(key); place.way != kWays) place.bucket.tags[place.way] = 0;
}

}  // namespace nokv::backend
