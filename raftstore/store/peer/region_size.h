// The disk space of a region, and when to measure it again (split/size_watch.h).
//
// A region is measured 10 s after a write, or at once if it may have grown by a 16th of the size at
// which it splits. A compaction drops deleted rows, which may change the size without any write. So
// further measurements follow, with pauses that double up to about an hour.
//
// Thread-safety: a value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace nokv::store {

// The disk space of deleted rows in a region. See split/dead_bytes.h.
struct DeadBytes {
  uint64_t bytes = 0;
  uint64_t disk_bytes = 0;    // The engine's estimate at the last measurement.
  uint64_t deleted_rows = 0;  // Peer::deleted_rows at the last count.
};

class RegionSize {
 public:
  // Not set before the first measurement.
  const std::optional<uint64_t>& bytes() const { return bytes_; }

  const DeadBytes& dead() const { return dead_; }

  void set_dead(const DeadBytes& dead) { dead_ = dead; }

  // True if no split can divide the data. Known only for regions that should split.
  bool has_one_key() const { return has_one_key_; }

  void set_has_one_key(bool has_one_key) { has_one_key_ = has_one_key; }

  // `split_bytes` is the size at which PD splits regions, or 0.
  void NoteWritten(uint64_t entry_bytes, uint64_t split_bytes, uint64_t now_nanos) {
    written_bytes_ += entry_bytes;
    const bool has_grown = split_bytes != 0 && written_bytes_ >= split_bytes / 16;
    due_nanos_ = std::min(due_nanos_, has_grown ? now_nanos : now_nanos + kPauseNanosMin);
  }

  bool IsDue(uint64_t now_nanos) const { return now_nanos >= due_nanos_; }

  // UINT64_MAX if no measurement is planned.
  uint64_t due_nanos() const { return due_nanos_; }

  void BeginMeasurement() {
    if (written_bytes_ > 0) pause_nanos_ = 0;
    written_bytes_ = 0;
    due_nanos_ = UINT64_MAX;
  }

  // `measured` is not set after a failure.
  void EndMeasurement(std::optional<uint64_t> measured, uint64_t now_nanos) {
    if (measured.has_value()) {
      const uint64_t before = bytes_.value_or(0);
      if (Distance(*measured, before) > before / 8) pause_nanos_ = 0;
      bytes_ = measured;
    }
    pause_nanos_ = std::max(2 * pause_nanos_, kPauseNanosMin);
    if (pause_nanos_ <= kPauseNanosMax) due_nanos_ = std::min(due_nanos_, now_nanos + pause_nanos_);
  }

  // True if PD should get a report at once: it has none, the size has changed by an eighth of
  // `split_bytes`, or the region has to split now.
  bool HasNews(uint64_t split_bytes) const {
    if (split_bytes == 0 || !bytes_.has_value()) return false;
    if (!reported_bytes_.has_value() || has_one_key_ != had_one_key_) return true;
    return Distance(*bytes_, *reported_bytes_) >= split_bytes / 8 ||
           (*bytes_ > split_bytes && *reported_bytes_ <= split_bytes);
  }

  bool HasChanged() const { return bytes_ != reported_bytes_; }  // Since the last report.

  void NoteReported() {
    reported_bytes_ = bytes_;
    had_one_key_ = has_one_key_;
  }

 private:
  static constexpr uint64_t kPauseNanosMin = 10'000'000'000;
  static constexpr uint64_t kPauseNanosMax = 3'600'000'000'000;

  static uint64_t Distance(uint64_t a, uint64_t b) { return std::max(a, b) - std::min(a, b); }

  std::optional<uint64_t> bytes_;
  DeadBytes dead_;
  bool has_one_key_ = false;
  std::optional<uint64_t> reported_bytes_;
  bool had_one_key_ = false;    // In the last report.
  uint64_t written_bytes_ = 0;  // Since the last measurement began.
  uint64_t due_nanos_ = 0;
  uint64_t pause_nanos_ = 0;
};

}  // namespace nokv::store
