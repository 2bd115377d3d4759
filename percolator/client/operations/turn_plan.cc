#include "percolator/client/operations/turn_plan.h"

#include <algorithm>
#include <span>
#include <utility>

namespace nokv::client {
namespace {

bool IsSingleKey(const KeyRange& range) {
  return range.end.size() == range.start.size() + 1 && range.end.back() == '\0' &&
         range.end.starts_with(range.start);
}

// Keeps the widest gaps that fit the limits: those between keys with a short common prefix.
std::vector<KeyRange> JoinClosest(std::vector<KeyRange> ranges) {
  std::vector<std::pair<size_t, size_t>> gaps;  // The common prefix, and the range after the gap.
  for (size_t i = 1; i < ranges.size(); ++i) {
    const std::string& left = ranges[i - 1].end;
    const std::string& right = ranges[i].start;
    const auto differs = std::mismatch(left.begin(), left.end(), right.begin(), right.end()).first;
    gaps.emplace_back(differs - left.begin(), i);
  }
  std::sort(gaps.begin(), gaps.end());
  gaps.resize(std::min(gaps.size(), TurnPlan::kRangesMax - 1));
  std::vector<bool> is_apart(ranges.size());
  size_t bytes = 0;
  for (const auto& [prefix, i] : gaps) {
    bytes += ranges[i - 1].end.size() + ranges[i].start.size();
    is_apart[i] = bytes <= TurnPlan::kBytesMax;
  }
  std::vector<KeyRange> joined;
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (i == 0 || is_apart[i]) joined.push_back({.start = std::move(ranges[i].start)});
    joined.back().end = std::move(ranges[i].end);
  }
  return joined;
}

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
    : writes_(JoinClosest(DisjointRanges(keys.write_keys, keys.write_ranges, owner))) {
  std::vector<KeyRange> reads = DisjointRanges(keys.read_keys, keys.read_ranges, owner);
  std::erase_if(reads, [this](const KeyRange& read) {
    const std::span<const KeyRange> written = RangesMeeting(writes_, read);
    return !written.empty() && written[0].start <= read.start && written[0].end >= read.end;
  });
  reads_ = JoinClosest(std::move(reads));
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
