// Computes the rate and the time left of one step of long work, and how long a rate limit delays
// it.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::cli {

class ProgressMeter {
 public:
  struct Step {
    std::string name = {};
    uint64_t total_bytes = 0;  // 0 if it is not known.
    uint64_t done_bytes = 0;
  };

  // Times are seconds since any fixed point. A limit of 0 is no limit.
  ProgressMeter(Step step, double now, uint64_t bytes_per_second_max);

  // Returns the time until which the caller must wait.
  double Advance(uint64_t bytes, double now);

  const Step& step() const { return step_; }

  uint64_t BytesPerSecond(double now) const;

  // Unset if the total is not known, or was estimated too low.
  std::optional<uint64_t> SecondsLeft(double now) const;

  // Returns a line such as "reading: 1.0 GiB of 4.0 GiB (25 %), 50.0 MiB/s, 1 min 1 s left".
  std::string Text(double now) const;

 private:
  Step step_;
  uint64_t earlier_bytes_;  // Done by an earlier run, so they don't count for the rate.
  double began_;
  uint64_t bytes_per_second_max_;
  double paid_until_;  // The time at which the limit allows all bytes so far.
};

}  // namespace nokv::cli
