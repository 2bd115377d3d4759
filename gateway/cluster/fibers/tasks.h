// Runs functions that wait for the cluster, each on a fiber. A task is resumed when an answer for
// it has arrived, and every kTick. So it waits in a loop, until its own condition is true.
//
// Thread-safety: none, except where noted.
#pragma once

#include "engine/base/clock.h"
#include "gateway/cluster/fibers/fiber.h"
#include "gateway/cluster/fibers/inbox.h"
#include "percolator/client/client.h"

#include <absl/container/btree_map.h>
#include <absl/time/time.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::cluster {

class Tasks;

// The answer to a request. It is empty until the answer has arrived.
template <typename T>
using Future = std::shared_ptr<std::optional<absl::StatusOr<T>>>;

class Task {
 public:
  Task(Tasks& tasks, uint64_t id, std::unique_ptr<Fiber> fiber)
      : tasks_(tasks), id_(id), fiber_(std::move(fiber)) {}

  // Returns a callback for the client library. `take` gets the answer on the thread of the tasks,
  // unless this task has ended by then.
  template <typename T, typename Take>
  client::Done<T> Expect(Take take) {
    return [post = Poster(), take = std::move(take)](absl::StatusOr<T> answer) {
      post([take, answer = std::move(answer)]() mutable { take(std::move(answer)); });
    };
  }

  // Calls `send` with a callback for the client library.
  template <typename T, typename Send>
  Future<T> Ask(const Send& send) {
    auto future = std::make_shared<std::optional<absl::StatusOr<T>>>();
    send(Expect<T>([future](absl::StatusOr<T> answer) { future->emplace(std::move(answer)); }));
    return future;
  }

  // As Ask(), and waits for the answer.
  template <typename T, typename Send>
  absl::StatusOr<T> Await(const Send& send) {
    const Future<T> future = Ask<T>(send);
    while (!future->has_value()) Suspend();
    return std::move(**future);
  }

  // Waits for any answer, or for the next tick.
  void Suspend();

  // Lets the event loop and the other tasks run first.
  void Yield();

  // The time that the task was suspended, in total.
  uint64_t waited_nanos() const { return waited_nanos_; }

  // The time since the task was last resumed.
  uint64_t running_nanos() const;

 private:
  friend class Tasks;

  std::function<void(Inbox::Answer)> Poster() const;

  Tasks& tasks_;
  const uint64_t id_;
  std::unique_ptr<Fiber> fiber_;
  bool is_due_ = false;  // It is in a queue of `tasks_`.
  uint64_t resumed_nanos_ = 0;
  uint64_t waited_nanos_ = 0;
};

class Tasks {
 public:
  static constexpr absl::Duration kTick = absl::Milliseconds(50);

  // The arguments must outlive this object. All tasks must end before it.
  Tasks(client::Timer& timer, Clock& clock, Executor& executor)
      : timer_(timer), clock_(clock), inbox_(std::make_shared<Inbox>(executor)) {}

  ~Tasks() { inbox_->SetWaker(nullptr); }

  Tasks(const Tasks&) = delete;
  Tasks& operator=(const Tasks&) = delete;

  // The next Run() begins the function.
  absl::Status Start(std::function<void(Task&)> function);

  // Delivers the answers that have arrived, and resumes their tasks. Of the tasks that have
  // yielded, it resumes only one. Returns true if there has been a tick.
  bool Run();

  size_t size() const { return tasks_.size(); }

  Inbox& inbox() { return *inbox_; }

 private:
  friend class Task;

  void MakeDue(Task& task);
  void Resume(Task& task);
  void Tick();

  client::Timer& timer_;
  Clock& clock_;
  const std::shared_ptr<Inbox> inbox_;  // Late answers need it too.
  absl::btree_map<uint64_t, std::unique_ptr<Task>> tasks_;
  uint64_t next_id_ = 0;
  std::vector<Task*> due_;
  std::deque<Task*> yielded_;
  std::vector<std::unique_ptr<Fiber>> spare_fibers_;
  bool is_tick_coming_ = false;
  bool has_ticked_ = false;
};

}  // namespace nokv::cluster
