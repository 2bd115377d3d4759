#include "lib/auth/users/key_ranges.h"

#include <algorithm>
#include <utility>

namespace nokv::users {
namespace {

constexpr std::string_view kSystemKeysStart = "\xff";

// Returns the first key after all that begin with `prefix`, which must not begin with FF.
std::string EndOfPrefix(std::string prefix) {
  if (prefix.empty()) return std::string(kSystemKeysStart);
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  return prefix;
}

}  // namespace

KeyRanges::KeyRanges(std::vector<std::string> prefixes) {
  std::sort(prefixes.begin(), prefixes.end());
  for (std::string& prefix : prefixes) {
    if (prefix >= kSystemKeysStart) break;
    std::string end = EndOfPrefix(prefix);
    if (ranges_.empty() || ranges_.back().end < prefix) {
      ranges_.push_back({std::move(prefix), std::move(end)});
    } else if (ranges_.back().end < end) {
      ranges_.back().end = std::move(end);
    }
  }
}

const KeyRanges::Range* KeyRanges::RangeFrom(std::string_view key) const {
  const auto found = std::partition_point(ranges_.begin(), ranges_.end(),
                                          [key](const Range& range) { return range.end <= key; });
  return found == ranges_.end() ? nullptr : &*found;
}

bool KeyRanges::Covers(std::string_view key) const {
  const Range* const range = RangeFrom(key);
  return range != nullptr && range->start <= key;
}

bool KeyRanges::Covers(std::string_view start, std::string_view end) const {
  if (end.empty() || end > kSystemKeysStart) end = kSystemKeysStart;
  if (start >= end) return start < kSystemKeysStart;
  const Range* const range = RangeFrom(start);
  return range != nullptr && range->start <= start && end <= range->end;
}

// A gap belongs to the region of the next covered key. The keys after the last range belong to the
// region that has this range's end.
std::string KeyRanges::LookupKey(std::string_view key) const {
  const Range* const range = RangeFrom(key);
  if (range == nullptr) return ranges_.empty() ? std::string() : ranges_.back().end;
  return std::string(std::max<std::string_view>(key, range->start));
}

std::string KeyRanges::HideStart(std::string_view start) const {
  const Range* const range = RangeFrom(start);
  if (range == nullptr) return LookupKey(start);
  if (start > range->start) return std::string(start);
  return range == ranges_.data() ? std::string() : (range - 1)->end;
}

std::string KeyRanges::HideEnd(std::string_view end) const {
  if (end.empty() || ranges_.empty() || end > ranges_.back().end) return {};
  return HideStart(end);
}

bool KeyRanges::IsHidden(std::string_view start, std::string_view end) const {
  const std::string first = LookupKey(start);
  return first < start || (!end.empty() && first >= end);
}

}  // namespace nokv::users
