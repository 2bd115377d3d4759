// Computes the rate and the time left of one step of long work, and how long a rate limit delays
// it.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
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

  // As Text(), or a short form such as "reading: 25 %, 1 min 1 s left" if that doesn't fit.
  std::string FittedText(double now, size_t columns) const;

 private:
  Step step_;
  uint64_t earlier_bytes_;  // Done by an earlier run, so they don't count for the rate.
  double began_;
  uint64_t bytes_per_second_max_;
  double paid_until_;  // The time at which the limit allows all bytes so far.
};

// Estimates the time left of work whose remaining bytes are known, and may also grow.
class Countdown {
 public:
  void Note(uint64_t left_bytes, double now);

  // Unset until the remaining bytes have fallen.
  std::optional<uint64_t> SecondsLeft() const;

  // Returns a text such as "3.0 MiB and 4 s left".
  std::string Text() const;

 private:
  std::optional<double> began_;
  double seconds_ = 0;
  uint64_t left_bytes_ = 0;
  uint64_t done_bytes_ = 0;
};

}  // namespace nokv::cli
