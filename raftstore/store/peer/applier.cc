#include "raftstore/store/peer/applier.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/record.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/merge_steps.h"
#include "raftstore/store/storage/records.h"

#include <utility>

namespace nokv::store {

// The engine must accept every committed change. Otherwise the store would fail at each start.
static_assert(mvcc::kEncodedKeyBytesMax <= kEncodedKeyBytesMax);
static_assert(mvcc::kWriteHeadBytesMax <= kValueHeadBytesMax);

namespace {

// Returns the length of a write record without its value. The engine stores these bytes with the
// key, because conflict checks and key-only scans need only them.
uint8_t HeadBytes(const command::ChangeView& change) {
  if (change.family != mvcc::Family::kWrite) return 0;
  return static_cast<uint8_t>(mvcc::WriteHeadBytes(change.value));
}

// All replicas of a sealed region must stay the same, because each may be absorbed at another
// index.
bool IsStoppedBySeal(const RegionMeta& region, command::Kind kind) {
  if (kind == command::Kind::kWrite && Injected(Fault::kSealedAcceptsWrites)) return false;
  return region.is_sealed() && kind != command::Kind::kMerge && kind != command::Kind::kCompareRows;
}

}  // namespace

void Applier::Add(Peer& peer, std::vector<raft::Entry> entries) {
  for (raft::Entry& entry : entries) waiting_.push_back({&peer, std::move(entry)});
}

absl::Status Applier::Run(std::vector<Peer*>& applied) {
  comparison_.reset();
  absorption_.reset();
  if (waiting_.empty()) return absl::OkStatus();
  WriteBatch batch;
  std::vector<GroupMark> marks;  // For each run of consecutive entries of one region.
  std::vector<Outcome> outcomes;
  absl::Status written = GatherSome(batch, marks, outcomes);
  if (written.ok()) written = Write(batch, marks);
  is_held_up_ = IsShortage(written);
  if (is_held_up_) {
    comparison_.reset();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(written);
  UpdateLocks();
  for (const NewRecord& row : new_records_) events_.on_written(*row.peer, row.key, row.record);
  for (const Outcome& outcome : outcomes) {
    const auto [peer, entry] = std::move(waiting_.front());
    waiting_.pop_front();
    RETURN_IF_ERROR(Finish(*peer, entry, outcome));
    applied.push_back(peer);
  }
  return absl::OkStatus();
}

absl::Status Applier::GatherSome(WriteBatch& batch, std::vector<GroupMark>& marks,
                                 std::vector<Outcome>& outcomes) {
  lock_changes_.clear();
  new_records_.clear();
  for (const Waiting& waiting : waiting_) {
    RETURN_IF_ERROR(Gather(waiting, batch, outcomes.emplace_back()));
    const RegionId region = waiting.peer->region().id;
    if (marks.empty() || marks.back().group != region) marks.push_back({region, 0});
    marks.back().index = waiting.entry.index;
    if (MustEndAfter(outcomes.back()) || batch.size_bytes() >= shared_.options.apply_bytes) break;
  }
  return absl::OkStatus();
}

// Entries after a change of the region must see the changed region, and memory changes only after
// the write. A comparison needs the rows exactly as they are after its entry.
bool Applier::MustEndAfter(const Outcome& outcome) const {
  const bool is_split = outcome.split != nullptr && !Injected(Fault::kEntryJudgedTooEarly);
  return is_split || outcome.peer_change != nullptr || outcome.after_merge_step != nullptr ||
         comparison_.has_value();
}

absl::Status Applier::Finish(Peer& peer, const raft::Entry& entry, const Outcome& outcome) {
  ++shared_.statistics.applied_entries;
  shared_.statistics.applied_commands += outcome.effects.size();
  if (outcome.has_changes) {
    peer.size.NoteWritten(raft::SizeBytes(entry), shared_.split_bytes, shared_.now_nanos);
  }
  if (outcome.peer_change != nullptr) {
    RETURN_IF_ERROR(peer.raft().ApplyConfigChange(outcome.peer_change->change).status());
    peer.SetRegion(outcome.peer_change->region);
  }
  peer.raft().Applied(entry.index);
  if (outcome.split != nullptr) {
    ++shared_.statistics.splits;
    peer.Split(*outcome.split);
    events_.on_split(peer, outcome.split->child);
  }
  if (outcome.after_merge_step != nullptr) {
    if (outcome.after_merge_step->end_key != peer.region().end_key) {
      absorption_ = Absorption{.left = &peer, .right = peer.region().merge->other.id};
    }
    peer.TakeMergeStep(*outcome.after_merge_step);
  }
  peer.Applied(entry.index, entry.term, raft::SizeBytes(entry), outcome.effects);
  return absl::OkStatus();
}

absl::Status Applier::Gather(const Waiting& waiting, WriteBatch& batch, Outcome& outcome) {
  const raft::Entry& entry = waiting.entry;
  if (entry.kind == raft::EntryKind::kConfigChange) {
    return GatherPeerChange(waiting, batch, outcome);
  }
  if (const absl::Status status = command::DecodeEntry(entry.data.view(), decoded_); !status.ok()) {
    return absl::Status(
        status.code(),
        AbslView(fmt::format("region {}: entry {} of term {}: {}", waiting.peer->region().id,
                             entry.index, entry.term, StdView(status.message()))));
  }
  for (const command::DecodedCommand& command : decoded_.commands) {
    ASSIGN_OR_RETURN(const bool has_effect, GatherCommand(waiting, command, batch, outcome));
    outcome.effects.push_back(has_effect);
    if (!has_effect) ++shared_.statistics.stale_commands;
  }
  return absl::OkStatus();
}

// Returns false if the command has no effect.
absl::StatusOr<bool> Applier::GatherCommand(const Waiting& waiting,
                                            const command::DecodedCommand& command,
                                            WriteBatch& batch, Outcome& outcome) {
  Peer& peer = *waiting.peer;
  const RegionId region = peer.region().id;
  if (command.kind == command::Kind::kCompact) {
    peer.set_compact_index(std::min(command.compact_index, waiting.entry.index));
    return true;
  }
  // A command after a change of the region in the same entry was evaluated for its old state.
  if (outcome.split != nullptr || outcome.after_merge_step != nullptr) return false;
  if (IsStale(peer, command) || IsStoppedBySeal(peer.region(), command.kind)) return false;
  if (command.kind == command::Kind::kMerge) return GatherMergeStep(peer, command, batch, outcome);
  if (command.kind == command::Kind::kGcLimits) {
    const RegionMeta& raised = peer.RaiseGcLimits(command.gc_limit_ts, command.gc_delete_ts);
    batch.Set(RegionKey(region), Encode(raised, kRegionRecord2Version), families_.meta);
  } else if (command.kind == command::Kind::kCompareRows) {
    comparison_ = {.peer = &peer, .index = waiting.entry.index, .hash_method = command.hash_method};
  } else if (command.kind == command::Kind::kSplit) {
    absl::StatusOr<Halves> halves = WithSplit(peer.region(), command.split_key, command.new_region);
    if (!halves.ok()) return false;
    batch.Set(RegionKey(region), Encode(halves->parent, kSplitsVersion), families_.meta);
    events_.add_child(halves->child, batch);
    outcome.split = std::make_unique<Halves>(*std::move(halves));
  } else {
    GatherChanges(waiting, command, batch);
    outcome.has_changes = true;
  }
  return true;
}

absl::StatusOr<bool> Applier::GatherMergeStep(const Peer& peer,
                                              const command::DecodedCommand& command,
                                              WriteBatch& batch, Outcome& outcome) {
  ASSIGN_OR_RETURN(std::optional<RegionMeta> next, WithMergeCommand(peer.region(), command));
  if (!next.has_value()) return false;
  if (command.merge_step == command::MergeStep::kAbsorb) {
    RETURN_IF_ERROR(events_.add_absorption(peer.region(), batch));
  }
  batch.Set(RegionKey(next->id), Encode(*next, kMergesVersion), families_.meta);
  outcome.after_merge_step = std::make_unique<RegionMeta>(*std::move(next));
  return true;
}

void Applier::GatherChanges(const Waiting& waiting, const command::DecodedCommand& command,
                            WriteBatch& batch) {
  const raft::Entry& entry = waiting.entry;
  Peer& peer = *waiting.peer;
  events_.on_changes(decoded_.ChangesOf(command));
  for (const command::ChangeView& change : decoded_.ChangesOf(command)) {
    peer.compared.changed_at = entry.index;
    if (change.family == mvcc::Family::kLock) {
      lock_changes_.push_back({std::string(change.key), change.is_delete});
    }
    if (change.is_delete) {
      if (change.family == mvcc::Family::kWrite) ++peer.deleted_rows;
      batch.Delete(change.key, families_.Of(change.family));
      continue;
    }
    const auto offset = static_cast<uint32_t>(change.value.data() - entry.data.view().data());
    if (change.family == mvcc::Family::kWrite) {
      peer.NoteWritten(change.key, change.value);
      new_records_.push_back({&peer, change.key, change.value});
    }
    batch.SetFromEntry(change.key, change.value,
                       {peer.region().id, entry.index, offset, HeadBytes(change)},
                       families_.Of(change.family));
  }
}

absl::Status Applier::GatherPeerChange(const Waiting& waiting, WriteBatch& batch,
                                       Outcome& outcome) {
  ASSIGN_OR_RETURN(raft::ConfigChange change, raft::DecodeConfigChange(waiting.entry.data.view()));
  absl::StatusOr<RegionMeta> region = WithChange(waiting.peer->region(), change);
  if (!region.ok()) return absl::OkStatus();
  batch.Set(RegionKey(region->id), Encode(*region, kPeerChangesVersion), families_.meta);
  outcome.peer_change =
      std::make_unique<PeerChange>(PeerChange{std::move(change), *std::move(region)});
  return absl::OkStatus();
}

void Applier::Forget(const Peer& peer) {
  std::erase_if(waiting_, [&peer](const Waiting& waiting) { return waiting.peer == &peer; });
}

void Applier::UpdateLocks() {
  for (const LockChange& change : lock_changes_) {
    change.is_delete ? shared_.locks.Delete(change.key) : shared_.locks.Set(change.key);
  }
}

bool Applier::IsStale(const Peer& peer, const command::DecodedCommand& command) const {
  if (Injected(Fault::kApplyWithoutEpochCheck)) return false;
  if (command.region_version != peer.region().epoch.version) return true;
  for (const command::ChangeView& change : decoded_.ChangesOf(command)) {
    if (!peer.ContainsEncoded(change.key)) return true;
  }
  return false;
}

absl::Status Applier::Write(const WriteBatch& batch, const std::vector<GroupMark>& marks) {
  if (Injected(Fault::kMarkWithoutData)) {
    RETURN_IF_ERROR(db_.Write({}, {.durability = Durability::kPower, .marks = marks}));
    return db_.Write(batch, {.never_wait = true});
  }
  return db_.Write(batch, {.marks = marks, .never_wait = true});
}

}  // namespace nokv::store
