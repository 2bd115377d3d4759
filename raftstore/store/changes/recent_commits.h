// The references to the changes that a store has applied lately, as a leader or a follower.
//
// References are appended to blocks in the order of applying, which is nearly the order of their
// timestamps. The oldest block is evicted when the memory is used up.
//
// Invariant: the index has each added reference whose commit timestamp is above evicted_ts().
//
// Thread-safety: used only by the loop. Any thread may read the result of Find().
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

struct RecentBlock {
  std::shared_ptr<const void> memory;
  std::string_view references;  // See reference.h.
  uint64_t lowest_ts = 0;
};

class RecentCommits {
 public:
  explicit RecentCommits(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  void Add(std::string_view reference);

  // Evicts blocks until the index fits. Tries to keep commits above `future_ts`, because the index
  // would be useless until their time.
  void Evict(uint64_t future_ts);

  // Returns the blocks that may have commits in [first_ts, last_ts].
  std::vector<RecentBlock> Find(uint64_t first_ts, uint64_t last_ts) const;

  uint64_t evicted_ts() const { return evicted_ts_; }

  uint64_t newest_ts() const { return newest_ts_; }

  uint64_t size_bytes() const { return size_bytes_; }

 private:
  struct Block {
    // Never reallocated, because other threads read its front while the loop appends.
    std::shared_ptr<std::string> bytes = std::make_shared<std::string>();
    uint64_t lowest_ts = UINT64_MAX;
    uint64_t highest_ts = 0;
    uint64_t newest_ts = 0;  // The highest in this block and all before it.
  };

  const uint64_t bytes_max_;
  std::deque<Block> blocks_;
  uint64_t size_bytes_ = 0;
  uint64_t evicted_ts_ = 0;
  uint64_t newest_ts_ = 0;
};

}  // namespace nokv::store
