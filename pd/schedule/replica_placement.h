// Decides which stores can get another replica of a region, and which of them is the best.
//
// The best store is in a zone in which the region has no replica. If there is none, the best one is
// in a new rack, and otherwise on a new host. Among equal stores, the one with the fewest peers is
// the best.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

// Replicas that are being copied to a store or from it.
struct CopyLoad {
  size_t copies = 0;
  uint64_t incoming_bytes = 0;  // Total size of the replicas that it gets.
};

using CopyLoads = std::map<StoreId, CopyLoad>;

// Whether a store can get a replica of a region, or the reason why not.
enum class StoreFit : uint8_t {
  kFits,
  kHasReplica,
  kLeaves,  // It is draining or was removed.
  kSilent,
  kDiskFull,
  kUnhealthy,
  kNoSpace,    // The region is larger than the free space.
  kHasCopies,  // It already has the maximum number of copies.
};

// Returns a phrase that describes the store, for WhyNone().
std::string_view ToString(StoreFit fit);

// A store that was silent for this long gets no replicas. Stores report once a second.
inline constexpr uint64_t kFreshMsMax = 3'000;

// Returns the free space that the store has for replicas. UINT64_MAX if it is unknown.
uint64_t SpaceOn(const Store& store);

// Tells whether a store is in another zone, rack or host than all other replicas of a region. A
// larger value is better.
struct Spread {
  bool has_new_zone = false;
  bool has_new_rack = false;
  bool has_new_host = false;

  friend auto operator<=>(const Spread&, const Spread&) = default;
};

using Locations = std::vector<const StoreLocation*>;

// Returns where the replicas of a region are, without `replaced` and without PD's own learners.
Locations LocationsWithout(const Cluster& cluster, const Region& region, PeerId replaced);

Spread SpreadOf(const StoreLocation& location, const Locations& others);

class ReplicaPlacement {
 public:
  // A store gets no replica while `copies_max` replicas are being copied to it or from it, as
  // `loads` says. All references must outlive the object.
  ReplicaPlacement(const Cluster& cluster, const CopyLoads& loads, size_t copies_max,
                   uint64_t now_ms)
      : cluster_(cluster), loads_(loads), copies_max_(copies_max), now_ms_(now_ms) {}

  StoreFit FitOf(const Store& store, const KnownRegion& known) const;

  // Returns the best store for a new replica. It will replace the peer `replaced`, or is an
  // additional one if `replaced` is kNoPeer. Returns nullopt if no store can take it.
  std::optional<StoreId> FindStore(const KnownRegion& known, PeerId replaced) const;

  // Returns the reasons why no store can take a replica: "store 1 has a replica, store 4 has a full
  // disk".
  std::string WhyNone(const KnownRegion& known) const;

 private:
  const Cluster& cluster_;
  const CopyLoads& loads_;
  const size_t copies_max_;
  const uint64_t now_ms_;
};

}  // namespace nokv::pd
