// The threads of a store's process, and the executors that run on them. README.md, "Threads", says
// what each one does.
//
// Thread-safety: safe, until the executors are reset.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/control_groups.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/poller.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::serve {

inline constexpr uint32_t kThreadsMax = 32;

// The number of CPUs on which this process may run.
uint32_t CpusOfAffinity();

// The default of --threads: `cpus`, or the quota of the cgroups if that is less, and at most 16.
uint32_t DefaultThreads(uint32_t cpus, const ControlGroups& groups);

// How many of `threads` serve clients. 0 if one thread does that and runs the loop too.
uint32_t WorkersOf(uint32_t threads);

// Runs `start` and waits for it. The threads that it starts get `name`, of at most 15 bytes.
void StartNamed(const std::string& name, const std::function<void()>& start);

class StoreThreads {
 public:
  StoreThreads(uint32_t threads, Clock& clock);

  // The pollers that serve clients, in the order of the server's loops.
  std::vector<std::shared_ptr<net::Poller>> ClientPollers() const;

  // Runs `send` at once if there are no workers, otherwise in order on `edge`. Drops it if that
  // thread is far behind, as a congested network would.
  void Send(Executor::Task send);

  // Waits for the rounds that were submitted before this call.
  void WaitForLoop();

 private:
  std::atomic<size_t> unsent_ = 0;  // First, because the executors run tasks until they end.
  std::vector<Executor*> loop_threads_;

 public:
  const std::shared_ptr<net::Poller> server;
  const std::shared_ptr<net::Poller> sender;  // Sends to other stores and PD. May be `server`.
  std::unique_ptr<Executor> edge;     // On `sender`: PD's callbacks, and the work of the transport.
  std::unique_ptr<Executor> loop;     // Runs the store.
  std::unique_ptr<Executor> disk;     // Checks the free space, and saves addresses.
  std::unique_ptr<Executor> search;   // Finds old versions, and copies regions.
  std::unique_ptr<Executor> readers;  // Run reads that may wait for the disk.
  std::unique_ptr<Executor> parsers;  // Decode large requests of transactions.
  std::unique_ptr<Executor> workers;  // The server's workers in turn. Null if it has none.
};

}  // namespace nokv::serve
