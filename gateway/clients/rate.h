// Measures how fast a counter grows, from its last samples.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace nokv::command {

class Rate {
 public:
  // `now_ms` must increase from call to call.
  void Sample(uint64_t now_ms, uint64_t value) {
    points_[count_++ % kPoints] = {.time_ms = now_ms, .value = value};
  }

  uint64_t per_second() const {
    if (count_ < 2) return 0;
    const Point& oldest = points_[count_ < kPoints ? 0 : count_ % kPoints];
    const Point& newest = points_[(count_ - 1) % kPoints];
    return (newest.value - oldest.value) * 1000 / (newest.time_ms - oldest.time_ms);
  }

 private:
  static constexpr size_t kPoints = 17;

  struct Point {
    uint64_t time_ms = 0;
    uint64_t value = 0;
  };

  std::array<Point, kPoints> points_;
  size_t count_ = 0;  // Samples taken so far.
};

}  // namespace nokv::command
