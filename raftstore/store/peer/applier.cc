#include "raftstore/store/peer/applier.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/record.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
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

}  // namespace

void Applier::Add(Peer& peer, std::vector<raft::Entry> entries) {
  for (raft::Entry& entry : entries) waiting_.push_back({&peer, std::move(entry)});
}

absl::Status Applier::Run(std::vector<Peer*>& applied) {
  comparison_.reset();
  if (waiting_.empty()) return absl::OkStatus();
  WriteBatch batch;
  std::vector<GroupMark> marks;  // For each run of consecutive entries of one region.
  std::vector<Effects> effects;
  lock_changes_.clear();
  peer_change_.reset();
  for (const Waiting& waiting : waiting_) {
    // Entries after a change of the region must see the changed region, so end this write. A
    // comparison also ends it, because it needs the rows exactly as they are after its entry.
    const bool must_end = peer_change_.has_value() || comparison_.has_value();
    if (must_end || batch.size_bytes() >= shared_.options.apply_bytes) break;
    RETURN_IF_ERROR(Gather(waiting, batch, effects.emplace_back()));
    const RegionId region = waiting.peer->region().id;
    if (marks.empty() || marks.back().group != region) marks.push_back({region, 0});
    marks.back().index = waiting.entry.index;
  }
  const absl::Status written = Write(batch, marks);
  is_held_up_ = IsShortage(written);
  if (is_held_up_) {
    comparison_.reset();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(written);
  UpdateLocks();
  for (const Effects& effect : effects) {
    const auto [peer, entry] = std::move(waiting_.front());
    waiting_.pop_front();
    ++shared_.statistics.applied_entries;
    shared_.statistics.applied_commands += effect.size();
    if (peer_change_.has_value() && &effect == &effects.back()) {
      RETURN_IF_ERROR(peer->raft().ApplyConfigChange(peer_change_->change).status());
      peer->SetRegion(peer_change_->region);
    }
    peer->raft().Applied(entry.index);
    peer->Applied(entry.index, entry.term, raft::SizeBytes(entry), effect);
    applied.push_back(peer);
  }
  return absl::OkStatus();
}

absl::Status Applier::Gather(const Waiting& waiting, WriteBatch& batch, Effects& effects) {
  const raft::Entry& entry = waiting.entry;
  const RegionId region = waiting.peer->region().id;
  if (entry.kind == raft::EntryKind::kConfigChange) return GatherPeerChange(waiting, batch);
  if (const absl::Status status = command::DecodeEntry(entry.data.view(), decoded_); !status.ok()) {
    return absl::Status(status.code(),
                        AbslView(fmt::format("region {}: entry {} of term {}: {}", region,
                                             entry.index, entry.term, StdView(status.message()))));
  }
  for (const command::Command& command : decoded_.commands) {
    if (command.kind == command::Kind::kCompact) {
      waiting.peer->set_compact_index(std::min(command.compact_index, entry.index));
      effects.push_back(true);
      continue;
    }
    const bool is_stale = IsStale(*waiting.peer, command);
    if (command.kind == command::Kind::kGcLimits && !is_stale) {
      const RegionMeta& raised =
          waiting.peer->RaiseGcLimits(command.gc_limit_ts, command.gc_delete_ts);
      batch.Set(RegionKey(region), Encode(raised, kRegionRecord2Version), families_.meta);
    }
    if (command.kind == command::Kind::kCompareRows && !is_stale) {
      comparison_ = {
          .peer = waiting.peer, .index = entry.index, .hash_method = command.hash_method};
    }
    effects.push_back(!is_stale);
    if (is_stale) {
      ++shared_.statistics.stale_commands;
      continue;
    }
    for (const command::ChangeView& change : decoded_.ChangesOf(command)) {
      if (change.family == mvcc::Family::kLock) {
        lock_changes_.push_back({std::string(change.key), change.is_delete});
      }
      if (change.is_delete) {
        batch.Delete(change.key, families_.Of(change.family));
      } else {
        const auto offset = static_cast<uint32_t>(change.value.data() - entry.data.view().data());
        if (change.family == mvcc::Family::kWrite) {
          waiting.peer->NoteWritten(change.key, change.value);
        }
        batch.SetFromEntry(change.key, change.value,
                           {region, entry.index, offset, HeadBytes(change)},
                           families_.Of(change.family));
      }
    }
    if (command.changes_end > command.changes_begin) {
      waiting.peer->compared.changed_at = entry.index;
    }
  }
  return absl::OkStatus();
}

absl::Status Applier::GatherPeerChange(const Waiting& waiting, WriteBatch& batch) {
  ASSIGN_OR_RETURN(raft::ConfigChange change, raft::DecodeConfigChange(waiting.entry.data.view()));
  absl::StatusOr<RegionMeta> region = WithChange(waiting.peer->region(), change);
  if (!region.ok()) return absl::OkStatus();
  batch.Set(RegionKey(region->id), Encode(*region, kPeerChangesVersion), families_.meta);
  peer_change_ = PeerChange{std::move(change), *std::move(region)};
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

bool Applier::IsStale(const Peer& peer, const command::Command& command) const {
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
