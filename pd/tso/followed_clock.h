// The clock that timestamps follow: the wall clock, unless that looks wrong.
//
// Timestamps never go back, so they must not follow a clock that is ahead by mistake. If the wall
// clock is more than 10 s ahead of the last time, after a jump or at the start, the stores decide:
//
//   most stores agree with it     it is followed at once
//   most stores are behind it     their time is followed
//   they say nothing              the last time goes on for a minute, and then it is followed. At
//                                 the start there is no time, until a client has waited for 10 s.
//
// At the very first start, stores that are ahead are followed too. Later a wrong majority would let
// keys expire.
//
// If the wall clock is more than 5 s behind the last time, the last time goes on. It then runs 1 %
// slower than the monotonic clock, until the wall clock has caught up.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>

namespace nokv::pd {

// The time that the stores have reported. PD checks its own clock against it.
struct Witnesses {
  bool are_awaited = false;              // There is no time yet, but more stores may report.
  std::optional<uint64_t> wall_ms = {};  // The time on which most of them agree.
};

class FollowedClock {
 public:
  static constexpr uint64_t kJumpMs = 10'000;
  static constexpr uint64_t kPatienceMs = 60'000;

  // Time had reached `last_ms` before the start. 0 if it is not known.
  explicit FollowedClock(uint64_t last_ms = 0, uint64_t monotonic_ms = 0)
      : from_ms_(last_ms), from_monotonic_ms_(monotonic_ms) {}

  void SetWitnesses(const Witnesses& witnesses, uint64_t monotonic_ms) {
    witnesses_ = witnesses;
    witnessed_monotonic_ms_ = monotonic_ms;
  }

  // Call when a client asks for the time. Until then, waiting for the stores costs nothing.
  void NoteAsked(uint64_t monotonic_ms) {
    asked_monotonic_ms_ = asked_monotonic_ms_.value_or(monotonic_ms);
  }

  // True if Read() must not be called yet, because the stores may still contradict the wall clock.
  bool AwaitsWitnesses(uint64_t wall_ms, uint64_t monotonic_ms) const;

  // Returns the present time in milliseconds.
  uint64_t Read(uint64_t wall_ms, uint64_t monotonic_ms);

  // True after the first Read().
  bool has_begun() const { return has_begun_; }

  // How far the wall clock was ahead of the result of the last Read().
  uint64_t held_back_ms() const { return held_back_ms_; }

  // How far it was behind.
  uint64_t ahead_ms() const { return ahead_ms_; }

 private:
  // The last time, continued by the monotonic clock.
  uint64_t Continued(uint64_t monotonic_ms) const;

  // The time to follow, if the wall clock is far ahead of `continued_ms`.
  uint64_t JudgeJump(uint64_t wall_ms, uint64_t continued_ms, uint64_t monotonic_ms);

  uint64_t from_ms_;  // The time at `from_monotonic_ms_`.
  uint64_t from_monotonic_ms_;
  std::optional<uint64_t> asked_monotonic_ms_;
  uint64_t highest_ms_ = 0;
  bool has_begun_ = false;
  Witnesses witnesses_;
  uint64_t witnessed_monotonic_ms_ = 0;
  std::optional<uint64_t> jumped_monotonic_ms_;  // Set while a jump is not followed.
  bool is_contradicted_ = false;                 // Most stores were behind this jump.
  uint64_t held_back_ms_ = 0;
  uint64_t ahead_ms_ = 0;
};

}  // namespace nokv::pd
