// Repairs what the engine lists as damaged (engine/integrity.h), whichever read has found it.
//
//   rows of a replica ─► hand over the leadership, get the rows from another store ─┬─► discard
//   rows that nobody uses ─► delete them ───────────────────────────────────────────┘
//   applied log entries ─► truncate the log
//   the store's own records ─► end the store
//
// Invariant: damage is discarded only after newer writes hide all its keys. Until then, reads of
// these keys fail. So a damaged replica is never wrong: it can follow, vote, lead if no other one
// can, and send its intact rows to other damaged replicas.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/integrity.h"
#include "raftstore/store/repair/row_patch.h"
#include "raftstore/store/replicas/incoming_copies.h"
#include "raftstore/store/replicas/replicas.h"

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store {

class DamageRepair {
 public:
  // Older snapshots delay the discarding of damage. Ends comparisons, and copies of these regions.
  using ReleaseSnapshots = std::function<void(const std::set<RegionId>& damaged)>;

  DamageRepair(const StoreParts& parts, Replicas& replicas, IncomingCopies& incoming,
               ReleaseSnapshots release_snapshots)
      : parts_(parts),
        shared_(parts.shared),
        replicas_(replicas),
        incoming_(incoming),
        release_snapshots_(std::move(release_snapshots)) {}

  // Reads the engine's list. Call it about every 100 ms.
  void Run();

  // Call it in each round.
  void Continue();

  // Call before the changes of an entry are written.
  void NoteChanges(std::span<const command::ChangeView> changes) {
    if (patch_.has_value()) patch_->NoteChanges(changes);
  }

  // Call before a peer is destroyed.
  void Forget(const Peer& peer);

  // The regions with rows that can't be read, as of the last Run().
  const std::set<RegionId>& regions() const { return regions_; }

 private:
  // Lost rows that are not replaced yet.
  struct Piece {
    uint64_t damage = 0;
    RowPatch::Request rows = {};
    uint64_t failures = 0;
    uint64_t due_nanos = 0;
  };

  // A damaged file with lost rows.
  struct File {
    std::vector<LostKeys> keys = {};
    bool is_discarded = false;
  };

  void Take(const Damage& damage);
  void AddPieces(const Damage& damage);
  void DropPieces(uint64_t damage);
  void TruncateLog(const LostEntry& entry);
  bool IsStillLost(const Piece& piece) const;
  void BeginNext();
  RegionId NarrowToOneOwner();
  absl::Status BeginPatch(const Peer& peer);
  absl::Status DeleteUnused(RegionId owner);
  void EndPatch();
  void Postpone(RegionId region, const absl::Status& why);

  const StoreParts parts_;
  Shared& shared_;
  Replicas& replicas_;
  IncomingCopies& incoming_;
  const ReleaseSnapshots release_snapshots_;

  std::map<uint64_t, File> files_;  // By Damage::id.
  std::list<Piece> pieces_;         // At most one for each listed range and region.
  std::optional<RowPatch> patch_;   // For the first piece.
  std::set<RegionId> regions_;
};

}  // namespace nokv::store
