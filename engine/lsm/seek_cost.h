// Decides when scans have lost so much time in tables above the bottom level that a merge pays.
//
// A point read skips most tables by their filters. A seek can't: it searches each table of level 0
// and one of each other level. So these tables count their seeks. They are merged once the seeks
// have taken about as long as the merge would.
//
// Deleted and expired rows that a scan passes count in the same way, in all levels. So the merges
// that remove such rows never take much longer than the scans have lost.
//
// Thread-safety: safe.
#pragma once

#include "engine/lsm/version.h"

#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::lsm {

// An estimate: a seek in one table takes as long as a merge needs for this many bytes.
inline constexpr uint64_t kMergedBytesPerSeek = 256;

// An estimate: the syncs of a merge take as long as this many more bytes.
inline constexpr uint64_t kMergeOverheadBytes = 1 << 20;

// If a merge rewrites more than this many bytes for each byte that it moves down, it needs more
// seeks in proportion. Otherwise a trickle of writes under many scans would wear out the disk.
inline constexpr uint64_t kRewrittenPerMovedByte = 50;

// An estimate: a scan passes this many deleted rows in the time of one seek.
inline constexpr uint32_t kSkippedRowsPerSeek = 16;

// Some seeks of iterators, and the place of one of them.
struct Seeks {
  uint32_t count = 0;
  std::string_view key = {};
  bool is_backward = false;  // If true, an empty key means the end.
};

// Tables of one level that should be merged into the next level in use.
struct SeekMerge {
  uint32_t level = 0;
  TableList tables;
};

// Adds `seeks` to the tables that they search. True if that makes some worth merging, and again at
// each multiple of the seeks needed. `base` is the level that level 0 is merged into.
bool CountSeeks(const Family& family, uint32_t base, const Seeks& seeks);

// Like CountSeeks(), but only for one level, which may be the bottom one. `seeks` is the time that
// a scan has needed to pass deleted or expired rows there.
bool CountSkips(const Family& family, uint32_t base, uint32_t level, const Seeks& seeks);

// True if scans have lost as much time in this bottom table as its rewrite takes.
bool IsWorthRewriting(const TableRef& table);

// The highest tables that are worth merging, if their merge reads at most `bytes_max`.
std::optional<SeekMerge> FindSeekMerge(const Family& family, uint32_t base, uint64_t bytes_max);

}  // namespace nokv::lsm
