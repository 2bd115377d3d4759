// Gives a turn to transactions and merges that keep losing conflicts.
//
// Such a transaction *claims* the keys that it has used. It waits for older claims on these keys,
// and then runs again while other writers of the keys wait. A claim only delays others. It protects
// nothing, because each commit is still checked for conflicts.
//
// Nobody waits for ever:
// - A thread waits only for claims that are older than all of its own.
// - A claim lapses if its attempt takes much longer than the earlier ones. The program's code may
//   be waiting for a thread that this claim delays.
//
// Thread-safety: Claims is safe, and no other lock is taken under its own. A Contender belongs to
// one thread.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/db/state/key_ranges.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace nokv {

class Claims {
 public:
  explicit Claims(Clock& clock) : clock_(clock) {}

  // Takes no lock. If true, writers need not call AwaitWrite().
  bool empty() const { return count_.load(std::memory_order_relaxed) == 0; }

  // Waits for the claims on `keys` that have their turn now, but not for later ones.
  void AwaitWrite(const KeyRanges& keys);

 private:
  friend class Contender;

  enum class State : uint8_t { kWaiting, kHasTurn, kLapsed };

  struct Claim {
    const void* thread = nullptr;
    KeyRanges keys = {};
    State state = State::kWaiting;
    uint64_t lapses_nanos = 0;  // With kHasTurn.
  };

  // Makes a claim, or renews the claim `id` unless that is 0. Returns its ID when it has its turn.
  uint64_t AwaitTurn(uint64_t id, KeyRanges keys, uint64_t turn_nanos);
  void End(uint64_t id);

  // The ID of the oldest claim on `keys` with an ID in (`after`, `last`] for which this thread must
  // wait. 0 if there is none. Claims that wait count only if `is_in_line`.
  uint64_t FindBlocker(const KeyRanges& keys, uint64_t after, uint64_t last, bool is_in_line) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits until the claim has ended or lapsed. With `is_in_line` false, also returns if the claim
  // itself waits. Its next attempt keeps the turn, or each waiting writer would spoil that attempt.
  void AwaitEnd(uint64_t id, bool is_in_line) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Clock& clock_;
  std::atomic<uint64_t> count_{0};
  mutable Mutex mutex_;
  CondVar changed_;
  std::map<uint64_t, Claim> claims_ ABSL_GUARDED_BY(mutex_);  // By ID, so the oldest comes first.
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

// The attempts of one transaction or merge. Its claim ends with this object.
class Contender {
 public:
  explicit Contender(Claims& claims) : claims_(claims) {}

  ~Contender();

  Contender(const Contender&) = delete;
  Contender& operator=(const Contender&) = delete;

  // Call after each conflict, before the next attempt. After a few conflicts this waits for a turn.
  // `add_keys` adds the keys that the last attempt has used.
  void AwaitNextAttempt(const std::function<void(KeyRanges& keys)>& add_keys);

 private:
  Claims& claims_;
  KeyRanges keys_;
  int conflicts_ = 0;
  uint64_t id_ = 0;
  uint64_t begun_nanos_ = 0;    // Of the current attempt.
  uint64_t attempt_nanos_ = 0;  // The longest attempt without a claim.
};

}  // namespace nokv
