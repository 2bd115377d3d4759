// Says which files are small. Each run of a program ends a segment, and each flush writes a table
// for each column family, however little they hold. Such files are merged, so that the number of
// files follows the amount of data.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>

namespace nokv::lsm {

// This many small files of one kind are worth a merge.
inline constexpr size_t kSmallFilesToMerge = 8;

// One merge reads at most this many times the limit for a small file.
inline constexpr uint64_t kSmallMergeFactor = 16;

// Segments and value files below this size are small: 1 MiB by default.
constexpr uint64_t SmallSegmentBytes(uint64_t segment_bytes_max) { return segment_bytes_max / 64; }

// Tables below this size are small: 128 KiB by default.
constexpr uint64_t SmallTableBytes(uint64_t table_bytes_target) { return table_bytes_target / 32; }

}  // namespace nokv::lsm
