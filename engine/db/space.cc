// Handles a full disk, and a shortage of memory or file descriptors.
#include "engine/db/db_impl.h"

#include <algorithm>

namespace nokv {
namespace {

constexpr size_t kMemtableSetsInShortage = 4;

constexpr absl::Duration kReservePause = absl::Milliseconds(20);
constexpr int kReservePausesMax = 100;
constexpr uint64_t kNoWaitAgainNanos = 20'000'000'000;

}  // namespace

void DBImpl::NoteDiskFull() {
  space_.NoteFull(*log_);
  state_.WakeWaiters();
}

absl::Status DBImpl::TryLeaveDiskFull() {
  if (space_.IsTimeToRetry()) {
    live_files_->Purge(nullptr, 0);
    if (!space_.TryToLeaveFull()) buffer_.FlushDeletions();
    RetryBackgroundWork();
    if (!space_.is_full()) return absl::OkStatus();
  }
  return ResourceExhaustedError(
      "{}: the disk is full; reads and deletes still work, and writes will work again once there "
      "is space",
      options_.directory);
}

bool DBImpl::AwaitReserve(uint64_t bytes) {
  const auto has_room = [&] {
    const uint64_t free = files_.FreeBytes(options_.directory).value_or(0);
    return free >= options_.reserve_bytes / 2 + std::max(bytes, space_.NextSegmentBytes());
  };
  if (has_room()) return true;
  if (!CheckWritable().ok() || clock_.MonotonicNanos() < awaits_reserve_from_nanos_) return false;
  buffer_.FlushAll().IgnoreError();
  RetryBackgroundWork();
  for (int i = 0; i < kReservePausesMax; ++i) {
    clock_.SleepFor(kReservePause);
    if (has_room()) return true;
  }
  awaits_reserve_from_nanos_ = clock_.MonotonicNanos() + kNoWaitAgainNanos;
  return false;
}

void DBImpl::RetryBackgroundWork() {
  background_->Schedule({.flush = true, .compaction = true, .collection = true});
}

absl::Status DBImpl::TryAfterShortage() {
  if (failures_.IsTimeToRetry(clock_.MonotonicNanos())) RetryBackgroundWork();
  // Accept writes while fewer than kMemtableSetsInShortage memtable sets wait for a flush, so that
  // memory use stays limited. The shortage ends when a version edit is installed.
  return state_.unflushed_sets() < kMemtableSetsInShortage ? absl::OkStatus()
                                                           : failures_.shortage();
}

}  // namespace nokv
