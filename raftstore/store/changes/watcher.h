// A watcher, as one store knows it: its ranges, when they changed, and its waiting call. All of
// this is a cache. A store that has forgotten a watcher gives the same answers.
//
// Thread-safety: used only by the loop, which may pass a call to a reader thread.
#pragma once

#include "raftstore/store/changes/reference.h"
#include "raftstore/store/requests/request.h"
#include "raftstore/store/resolve/resolver.h"
#include "raftstore/store/runtime/pending.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::store {

// Returns why no store can serve the request.
Refusal CheckChanges(const kv::v1::ChangesRequest& request);

std::vector<KeySpan> SpansOf(const kv::v1::ChangesRequest& request);
std::string PositionOf(const kv::v1::ChangePosition& position);
KeySpan Overlap(const KeySpan& span, const Region& region);
RowRange RowsOf(const KeySpan& span);

// Sorted, disjoint ranges of keys.
struct WatchedKeys {
  // Joins ranges that touch.
  explicit WatchedKeys(std::vector<KeySpan> parts);

  std::vector<KeySpan> spans;
  RowSet rows;
  uint64_t hash = 0;
  uint64_t memory_bytes = 0;
};

// Returns the parts of `watched` that this store covers.
std::shared_ptr<const WatchedKeys> CoveredKeys(const WatchedKeys& watched,
                                               const Resolver& resolver);

struct ChangesCall {
  const kv::v1::ChangesRequest& request() const { return pending->command.changes(); }

  // Completes the page, which ends at `cursor`, and sends it.
  void Answer(const WatchedKeys& covered, kv::v1::ChangesPage page);

  std::unique_ptr<Pending> pending;
  uint64_t number = 0;

  // The covered keys with this hash have no change between the request's position and `cursor`.
  uint64_t coverage = 0;
  std::string cursor = {};

  uint64_t unindexed_ts = 0;  // The index lacked changes up to here when the coverage was found.
  uint64_t progress_ts = 0;   // The goal after the waiting time. 0 before.
  bool has_read = false;      // A reader thread has just found no change.
};

struct Watcher {
  const WatchedKeys keys;
  Ticket ticket;
  uint64_t used_nanos = 0;
  uint64_t last_call = 0;                // Its number.
  std::optional<ChangesCall> call = {};  // Unset while a reader thread has it.

  // The changes of `keys` in the index that are above `since_ts` lie in [first_ts, last_ts].
  uint64_t since_ts = UINT64_MAX;
  uint64_t first_ts = UINT64_MAX;
  uint64_t last_ts = 0;

  // The result of CoveredKeys() at this version of the resolver, if there was memory for it.
  uint64_t coverage_version = 0;
  std::shared_ptr<const WatchedKeys> covered = {};
  Ticket covered_ticket = {};
};

}  // namespace nokv::store
