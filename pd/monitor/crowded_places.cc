#include "pd/monitor/crowded_places.h"

#include <algorithm>
#include <set>
#include <string_view>

namespace nokv::pd {

// The zones or the hosts of the stores that have replicas, or may get some.
struct CrowdedPlaces::Places {
  Places(const Cluster& cluster, std::string StoreLocation::*part)
      : are_zones(part == &StoreLocation::zone) {
    for (const auto& [id, store] : cluster.stores()) {
      const bool is_leaving = store.record.intent != StoreIntent::kServing || IsReplaced(store);
      const std::string& name = store.location.*part;
      if (name.empty() || (is_leaving && cluster.LoadOf(id).regions.empty())) continue;
      of_store.emplace(id, name);
      names.insert(name);
    }
  }

  bool MayBeCrowded() const { return names.size() > 1 && names.size() < of_store.size(); }

  bool are_zones;
  std::map<StoreId, std::string_view> of_store;
  std::set<std::string_view> names;
};

// In a joint configuration the new voters count. One voter alone is a matter of the tolerance.
void CrowdedPlaces::Count(const Region& region, const Places& places) {
  if (!places.MayBeCrowded()) return;
  const size_t fatal = std::max<size_t>(2, (CountVoters(region) + 1) / 2);
  std::map<std::string_view, size_t> voters;
  for (const Peer& peer : region.peers) {
    if (peer.role == PeerRole::kLearner || peer.role == PeerRole::kDemotingVoter) continue;
    const auto place = places.of_store.find(peer.store);
    if (place == places.of_store.end() || ++voters[place->second] != fatal) continue;
    const std::string name(place->second);
    const CrowdedPlace first{.is_zone = places.are_zones,
                             .name = name,
                             .region = region.id,
                             .places = places.names.size()};
    ++found_.try_emplace({!places.are_zones, name}, first).first->second.regions;
  }
}

void CrowdedPlaces::Observe(const Cluster& cluster) {
  const Places zones(cluster, &StoreLocation::zone);
  const Places hosts(cluster, &StoreLocation::host);
  if (zones.MayBeCrowded() || hosts.MayBeCrowded()) {
    const std::vector<const KnownRegion*> page =
        cluster.regions().Scan(next_key_, "", page_regions_ + 1);
    for (size_t i = 0; i < std::min(page.size(), page_regions_); ++i) {
      Count(page[i]->region, zones);
      Count(page[i]->region, hosts);
    }
    if (page.size() > page_regions_) {
      next_key_ = page.back()->region.start_key;
      return;
    }
  }
  next_key_.clear();
  latest_.clear();
  for (auto& [key, place] : std::exchange(found_, {})) {
    if (latest_.size() < kShownMax) latest_.push_back(std::move(place));
  }
}

}  // namespace nokv::pd
