// Checks the counts in the index of sorted sets (rank_index.h) by counting the elements.
//
// Thread-safety: none.
#pragma once

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

// Stored records by their encoded keys (gateway/backend/key_encoding.h).
using StoredRecords = std::map<std::string, std::string>;

// Returns the records of one collection on one level. Their keys lack the prefix and the level.
inline StoredRecords RecordsOn(char level, const StoredRecords& records, std::string_view prefix) {
  StoredRecords found;
  const std::string start = std::string(prefix) + level;
  for (auto i = records.lower_bound(start); i != records.end() && i->first.starts_with(start);
       ++i) {
    found.emplace(i->first.substr(start.size()), i->second);
  }
  return found;
}

// Checks the count of each boundary of one sorted set, on every level. Returns the number of
// levels.
inline int CheckCounts(const StoredRecords& records, std::string_view prefix) {
  const StoredRecords elements = RecordsOn('0', records, prefix);
  StoredRecords below = elements;
  int levels = 0;
  for (char level = '1'; level < '9'; ++level) {
    const StoredRecords boundaries = RecordsOn(level, records, prefix);
    if (boundaries.empty()) break;
    REQUIRE(boundaries.begin()->first.empty());
    for (auto i = boundaries.begin(); i != boundaries.end(); ++i) {
      const auto next = std::next(i);
      const auto start = elements.lower_bound(i->first);
      const auto end =
          next == boundaries.end() ? elements.end() : elements.lower_bound(next->first);
      REQUIRE(LoadFixed<uint64_t>(i->second.data()) ==
              static_cast<uint64_t>(std::distance(start, end)));
      if (!i->first.empty()) REQUIRE(below.contains(i->first));
    }
    below = boundaries;
    ++levels;
  }
  return levels;
}

// Checks all sorted sets in the records that have no journal. Returns the highest number of levels.
inline int CheckAllCounts(const StoredRecords& records) {
  int levels = 0;
  for (auto i = records.begin(); i != records.end();) {
    const std::string prefix = i->first.substr(0, backend::kRecordPrefixBytes);
    if (RecordsOn('j', records, prefix).empty()) {
      levels = std::max(levels, CheckCounts(records, prefix));
    }
    i = records.lower_bound(prefix + '\xff');
  }
  return levels;
}

}  // namespace nokv::types
