// Ranges of user keys that don't overlap, each with a value.
//
// Thread-safety: a value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

template <typename Value>
class RangeMap {
 public:
  // The keys in [start, end).
  struct Range {
    std::string start;
    std::string end;
    Value value;
  };

  bool empty() const { return by_end_.empty(); }

  // Approximate memory.
  uint64_t size_bytes() const { return size_bytes_; }

  bool Contains(std::string_view key) const {
    const auto found = by_end_.upper_bound(key);
    return found != by_end_.end() && found->second.start <= key;
  }

  // The parts of the ranges that lie in [start, end), in key order or in reverse. An empty `end`
  // has no bound. Returns at most `count_max` parts.
  std::vector<Range> Within(std::string_view start, std::string_view end,
                            size_t count_max = SIZE_MAX, bool is_reverse = false) const {
    if (!end.empty() && start >= end) return {};
    auto first = by_end_.upper_bound(start);
    auto last = end.empty() ? by_end_.end() : by_end_.upper_bound(end);
    if (last != by_end_.end() && last->second.start < end) ++last;
    std::vector<Range> parts;
    while (first != last && parts.size() < count_max) {
      const auto& [its_end, rest] = is_reverse ? *--last : *first++;
      parts.push_back({.start = std::string(std::max<std::string_view>(rest.start, start)),
                       .end = end.empty() || its_end < end ? its_end : std::string(end),
                       .value = rest.value});
    }
    return parts;
  }

  // Replaces the parts of other ranges that it overlaps.
  void Set(Range range) {
    Erase(range.start, range.end);
    Add(std::move(range));
  }

  void Erase(std::string_view start, std::string_view end) {
    auto next = by_end_.upper_bound(start);
    while (next != by_end_.end() && next->second.start < end) {
      const auto node = by_end_.extract(next++);
      const auto& [its_start, value] = node.mapped();
      size_bytes_ -= its_start.size() + node.key().size() + kOverheadBytes;
      Add({.start = its_start, .end = std::string(start), .value = value});
      Add({.start = std::string(end), .end = node.key(), .value = value});
    }
  }

 private:
  static constexpr uint64_t kOverheadBytes = 128;

  struct Rest {
    std::string start;
    Value value;
  };

  void Add(Range range) {
    if (range.start >= range.end) return;
    size_bytes_ += range.start.size() + range.end.size() + kOverheadBytes;
    by_end_.emplace(std::move(range.end), Rest{std::move(range.start), range.value});
  }

  std::map<std::string, Rest, std::less<>> by_end_;
  uint64_t size_bytes_ = 0;
};

}  // namespace nokv::store
