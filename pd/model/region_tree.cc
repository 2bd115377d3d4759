#include "pd/model/region_tree.h"

#include "engine/base/check.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace nokv::pd {

size_t CountVoters(const Region& region) {
  return static_cast<size_t>(
      std::count_if(region.peers.begin(), region.peers.end(), [](const Peer& peer) {
        return peer.role == PeerRole::kVoter || peer.role == PeerRole::kIncomingVoter;
      }));
}

const KnownRegion* RegionTree::Find(RegionId id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second->second.get();
}

KnownRegion* RegionTree::Find(RegionId id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second->second.get();
}

RegionTree::ByKey::const_iterator RegionTree::FirstEndingBehind(std::string_view key) const {
  const auto behind = by_key_.upper_bound(key);  // The first region that starts after `key`.
  if (behind == by_key_.begin()) return behind;
  const auto before = std::prev(behind);
  return before->second->region.Contains(key) ? before : behind;
}

const KnownRegion* RegionTree::FindByKey(std::string_view key) const {
  const auto found = FirstEndingBehind(key);
  if (found == by_key_.end() || !found->second->region.Contains(key)) return nullptr;
  return found->second.get();
}

const KnownRegion* RegionTree::FindBefore(std::string_view key) const {
  const auto next = by_key_.lower_bound(key);
  return next == by_key_.begin() ? nullptr : std::prev(next)->second.get();
}

std::vector<const KnownRegion*> RegionTree::Scan(std::string_view start, std::string_view end,
                                                 size_t limit) const {
  std::vector<const KnownRegion*> regions;
  for (auto it = FirstEndingBehind(start); it != by_key_.end() && regions.size() < limit; ++it) {
    if (!end.empty() && it->first >= end) break;
    regions.push_back(it->second.get());
  }
  return regions;
}

std::vector<const KnownRegion*> RegionTree::Overlaps(const Region& region) const {
  std::vector<const KnownRegion*> regions =
      Scan(region.start_key, region.end_key, std::numeric_limits<size_t>::max());
  std::erase_if(regions, [&](const KnownRegion* other) { return other->region.id == region.id; });
  return regions;
}

std::optional<RegionId> RegionTree::FindHole() const {
  if (by_key_.empty() || !by_key_.begin()->first.empty()) return RegionId{};
  if (before_holes_.empty()) return std::nullopt;
  return by_key_.at(*before_holes_.begin())->region.id;
}

void RegionTree::NoteHoleAfter(ByKey::const_iterator region) {
  const std::string_view end = region->second->region.end_key;
  const auto next = std::next(region);
  if (end.empty() || (next != by_key_.cend() && next->first == end)) {
    before_holes_.erase(region->first);
  } else {
    before_holes_.insert(region->first);
  }
}

const KnownRegion& RegionTree::Insert(KnownRegion region) {
  NOKV_DCHECK(Overlaps(region.region).empty());
  auto owned = std::make_unique<KnownRegion>(std::move(region));
  const RegionId id = owned->region.id;
  const std::string_view start = owned->region.start_key;
  const auto [place, is_new_key] = by_key_.emplace(start, std::move(owned));
  const bool is_new_id = by_id_.emplace(id, place).second;
  NOKV_CHECK(is_new_key && is_new_id);
  NoteHoleAfter(place);
  if (place != by_key_.begin()) NoteHoleAfter(std::prev(place));
  return *place->second;
}

void RegionTree::Erase(RegionId id) {
  const auto found = by_id_.find(id);
  NOKV_CHECK(found != by_id_.end());
  before_holes_.erase(found->second->first);
  const auto next = by_key_.erase(found->second);
  by_id_.erase(found);
  if (next != by_key_.begin()) NoteHoleAfter(std::prev(next));
}

}  // namespace nokv::pd
