#include "cmd/serve/round_executor.h"

#include "engine/base/call_results.h"

#include <algorithm>
#include <utility>

namespace nokv::serve {
namespace {

constexpr uint64_t kAveragedRounds = 8;

// One very long round, such as a pause of the process, must not count for ever.
constexpr uint64_t kCountedNanosMax = 10 * RoundExecutor::kLongNanos;

}  // namespace

RoundExecutor::RoundExecutor(std::unique_ptr<Executor> for_short,
                             std::unique_ptr<Executor> for_long, Clock& clock)
    : clock_(clock), for_short_(std::move(for_short)), for_long_(std::move(for_long)) {}

void RoundExecutor::Submit(Priority priority, Task task) {
  Executor& chosen = average_nanos_ < kLongNanos ? *for_short_ : *for_long_;
  chosen.Submit(priority, [this, task = std::move(task)] {
    const uint64_t begun_nanos = clock_.MonotonicNanos();
    task();
    const uint64_t nanos = std::min(clock_.MonotonicNanos() - begun_nanos, kCountedNanosMax);
    average_nanos_ = (average_nanos_ * (kAveragedRounds - 1) + nanos) / kAveragedRounds;
  });
}

void WaitFor(Executor& executor) {
  const CallResults<bool> passed;
  executor.Submit(Priority::kLow, [passed] { passed.Put(true); });
  passed.Await();
}

}  // namespace nokv::serve
