#include "raftstore/store/garbage_collector.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kDeletionsMax = 8192;  // Approximate limit for one log entry.
constexpr uint64_t kFailureRestNanos = 60'000'000'000;

// After a search the collector pauses for kRestFactor times the duration of the search. It doesn't
// pause if it found more than one deletion for every kWorthwhile keys.
constexpr uint64_t kRestFactor = 9;
constexpr uint64_t kWorthwhile = 4;

}  // namespace

Peer* GarbageCollector::Run(PeerTable& peers) {
  if (is_searching_) return nullptr;
  if (sweep_.region == 0 && shared_.now_nanos >= rests_until_nanos_) Begin(peers);
  if (sweep_.region == 0) return nullptr;
  Peer* const found = peers.Find(sweep_.region);
  if (found == nullptr || !found->LeadsIn(sweep_.term) ||
      found->region().epoch.version != sweep_.version) {
    sweep_ = {};  // The next sweep of the region starts from the beginning.
    return nullptr;
  }
  Peer& peer = *found;
  if (peer.raft().applied() < sweep_.deleted_at) return nullptr;
  if (shared_.has_disk_stalled() || shared_.is_disk_at_floor()) return nullptr;
  if (sweep_.found.has_value()) {
    if (Delete(peer)) return &peer;
    peers.Relist(peer);  // The sweep may have ended, and a sleeping peer has no next round.
    return nullptr;
  }
  if (shared_.now_nanos >= rests_until_nanos_) Search(peer);
  return nullptr;
}

// Proposes the deletions that the search has found. Needs no latches, because no command changes
// these old versions.
bool GarbageCollector::Delete(Peer& peer) {
  mvcc::Garbage& garbage = *sweep_.found;
  const bool has_changes = !garbage.changes.empty();
  if (has_changes) {
    const std::optional<raft::Index> index = peer.ProposeDeletions(garbage.changes);
    if (!index.has_value()) return false;  // The next Run() tries again.
    sweep_.deleted_at = *index;
    shared_.statistics.versions_deleted += garbage.changes.size();
  }
  if (garbage.resume.has_value()) {
    sweep_.next = *std::move(garbage.resume);
    sweep_.found.reset();
  } else {
    peer.EndSweep(sweep_.limit_ts, sweep_.next_limit);
    sweep_ = {};
  }
  return has_changes;
}

// Starts with the region after the last one, so that all regions are searched in turn.
void GarbageCollector::Begin(PeerTable& peers) {
  while (!peers.IdsIn(WorkList::kGarbage).empty()) {
    Peer& peer = *peers.In(WorkList::kGarbage, last_region_, 1).front();
    last_region_ = peer.region().id;
    if (!peer.HasGarbage()) {
      peers.Relist(peer);
      continue;
    }
    sweep_ = {.region = peer.region().id,
              .term = peer.raft().term(),
              .version = peer.region().epoch.version,
              .limit_ts = peer.region().gc_delete_ts,
              .next = peer.region().start_key};
    return peer.BeginSweep();
  }
}

void GarbageCollector::Search(const Peer& peer) {
  is_searching_ = true;
  ++shared_.statistics.garbage_searches;
  const mvcc::GarbageSearch search{.start = sweep_.next,
                                   .end = peer.region().end_key,
                                   .limit = mvcc::Timestamp(sweep_.limit_ts),
                                   .changes_max = kDeletionsMax};
  background_.Submit(Priority::kLow, [this, search, mailbox = mailbox_, families = families_,
                                      &db = shared_.db, &clock = shared_.clock] {
    const uint64_t began_nanos = clock.MonotonicNanos();
    const LockIndex no_locks;  // The search reads versions only.
    auto found = std::make_shared<absl::StatusOr<mvcc::Garbage>>(
        mvcc::FindGarbage(EngineSnapshot(db, families, no_locks), search));
    const uint64_t nanos = clock.MonotonicNanos() - began_nanos;
    mailbox->Post([this, found, nanos] { Take(std::move(*found), nanos); });
  });
}

void GarbageCollector::Take(absl::StatusOr<mvcc::Garbage> found, uint64_t nanos) {
  is_searching_ = false;
  if (!found.ok()) {  // Skip the region for now. DamageRepair learns of damage from the engine.
    sweep_ = {};
    rests_until_nanos_ = shared_.now_nanos + kFailureRestNanos;
    return;
  }
  const bool is_worthwhile = found->changes.size() * kWorthwhile > found->keys;
  if (!is_worthwhile) rests_until_nanos_ = shared_.now_nanos + nanos * kRestFactor;
  sweep_.next_limit = std::min(sweep_.next_limit, found->next_limit);
  sweep_.found = *std::move(found);
}

}  // namespace nokv::store
