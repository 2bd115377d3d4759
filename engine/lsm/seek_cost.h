// Decides when scans have lost so much time in tables above the bottom level that a merge pays.
//
// A point read skips most tables by their filters. A seek can't: it searches each table of level 0
// and one of each other level. So these tables count their seeks. They are merged once the seeks
// have taken about as long as the merge would. Then the total is at most twice what the best choice
// would have cost, whether the scans go on or not (the ski-rental rule; Karlin et al. 1988).
//
// Thread-safety: safe.
#pragma once

#include "engine/lsm/version.h"

#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::lsm {

// A seek in one table takes about as long as a merge needs for this many bytes.
inline constexpr uint64_t kMergedBytesPerSeek = 256;

// The syncs of a merge take about as long as this many more bytes.
inline constexpr uint64_t kMergeOverheadBytes = 1 << 20;

// Tables of one level that should be merged into the next level in use.
struct SoughtTables {
  uint32_t level = 0;
  TableList tables;
};

// Notes `seeks` seeks around `key`. True if they make some tables worth merging. `base` is the
// level that level 0 is merged into.
bool CountSeeks(const Family& family, uint32_t base, std::string_view key, uint32_t seeks);

// The highest tables that are worth merging, if their merge reads at most `bytes_max`.
std::optional<SoughtTables> FindSoughtTables(const Family& family, uint32_t base,
                                             uint64_t bytes_max);

}  // namespace nokv::lsm
