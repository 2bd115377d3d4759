#include "pd/rpc/member_ticker.h"

#include "pd/group/member.h"

#include <absl/time/time.h>

namespace nokv::pd {

MemberTicker::~MemberTicker() {
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
  }
  stopped_.SignalOne();
  thread_.join();
}

void MemberTicker::Run(Member& member) {
  while (true) {
    const absl::Duration pause = member.Tick();
    MutexLock lock(mutex_);
    if (!is_stopped_) stopped_.WaitFor(mutex_, absl::ToChronoNanoseconds(pause));
    if (is_stopped_) return;
  }
}

}  // namespace nokv::pd
