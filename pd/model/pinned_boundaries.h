// The pinned boundaries: keys at which a region must begin. PD splits a region that contains such a
// key, and no merge removes the boundary.
//
// Thread-safety: none.
#pragma once

#include "pd/model/region_tree.h"

#include <cstddef>
#include <set>
#include <string>

namespace nokv::pd {

// The record of a boundary has one more byte in its key. A boundary that is too long for it always
// counts as kept.
inline constexpr size_t kBoundaryBytesMax = kRegionKeyBytesMax - 1;

// Limits for the boundaries that administrators set.
inline constexpr size_t kBoundariesMax = 100'000;
inline constexpr size_t kUnmetBoundariesMax = 1'024;

class PinnedBoundaries {
 public:
  bool IsKept(const std::string& key) const {
    return key.size() > kBoundaryBytesMax || kept_.contains(key);
  }

  // Both return true if this changes the pinned boundaries. The empty key is no boundary.
  bool Keep(const std::string& key, const RegionTree& regions);
  bool Release(const std::string& key);

  // Call this for each region that is added to the tree.
  void Observe(const Region& region);

  const std::set<std::string>& kept() const { return kept_; }

  // The pinned boundaries that were inside a region when PD last knew a region for them.
  const std::set<std::string>& unmet() const { return unmet_; }

 private:
  std::set<std::string> kept_;
  std::set<std::string> unmet_;
};

}  // namespace nokv::pd
