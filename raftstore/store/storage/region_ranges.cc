#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>
#include <iterator>

namespace nokv::store {

void RegionRanges::Set(RegionId region, KeySpan span) {
  Erase(region);
  starts_.emplace(span.start, region.number);
  spans_.emplace(region, std::move(span));
}

void RegionRanges::Erase(RegionId region) {
  const auto found = spans_.find(region);
  if (found == spans_.end()) return;
  starts_.erase(std::make_pair(found->second.start, region.number));
  spans_.erase(found);
}

const KeySpan* RegionRanges::Find(RegionId region) const {
  const auto found = spans_.find(region);
  return found == spans_.end() ? nullptr : &found->second;
}

std::vector<RegionId> RegionRanges::OwnersOf(const KeySpan& span, size_t count_max) const {
  auto next = starts_.lower_bound(std::make_pair(span.start, uint64_t{0}));
  if (next != starts_.begin()) {
    const std::string& end = spans_.at(std::prev(next)->second).end;
    if (end.empty() || end > span.start) --next;
  }
  std::vector<RegionId> owners;
  for (; next != starts_.end() && owners.size() < count_max; ++next) {
    if (!span.end.empty() && next->first >= span.end) break;
    owners.emplace_back(next->second);
  }
  return owners;
}

std::vector<KeySpan> RegionRanges::GapsIn(const KeySpan& span) const {
  std::vector<KeySpan> gaps;
  std::string start = span.start;
  for (const RegionId owner : OwnersOf(span, SIZE_MAX)) {
    const KeySpan& owned = spans_.at(owner);
    if (start < owned.start) gaps.push_back({.start = start, .end = owned.start});
    if (!EndsBefore(owned.end, span.end)) return gaps;
    start = owned.end;
  }
  gaps.push_back({.start = std::move(start), .end = span.end});
  return gaps;
}

}  // namespace nokv::store
