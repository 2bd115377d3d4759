// Says which region owns which keys of a store. A region owns the keys whose rows its peer or its
// unfinished copy may read, write or delete.
//
// Invariant, which the callers keep: no key has two owners.
//
// Thread-safety: values.
#pragma once

#include "lib/region/region.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::store {

// The user keys in [start, end). An empty `end` means no bound.
struct KeySpan {
  std::string start = {};
  std::string end = {};

  friend bool operator==(const KeySpan&, const KeySpan&) = default;
};

inline KeySpan SpanOf(const Region& region) {
  return {.start = region.start_key, .end = region.end_key};
}

// Compares the ends of two spans.
inline bool EndsBefore(std::string_view end, std::string_view other_end) {
  return !end.empty() && (other_end.empty() || end < other_end);
}

class RegionRanges {
 public:
  // Replaces the keys that the region owns.
  void Set(RegionId region, KeySpan span);

  void Erase(RegionId region);

  bool empty() const { return spans_.empty(); }

  // The highest ID of a region that owns keys, or 0.
  RegionId highest() const { return spans_.empty() ? RegionId() : spans_.rbegin()->first; }

  // Returns null if the region owns no keys.
  const KeySpan* Find(RegionId region) const;

  // Returns the first `count_max` regions that own keys of `span`, in key order.
  std::vector<RegionId> OwnersOf(const KeySpan& span, size_t count_max) const;

  // Returns the parts of `span` that no region owns, in key order.
  std::vector<KeySpan> GapsIn(const KeySpan& span) const;

 private:
  std::map<RegionId, KeySpan> spans_;
  std::set<std::pair<std::string, uint64_t>> starts_;  // With the IDs of their regions.
};

}  // namespace nokv::store
