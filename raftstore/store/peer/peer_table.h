// The peers of a store, and the lists that say which of them need attention.
//
// A round handles only the peers that were *touched*: by an input, or by their timer. At its end,
// the table puts each of them on the *work lists* whose condition it meets. Periodic tasks visit
// these lists, and never all peers. A list is as old as the last round of each peer, so tasks check
// the condition again. Conditions may depend on the time, because a peer's timer touches it at
// least once in an election timeout.
//
// A hibernated peer has no such timer. It is on few lists, and an alarm brings it onto those that
// depend on the time.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/timers.h"

#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace nokv::store {

enum class WorkList : uint8_t {
  kAwake,
  kAsleep,
  kLeading,  // Awake or asleep.
  kLeadingAwake,
  kLeaderless,  // It knows no leader.
  kSilent,      // It hears no leader, so it may have been removed.
  kRemoved,     // It has applied its own removal.
  kNeedsCopy,   // It lacks truncated entries, or its rows are being replaced.
  kLeftOthers,  // It leads, and another member lacks truncated entries.
  kMemberNews,  // Peer::WatchPeers() has something to do.
  kLongLog,     // Peer::CutQuietLog() may have something to do.
  kGcLimits,    // It leads, and its GC limits are below those of PD.
  kGarbage,     // See Peer::HasGarbage().
  kComparison,  // Its replicas are due to be compared.
  kSize,        // It leads, and is due to be measured.
  kLoad,        // It has had requests recently.
  kMerging,     // It takes part in a merge.
  kBehind,      // See Peer::IsBehind().
  kCount,
};

class PeerTable {
 public:
  using All = std::map<RegionId, std::unique_ptr<Peer>>;

  explicit PeerTable(const Shared& shared) : shared_(shared) {}

  Peer& Add(std::unique_ptr<Peer> peer);

  // Destroys the peer. Must not be called while a function iterates over touched().
  void Erase(Peer& peer);

  // Returns null if the region has no peer here.
  Peer* Find(RegionId region) const;

  const All& all() const { return peers_; }

  // All stores that have a peer of these regions, with the number of such peers.
  const std::map<StoreId, size_t>& stores() const { return stores_; }

  // --- The peers of a round.

  // Wakes the peer, gives it all ticks up to the time of the round, and adds it to the round's
  // peers. Tells it if its leader's store is lost.
  void Touch(Peer& peer);

  // Like Touch(), but a hibernated peer sleeps on. For work that needs no other peer.
  void Visit(Peer& peer);

  // Visits the peers whose timers or alarms are due.
  void TouchDue();

  // Has no duplicates.
  const std::vector<Peer*>& touched() const { return touched_; }

  // Ends the round. Peers with more work stay touched. Those that used budget in this round go to
  // the end of the queue, so that no region starves the others.
  void EndRound();

  // --- Work lists.

  // Call before the peer gets a command, so that ExpireCommands() finds it.
  void Watch(Peer& peer);

  // Answers commands whose deadline has passed.
  void ExpireCommands();

  // Updates the lists after a change of a peer that was not touched.
  void Relist(Peer& peer);

  const std::set<RegionId>& IdsIn(WorkList list) const { return lists_[static_cast<size_t>(list)]; }

  // Returns up to `count_max` peers of the list. Begins after the region `after`, and continues at
  // the start of the list.
  std::vector<Peer*> In(WorkList list, RegionId after = 0, size_t count_max = SIZE_MAX) const;

  // Returns up to `count_max` hibernated leaders whose Peer::NextGarbageTs() is at most
  // `delete_ts`.
  std::vector<Peer*> SleepingWithGarbage(uint64_t delete_ts, size_t count_max) const;

 private:
  using Schedule = std::set<std::pair<uint64_t, uint64_t>>;  // Times, and the IDs of regions.

  uint64_t AlarmOf(const Peer& peer) const;
  void Reschedule(Peer& peer, uint64_t alarm_nanos, uint64_t garbage_ts);
  void SetStores(Peer& peer, const std::vector<nokv::Peer>& members);
  uint32_t ListsOf(const Peer& peer) const;
  void SetLists(Peer& peer, uint32_t lists);

  const Shared& shared_;
  All peers_;
  absl::flat_hash_map<uint64_t, Peer*> index_;  // Find() runs for each message and command.
  Timers timers_;
  Schedule alarms_;  // Of hibernated leaders, like `garbage_`.
  Schedule garbage_;
  std::map<StoreId, size_t> stores_;
  std::vector<Peer*> touched_;
  std::vector<Peer*> watched_;  // Peers that may have waiting commands, without duplicates.
  std::array<std::set<RegionId>, static_cast<size_t>(WorkList::kCount)> lists_;
};

}  // namespace nokv::store
