#include "engine/lsm/key_order.h"

#include "engine/base/fork.h"

#include <span>

namespace nokv::lsm {

// A forked child may read the tree. So no thread may be changing it during a fork, and the locks
// must be among those that fork() waits for. These are never destroyed, so all trees share a few.
Mutex& KeyOrder::NextMutex() {
  struct Mutexes {
    struct alignas(64) Alone {
      Mutex mutex;
    };

    Mutexes() {
      for (Alone& alone : all) KeepFreeInChildren(alone.mutex);
    }

    std::array<Alone, 16> all;
    std::atomic<size_t> next{0};
  };

  static Mutexes* const mutexes = new Mutexes;
  return mutexes->all[mutexes->next.fetch_add(1) % mutexes->all.size()].mutex;
}

void KeyOrder::Add(MemNode* node) {
  const size_t number = added_.load(std::memory_order_relaxed);
  if (number - inserted_.load(std::memory_order_acquire) == kWaitingMax) InsertWaiting();
  waiting_[number % kWaitingMax] = node;
  added_.store(number + 1, std::memory_order_release);
}

KeyTree::Cursor KeyOrder::NewCursor() {
  const size_t added = added_.load(std::memory_order_acquire);
  if (inserted_.load(std::memory_order_acquire) < added) InsertWaiting();
  return KeyTree::Cursor(tree_);
}

void KeyOrder::InsertWaiting() {
  MutexLock lock(mutex_);
  const size_t first = inserted_.load(std::memory_order_relaxed);
  const size_t count = added_.load(std::memory_order_acquire) - first;
  std::array<MemNode*, kWaitingMax> nodes;
  for (size_t i = 0; i < count; ++i) nodes[i] = waiting_[(first + i) % kWaitingMax];
  tree_.InsertAll(std::span(nodes).first(count));
  inserted_.store(first + count, std::memory_order_release);
}

}  // namespace nokv::lsm
