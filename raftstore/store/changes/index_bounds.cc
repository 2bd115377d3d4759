#include "raftstore/store/changes/index_bounds.h"

#include "pd/timestamp.h"
#include "percolator/mvcc/watch_fault.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kBoundsSeenPerSecond = 256;
constexpr uint64_t kBoundAheadMsMax = 10'000;  // A follower asks PD for the time only now and then.

}  // namespace

// The records only save scans, so failures to read or write them are ignored.
void IndexBounds::Load() {
  const auto records = LoadNewestCommits(parts_.shared.db, parts_.families.meta);
  if (!records.ok()) return;
  for (const auto& [region, record] : *records) {
    Peer* const peer = parts_.peers.Find(region);
    if (peer == nullptr || peer->raft().applied() != record.applied) continue;
    peer->indexed = {.above_ts = record.commit_ts, .saved_at = record.applied};
  }
}

void IndexBounds::Learn(uint64_t timestamp, uint64_t asked_nanos) {
  // A reader can push a commit just above the newest timestamp.
  uint64_t bound_ts = pd::NextExact(timestamp);
  if (Injected(mvcc::WatchFault::kIndexCompleteAfterCopy)) bound_ts = 0;
  std::erase_if(parts_.shared.unindexed_nanos, [&](const auto& region_and_time) {
    if (region_and_time.second >= asked_nanos) return false;
    Peer* const peer = parts_.peers.Find(region_and_time.first);
    if (peer != nullptr && peer->indexed.above_ts == UINT64_MAX) peer->indexed.above_ts = bound_ts;
    return true;
  });
}

void IndexBounds::Absorb(Peer& left, const Peer* right) {
  const IndexedCommits other =
      right == nullptr || right->is_frozen() ? IndexedCommits() : right->indexed;
  left.indexed.above_ts = std::max(left.indexed.above_ts, other.above_ts);
  left.indexed.newest_ts = std::max(left.indexed.newest_ts, other.newest_ts);
  parts_.shared.unindexed_nanos[left.region().id] = parts_.shared.now_nanos;
}

void IndexBounds::Save() {
  // Older programs would leave the record behind when they remove its region.
  if (parts_.shared.cluster_version < kWatchVersion || parts_.shared.is_disk_full()) return;
  const PeerTable::All& all = parts_.peers.all();
  auto next = all.upper_bound(last_seen_);
  if (next == all.end()) next = all.begin();
  const uint64_t future_ts = parts_.shared.last_timestamp + pd::MakeTimestamp(kBoundAheadMsMax, 0);
  WriteBatch batch;
  for (size_t seen = 0; next != all.end() && seen < kBoundsSeenPerSecond; ++next, ++seen) {
    last_seen_ = next->first;
    IndexedCommits& indexed = next->second->indexed;
    const raft::Index applied = next->second->raft().applied();
    const bool is_at_rest = std::exchange(indexed.seen_at, applied) == applied;
    if (!is_at_rest || indexed.above_ts == UINT64_MAX || next->second->is_frozen()) continue;
    // With an invented commit as its bound, the region would need a scan for every page.
    if (indexed.newest_ts > future_ts) continue;
    if (std::exchange(indexed.saved_at, applied) == applied) continue;
    const NewestCommit record{.applied = applied,
                              .commit_ts = std::max(indexed.above_ts, indexed.newest_ts)};
    batch.Set(NewestCommitKey(last_seen_), Encode(record), parts_.families.meta);
  }
  if (!batch.empty()) parts_.shared.db.Write(batch, {.never_wait = true}).IgnoreError();
}

}  // namespace nokv::store
