// Keeps the turn of a Transaction while it makes progress: while it waits for the cluster, and for
// a few seconds after each of its calls.
//
// Thread-safety: safe. After Take() it doesn't use the client any more.
#pragma once

#include "engine/base/mutex.h"
#include "percolator/client/client.h"

#include <atomic>
#include <cstdint>
#include <memory>

namespace nokv::client {

class TransactionTurn : public std::enable_shared_from_this<TransactionTurn> {
 public:
  explicit TransactionTurn(Client& client) : client_(client) {}

  // Adds keys before their turn is requested. Returns the owner, or 0 after Take().
  uint64_t Add(const TurnKeys& keys);

  void NoteProgress() { idle_ticks_.store(0, std::memory_order_relaxed); }

  void set_is_waiting(bool is_waiting) { is_waiting_.store(is_waiting, std::memory_order_relaxed); }

  // Returns the keys and their owner, once. The caller must end the turn.
  TurnsRequest Take();

 private:
  void TickLaterLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Tick();

  Client& client_;
  std::atomic<int> idle_ticks_ = 0;
  std::atomic<bool> is_waiting_ = false;
  Mutex mutex_;
  TurnsRequest turn_ ABSL_GUARDED_BY(mutex_);
  bool is_taken_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::client
