// Counters for many threads, which add to separate shards, each on its own cache line.
//
// Thread-safety: safe; a sum may miss additions that run at the same time.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace nokv {

enum class Counter : size_t {
  kWrites,
  kWriteBytes,
  kReads,
  kReadsFound,
  kPointReads,
  kIterators,
  kLogBytes,
  kTableBytes,
  kCollectedBytes,
  kSortedBytes,
  kStagedBytes,
  kFlushes,
  kCompactions,
  kCollections,
  kLoads,
  kLoadBytes,
  kThrottledWrites,
  kThrottleNanos,
  kCount,
};

class Counters {
 public:
  void Add(Counter counter, uint64_t amount = 1) {
    Shard& shard = shards_[ThreadShard()];
    shard.values[static_cast<size_t>(counter)].fetch_add(amount, std::memory_order_relaxed);
  }

  // Faster, for a counter that only one thread at a time changes, and only with this function.
  void AddAlone(Counter counter, uint64_t amount) {
    std::atomic<uint64_t>& value = shards_[ThreadShard()].values[static_cast<size_t>(counter)];
    value.store(value.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
  }

  uint64_t Sum(Counter counter) const {
    uint64_t sum = 0;
    for (const Shard& shard : shards_) {
      sum += shard.values[static_cast<size_t>(counter)].load(std::memory_order_relaxed);
    }
    return sum;
  }

 private:
  static constexpr size_t kShards = 32;

  struct alignas(64) Shard {
    std::array<std::atomic<uint64_t>, static_cast<size_t>(Counter::kCount)> values{};
  };

  static size_t ThreadShard() {
    static std::atomic<size_t> next{0};
    thread_local const size_t shard = next.fetch_add(1, std::memory_order_relaxed) % kShards;
    return shard;
  }

  std::array<Shard, kShards> shards_;
};

}  // namespace nokv
