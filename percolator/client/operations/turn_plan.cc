#include "percolator/client/operations/turn_plan.h"

#include "engine/base/joined_ranges.h"

#include <algorithm>
#include <span>
#include <utility>

namespace nokv::client {
namespace {

constexpr RangeLimits kTurnLimits = {.ranges_max = TurnPlan::kRangesMax,
                                     .bytes_max = TurnPlan::kBytesMax};

std::vector<KeyRange> DisjointRanges(const std::vector<std::string>& keys,
                                     std::vector<KeyRange> ranges, mvcc::KeyOwner owner) {
  const std::string last(owner == mvcc::KeyOwner::kSystem ? 8 : 1, '\xff');
  for (const std::string& key : keys) ranges.push_back({.start = key, .end = key + '\0'});
  std::sort(ranges.begin(), ranges.end(),
            [](const KeyRange& a, const KeyRange& b) { return a.start < b.start; });
  std::vector<KeyRange> disjoint;
  for (KeyRange& range : ranges) {
    if (range.end.empty() || range.end > last) range.end = last;
    if (range.start >= range.end) continue;
    if (disjoint.empty() || disjoint.back().end <= range.start) {
      disjoint.push_back(std::move(range));
    } else if (disjoint.back().end < range.end) {
      disjoint.back().end = std::move(range.end);
    }
  }
  return disjoint;
}

std::span<const KeyRange> RangesMeeting(const std::vector<KeyRange>& ranges, const KeyRange& part) {
  const auto first = std::partition_point(
      ranges.begin(), ranges.end(), [&](const KeyRange& range) { return range.end <= part.start; });
  return {first, std::partition_point(first, ranges.end(), [&](const KeyRange& range) {
            return part.end.empty() || range.start < part.end;
          })};
}

void FillWithin(const KeyRange& range, const KeyRange& part, kv::v1::KeyRange& to) {
  to.set_start_key(std::max(range.start, part.start));
  if (IsSingleKey(range)) return;
  to.set_end_key(part.end.empty() ? range.end : std::min(range.end, part.end));
}

}  // namespace

TurnPlan::TurnPlan(const TurnKeys& keys, mvcc::KeyOwner owner)
    : writes_(DisjointRanges(keys.write_keys, keys.write_ranges, owner)),
      reads_(DisjointRanges(keys.read_keys, keys.read_ranges, owner)) {
  JoinClosest(writes_, kTurnLimits);
  std::erase_if(reads_, [this](const KeyRange& read) {
    const std::span<const KeyRange> written = RangesMeeting(writes_, read);
    return !written.empty() && written[0].start <= read.start && written[0].end >= read.end;
  });
  JoinClosest(reads_, kTurnLimits);
}

std::optional<std::string> TurnPlan::FirstIn(const KeyRange& part) const {
  std::optional<std::string> first;
  for (const auto ranges : {RangesMeeting(writes_, part), RangesMeeting(reads_, part)}) {
    if (ranges.empty() || (first && *first <= ranges[0].start)) continue;
    first = std::max(ranges[0].start, part.start);
  }
  return first;
}

const std::string* TurnPlan::OldKeyIn(const KeyRange& part) const {
  for (const KeyRange& range : RangesMeeting(writes_, part)) {
    if (IsSingleKey(range)) return &range.start;
  }
  return nullptr;
}

void TurnPlan::Fill(const KeyRange& part, kv::v1::TakeTurnRequest& request) const {
  for (const KeyRange& range : RangesMeeting(writes_, part)) {
    FillWithin(range, part, *request.add_writes());
  }
  for (const KeyRange& range : RangesMeeting(reads_, part)) {
    FillWithin(range, part, *request.add_reads());
  }
}

}  // namespace nokv::client
