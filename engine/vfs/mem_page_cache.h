// Tracks which pages of a file in memory count as cached. So tests can count disk reads without
// using a disk.
//
// Thread-safety: none; the file system's lock is held.
#pragma once

#include <cstdint>
#include <set>

namespace nokv::vfs {

// Reads of segments since DropPageCache().
struct MemDiskReads {
  uint64_t questions = 0;  // Number of calls of StartRead().
  uint64_t started = 0;    // Calls of StartRead() that started a read. No reader waited for it.
  uint64_t looks = 0;      // Number of calls of IsInMemory().
  uint64_t faults = 0;     // Pages for which a reader had to wait, one after the other.
  uint64_t copies = 0;     // Number of calls of ReadCopy().
  uint64_t waits = 0;      // Calls of ReadCopy() that read from disk, all pages together.
  uint64_t direct = 0;     // Reads that would be direct in a file of the machine.
};

class MemPageCache {
 public:
  static constexpr uint64_t kPageBytes = 4096;

  // Empties the cache. Before the first call, all pages are cached.
  void Drop() {
    has_all_ = false;
    pages_.clear();
  }

  // Adds the pages of [offset, offset + size) to the cache. Returns how many of them were missing.
  uint64_t Load(uint64_t offset, uint64_t size) {
    if (has_all_ || size == 0) return 0;
    uint64_t missing = 0;
    const uint64_t last = (offset + size - 1) / kPageBytes;
    for (uint64_t page = offset / kPageBytes; page <= last; ++page) {
      missing += pages_.insert(page).second ? 1 : 0;
    }
    return missing;
  }

  bool Has(uint64_t offset, uint64_t size) const {
    if (has_all_ || size == 0) return true;
    for (uint64_t page = offset / kPageBytes; page * kPageBytes < offset + size; ++page) {
      if (!pages_.contains(page)) return false;
    }
    return true;
  }

 private:
  bool has_all_ = true;
  std::set<uint64_t> pages_;
};

}  // namespace nokv::vfs
