// Decides which reads bypass the page cache (engine/vfs/direct_reads.h).
//
// With much more data than memory, most pages would leave the cache before anybody reads them
// again. So a value comes into it only when it is read for the second time in a short while. A
// small table remembers the recent reads: each slot has a few bits of a hash, until another read
// takes the slot. So a slot lasts about as long as a page would stay in the cache.
//
// Thread-safety: safe. Threads may overwrite each other's slots, which only changes a decision.
#pragma once

#include "engine/log/record.h"
#include "engine/table/entry.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <vector>

namespace nokv {

class CacheBypass {
 public:
  // `memory_bytes` is the most that the page cache can have. With UINT64_MAX no read bypasses it.
  explicit CacheBypass(uint64_t memory_bytes) : memory_bytes_(memory_bytes) {}

  // Call this after each change of the version.
  void SetLiveValueBytes(uint64_t bytes);

  // True if the values are more than twice as large as the memory.
  bool is_on() const { return is_on_.load(std::memory_order_acquire); }

  // These functions note a read. They return true if it should bypass the cache.
  bool NotePointRead(uint64_t key_hash) { return is_on() && NoteNew(key_hash, 1); }

  // For a single record. It uses the cache if its page, or one next to it, was read lately.
  bool NoteReadAt(log::Position position);

  bool NoteScanFrom(const table::ValueHandle& first);

 private:
  struct Mark {
    size_t first_slot;
    uint8_t tag;
  };

  Mark MarkOf(uint64_t hash, size_t slots) const;

  bool Has(const Mark& mark) const {
    return slots_[mark.first_slot].load(std::memory_order_relaxed) == mark.tag;
  }

  // Takes this many slots. Returns false if the first of them had the hash already.
  bool NoteNew(uint64_t hash, size_t slots);

  const uint64_t memory_bytes_;
  std::atomic<bool> is_on_{false};
  std::once_flag has_slots_;
  std::vector<std::atomic<uint8_t>> slots_;  // Made before `is_on_` is first set.
};

}  // namespace nokv
