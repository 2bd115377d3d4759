// Holds the write lock for one append.
//
// At level 2 an append is a system call, which takes longer than Mutex::Lock() spins. The writers
// that a sync has released all append at once, and the next sync waits for the last of them. So
// they spin longer, instead of sleeping and waking each other.
//
// Thread-safety: none.
#pragma once

#include "engine/base/mutex.h"
#include "engine/options.h"

namespace nokv {

class ABSL_SCOPED_LOCKABLE AppendLock {
 public:
  AppendLock(Mutex& mutex, Durability durability) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex)
      : mutex_(mutex) {
    for (int spin = 0; durability == Durability::kPower && spin < kSpins; ++spin) {
      if (mutex_.TryLock()) return;
#if defined(__x86_64__)
      __builtin_ia32_pause();
#endif
    }
    mutex_.Lock();
  }

  ~AppendLock() ABSL_UNLOCK_FUNCTION() { mutex_.Unlock(); }

  AppendLock(const AppendLock&) = delete;
  AppendLock& operator=(const AppendLock&) = delete;

 private:
  static constexpr int kSpins = 500;  // On x86, the time of a few appends.

  Mutex& mutex_;
};

}  // namespace nokv
