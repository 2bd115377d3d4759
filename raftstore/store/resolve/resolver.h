// Finds the *resolved timestamp* of keys that this store leads: all their versions up to it are
// applied here, and no store will ever add one. README.md has the argument.
//
// The resolver does nothing until it is asked. All callers share its calls to PD and to other
// stores. It writes no log entry and wakes no region, except to settle old locks.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/resolve/lock_floors.h"
#include "raftstore/store/resolve/slow_transactions.h"
#include "raftstore/store/sleep/hibernation.h"
#include "raftstore/store/storage/region_ranges.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

namespace nokv::store {

struct Resolution {
  // Holds for all covered keys of the span. It may be above the wanted timestamp, or below an
  // earlier result, even 0. Without covered keys it is the store's newest timestamp.
  uint64_t ts = 0;

  // If `ts` is below the wanted timestamp: the region that holds it back, or 0 for PD.
  RegionId region = 0;
  // If a lock is the reason: its transaction, and its key, which lies in the span. Otherwise the
  // region waits for a majority of its replicas.
  uint64_t lock_start_ts = 0;
  std::string lock_key = {};
};

class Resolver {
 public:
  // Asks PD for a timestamp. Calls `done` in a later round, also after a failure.
  using AskPd = std::function<void(std::function<void()> done)>;

  Resolver(const StoreParts& parts, Hibernation& hibernation, AskPd ask_pd);

  // Call in each round, after Hibernation::EndRound(). Returns true if Resolve() may get further
  // than before, if the covered keys have changed, and at each tick.
  bool Update();

  // Call before the peer is destroyed.
  void Forget(const Peer& peer);

  // True if another round should follow at once.
  bool has_work() const { return floors_.has_work(); }

  // --- Only between Update() and the end of its round.

  // Returns how far the span is resolved now, and takes the next step towards `wanted_ts`, which
  // may be any number. Repeat the call whenever Update() returns true, until that is reached.
  // Hibernated regions cost nothing.
  Resolution Resolve(const KeySpan& span, uint64_t wanted_ts);

  // Visits the *covered* regions that overlap the span, in key order: those that this store leads
  // and serves. Hibernated ones count, sealed and quarantined ones don't.
  void ForEachCovered(const KeySpan& span, absl::FunctionRef<void(Peer&)> visit) const;

  // Changes with the covered regions and their ranges, but not when they hibernate or wake.
  uint64_t coverage_version() const { return coverage_version_; }

 private:
  // Hibernated leaders form a *group* if they have their followers on the same stores, and need
  // equally many of them.
  using Groups = std::map<std::pair<SleepSignals, size_t>, std::set<RegionId>>;

  struct Leader {
    Peer& peer;
    raft::Term term = 0;
    uint64_t version = 0;
    std::optional<Groups::iterator> group = {};
    std::optional<uint64_t> writes_ts = {};  // Below its writes in progress, until its next round.
    LockFloors::Sweep sweep = {};
  };

  using ByStart = std::map<std::string, Leader*>;  // The start of a peer's range never changes.

  static void Walk(const ByStart& leaders, const KeySpan& span,
                   absl::FunctionRef<bool(Leader&)> visit);

  void Refresh(Peer& peer);
  uint64_t TargetFor(uint64_t wanted_ts);
  LockFloors::Limit ResolveAwake(Leader& leader, const KeySpan& span, uint64_t target_ts);
  uint64_t ResolveAsleep(const SleepSignals& followers, size_t needed, uint64_t target_ts);
  void JoinGroup(Leader& leader);
  void LeaveGroup(Leader& leader);

  Shared& shared_;
  PeerTable& peers_;
  Hibernation& hibernation_;
  const AskPd ask_pd_;
  SlowTransactions slow_;
  LockFloors floors_;

  std::unordered_map<uint64_t, Leader> leaders_;  // By the ID of their region.
  ByStart covered_;
  ByStart single_;  // The leaders without a group.
  Groups groups_;
  uint64_t coverage_version_ = 1;

  bool is_asking_pd_ = false;
  uint64_t answered_ts_ = 0;
  uint64_t unreachable_ts_ = UINT64_MAX;  // PD has failed to reach it during this tick.

  bool has_news_ = false;
  uint64_t tick_ = 0;  // As of the last Update(), like `last_timestamp_`.
  uint64_t last_timestamp_ = 0;
};

}  // namespace nokv::store
