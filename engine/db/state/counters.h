// Counters for many threads, which add to separate shards, each on its own cache line.
//
// The first threads of the process each own a shard, so they need no locked instruction. Such an
// instruction would wait until the thread has copied the value that it has just read or written.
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
  kSkippedRows,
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
    if (shard_ == kNoShard) ChooseShard();
    std::atomic<uint64_t>& value = shards_[shard_].values[static_cast<size_t>(counter)];
    if (shard_ < kOwnedShards) {
      value.store(value.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
    } else {
      value.fetch_add(amount, std::memory_order_relaxed);
    }
  }

  uint64_t Sum(Counter counter) const {
    uint64_t sum = 0;
    for (const Shard& shard : shards_) {
      sum += shard.values[static_cast<size_t>(counter)].load(std::memory_order_relaxed);
    }
    return sum;
  }

 private:
  static constexpr uint32_t kOwnedShards = 32;  // Further threads share the other shards.
  static constexpr uint32_t kShards = 64;
  static constexpr uint32_t kNoShard = kShards;

  struct alignas(64) Shard {
    std::array<std::atomic<uint64_t>, static_cast<size_t>(Counter::kCount)> values{};
  };

  // Sets `shard_`. An owned shard becomes free when its thread ends.
  static void ChooseShard();

  // The thread uses this shard in every `Counters` object.
  inline static constinit thread_local uint32_t shard_ = kNoShard;

  std::array<Shard, kShards> shards_;
};

}  // namespace nokv
