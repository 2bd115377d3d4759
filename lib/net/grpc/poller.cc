#include "lib/net/grpc/poller.h"

#include "engine/base/check.h"
#include "engine/base/mutex.h"
#include "lib/net/grpc/completion_loop.h"

#include <grpc/grpc.h>

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/server_builder.h>
#include <utility>
#include <vector>

namespace nokv::net {
namespace {

// Tasks wait for at most so many completions, or until their messages have taken this long.
constexpr int kCompletionsPerTurnMax = 256;
constexpr int64_t kTurnMicros = 2'000;

// Keeps gRPC initialised for the life of the process. Otherwise it shuts down with the last of its
// objects, which may take ten seconds, because one of its threads sleeps that long in a poll.
void KeepGrpc() {
  static const bool is_kept = (grpc_init(), true);
  static_cast<void>(is_kept);
}

}  // namespace

// The waiting tasks, and the alarm with which other threads wake the poller for them.
class Poller::Tasks final : public Completion {
 public:
  using List = std::vector<std::function<void()>>;

  void Add(std::function<void()> task, Poller& poller) {
    {
      MutexLock lock(mutex_);
      waiting_.push_back(std::move(task));
      if (is_awake_ || poller.IsThisThread() || std::exchange(is_alarm_set_, true)) return;
    }
    alarm_.Set(&poller.queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC), static_cast<Completion*>(this));
  }

  // Returns true if tasks wait. Otherwise the poller may sleep, and the next task wakes it.
  bool StayAwake() {
    MutexLock lock(mutex_);
    is_awake_ = !waiting_.empty();
    return is_awake_;
  }

  void RunAll() {
    {
      MutexLock lock(mutex_);
      running_.swap(waiting_);
    }
    for (std::function<void()>& task : running_) std::exchange(task, nullptr)();
    running_.clear();
  }

  void Complete(bool /*ok*/) override {
    MutexLock lock(mutex_);
    is_alarm_set_ = false;
  }

 private:
  grpc::Alarm alarm_;
  List running_;  // Used only by the poller's thread.

  Mutex mutex_;
  List waiting_ ABSL_GUARDED_BY(mutex_);
  bool is_awake_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_alarm_set_ ABSL_GUARDED_BY(mutex_) = false;
};

std::shared_ptr<Poller> Poller::OfCalls() { return std::shared_ptr<Poller>(new Poller()); }

std::shared_ptr<Poller> Poller::OfServer(size_t workers) {
  KeepGrpc();
  grpc::reflection::InitProtoReflectionServerBuilderPlugin();  // For builders created later.
  auto builder = std::make_unique<grpc::ServerBuilder>();
  // gRPC's own threads serve only reflection, so one is enough.
  builder->SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
  builder->SetSyncServerOption(grpc::ServerBuilder::MIN_POLLERS, 1);
  builder->SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 1);
  // gRPC assigns connections in turn to the queues with this mark. A call goes to the queue of its
  // connection if that accepts the method right now, and otherwise to the next one that does.
  std::shared_ptr<Poller> poller(
      new Poller(builder->AddCompletionQueue(/*is_frequently_polled=*/workers == 0)));
  while (poller->workers_.size() < workers) {
    poller->workers_.push_back(std::shared_ptr<Poller>(new Poller(builder->AddCompletionQueue())));
  }
  poller->builder_ = std::move(builder);
  return poller;
}

Poller::Poller()
    : queue_(std::make_unique<grpc::CompletionQueue>()),
      tasks_(std::make_unique<Tasks>()),
      thread_([this] { Run(); }) {
  KeepGrpc();
}

Poller::Poller(std::unique_ptr<grpc::ServerCompletionQueue> queue)
    : server_queue_(queue.get()),
      queue_(std::move(queue)),
      tasks_(std::make_unique<Tasks>()),
      thread_([this] { Run(); }) {}

Poller::~Poller() {
  NOKV_CHECK(!IsThisThread());
  queue_->Shutdown();
  thread_.join();
}

std::unique_ptr<grpc::ServerBuilder> Poller::TakeBuilder() {
  NOKV_CHECK(builder_ != nullptr);
  return std::move(builder_);
}

void Poller::Run() {
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) {
    static_cast<Completion*>(tag)->Complete(ok);
    while (tasks_->StayAwake()) {
      CompleteReady();
      tasks_->RunAll();
    }
  }
}

void Poller::CompleteReady() {
  const gpr_timespec end =
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_micros(kTurnMicros, GPR_TIMESPAN));
  for (int count = 0; count < kCompletionsPerTurnMax; ++count) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_->AsyncNext(&tag, &ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) !=
        grpc::CompletionQueue::GOT_EVENT) {
      return;
    }
    static_cast<Completion*>(tag)->Complete(ok);
    if (gpr_time_cmp(gpr_now(GPR_CLOCK_MONOTONIC), end) > 0) return;
  }
}

void Poller::Post(std::function<void()> task) { tasks_->Add(std::move(task), *this); }

}  // namespace nokv::net
