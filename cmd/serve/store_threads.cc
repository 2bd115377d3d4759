#include "cmd/serve/store_threads.h"

#include "cmd/serve/round_executor.h"
#include "cmd/serve/thread_priority.h"
#include "lib/net/grpc/poller_executor.h"

#include <algorithm>
#include <sched.h>
#include <sys/prctl.h>
#include <thread>
#include <utility>

namespace nokv::serve {
namespace {

constexpr uint64_t kDefaultThreadsMax = 16;  // The one loop can't keep more of them busy.
constexpr uint64_t kQuotaOfOneCpu = 100'000;
constexpr uint32_t kThreadsWithSenderMin = 6;
constexpr uint32_t kReaderThreadsMin = 4;
constexpr size_t kUnsentMax = 16'384;  // Raft's flow control limits the bytes of their entries.

void NamePoller(net::Poller& poller, const std::string& name) {
  poller.Post([name] { ::prctl(PR_SET_NAME, name.c_str()); });
}

std::unique_ptr<Executor> NewNamedPool(const std::string& name, uint32_t threads) {
  std::unique_ptr<Executor> pool;
  StartNamed(name, [&] { pool = NewThreadPool(static_cast<int>(threads)); });
  return pool;
}

class RoundRobinExecutor final : public Executor {
 public:
  explicit RoundRobinExecutor(const std::vector<std::shared_ptr<net::Poller>>& pollers) {
    for (const auto& poller : pollers) executors_.push_back(net::NewPollerExecutor(poller));
  }

  void Submit(Priority priority, Task task) override {
    executors_[next_++ % executors_.size()]->Submit(priority, std::move(task));
  }

 private:
  std::vector<std::unique_ptr<Executor>> executors_;
  std::atomic<size_t> next_ = 0;
};

}  // namespace

uint32_t CpusOfAffinity() {
  cpu_set_t cpus;
  if (::sched_getaffinity(0, sizeof(cpus), &cpus) != 0) return std::thread::hardware_concurrency();
  return static_cast<uint32_t>(CPU_COUNT(&cpus));
}

uint32_t DefaultThreads(uint32_t cpus, const ControlGroups& groups) {
  const uint64_t quota = groups.Limit({.version1_controller = "cpu",
                                       .version1_name = "cpu.cfs_quota_us",
                                       .version2_name = "cpu.max"});
  const uint64_t usable = std::min<uint64_t>(cpus, quota / kQuotaOfOneCpu);
  return static_cast<uint32_t>(std::clamp<uint64_t>(usable, 1, kDefaultThreadsMax));
}

uint32_t WorkersOf(uint32_t threads) {
  if (threads <= 2) return 0;
  return threads - (threads < kThreadsWithSenderMin ? 2 : 3);
}

// A thread inherits its name. Renaming the main thread for a moment would rename the process.
void StartNamed(const std::string& name, const std::function<void()>& start) {
  std::thread([&] {
    ::prctl(PR_SET_NAME, name.c_str());
    start();
  }).join();
}

StoreThreads::StoreThreads(uint32_t threads, Clock& clock)
    : server(net::Poller::OfServer(WorkersOf(threads))),
      sender(threads < kThreadsWithSenderMin ? server : net::Poller::OfCalls()),
      edge(net::NewPollerExecutor(sender)),
      loop(NewNamedPool("nokv-loop", 1)),
      disk(NewNamedPool("nokv-disk", 1)),
      search(NewNamedPool("nokv-search", 1)),
      readers(NewNamedPool("nokv-reader", std::max(threads, kReaderThreadsMin))),
      parsers(NewNamedPool("nokv-parser", 1 + WorkersOf(threads) / 4)) {
  search->Submit(Priority::kHigh, LowerPriorityOfThread);
  NamePoller(*server, "nokv-poller");
  if (sender != server) NamePoller(*sender, "nokv-sender");
  for (size_t index = 0; index < server->workers().size(); ++index) {
    NamePoller(*server->workers()[index],
               std::string("nokv-worker-").append(std::to_string(index + 1)));
  }
  if (server->workers().empty()) {
    auto rounds =
        std::make_unique<RoundExecutor>(net::NewPollerExecutor(server), std::move(loop), clock);
    loop_threads_.push_back(&rounds->for_short());
    loop_threads_.push_back(&rounds->for_long());
    loop = std::move(rounds);
  } else {
    loop_threads_.push_back(loop.get());
    workers = std::make_unique<RoundRobinExecutor>(server->workers());
  }
}

std::vector<std::shared_ptr<net::Poller>> StoreThreads::ClientPollers() const {
  if (server->workers().empty()) return {server};
  return server->workers();
}

void StoreThreads::Send(Executor::Task send) {
  if (server->workers().empty()) return send();
  if (unsent_ >= kUnsentMax) return;
  ++unsent_;
  edge->Submit(Priority::kHigh, [this, send = std::move(send)] {
    --unsent_;
    send();
  });
}

void StoreThreads::WaitForLoop() {
  for (Executor* const thread : loop_threads_) WaitFor(*thread);
}

}  // namespace nokv::serve
