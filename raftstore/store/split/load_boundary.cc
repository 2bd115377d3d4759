#include "raftstore/store/split/load_boundary.h"

#include "raftstore/store/split/redis_slots.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace nokv::store {
namespace {

constexpr size_t kBoundarySamplesMin = 16;

std::string RoundedToSlot(const Region& region, const std::string& key) {
  const std::optional<KeySpan> slot = RedisSlotOf(key);
  if (!slot.has_value()) return key;
  const bool is_cut = region.start_key > slot->start || EndsBefore(region.end_key, slot->end);
  return is_cut ? key : slot->start;
}

LoadBoundary MiddleOf(std::vector<std::string> keys) {
  if (keys.size() < kBoundarySamplesMin) return {};
  if (LatestIfAscending(keys).has_value()) return {.has_one_hot_key = true};
  std::sort(keys.begin(), keys.end());
  const auto smaller_half = [&keys](size_t at) { return std::min(at, keys.size() - at); };
  size_t best = 0;
  for (size_t i = 1; i < keys.size(); ++i) {
    if (keys[i] != keys[i - 1] && smaller_half(i) > smaller_half(best)) best = i;
  }
  if (4 * smaller_half(best) < keys.size()) return {.has_one_hot_key = true};
  return {.key = keys[best]};
}

}  // namespace

LoadBoundary BoundaryByLoad(const Region& region, std::span<const std::string> samples) {
  std::vector<std::string> keys;
  std::vector<std::string> slots;
  for (const std::string& key : samples) {
    if (!region.Contains(key)) continue;
    keys.push_back(key);
    slots.push_back(RoundedToSlot(region, key));
  }
  LoadBoundary boundary = MiddleOf(std::move(slots));
  if (boundary.key.has_value() || std::any_of(keys.begin(), keys.end(), IsRedisRecord))
    return boundary;
  return MiddleOf(std::move(keys));
}

// Compares samples that are far apart, because many clients write ascending keys only roughly in
// order.
std::optional<std::string> LatestIfAscending(std::span<const std::string> samples) {
  if (samples.size() < kBoundarySamplesMin) return std::nullopt;
  const size_t distance = samples.size() / 2;
  size_t rising = 0;
  for (size_t i = 0; i < distance; ++i) rising += samples[i] < samples[i + distance] ? 1 : 0;
  if (10 * rising < 9 * distance) return std::nullopt;
  // The median of three, in case one of them belongs to other keys.
  std::vector<std::string> latest(samples.end() - 3, samples.end());
  std::sort(latest.begin(), latest.end());
  return latest[1];
}

}  // namespace nokv::store
