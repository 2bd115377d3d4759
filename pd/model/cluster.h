// The state of the cluster as reported by heartbeats: stores, regions and their leaders.
//
// Reports may arrive late, twice and out of order. The result is always the same: if two regions
// share a key, the one with the newer epoch stays. A report is applied completely or not at all.
// Each change returns the records that have changed and must be saved.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "engine/base/cluster_version.h"
#include "engine/base/status.h"
#include "pd/model/admission.h"
#include "pd/model/pinned_boundaries.h"
#include "pd/model/region_index.h"
#include "pd/model/region_report.h"
#include "pd/model/region_tree.h"
#include "pd/model/scheduling.h"
#include "pd/model/spare_voters.h"
#include "pd/model/store.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::pd {

// The report was applied.
struct Applied {
  // Regions to save. If a region no longer exists, delete its record.
  std::vector<RegionId> dirty = {};
  std::vector<std::string> kept_boundaries = {};  // Pinned from now on. Save them too.
  uint64_t gc_limit_ts = 0;                       // For the leader: RegionReport::told_gc_limit_ts.
};

inline constexpr size_t kCurrentRegionsMax = 16;

// PD knows a newer state than the report. `current` contains the newer regions, at most
// kCurrentRegionsMax.
struct Stale {
  std::vector<Region> current;
};

// The report is invalid, or it contradicts a known region with the same version.
struct Refused {
  absl::Status reason;
};

using RegionOutcome = std::variant<Applied, Stale, Refused>;

struct StoreAdmitted {
  bool is_changed = false;  // The store's record has changed and must be saved.
};

using StoreOutcome = std::variant<StoreAdmitted, StoreRefused>;

// A store that prevents the cluster version from rising.
struct VersionHolder {
  StoreId store{};
  uint32_t supports = 0;  // 0 if the store has not reported since PD started.
};

class Cluster {
 public:
  explicit Cluster(const LivenessOptions& liveness) : liveness_(liveness) {}

  // --- Reports.

  RegionOutcome Apply(RegionReport report);

  // Returns InvalidArgument for a malformed report.
  absl::StatusOr<StoreOutcome> Apply(const StoreReport& report, uint64_t now_ms);

  // --- Administration.

  // True if the intent changed. NotFound for an unknown store. FailedPrecondition for a removed
  // store. Also FailedPrecondition for the removal of a store that still hosts peers, or that is
  // neither draining nor down. A store that is known only as a host can be drained once it has had
  // time to report. From then on its ID is refused.
  absl::StatusOr<bool> SetIntent(StoreId id, StoreIntent intent, uint64_t now_ms);

  // Forgets a region. Returns false if it is not known. If its leader reports it again, it is added
  // again.
  bool RemoveRegion(RegionId id);

  // Puts a region of a plan (lost_regions.h) in the place of all that share keys with it.
  Applied Replace(const Region& region, size_t replicas_wanted);

  // Gives all regions this number of replicas. With 0 each keeps its own. Visits all regions.
  Applied SetReplicas(size_t replicas);

  // Once the region has only `voters` voters, PD doesn't restore more. 0 takes this back. The
  // region must exist, and the caller must save it afterwards.
  void AwaitRemoval(RegionId id, size_t voters);

  // Keep a border, or let merges remove it. Both return the errors of SetBorder in pd.proto.
  // KeepBoundary() also returns ResourceExhausted if too many borders wait for their splits.
  absl::Status KeepBoundary(const std::string& key);
  absl::Status ReleaseBoundary(const std::string& key);

  // Sets the store that creates the first region (joining.h). Such a cluster has at least version
  // kSplitsVersion. Its regions want three replicas, but are healthy with one on each store.
  void SetFounder(StoreId id);

  // --- Moves of replicas. A region has at most one. The caller saves them.

  // While a region moves, its learner does not count as a repair.
  void BeginMove(RegionId id, const ReplicaMove& move);
  void EndMove(RegionId id);

  // Returns null if the region does not move.
  const ReplicaMove* FindMove(RegionId id) const;

  const std::map<RegionId, ReplicaMove>& moves() const { return moves_; }

  // --- Time.

  // Call this if stores could not report for `missed_ms`, because PD was paused or its disk was
  // stalled. This time then doesn't count as silence of the stores.
  void ExcuseSilence(uint64_t missed_ms, uint64_t now_ms);

  // Notes stores that are known only as hosts of regions' peers, and forgets them when they host
  // none any more. Returns those whose records must be saved. Call it once a second.
  std::vector<StoreId> FindHosts(uint64_t now_ms);

  // Finds the stores that are down, draining or removed, and the regions that need a repair. Call
  // it once a second. It examines all regions of a store only when the store's state changes.
  void FindLeavingStores(uint64_t now_ms);

  // Brings spare_voters() up to date, given the stores whose voters don't count. Call it once a
  // second. See SpareVoters::Recount() for `limit` and the result.
  bool RecountVoters(std::set<StoreId> absent, size_t limit, uint64_t now_ms);

  // --- The cluster's version (engine/base/cluster_version.h).

  uint32_t version() const { return version_; }

  // Raises the version to the highest one that all stores support, once a region is known. Returns
  // true if it has changed.
  bool RaiseVersion(uint64_t now_ms);

  // Returns the stores that prevent the version from rising: their program doesn't support the next
  // version, or they have not reported since PD started. This includes stores that are only known
  // because a region has a peer there. It excludes draining stores that are silent, because they
  // will not come back. Empty if the version is the highest one that this program knows.
  std::vector<VersionHolder> VersionHolders(uint64_t now_ms) const;

  // --- Loading the saved state.

  void LoadVersion(uint32_t version) { version_ = version; }

  void Load(StoreRecord record, uint64_t now_ms);

  void LoadBoundary(const std::string& key) { boundaries_.Keep(key, regions_); }

  // Adds a saved region, like a report without a leader. If `replicas_wanted` is 0, PD wants as
  // many replicas as the region has voters. With a number that is too low for them, a voter was
  // being removed for good (see KnownRegion::ReplicasToSave()). Before version kSplitsVersion its
  // borders are kept, unless a split may have made them. Load the stores first.
  RegionOutcome Load(Region region, size_t replicas_wanted = 0);

  // --- Queries.

  const RegionTree& regions() const { return regions_; }

  const std::map<StoreId, Store>& stores() const { return stores_; }

  const LivenessOptions& liveness() const { return liveness_; }

  const RegionIndex& index() const { return index_; }

  const SpareVoters& spare_voters() const { return spare_voters_; }

  const PinnedBoundaries& boundaries() const { return boundaries_; }

  // 0 if the cluster began with a topology.
  StoreId founder() const { return founder_; }

  // True if an earlier PD has admitted stores that this one doesn't know: its directory was lost.
  bool has_predecessor() const { return has_predecessor_; }

  // True if PD's directory was lost, and some keys are in no known region. Otherwise a gap is part
  // of the topology, or a split has left it for a moment.
  bool MayLackRegions() const { return has_predecessor_ && regions_.FindHole().has_value(); }

  // Regions without a reported leader.
  const std::set<RegionId>& regions_without_leader() const { return index_.without_leader(); }

  // Regions with peers that are behind: their leaders report them as pending or left behind.
  const std::set<RegionId>& regions_with_peers_behind() const { return index_.with_peers_behind(); }

  // Regions whose peers are changing: some peer is a learner, or a part of a joint configuration.
  const std::set<RegionId>& regions_with_changes() const { return index_.with_changes(); }

  // Regions with fewer voters than PD wants.
  const std::set<RegionId>& regions_with_few_voters() const { return with_few_voters_; }

  size_t replicas() const { return replicas_; }

  // Regions with more voters than SetReplicas() allows.
  const std::set<RegionId>& regions_with_many_voters() const { return with_many_voters_; }

  // The empty regions that this store must create, in the place of lost ones.
  std::vector<Region> EmptyRegionsFor(StoreId store) const;

  // The result of the last FindLeavingStores().
  const std::set<StoreId>& leaving_stores() const { return leaving_; }

  // Regions with a peer on a leaving store, regions whose peers are changing for another reason
  // than a move, and regions with too few voters.
  const std::set<RegionId>& regions_in_repair() const { return in_repair_; }

  const Store* FindStore(StoreId id) const;

  const StoreLoad& LoadOf(StoreId id) const;

  StoreState StateOf(const Store& store, uint64_t now_ms) const {
    return pd::StateOf(store, liveness_, now_ms);
  }

 private:
  RegionOutcome Place(const RegionReport& report, size_t replicas_wanted);
  void PlaceRelative(const RegionReport& report, size_t replicas_wanted, Applied& applied);
  void PlaceChildren(const RegionReport& report, const RegionStats& before, Applied& applied);
  size_t InheritedReplicas(const Region& region) const;
  bool IsOfTopology(const Region& region) const;
  void KeepBoundaries(const Region& region, Applied& applied);
  void Erase(RegionId id);
  void NoteRepair(const KnownRegion& known);
  bool IsMember(const Store& store) const;
  void NoteHost(StoreId id, uint64_t now_ms);

  const LivenessOptions liveness_;
  uint32_t version_ = kClusterVersionMin;
  RegionTree regions_;
  std::map<StoreId, Store> stores_;
  RegionIndex index_;
  SpareVoters spare_voters_;
  PinnedBoundaries boundaries_;
  std::map<RegionId, ReplicaMove> moves_;
  StoreId founder_{};
  size_t replicas_ = 0;
  // A region with this many voters is complete, because the cluster has no more stores.
  size_t voters_possible_ = kPeersMax;
  bool has_predecessor_ = false;
  // `has_predecessor_` is not saved. But a PD with a predecessor saves the hosts that have not
  // reported, and these are the stores that keep its version low.
  bool has_loaded_host_ = false;
  std::vector<StoreId> unsaved_hosts_;
  std::set<RegionId> with_few_voters_;
  std::set<RegionId> with_many_voters_;
  std::set<RegionId> uncreated_;  // See AwaitsCreation().
  std::set<StoreId> leaving_;
  std::set<RegionId> in_repair_;
};

}  // namespace nokv::pd
