// Reads the time for TIME. Scripts use it as a unique name, for example of a request in a rate
// limiter. So two readings in a row differ, although a command can take less than a microsecond.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"

#include <cstdint>

namespace nokv::backend {

class MicrosClock {
 public:
  // `clock` must outlive this object.
  explicit MicrosClock(Clock& clock) : clock_(clock) {}

  // Returns Unix microseconds. Waits for the next microsecond instead of counting on, so the result
  // is never ahead of the clock.
  uint64_t Read() {
    uint64_t micros = clock_.WallMicros();
    for (int i = 0; i < kReadsMax && micros == last_micros_; ++i) micros = clock_.WallMicros();
    last_micros_ = micros;
    return micros;
  }

 private:
  static constexpr int kReadsMax = 200;  // A simulated clock may stand still.

  Clock& clock_;
  uint64_t last_micros_ = 0;
};

}  // namespace nokv::backend
