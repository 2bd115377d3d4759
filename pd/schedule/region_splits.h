// Decides which regions are split: at pinned boundaries, because of their size, and because of
// their requests.
//
// Some loads can't be divided, such as one hot key, or keys that ascend. Usually the leader says
// so. If it doesn't, PD sees that a split has not helped, and waits twice as long before the next
// one.
//
// Thread-safety: none.
#pragma once

#include "pd/schedule/agenda.h"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace nokv::pd {

// True if the region is so large that its split must not wait for a copy.
bool IsOverdue(const KnownRegion& known, const GrowthOptions& options);

class RegionSplits {
 public:
  void Plan(Agenda& agenda);

 private:
  // A split that PD has ordered because of requests.
  struct LoadSplit {
    Region region = {};  // Before the split. The same for `requests`.
    uint64_t requests = 0;
    uint64_t at_ms = 0;
    uint64_t waited_ms = 0;  // How long PD had to wait before it.
  };

  void SplitLarge(Agenda& agenda);
  void SplitBusy(Agenda& agenda);
  const LoadSplit* FindUselessSplit(const KnownRegion& known, uint64_t now_ms) const;

  std::optional<RankedRegion> last_large_;      // The search continues with smaller regions.
  std::map<RegionId, uint64_t> busy_since_ms_;  // Regions that are too busy at present.
  std::deque<LoadSplit> load_splits_;           // The newest first.
};

}  // namespace nokv::pd
