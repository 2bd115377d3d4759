// Finds the *resolved timestamp* of keys that this store leads: all their versions up to it are
// applied here, and no store will ever add one. README.md has the argument.
//
// The resolver does nothing until it is asked. All callers share its calls to PD and to other
// stores. It writes no log entry and wakes no region, except to settle old locks.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/sleep/hibernation.h"
#include "raftstore/store/storage/region_ranges.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace nokv::store {

class LockFloors;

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
  ~Resolver();

  // Call in each round, after Hibernation::EndRound(). Returns true if Resolve() may get further
  // than before, if the covered keys have changed, and at each tick.
  bool Update();

  // Call before the peer is destroyed.
  void Forget(const Peer& peer);

  // True if another round should follow at once.
  bool has_work() const;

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
  uint64_t coverage_version_ = 1;
};

}  // namespace nokv::store
