// A *gap* is a key range in which a scan has found only deleted or expired rows. Later scans jump
// over it with one seek.
//
// Thread-safety: none for Gaps; SharedGaps is safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/db/state/recent_changes.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace nokv {

struct Gap {
  std::string start;
  std::string end;
  Sequence since = 0;     // Readers with a lower bound may see rows in it.
  uint64_t since_ms = 0;  // The same for the wall clock, which may be set back.
};

// Consecutive rows that a scan has passed, in either direction, without a visible one among them.
struct DeadRun {
  // Shorter runs are passed faster than a gap is found.
  static constexpr uint32_t kRowsPerLookup = 8;

  std::string_view first;
  std::string_view last;
  uint32_t rows = 0;  // Those in gaps don't count.
  Sequence bound = 0;

  // True each time that a long run has doubled.
  bool is_worth_keeping() const { return rows >= 4 * kRowsPerLookup && (rows & (rows - 1)) == 0; }
};

// The gaps of one column family.
class Gaps {
 public:
  // Returns the gap around `run.last`, if one is known. Adds the run if it is worth keeping.
  std::optional<Gap> Pass(const DeadRun& run, Clock& clock);

  // Call for each key that is written.
  void Exclude(std::string_view key);

  uint64_t used_bytes() const { return used_bytes_; }

 private:
  const Gap* Find(std::string_view key) const;
  void Insert(Gap gap);
  void Erase(const std::string& start, const std::string& end);

  std::map<std::string, Gap, std::less<>> by_end_;  // They don't overlap.
  uint64_t used_bytes_ = 0;
};

// The gaps of one ReadState. Writers don't know of them: readers exclude the written keys.
class SharedGaps {
 public:
  // Like Gaps::Pass(), for the family of `memtable`. All writes above `run.bound` must have gone
  // through `changes`. Does nothing during another call, so no reader or forked child waits.
  std::optional<Gap> Pass(const lsm::MemTable* memtable, const DeadRun& run,
                          const RecentChanges& changes, Clock& clock);

 private:
  static constexpr uint64_t kBytesMax = 512 << 10;  // Then all gaps are forgotten.

  void CatchUp(const RecentChanges& changes);

  std::atomic<bool> is_busy_{false};  // Guards the other members.
  std::map<const lsm::MemTable*, Gaps> families_;
  Sequence excluded_ = kSequenceMax;  // Keys that were written later may still be in gaps.
  uint64_t used_bytes_ = 0;
};

}  // namespace nokv
