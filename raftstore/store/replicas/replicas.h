// Creates and removes the replicas of a store, and keeps their records.
//
//   first start ─┐
//   split ───────┼─► record ─► log ─► applied index ─► peer ─► removed, or absorbed
//   copy ────────┘
//
// Invariants:
// - Peers and copies never overlap. `ranges_` has the keys of every region with a record here.
//   While a peer's rows are replaced by a copy, the region owns the keys of both.
// - The start key of a region never changes.
// - A peer that was removed is never created again, because it would have forgotten its votes.
// - A sealed region keeps its rows while its left neighbour here may still apply Absorb.
//
// Thread-safety: used only by the loop. Install(), Remove(), AdmitCopy() and TakeAbsorption()
// destroy peers, so they must not be called while a function iterates over the peers of the round.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/invitations.h"
#include "raftstore/store/replicas/ownerless_rows.h"
#include "raftstore/store/storage/records.h"
#include "raftstore/store/storage/region_ranges.h"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store {

class Replicas {
 public:
  struct Events {
    // The region is about to be removed. Returns false if a copy may still write its rows.
    std::function<bool(RegionId region)> stop_copy;
    std::function<void(RegionId region)> on_removed;
    std::function<void(Peer& peer)> on_closing;  // The peer is about to be destroyed.
  };

  Replicas(const StoreParts& parts, log_store::LogStore& logs, Events events)
      : parts_(parts),
        shared_(parts.shared),
        peers_(parts.peers),
        logs_(logs),
        events_(std::move(events)),
        ownerless_(parts.families, parts.shared) {}

  // Opens all peers, and completes what a crash has interrupted.
  absl::Status Recover();

  // See Store::Bootstrap().
  absl::Status Bootstrap(const Region& region);

  // True if the directory has a region, or has had one, or if the store's topology names regions.
  bool has_regions() const {
    return !ranges_.empty() || !removed_.empty() || shared_.options.has_topology_regions;
  }

  bool has_ownerless_rows() const { return !ownerless_.empty(); }

  // True if a region with this ID has a record here, or was removed from this store.
  bool Knows(RegionId region) const {
    return ranges_.Find(region) != nullptr || removed_.contains(region);
  }

  // The highest ID for which Knows() is true, or 0.
  RegionId HighestRegion() const;

  const RegionRanges& ranges() const { return ranges_; }

  // Returns the region that has this key here, or 0.
  RegionId OwnerOf(const std::string& key) const;

  // Creates the first regions of a cluster without a topology, all or none. Does nothing if
  // has_regions(), or if a region is invalid. After a shortage, PD sends them again.
  void CreateFirst(const std::vector<Region>& regions);

  // Creates a region without rows, in the place of a lost one. Does nothing if the store Knows()
  // it, or while another region has some of its keys here. PD sends it again.
  void CreateEmpty(const Region& region);

  // Opens the peers for whose logs there was no room. Call it about every 100 ms.
  void OpenDelayed();

  // Deletes rows without an owner, and what could not be deleted earlier. Call it every second.
  void CleanUp();

  // Returns the region as its peer knows it, or else its record. Null if it has none.
  const RegionMeta* Find(RegionId region) const;

  // True if this peer, or a later one of the region, was removed from this store.
  bool WasRemoved(RegionId region, PeerId peer) const;

  // --- Merges. See Applier::Events.

  // Unavailable while a copy may still write rows of the right region. DataLoss if the store has no
  // sealed replica of it, although it has confirmed this.
  absl::Status AddAbsorption(const RegionMeta& left, WriteBatch& batch);

  // Call when that write has succeeded. Destroys the peer of `right`.
  void TakeAbsorption(const Peer& left, RegionId right);

  // Returns some regions here that no longer exist, as `newer` proves, and that nothing awaits.
  std::vector<RegionId> MergedInto(const Region& newer) const;

  // --- Splits. See Applier::Events.

  void AddChild(const RegionMeta& child, WriteBatch& batch) const;

  // Returns the child's peer, or null if it has none yet, or gets none.
  Peer* TakeChild(const Peer& parent, const RegionMeta& child);

  // --- Copies.

  // Call with a message to a region that has no peer here.
  void NoteInvitation(StoreId from, const transport::Envelope& envelope);

  const Invitations& invitations() const { return invitations_; }

  // The copies that were begun, but not installed.
  const std::map<RegionId, RegionCopy>& copies() const { return copies_; }

  // True if the region has an incomplete copy, and no merge may take its rows as they are.
  bool AreRowsUnused(RegionId region) const;

  // Call when another store has opened a copy for this one. If the region's rows here may be
  // replaced, records the copy, freezes the peer and returns true. No earlier copy of the region
  // may still write rows.
  bool AdmitCopy(const RegionCopy& copy);

  // Writes the record of a copy, without further checks, and freezes the peer. The same write
  // removes the regions in `replaced`, whose rows the copy takes over.
  absl::Status RecordCopy(const RegionCopy& copy, const std::vector<RegionId>& replaced = {});

  // Turns a complete copy into this store's replica. May be repeated after a crash or an error.
  absl::Status Install(const RegionCopy& copy);

  // Deletes all data of a region that has a record here, and records that `peer` was removed. After
  // a shortage (runtime/shortage.h), call it again later.
  absl::Status Remove(RegionId region, PeerId peer);

 private:
  absl::Status RecoverRegion(const RegionMeta& region);
  absl::Status FindStrayLogs();
  absl::Status RemoveLeftovers();
  bool IsAwaited(const RegionMeta& right) const;
  std::optional<std::vector<RegionId>> ReplacedBy(const RegionMeta& copied) const;
  void DropAbandonedCopies(const RegionMeta& copied);
  absl::Status Drop(RegionId region, PeerId peer);
  bool MayCreate(const RegionMeta& child) const;
  absl::Status Create(const RegionMeta& region, const WriteOptions& options);
  absl::Status Open(const RegionMeta& region, WriteOptions options);
  void Close(RegionId region);
  absl::Status WriteAndOwn(RegionId region, KeySpan span, WriteBatch& batch,
                           const WriteOptions& options);
  void FailUnlessShort(const absl::Status& status) const;

  const StoreParts parts_;
  Shared& shared_;
  PeerTable& peers_;
  log_store::LogStore& logs_;
  const Events events_;

  RegionRanges ranges_;
  OwnerlessRows ownerless_;
  Invitations invitations_;
  std::map<RegionId, RegionCopy> copies_;
  std::map<RegionId, PeerId> removed_;  // See RemovedKey().

  // What a full disk or a busy engine has delayed.
  std::map<RegionId, RegionMeta> unopened_;  // Regions with a record, but without a peer yet.
  std::map<RegionId, RegionMeta> left_;      // Regions whose peer was removed before the start.
  std::set<RegionId> stray_logs_;            // Logs of removed regions.
};

}  // namespace nokv::store
