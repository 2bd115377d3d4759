// Compares the first regions of a store, which its topology file defines, with the regions in its
// directory and with those that PD knows.
//
// Each store creates its peer of a region according to its own copy of the file. If the copies
// differ, the peers belong to different regions. There could be two quorums, or replicas with
// different data. A region that has changed since the cluster began is never created from the file:
// if it still has a peer here, its leader sends the data.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/region/region.h"
#include "proto/pd.pb.h"

#include <cstdint>
#include <set>
#include <vector>

namespace nokv::serve {

// The regions in a store's directory.
struct OwnRegions {
  std::vector<Region> present = {};
  std::set<RegionId> moved = {};  // Regions that have left the store, or are being copied to it.
  bool is_admitted = false;       // PD has admitted the store, so its first start was complete.
};

enum class FirstStep {
  kCompare,  // The store has the region. It must equal the one in the file.
  kSkip,     // The region has changed, or has left the store.
  kAskPd,    // Create the region if PD's answer allows it.
};

// Decides what to do with a region of the topology. A store that has had regions before needs PD
// only if the file contradicts them, so it can start while PD is down.
FirstStep StepFor(const Region& region, const OwnRegions& own);

// Returns the request to PD for regions that overlap `region`.
pd::v1::ScanRegionsRequest NeighboursOf(const Region& region, uint64_t cluster_id);

// Returns true if PD knows that the region has split, has merged, or has other peers. Then this
// store must not create it.
bool HasChanged(const Region& region, const pd::v1::ScanRegionsResponse& neighbours);

// Returns OK if the region may be created here. This is so if PD knows the same region, or if it
// knows no region for these keys, as in a new cluster. If PD knows another region for some of the
// keys, returns FailedPrecondition with both regions in the message.
absl::Status CheckNew(const Region& region, const pd::v1::ScanRegionsResponse& neighbours);

// `found` is the result of Store::Bootstrap(). If a region of the store differs from that in the
// topology, returns an error with advice for the user. Returns all other results unchanged.
absl::Status ExplainChange(const absl::Status& found);

}  // namespace nokv::serve
