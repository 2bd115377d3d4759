// Memory that grows in chunks and is freed all at once. A large arena has huge pages, because its
// users jump between random places.
//
// Thread-safety: one thread allocates; any thread may read used_bytes().
#pragma once

#include "engine/base/prefetch.h"
#include "engine/base/zeroed_memory.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::lsm {

class Arena {
 public:
  Arena() = default;
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  // Returns `size` bytes, aligned to 8. Never null.
  char* Allocate(size_t size) {
    size = (size + 7) & ~size_t{7};
    if (size > left_) return AllocateSlow(size);
    char* const result = next_;
    next_ += size;
    left_ -= size;
    // New memory is in no cache. The processor's own prefetching misses it between random reads.
    if (left_ > kBytesAhead + size) PrefetchBytes(result + kBytesAhead, size);
    return result;
  }

  size_t used_bytes() const { return used_.load(std::memory_order_relaxed); }

 private:
  static constexpr size_t kFirstChunkBytes = 512;  // A database may have thousands of memtables.
  static constexpr size_t kChunkBytesMax = 1 << 20;
  static constexpr size_t kBytesAhead = 1 << 10;
  static constexpr size_t kHugePageBytes = 2 << 20;

  char* AllocateSlow(size_t size) {
    if (size > chunk_bytes_ / 4) return NewChunk(size);
    if (used_bytes() < kHugePageBytes || !UseHugePage()) {
      next_ = NewChunk(chunk_bytes_);
      left_ = chunk_bytes_;
      if (chunk_bytes_ < kChunkBytesMax) chunk_bytes_ *= 2;
    }
    left_ -= size;
    return std::exchange(next_, next_ + size);
  }

  bool UseHugePage() {
    std::unique_ptr<ZeroedMemory> page = ZeroedMemory::Allocate(kHugePageBytes);
    if (page == nullptr) return false;
    next_ = static_cast<char*>(page->data());
    left_ = kHugePageBytes;
    used_.fetch_add(kHugePageBytes, std::memory_order_relaxed);
    huge_pages_.push_back(std::move(page));
    return true;
  }

  char* NewChunk(size_t size) {
    chunks_.push_back(std::make_unique_for_overwrite<char[]>(size));
    used_.fetch_add(size, std::memory_order_relaxed);
    return chunks_.back().get();
  }

  char* next_ = nullptr;
  size_t left_ = 0;
  size_t chunk_bytes_ = kFirstChunkBytes;
  std::vector<std::unique_ptr<char[]>> chunks_;
  std::vector<std::unique_ptr<ZeroedMemory>> huge_pages_;
  std::atomic<size_t> used_{0};
};

}  // namespace nokv::lsm
