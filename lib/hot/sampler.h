// Chooses some operations to stand for all. It takes every one while they are few, and about
// kSamplesPerSecond when they are more. The gaps are random, because a fixed gap could always hit
// the same step of a client's loop.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/random.h"

#include <cstdint>

namespace nokv::hot {

class Sampler {
 public:
  static constexpr uint64_t kSamplesPerSecond = 2000;

  // `clock` must outlive the sampler.
  Sampler(Clock& clock, uint64_t seed)
      : clock_(clock), random_(seed), since_nanos_(clock.MonotonicNanos()) {}

  // Call this for each operation. Returns for how many operations it stands: 0 if it is no sample.
  uint32_t Next() { return --left_ > 0 ? 0 : TakeSample(); }

 private:
  uint32_t TakeSample();

  uint32_t left_ = 1;  // Operations up to the next sample.
  uint32_t gap_ = 1;   // The mean from which `left_` was drawn.
  Clock& clock_;
  Random random_;
  uint64_t since_nanos_;  // When `gap_` was last chosen.
  uint32_t samples_ = 0;  // Since then.
};

}  // namespace nokv::hot
