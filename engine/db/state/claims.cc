#include "engine/db/state/claims.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace nokv {
namespace {

// Most conflicts are single ones, and a claim slows all writers down a little.
constexpr int kConflictsToClaim = 3;
// A transaction that still fails probably uses other keys each time.
constexpr int kConflictsToClaimAll = 8;
// Then its conflicts are its own, and other writers need not wait for it.
constexpr int kConflictsToGiveUp = 20;

// A turn lasts this many times as long as an earlier attempt, and kTurnNanosMin more. It also grows
// with each conflict, in case that the attempts become longer.
constexpr uint64_t kAttemptsPerTurn = 4;
constexpr uint64_t kTurnNanosMin = 100'000'000;
constexpr int kTurnGrowthMax = 10;

const void* ThisThread() {
  static constinit thread_local char mark = 0;
  return &mark;
}

}  // namespace

uint64_t Claims::FindBlocker(const KeyRanges& keys, uint64_t after, uint64_t last,
                             bool is_in_line) const {
  for (const auto& [id, claim] : claims_) {
    if (id > last || claim.thread == ThisThread()) break;
    const bool counts =
        claim.state == State::kHasTurn || (is_in_line && claim.state == State::kWaiting);
    if (id > after && counts && claim.keys.Overlaps(keys)) return id;
  }
  return 0;
}

void Claims::AwaitEnd(uint64_t id, bool is_in_line) {
  for (auto found = claims_.find(id); found != claims_.end(); found = claims_.find(id)) {
    const State state = found->second.state;
    if (state == State::kLapsed || (state == State::kWaiting && !is_in_line)) return;
    if (state == State::kWaiting) {
      changed_.Wait(mutex_);
      continue;
    }
    const uint64_t lapses = found->second.lapses_nanos;
    const uint64_t left = lapses - std::min(lapses, clock_.MonotonicNanos());
    if (left > 0 && changed_.WaitFor(mutex_, std::chrono::nanoseconds(left))) continue;
    found = claims_.find(id);
    if (found == claims_.end() || found->second.lapses_nanos != lapses) continue;
    if (found->second.state == State::kHasTurn) found->second.state = State::kLapsed;
    changed_.SignalAll();
  }
}

void Claims::AwaitWrite(const KeyRanges& keys) {
  MutexLock lock(mutex_);
  const uint64_t last = last_id_;
  for (uint64_t id = 0; (id = FindBlocker(keys, id, last, /*is_in_line=*/false)) != 0;) {
    AwaitEnd(id, /*is_in_line=*/false);
  }
}

uint64_t Claims::AwaitTurn(uint64_t id, KeyRanges keys, uint64_t turn_nanos) {
  MutexLock lock(mutex_);
  if (id == 0) id = ++last_id_;
  Claim& claim = claims_[id];
  claim = {.thread = ThisThread(), .keys = std::move(keys)};
  count_.store(claims_.size());
  while (const uint64_t older = FindBlocker(claim.keys, 0, id, /*is_in_line=*/true)) {
    AwaitEnd(older, /*is_in_line=*/true);
  }
  claim.state = State::kHasTurn;
  claim.lapses_nanos = clock_.MonotonicNanos() + turn_nanos;
  changed_.SignalAll();
  return id;
}

void Claims::End(uint64_t id) {
  MutexLock lock(mutex_);
  claims_.erase(id);
  count_.store(claims_.size());
  changed_.SignalAll();
}

Contender::~Contender() {
  if (id_ != 0) claims_.End(id_);
}

void Contender::AwaitNextAttempt(const std::function<void(KeyRanges& keys)>& add_keys) {
  if (++conflicts_ >= kConflictsToGiveUp) {
    if (id_ != 0) claims_.End(std::exchange(id_, 0));
    return;
  }
  if (conflicts_ > 1 && id_ == 0) {
    attempt_nanos_ = std::max(attempt_nanos_, claims_.clock_.MonotonicNanos() - begun_nanos_);
  }
  if (conflicts_ >= kConflictsToClaimAll) {
    keys_ = KeyRanges::Everything();
  } else if (conflicts_ >= kConflictsToClaim) {
    add_keys(keys_);
  }
  if (conflicts_ >= kConflictsToClaim) {
    const auto growth =
        static_cast<uint64_t>(std::min(conflicts_ - kConflictsToClaim + 1, kTurnGrowthMax));
    id_ =
        claims_.AwaitTurn(id_, keys_, (kAttemptsPerTurn * attempt_nanos_ + kTurnNanosMin) * growth);
  }
  begun_nanos_ = claims_.clock_.MonotonicNanos();
}

}  // namespace nokv
