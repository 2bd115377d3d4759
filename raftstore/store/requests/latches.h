// Latches lock keys in memory while a write is in progress. So two writes of a key are never
// evaluated at the same time, and reads know which keys are about to change.
//
// Each key has a queue of writes, in order of arrival. A write holds its latches from the moment
// when it is first in the queues of all its keys until its release. Meanwhile, reads of these
// keys wait if the write may commit at or below their timestamp. Reads of the newest versions wait
// too, because the write's client may have reported an unknown outcome. A write joins all its
// queues at once, so writes can't deadlock.
//
// Invariant: a key has a queue (`Line`) if and only if a write is in it.
//
// Thread-safety: none. Each region has its own object.
#pragma once

#include "percolator/mvcc/timestamp.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

using WriteId = uint64_t;

// Logical time in a region. It orders the arrival of reads and the start of latches.
using Moment = uint64_t;

// The arrival time and the timestamp of a read.
struct ReadPoint {
  mvcc::Timestamp at;
  Moment came = 0;
};

class Latches {
 public:
  // Returns a new moment, which is later than all earlier ones.
  Moment Now() { return ++moment_; }

  // Adds the write to the queues of `keys`, which must be distinct. Returns true if it holds its
  // latches at once. Reads below `commit` don't wait for the write. Pass zero while the commit
  // timestamp is unknown.
  bool Acquire(WriteId id, std::vector<std::string> keys, mvcc::Timestamp commit = {});

  // Sets the commit timestamp of a write that holds its latches.
  void SetCommit(WriteId id, mvcc::Timestamp commit);

  // Removes the write from all queues. Adds to `woken` the writes that now hold all their latches,
  // in the order of the keys.
  void Release(WriteId id, std::vector<WriteId>& woken);

  void Clear();

  bool empty() const { return writes_.empty(); }

  // Returns the keys of a write that was not released yet.
  const std::vector<std::string>& KeysOf(WriteId id) const { return writes_.at(id).keys; }

  // True if a write holds the key's latch or waits for it.
  bool IsWanted(std::string_view key) const { return lines_.contains(key); }

  // True if the write `last` or an earlier one holds a latch in [start, end), or waits for one.
  bool IsWantedUpTo(WriteId last, std::string_view start, std::string_view end) const;

  // True if a read of the key must wait: a write held the latch when the read arrived, and
  // may commit at or below the read's timestamp. A write that got the latch later doesn't block the
  // read. Its commit timestamp is requested later, so it is higher than the read's timestamp.
  bool Blocks(std::string_view key, const ReadPoint& read) const;

  // True if Blocks() is true for any key in [start, end). An empty `end` means no upper bound.
  bool BlocksAny(std::string_view start, std::string_view end, const ReadPoint& read) const;

 private:
  using Line = std::deque<WriteId>;
  using Lines = std::map<std::string, Line, std::less<>>;

  struct Write {
    std::vector<std::string> keys = {};
    size_t waits_for = 0;  // Number of queues in which other writes come first.
    Moment held_since = 0;
    mvcc::Timestamp commit = {};  // Zero if not known yet.
  };

  bool IsBlocking(const Line& line, const ReadPoint& read) const;

  Lines lines_;
  std::map<WriteId, Write> writes_;
  Moment moment_ = 0;
};

}  // namespace nokv::store
