// Computes how long writers are delayed, from how far background work is behind.
//
// These functions only compute delays; the caller sleeps. Delays grow gradually from zero, so
// writers slow down instead of stopping.
//
// Thread-safety: pure functions.
#pragma once

#include <absl/time/time.h>

#include <cstdint>

namespace nokv {

struct Debts {
  uint64_t immutable_memtables = 0;
  uint64_t immutable_memtables_max = 0;
  uint64_t level0_tables = 0;
  uint64_t level0_tables_slow = 0;  // Writers are delayed above this number.
  uint64_t disk_bytes = 0;          // Log, values and tables.
  uint64_t disk_bytes_slow = 0;     // Writers are delayed above this size. At most the target.
  uint64_t disk_bytes_target = 0;   // 0: no limit.
};

// Sizes of the values on disk. Some are estimates.
struct ValueSpace {
  uint64_t live_bytes = 0;       // Referred to by tables.
  uint64_t replaced_bytes = 0;   // Estimated part of the other two that newer entries replace.
  uint64_t unflushed_bytes = 0;  // In the log, but not yet in tables.
};

// Estimates how many bytes are really live. A replaced entry counts as live until a compaction
// merges it with the newer one. Each flush estimates the number of such entries.
uint64_t LikelyLiveBytes(const ValueSpace& space);

// The disk space for a database with `live_bytes` of data: `space_target` times `live_bytes`, but
// always `overshoot_bytes` more than the data, which matters for small databases.
uint64_t DiskTarget(double space_target, uint64_t live_bytes, uint64_t overshoot_bytes);

// Where delays may begin: when all limits of DivideSpace() are reached. The first delays are too
// short to stop the growth, so DiskTarget() would be too late.
uint64_t DiskBytesSlow(double space_target, uint64_t live_bytes, uint64_t overshoot_bytes);

// How long a write of `bytes` should wait.
absl::Duration ThrottleDelay(const Debts& debts, uint64_t bytes);

// Whether flushes or compactions delay writers, or the disk space is close to its target.
bool IsUrgent(const Debts& debts);

// Limits for the kinds of garbage. They divide the overhead that the space target allows.
struct SpaceBudget {
  double dead_share_known;  // Known dead values that are not collected yet, per live byte.
  // The same while values are being put into key order. That leaves dead values in all files and
  // empties them in the end, so collecting them early copies more for the same space.
  double dead_share_sorting;
  double upper_share_max;  // Entries above the bottom level per entry in it.
  double log_share;        // Log that is not in tables yet, per live byte.
};

SpaceBudget DivideSpace(double space_target);

// Values that a job moves to other files exist twice until its edit. So it moves at most about this
// many bytes, a small part of the live ones.
uint64_t MovedBytesMax(uint64_t live_bytes);

}  // namespace nokv
