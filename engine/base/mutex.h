// Mutex, MutexLock and CondVar, visible to thread-safety analysis and to ThreadSanitizer.
//
// Lock() spins for about a microsecond before it sleeps: our critical sections are shorter than
// that, and waking a sleeping thread costs more than most operations.
//
// Thread-safety: safe.
#pragma once

#include <absl/base/thread_annotations.h>

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace nokv {

class ABSL_LOCKABLE Mutex {
 public:
  static constexpr int kSpins = 40;

  Mutex() = default;
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;

  void Lock(int spins = kSpins) ABSL_EXCLUSIVE_LOCK_FUNCTION() {
    for (int spin = 0; spin < spins; ++spin) {
      if (mutex_.try_lock()) return;
      Pause();
    }
    mutex_.lock();
  }

  bool TryLock() ABSL_EXCLUSIVE_TRYLOCK_FUNCTION(true) { return mutex_.try_lock(); }

  void Unlock() ABSL_UNLOCK_FUNCTION() { mutex_.unlock(); }

 private:
  friend class CondVar;

  static void Pause() {
#if defined(__x86_64__)
    __builtin_ia32_pause();
#endif
  }

  std::mutex mutex_;
};

class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(Mutex& mutex, int spins = Mutex::kSpins) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex)
      : mutex_(mutex) {
    mutex_.Lock(spins);
  }

  ~MutexLock() ABSL_UNLOCK_FUNCTION() { mutex_.Unlock(); }

  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mutex_;
};

class CondVar {
 public:
  // Unlocks `mutex`, waits for a signal, and locks `mutex` again. May return without a signal, so
  // call it in a loop.
  void Wait(Mutex& mutex) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    std::unique_lock<std::mutex> lock(mutex.mutex_, std::adopt_lock);
    condition_.wait(lock);
    lock.release();
  }

  // Like Wait(), but for at most `timeout` of real time. Returns false if this time has passed.
  bool WaitFor(Mutex& mutex, std::chrono::nanoseconds timeout)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    std::unique_lock<std::mutex> lock(mutex.mutex_, std::adopt_lock);
    const std::cv_status status = condition_.wait_for(lock, timeout);
    static_cast<void>(lock.release());
    return status == std::cv_status::no_timeout;
  }

  void SignalOne() { condition_.notify_one(); }

  void SignalAll() { condition_.notify_all(); }

 private:
  std::condition_variable condition_;
};

}  // namespace nokv
