// The inflight window: a queue of (last index, bytes) for appends that are not acknowledged yet.
// The log also uses it for entries that are handed out but not applied yet.
//
// The window is full once the number of messages or their total bytes reach a limit. The last
// message may exceed the byte limit, so that an entry of any size can be sent.
//
// Thread-safety: none.
#pragma once

#include "lib/raft/entry.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::raft {

class Inflights {
 public:
  struct Limits {
    size_t messages = 0;
    uint64_t bytes = 0;
  };

  bool IsFull(const Limits& limits) const {
    return count_ >= limits.messages || (count_ > 0 && bytes_ >= limits.bytes);
  }

  // `last` must be greater than the last index of every item in the queue.
  void Add(Index last, uint64_t bytes);

  // Removes the items whose last index is at most `index`.
  void FreeTo(Index index);

  void Clear();

  size_t count() const { return count_; }

  uint64_t bytes() const { return bytes_; }

  // Appends the state to `out`. Tests compare states in this form.
  void AppendStateTo(std::string& out) const;

 private:
  struct Item {
    Index last = 0;
    uint64_t bytes = 0;
  };

  const Item& at(size_t position) const { return ring_[(head_ + position) % ring_.size()]; }

  std::vector<Item> ring_;  // Allocated on first use: an idle peer needs no memory for it.
  size_t head_ = 0;
  size_t count_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace nokv::raft
