// Ranges of keys without values. A deleted key keeps its records until garbage collection, so a
// scan may pass many of them between two rows. It reports such ranges, and later scans can skip
// them.
//
// Thread-safety: values.
#pragma once

#include "percolator/mvcc/timestamp.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::mvcc {

enum class Direction : uint8_t { kForward, kBackward };

// From when on a range is empty.
struct EmptySince {
  Timestamp commit = {};   // Of the newest put or delete.
  uint64_t expiry_ms = 0;  // The latest expiry of a value that was not deleted; 0: there is none.

  void Include(const EmptySince& other) {
    commit = std::max(commit, other.commit);
    expiry_ms = std::max(expiry_ms, other.expiry_ms);
  }

  // `at` and `now_ms` as in ReadView.
  bool HoldsFor(Timestamp at, std::optional<uint64_t> now_ms) const {
    return commit <= at && expiry_ms <= now_ms.value_or(0);
  }
};

// The newest version of each user key in [start, end) is a delete or has expired, or the key has
// none. This holds until a put in the range is committed. The keys may have locks.
struct EmptyRange {
  std::string start;
  std::string end;  // Never empty.
  EmptySince since = {};
  // Only in the last range that a scan is given. More are known behind it, so the page ends there.
  bool ends_page = false;
};

// Returns the range with `user_key`, or null. `ranges` are in key order and don't overlap.
const EmptyRange* FindEmptyRange(std::span<const EmptyRange> ranges, std::string_view user_key);

// Finds the empty ranges that one scan passes, if skipping them would save time.
class EmptyRangeFinder {
 public:
  // `edge` is the bound at which the scan begins. Empty in a backward scan: it has no bound.
  EmptyRangeFinder(Direction direction, std::string_view edge)
      : is_forward_(direction == Direction::kForward), edge_(edge) {}

  // The scan has read `records` records of a key that has no value any more.
  void PassKey(std::string_view user_key, const EmptySince& since, uint64_t records);

  // The scan has skipped a known range.
  void PassRange(const EmptyRange& range);

  // The scan has met a key that has a value, or that is changed after the scan's timestamp.
  void MeetKey(std::string_view user_key);

  // A forward scan has jumped from `user_key` to `end`, and knows nothing about the keys between.
  void Jump(std::string_view user_key, std::string_view end);

  // `bound` is where the scan has ended. Empty in a forward scan: it has no bound.
  std::vector<EmptyRange> Finish(std::string_view bound);

 private:
  // Ends the current range at `bound`.
  void Close(std::string_view bound);

  const bool is_forward_;
  std::string edge_;  // Where the current range begins, in the direction of the scan.
  EmptySince since_;
  uint64_t cost_ = 0;  // Of the current range, in records.
  std::vector<EmptyRange> found_;
};

}  // namespace nokv::mvcc
