// Sends the values of MIGRATE to other servers. Each transfer has a thread of its own.
//
// Thread-safety: the event loop's thread owns it.
#pragma once

#include "engine/base/mutex.h"
#include "gateway/clients/transfer.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

namespace nokv::server {

class Transfers {
 public:
  static constexpr size_t kRunningMax = 16;

  // Calls `on_done` when TakeDone() has something to return: on a sending thread or in Start().
  explicit Transfers(std::function<void()> on_done) : on_done_(std::move(on_done)) {}

  ~Transfers() { Stop(); }

  Transfers(const Transfers&) = delete;
  Transfers& operator=(const Transfers&) = delete;

  // Ends the transfers early, and waits for their threads.
  void Stop();

  // The transfer fails at once if kRunningMax others are running.
  void Start(uint64_t client, std::shared_ptr<command::Transfer> transfer);

  bool empty() const { return running_.empty(); }

  // Returns the transfers of MIGRATE that have ended since the last call, each with its client.
  std::vector<std::pair<uint64_t, std::shared_ptr<command::Transfer>>> TakeDone();

 private:
  struct Running {
    uint64_t client = 0;
    std::shared_ptr<command::Transfer> transfer;
    std::thread thread;  // None if the transfer was refused.
  };

  void Finish(uint64_t number);

  const std::function<void()> on_done_;
  std::atomic<bool> is_stopping_{false};
  uint64_t next_number_ = 1;
  std::map<uint64_t, Running> running_;  // By number.

  Mutex mutex_;
  std::vector<uint64_t> done_ ABSL_GUARDED_BY(mutex_);  // Numbers of transfers.
};

}  // namespace nokv::server
