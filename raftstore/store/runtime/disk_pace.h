// Measures how long the syncs of the log take, and decides whether the disk is slow.
//
// A disk is slow if a sync has waited for 3 s, or if PD says five times in a row that those of the
// other stores are much faster. Once is not enough: after a delay of a shared disk, one store is
// the last to report its end.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

namespace nokv::store {

class DiskPace {
 public:
  void NoteSync(uint64_t took_ms) {
    ++syncs_;
    total_ms_ += took_ms;
  }

  // Call about once a second. `waiting_ms` is the age of the oldest sync that has not ended, if
  // any.
  void Look(std::optional<uint64_t> waiting_ms) {
    if (looks_slow_ > 0) --looks_slow_;
    // After a pause of the process, the end of a sync may only be late to arrive. So look twice.
    const bool has_waited = std::exchange(has_waited_, waiting_ms.value_or(0) >= kWaitedMs);
    hangs_ = has_waited && waiting_ms.value_or(0) >= kStalledMs;
    if (hangs_) looks_slow_ = kLooksSlow;
    if (syncs_ == 0 && !waiting_ms.has_value()) return;
    std::rotate(samples_ms_.begin(), samples_ms_.begin() + 1, samples_ms_.end());
    samples_ms_.back() = syncs_ > 0 ? total_ms_ / syncs_ : *waiting_ms;
    syncs_ = 0;
    total_ms_ = 0;
  }

  // Call with each answer of PD.
  void NoteComparison(bool is_much_slower) {
    times_slower_ = is_much_slower ? std::min(times_slower_ + 1, kTimesSlower) : 0;
    if (times_slower_ == kTimesSlower) looks_slow_ = kLooksSlow;
  }

  // True if the next decision needs new syncs, even if clients write nothing.
  bool needs_syncs() const { return is_slow() || times_slower_ > 0; }

  bool is_slow() const { return looks_slow_ > 0; }

  bool hangs() const { return hangs_; }

  // The median over the last five seconds with syncs, of the mean time in each. So a short pause
  // doesn't count.
  uint64_t sync_ms() const {
    auto sorted = samples_ms_;
    std::sort(sorted.begin(), sorted.end());
    return sorted[sorted.size() / 2];
  }

 private:
  static constexpr uint64_t kWaitedMs = 1'000;
  static constexpr uint64_t kStalledMs = 3'000;
  static constexpr int kLooksSlow = 4;  // Bridges the time until the next sync has waited.
  static constexpr int kTimesSlower = 5;

  uint64_t syncs_ = 0;  // Since the last look.
  uint64_t total_ms_ = 0;
  std::array<uint64_t, 5> samples_ms_ = {};
  bool has_waited_ = false;
  bool hangs_ = false;
  int looks_slow_ = 0;
  int times_slower_ = 0;
};

}  // namespace nokv::store
