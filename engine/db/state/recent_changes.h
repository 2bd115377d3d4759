// The last keys that were written to a memtable set. Readers learn from them what has changed since
// a recent sequence, without a walk through a key range.
//
// Thread-safety: one writer, and readers at the same time.
#pragma once

#include "engine/lsm/memtable.h"

#include <array>
#include <atomic>
#include <cstdint>

namespace nokv {

class RecentChanges {
 public:
  static constexpr uint64_t kSlots = 512;

  struct Entry {
    const lsm::MemTable* memtable;
    const lsm::MemNode* node;
    Sequence sequence;
  };

  // Sequences must ascend.
  void Add(const Entry& entry) {
    const uint64_t number = count_.load(std::memory_order_relaxed);
    Slot& slot = slots_[number % kSlots];
    slot.memtable.store(entry.memtable, std::memory_order_release);
    slot.node.store(entry.node, std::memory_order_release);
    slot.sequence.store(entry.sequence, std::memory_order_release);
    count_.store(number + 1, std::memory_order_release);
  }

  // Visits the changes above `since`, the newest first. False if some may be forgotten.
  template <typename Visit>
  bool VisitAfter(Sequence since, const Visit& visit) const {
    for (uint64_t number = count_.load(std::memory_order_acquire); number-- > 0;) {
      const Slot& slot = slots_[number % kSlots];
      const Entry entry{slot.memtable.load(std::memory_order_acquire),
                        slot.node.load(std::memory_order_acquire),
                        slot.sequence.load(std::memory_order_acquire)};
      // The writer may have begun to reuse the slot.
      if (count_.load(std::memory_order_acquire) - number >= kSlots) return false;
      if (entry.sequence <= since) break;
      visit(entry);
    }
    return true;
  }

 private:
  struct Slot {
    std::atomic<const lsm::MemTable*> memtable;
    std::atomic<const lsm::MemNode*> node;
    std::atomic<Sequence> sequence;
  };

  std::atomic<uint64_t> count_{0};
  std::array<Slot, kSlots> slots_{};
};

}  // namespace nokv
