#include "pd/model/pinned_boundaries.h"

namespace nokv::pd {

bool PinnedBoundaries::Keep(const std::string& key, const RegionTree& regions) {
  if (key.empty() || IsKept(key)) return false;
  kept_.insert(key);
  const KnownRegion* const known = regions.FindByKey(key);
  if (known != nullptr && known->region.start_key != key) unmet_.insert(key);
  return true;
}

bool PinnedBoundaries::Release(const std::string& key) {
  unmet_.erase(key);
  return kept_.erase(key) > 0;
}

// A boundary may become unmet again, if it was set while its regions were merging.
void PinnedBoundaries::Observe(const Region& region) {
  unmet_.erase(region.start_key);
  unmet_.erase(region.end_key);
  for (auto key = kept_.upper_bound(region.start_key); key != kept_.end() && region.Contains(*key);
       ++key) {
    unmet_.insert(*key);
  }
}

}  // namespace nokv::pd
