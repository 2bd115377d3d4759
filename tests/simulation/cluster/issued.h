// The timestamps or IDs that PD has handed out.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>

namespace nokv::simulation {

class Issued {
 public:
  // False if the range is empty, or shares a number with an earlier one.
  bool Add(uint64_t first, uint64_t count) {
    const auto next = ends_.lower_bound(first);
    if (count == 0 || (next != ends_.end() && next->first < first + count)) return false;
    if (next != ends_.begin() && std::prev(next)->second > first) return false;
    ends_.emplace_hint(next, first, first + count);
    return true;
  }

  // 0 if there is none.
  uint64_t highest() const { return ends_.empty() ? 0 : ends_.rbegin()->second - 1; }

 private:
  std::map<uint64_t, uint64_t> ends_;  // By the first number of each range.
};

}  // namespace nokv::simulation
