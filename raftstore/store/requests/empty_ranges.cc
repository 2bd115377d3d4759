#include "raftstore/store/requests/empty_ranges.h"

#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kCopyEveryMillis = 3'000;

// A scan gets a range for each of its rows, and some more for rows that have come and gone.
constexpr size_t kRangesBeyondRows = 64;

}  // namespace

std::vector<mvcc::EmptyRange> EmptyRanges::Find(const mvcc::ScanRequest& scan,
                                                const mvcc::ReadView& view) const {
  std::vector<mvcc::EmptyRange> usable;
  const bool is_backward = scan.direction == mvcc::Direction::kBackward;
  for (const Known::Range& part :
       known_[0].Within(scan.start, scan.end, scan.rows_max + kRangesBeyondRows, is_backward)) {
    AddUsable(part, 1, view, usable);
  }
  return usable;
}

void EmptyRanges::AddUsable(const Known::Range& part, size_t age, const mvcc::ReadView& view,
                            std::vector<mvcc::EmptyRange>& usable) const {
  if (part.value.HoldsFor(view.at, view.now_ms)) {
    usable.push_back({.start = part.start, .end = part.end, .since = part.value});
    return;
  }
  if (age == known_.size()) return;
  for (const Known::Range& older : known_[age].Within(part.start, part.end, kRangesBeyondRows)) {
    AddUsable(older, age + 1, view, usable);
  }
}

void EmptyRanges::Learn(std::span<const mvcc::EmptyRange> found, Moment begun) {
  ++now_;
  for (const mvcc::EmptyRange& range : found) {
    const uint64_t since_ms = std::max(range.since.commit.millis(), range.since.expiry_ms);
    if (since_ms >= copied_ms_ + kCopyEveryMillis) {
      copied_ms_ = since_ms;
      known_[2] = std::exchange(known_[1], known_[0]);
    }
    LearnOne(range, begun);
  }
}

void EmptyRanges::LearnOne(const mvcc::EmptyRange& range, Moment begun) {
  std::vector<RangeMap<Moment>::Range> confirmed;
  std::string next = range.start;
  for (RangeMap<Moment>::Range& part : watched_.Within(range.start, range.end)) {
    if (next < part.start) watched_.Set({.start = next, .end = part.start, .value = now_});
    next = part.end;
    if (part.value > begun) continue;
    if (confirmed.empty() || confirmed.back().end != part.start) {
      confirmed.push_back(std::move(part));
    } else {
      confirmed.back().end = part.end;
      confirmed.back().value = std::max(confirmed.back().value, part.value);
    }
  }
  if (next < range.end) watched_.Set({.start = next, .end = range.end, .value = now_});
  for (RangeMap<Moment>::Range& part : confirmed) {
    known_[0].Set({.start = part.start, .end = part.end, .value = range.since});
    watched_.Set(std::move(part));
  }
}

void EmptyRanges::NotePut(std::string_view user_key) {
  if (!watched_.Contains(user_key)) return;
  const std::string end = mvcc::NextUserKey(user_key);
  watched_.Erase(user_key, end);
  for (Known& known : known_) known.Erase(user_key, end);
}

void EmptyRanges::Clear() {
  watched_ = {};
  known_ = {};
}

uint64_t EmptyRanges::size_bytes() const {
  uint64_t bytes = watched_.size_bytes();
  for (const Known& known : known_) bytes += known.size_bytes();
  return bytes;
}

}  // namespace nokv::store
