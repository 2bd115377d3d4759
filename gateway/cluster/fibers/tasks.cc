#include "gateway/cluster/fibers/tasks.h"

#include "percolator/client/routing/timer.h"

namespace nokv::cluster {
namespace {

constexpr size_t kSpareFibersMax = 256;

}  // namespace

std::function<void(Inbox::Answer)> Task::Poster() const {
  return [inbox = tasks_.inbox_, &tasks = tasks_, id = id_](Inbox::Answer answer) {
    inbox->Post([&tasks, id, answer = std::move(answer)] {
      const auto found = tasks.tasks_.find(id);
      if (found == tasks.tasks_.end()) return;
      answer();
      tasks.MakeDue(*found->second);
    });
  };
}

void Task::Suspend() {
  const uint64_t begin_nanos = tasks_.clock_.MonotonicNanos();
  fiber_->Suspend();
  waited_nanos_ += resumed_nanos_ - begin_nanos;
}

void Task::Yield() {
  is_due_ = true;
  tasks_.yielded_.push_back(this);
  Suspend();
}

uint64_t Task::running_nanos() const { return tasks_.clock_.MonotonicNanos() - resumed_nanos_; }

absl::Status Tasks::Start(std::function<void(Task&)> function) {
  if (spare_fibers_.empty()) {
    ASSIGN_OR_RETURN(std::unique_ptr<Fiber> fiber, Fiber::Create());
    spare_fibers_.push_back(std::move(fiber));
  }
  const uint64_t id = next_id_++;
  auto created = std::make_unique<Task>(*this, id, std::move(spare_fibers_.back()));
  spare_fibers_.pop_back();
  Task& task = *tasks_.emplace(id, std::move(created)).first->second;
  task.fiber_->Start([&task, function = std::move(function)] { function(task); });
  MakeDue(task);
  return absl::OkStatus();
}

bool Tasks::Run() {
  for (const Inbox::Answer& answer : inbox_->Take()) answer();
  if (!yielded_.empty()) {
    due_.push_back(yielded_.front());
    yielded_.pop_front();
  }
  for (Task* const task : std::exchange(due_, {})) Resume(*task);
  if (!yielded_.empty()) inbox_->Post([] {});
  if (!tasks_.empty() && !std::exchange(is_tick_coming_, true)) {
    timer_.After(kTick, [inbox = inbox_, this] { inbox->Post([this] { Tick(); }); });
  }
  return std::exchange(has_ticked_, false);
}

void Tasks::MakeDue(Task& task) {
  if (!std::exchange(task.is_due_, true)) due_.push_back(&task);
}

void Tasks::Resume(Task& task) {
  task.is_due_ = false;
  task.resumed_nanos_ = clock_.MonotonicNanos();
  if (!task.fiber_->Resume()) return;
  if (spare_fibers_.size() < kSpareFibersMax) spare_fibers_.push_back(std::move(task.fiber_));
  const uint64_t id = task.id_;
  tasks_.erase(id);
}

void Tasks::Tick() {
  is_tick_coming_ = false;
  has_ticked_ = true;
  for (const auto& [id, task] : tasks_) MakeDue(*task);
}

}  // namespace nokv::cluster
