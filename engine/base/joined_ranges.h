// Joins ranges of keys. A `Range` has the strings `start` and `end`, and holds [start, end). An
// empty end has no bound.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace nokv {

// True if the range holds only its start.
template <typename Range>
bool IsSingleKey(const Range& range) {
  return range.end.size() == range.start.size() + 1 && range.end.back() == '\0' &&
         range.end.starts_with(range.start);
}

// Sorts the ranges, and joins those that overlap or touch.
template <typename Range>
void JoinRanges(std::vector<Range>& ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const Range& a, const Range& b) { return a.start < b.start; });
  for (Range& range : std::exchange(ranges, {})) {
    if (ranges.empty() || (!ranges.back().end.empty() && ranges.back().end < range.start)) {
      ranges.push_back(std::move(range));
    } else if (std::string& end = ranges.back().end;
               !end.empty() && (range.end.empty() || end < range.end)) {
      end = std::move(range.end);
    }
  }
}

struct RangeLimits {
  size_t ranges_max = 1;
  size_t bytes_max = 0;  // For the bounds of the gaps between the ranges.
};

// Joins sorted, disjoint ranges until they fit the limits. Keeps the widest gaps: those between
// keys with a short common prefix.
template <typename Range>
void JoinClosest(std::vector<Range>& ranges, const RangeLimits& limits) {
  std::vector<std::pair<size_t, size_t>> gaps;  // The common prefix, and the range after the gap.
  for (size_t i = 1; i < ranges.size(); ++i) {
    const std::string& left = ranges[i - 1].end;
    const std::string& right = ranges[i].start;
    const auto differs = std::mismatch(left.begin(), left.end(), right.begin(), right.end()).first;
    gaps.emplace_back(differs - left.begin(), i);
  }
  std::sort(gaps.begin(), gaps.end());
  gaps.resize(std::min(gaps.size(), limits.ranges_max - 1));
  std::vector<bool> is_apart(ranges.size());
  size_t bytes = 0;
  for (const auto& [prefix, i] : gaps) {
    bytes += ranges[i - 1].end.size() + ranges[i].start.size();
    is_apart[i] = bytes <= limits.bytes_max;
  }
  size_t i = 0;
  for (Range& range : std::exchange(ranges, {})) {
    if (is_apart[i++] || ranges.empty()) {
      ranges.push_back(std::move(range));
    } else {
      ranges.back().end = std::move(range.end);
    }
  }
}

}  // namespace nokv
