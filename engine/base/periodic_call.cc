#include "engine/base/periodic_call.h"

#include <utility>

namespace nokv {

PeriodicCall::PeriodicCall(Step step, absl::Duration first_pause)
    : thread_([this, step = std::move(step), pause = first_pause]() mutable {
        const IsStopping is_stopping = [this] { return is_stopping_.load(); };
        while (stop_.Take(pause).empty()) pause = step(is_stopping);
      }) {}

PeriodicCall::PeriodicCall(absl::Duration interval, std::function<void()> call)
    : PeriodicCall(
          [interval, call = std::move(call)](const IsStopping&) {
            call();
            return interval;
          },
          interval) {}

PeriodicCall::~PeriodicCall() {
  stop_.Put(true);
  is_stopping_ = true;
  thread_.join();
}

}  // namespace nokv
