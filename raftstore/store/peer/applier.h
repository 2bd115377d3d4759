// Applies committed entries to the engine.
//
// One write to the engine contains the changes of many regions. For each region it also contains a
// mark, which is the index of the last applied entry.
//
// Invariant: the changes of an entry and its mark are in the same write. So after a crash the
// engine has either all changes of an entry or none, and the mark tells which. Every command is
// checked against the current state of its region. If the region's version has changed since the
// command was evaluated, no peer applies the command.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/db.h"
#include "lib/raft/entry.h"
#include "raftstore/command/command.h"
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/storage/engine_snapshot.h"

#include <absl/container/inlined_vector.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::store {

class Applier {
 public:
  // The store's part in splits and merges.
  struct Events {
    // Adds the child's record to the write that has the parent's record and mark.
    std::function<void(const RegionMeta& child, WriteBatch& batch)> add_child;
    // This write has succeeded, and the parent has its new range. Must not destroy peers.
    std::function<void(Peer& parent, const RegionMeta& child)> on_split;
    // Adds the removal of the right region's records to the write in which `left` absorbs it.
    // `left` is the region before that. After a shortage, the entry waits.
    std::function<absl::Status(const RegionMeta& left, WriteBatch& batch)> add_absorption;
    // These changes are about to be written. After a shortage, they are named again.
    std::function<void(std::span<const command::ChangeView> changes)> on_changes;
    // The engine has this new row of the write family. Called before the region changes.
    std::function<void(Peer& peer, std::string_view key, std::string_view record)> on_written;
  };

  Applier(DB& db, const Families& families, Shared& shared, Events events)
      : db_(db), families_(families), shared_(shared), events_(std::move(events)) {}

  // Queues committed entries of `peer`, in the order of its log. `peer` must outlive them.
  void Add(Peer& peer, std::vector<raft::Entry> entries);

  // Applies some of the queued entries in one write, notifies their peers, and adds these peers to
  // `applied`. Returns DataLoss or Unimplemented if an entry can't be decoded, because no entry may
  // be skipped. If the disk is full, or the engine refuses writes because it is too far behind,
  // applies nothing, and the next call retries.
  absl::Status Run(std::vector<Peer*>& applied);

  // An entry that asks all replicas to compare their rows.
  struct Comparison {
    Peer* peer = nullptr;
    raft::Index index = 0;
    uint64_t hash_method = 0;
  };

  // Set if the last entry that Run() applied asks for a comparison. The database then contains
  // exactly the changes up to this entry of the region's log.
  const std::optional<Comparison>& comparison() const { return comparison_; }

  struct Absorption {
    Peer* left = nullptr;
    RegionId right = 0;
  };

  // Set if the last entry that Run() applied has absorbed a region. The caller must destroy that
  // region's peer before the next Run().
  const std::optional<Absorption>& absorption() const { return absorption_; }

  // Drops the queued entries of a peer that is about to be destroyed.
  void Forget(const Peer& peer);

  // True if entries are queued and the engine did not reject the last write.
  bool has_work() const { return !waiting_.empty() && !is_held_up_; }

 private:
  struct Waiting {
    Peer* peer = nullptr;
    raft::Entry entry;
  };

  using Effects = absl::InlinedVector<bool, 16>;

  // A change of a region's peers. A change that is impossible has no effect.
  struct PeerChange {
    raft::ConfigChange change;
    RegionMeta region;  // After the change.
  };

  // What an entry does to its peer, once the write has succeeded.
  struct Outcome {
    Effects effects;
    bool has_changes = false;
    std::unique_ptr<PeerChange> peer_change;
    std::unique_ptr<Halves> split;
    std::unique_ptr<RegionMeta> after_merge_step;
  };

  bool MustEndAfter(const Outcome& outcome) const;
  absl::Status GatherSome(WriteBatch& batch, std::vector<GroupMark>& marks,
                          std::vector<Outcome>& outcomes);
  absl::Status Gather(const Waiting& waiting, WriteBatch& batch, Outcome& outcome);
  absl::Status GatherPeerChange(const Waiting& waiting, WriteBatch& batch, Outcome& outcome);
  absl::StatusOr<bool> GatherCommand(const Waiting& waiting, const command::DecodedCommand& command,
                                     WriteBatch& batch, Outcome& outcome);
  absl::StatusOr<bool> GatherMergeStep(const Peer& peer, const command::DecodedCommand& command,
                                       WriteBatch& batch, Outcome& outcome);
  void GatherChanges(const Waiting& waiting, const command::DecodedCommand& command,
                     WriteBatch& batch);
  absl::Status Finish(Peer& peer, const raft::Entry& entry, const Outcome& outcome);
  bool IsStale(const Peer& peer, const command::DecodedCommand& command) const;
  void UpdateLocks();
  absl::Status Write(const WriteBatch& batch, const std::vector<GroupMark>& marks);

  DB& db_;
  const Families families_;
  Shared& shared_;
  const Events events_;

  // A change of the lock family that is being applied.
  struct LockChange {
    std::string key;
    bool is_delete = false;
  };

  // A row of the write family that is being set. It points into its entry.
  struct NewRecord {
    Peer* peer = nullptr;
    std::string_view key;
    std::string_view record;
  };

  std::deque<Waiting> waiting_;
  std::vector<LockChange> lock_changes_;
  std::vector<NewRecord> new_records_;
  std::optional<Comparison> comparison_;  // Set by the last entry of the current write.
  std::optional<Absorption> absorption_;
  bool is_held_up_ = false;
  command::DecodedEntry decoded_;
};

}  // namespace nokv::store
