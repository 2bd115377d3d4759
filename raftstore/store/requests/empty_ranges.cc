#include "raftstore/store/requests/empty_ranges.h"

#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kCopyEveryMillis = 3'000;

// A scan gets a range for each of its rows, and some more for rows that have come and gone.
constexpr size_t kRangesBeyondRows = 128;

}  // namespace

std::vector<mvcc::EmptyRange> EmptyRanges::Find(const mvcc::ScanRequest& scan,
                                                const mvcc::ReadView& view) const {
  Search search{.view = view,
                .is_backward = scan.direction == mvcc::Direction::kBackward,
                .parts_left = scan.rows_max + kRangesBeyondRows};
  AddUsable(scan.start, scan.end, 0, search);
  std::vector<mvcc::EmptyRange>& usable = search.usable;
  if (search.parts_left == 0 && !usable.empty()) usable.back().ends_page = true;
  if (search.is_backward) std::reverse(usable.begin(), usable.end());
  return std::move(usable);
}

void EmptyRanges::AddUsable(std::string_view start, std::string_view end, size_t age,
                            Search& search) const {
  for (Known::Range& part : known_[age].Within(start, end, search.parts_left, search.is_backward)) {
    if (search.parts_left == 0) return;
    const size_t before = search.parts_left;
    if (part.value.HoldsFor(search.view.at, search.view.now_ms)) {
      search.usable.push_back(
          {.start = std::move(part.start), .end = std::move(part.end), .since = part.value});
    } else if (age + 1 < known_.size()) {
      AddUsable(part.start, part.end, age + 1, search);
    }
    search.parts_left = std::min(search.parts_left, before - 1);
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
