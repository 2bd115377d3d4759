#include "engine/db/state/key_ranges.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv {
namespace {

// The family has three bytes, so that the last family has a successor too.
std::string BoundIn(uint32_t family, std::string_view key) {
  std::string bound{static_cast<char>(family >> 16), static_cast<char>(family >> 8),
                    static_cast<char>(family)};
  bound += key;
  return bound;
}

}  // namespace

KeyRanges KeyRanges::Everything() {
  KeyRanges all;
  all.Add(BoundIn(0, {}), BoundIn(UINT16_MAX + 1, {}));
  return all;
}

void KeyRanges::AddKey(uint16_t family, std::string_view key) {
  const std::string start = BoundIn(family, key);
  Add(start, start + '\0');
}

void KeyRanges::AddRange(uint16_t family, std::string_view start, std::string_view end) {
  Add(BoundIn(family, start), BoundIn(family + (end.empty() ? 1U : 0U), end));
}

void KeyRanges::Add(std::string start, std::string end) {
  if (start >= end) return;
  auto range = ranges_.upper_bound(start);
  if (range != ranges_.begin() && std::prev(range)->second >= start) --range;
  while (range != ranges_.end() && range->first <= end) {
    start = std::min(start, range->first);
    end = std::max(end, range->second);
    range = ranges_.erase(range);
  }
  ranges_.emplace_hint(range, std::move(start), std::move(end));
}

bool KeyRanges::Overlaps(const KeyRanges& other) const {
  const bool is_smaller = ranges_.size() <= other.ranges_.size();
  const auto& few = is_smaller ? ranges_ : other.ranges_;
  const auto& many = is_smaller ? other.ranges_ : ranges_;
  return std::any_of(few.begin(), few.end(), [&many](const auto& range) {
    const auto after = many.lower_bound(range.second);
    return after != many.begin() && std::prev(after)->second > range.first;
  });
}

}  // namespace nokv
