// Two threads take turns, so each one sleeps until the other wakes it.
#include "benchmark/cluster/floor/probe.h"
#include "engine/base/mutex.h"

#include <thread>

namespace nokv::bench {
namespace {

class WakeUpProbe final : public Probe {
 public:
  WakeUpProbe() : partner_([this] { Answer(); }) {}

  ~WakeUpProbe() override {
    Pass(Turn::kNobody);
    partner_.join();
  }

  absl::StatusOr<int> Step() override {
    Pass(Turn::kPartner);
    AwaitEndOf(Turn::kPartner);
    return 2;
  }

 private:
  enum class Turn { kCaller, kPartner, kNobody };

  void Answer() {
    while (AwaitEndOf(Turn::kCaller) == Turn::kPartner) Pass(Turn::kCaller);
  }

  // Signals after unlocking, or the woken thread could go to sleep again for the mutex.
  void Pass(Turn turn) {
    {
      MutexLock lock(mutex_);
      turn_ = turn;
    }
    changed_.SignalOne();
  }

  Turn AwaitEndOf(Turn turn) {
    MutexLock lock(mutex_);
    while (turn_ == turn) changed_.Wait(mutex_);
    return turn_;
  }

  Mutex mutex_;
  CondVar changed_;
  Turn turn_ ABSL_GUARDED_BY(mutex_) = Turn::kCaller;
  std::thread partner_;
};

}  // namespace

ProbeOr NewWakeUpProbe() { return std::make_unique<WakeUpProbe>(); }

}  // namespace nokv::bench
