// The keys of a memtable in order. Collects new keys, and inserts them into a KeyTree in groups.
//
// A single insertion waits for one cache miss on each level of the tree, and takes as long as the
// rest of a write. In a group these misses overlap. A reader that needs the order inserts the few
// keys that still wait.
//
// Thread-safety: one thread at a time calls Add(). All other functions are safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/lsm/arena.h"
#include "engine/lsm/key_tree.h"
#include "engine/lsm/mem_node.h"

#include <array>
#include <atomic>
#include <cstddef>

namespace nokv::lsm {

class KeyOrder {
 public:
  // The key must be new. `node` must outlive this object.
  void Add(MemNode* node);

  // The cursor finds all keys that were added before this call.
  KeyTree::Cursor NewCursor();

  size_t keys() const { return added_.load(std::memory_order_relaxed); }

  size_t used_bytes() const { return arena_.used_bytes(); }

 private:
  static constexpr size_t kWaitingMax = 64;

  static Mutex& NextMutex();
  void InsertWaiting();

  // A ring buffer: key number n is at n % kWaitingMax while inserted_ <= n < added_.
  std::array<MemNode*, kWaitingMax> waiting_{};
  std::atomic<size_t> added_{0};
  std::atomic<size_t> inserted_{0};  // Changes under the lock.

  Mutex& mutex_ = NextMutex();  // For changes of arena_ and tree_.
  Arena arena_;
  KeyTree tree_{&arena_};
};

}  // namespace nokv::lsm
