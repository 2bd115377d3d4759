// Finds the zones and hosts whose loss would take the majority of a region.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd {

// See CrowdedPlace in proto/pd.proto.
struct CrowdedPlace {
  bool is_zone = false;
  std::string name = {};
  uint64_t regions = 0;
  RegionId region{};
  uint64_t places = 0;
};

class CrowdedPlaces {
 public:
  static constexpr size_t kShownMax = 16;

  explicit CrowdedPlaces(size_t page_regions = 2'048) : page_regions_(page_regions) {}

  // Visits one page of regions. Call this about once a second.
  void Observe(const Cluster& cluster);

  // The result of the last complete pass. Zones come first.
  const std::vector<CrowdedPlace>& latest() const { return latest_; }

 private:
  struct Places;

  void Count(const Region& region, const Places& places);

  const size_t page_regions_;
  std::string next_key_;
  std::map<std::pair<bool, std::string>, CrowdedPlace> found_;  // By `!is_zone` and name.
  std::vector<CrowdedPlace> latest_;
};

}  // namespace nokv::pd
