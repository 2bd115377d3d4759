// Chooses the thread for the rounds of a store's loop.
//
// Short rounds run on the thread that waits for gRPC, because waking another thread costs more than
// such a round. Long rounds run on a thread of their own. Then a second CPU can read and
// parse messages meanwhile, and a busy store still reads all its connections.
//
// Thread-safety: safe. Tasks on different threads may overlap; the store's mailbox prevents that
// for rounds.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"

#include <atomic>
#include <cstdint>
#include <memory>

namespace nokv::serve {

class RoundExecutor final : public Executor {
 public:
  // Rounds count as long if the recent ones took this long on average.
  static constexpr uint64_t kLongNanos = 3'000'000;

  // `clock` must outlive the executor.
  RoundExecutor(std::unique_ptr<Executor> for_short, std::unique_ptr<Executor> for_long,
                Clock& clock);

  void Submit(Priority priority, Task task) override;

  Executor& for_short() { return *for_short_; }

  Executor& for_long() { return *for_long_; }

 private:
  Clock& clock_;
  std::atomic<uint64_t> average_nanos_ = 0;

  // These are last, because their destructors run the remaining tasks.
  const std::unique_ptr<Executor> for_short_;
  const std::unique_ptr<Executor> for_long_;
};

// Waits until `executor`, which must have one thread, has run all tasks that were submitted before
// this call.
void WaitFor(Executor& executor);

}  // namespace nokv::serve
