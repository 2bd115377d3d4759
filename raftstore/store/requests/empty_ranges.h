// The ranges of a region that its leader knows to be empty (mvcc/empty_range.h), so that scans skip
// their deleted keys. The head of a queue and a set with many former members are such ranges.
//
// A scan reads an earlier state on another thread, so a put may come before its result. Therefore
// a range is learned in two steps:
// 1. A scan reports it. From then on the range is *watched*: each put takes its key out.
// 2. A scan that began later reports it again. The parts that are still watched are now *known*.
//
// Invariant: a known range is empty in the applied state, because each put takes its key out too.
//
// Thread-safety: used only by the loop.
#pragma once

#include "percolator/mvcc/reader.h"
#include "raftstore/store/requests/range_map.h"

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::store {

class EmptyRanges {
 public:
  // Counts the calls of Learn().
  using Moment = uint64_t;

  // Call when a scan gets its state of the database, and pass the result to Learn().
  Moment Now() const { return now_; }

  // Returns the ranges that the scan can skip, for ScanRequest::empty.
  std::vector<mvcc::EmptyRange> Find(const mvcc::ScanRequest& scan,
                                     const mvcc::ReadView& view) const;

  // Takes Page::empty of a scan.
  void Learn(std::span<const mvcc::EmptyRange> found, Moment begun);

  // Call before a put is applied.
  void NotePut(std::string_view user_key);

  void Clear();

  // True if NotePut() need not be called.
  bool empty() const { return watched_.empty(); }

  uint64_t size_bytes() const;

 private:
  using Known = RangeMap<mvcc::EmptySince>;

  struct Search {
    const mvcc::ReadView& view;
    bool is_backward = false;
    size_t parts_left = 0;                      // Limits the work of one call of Find().
    std::vector<mvcc::EmptyRange> usable = {};  // In the direction of the scan.
  };

  // Adds the ranges in [start, end) that are empty for the view. Tries `known_[age]` and older
  // ones.
  void AddUsable(std::string_view start, std::string_view end, size_t age, Search& search) const;
  void LearnOne(const mvcc::EmptyRange& range, Moment begun);

  Moment now_ = 0;
  RangeMap<Moment> watched_;  // Since when. Includes all known ranges.
  // The first is current, and the others are copies from a few seconds ago. A range that grows is
  // empty only since its last delete, so slightly older snapshots need its earlier extent.
  std::array<Known, 3> known_;
  uint64_t copied_ms_ = 0;  // When the last copy was made, in the time of timestamps.
};

}  // namespace nokv::store
