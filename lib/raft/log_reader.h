// The interface through which the core reads the durable log. The caller implements it.
//
// The core reads only entries that it handed out in a Ready and that were reported Persisted().
// Entries that a later Ready replaces may stay visible until that Ready is persisted.
//
// Only ReadEntries() may read from disk. The core calls the other functions too often for that.
//
// Thread-safety: called by the core only, within its inputs and TakeReady().
#pragma once

#include "engine/base/status.h"
#include "lib/raft/entry.h"
#include "lib/raft/message.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::raft {

class LogReader {
 public:
  virtual ~LogReader() = default;

  // Index of the first entry in the log; last_index() + 1 if the log is empty. All earlier entries
  // are already applied to the state machine.
  virtual Index first_index() const = 0;

  virtual Index last_index() const = 0;

  // Returns the term of the entry at `index`; nullopt outside [first_index() - 1, last_index()].
  virtual std::optional<Term> TermAt(Index index) const = 0;

  // Appends entries from [first, end) to `out`. The log has all entries of this range. Appends at
  // least one entry, and more while their total SizeBytes() is at most `bytes_max`. An error stops
  // the peer, except NotFound for an applied entry, which the caller must then compact.
  virtual absl::Status ReadEntries(Index first, Index end, uint64_t bytes_max,
                                   std::vector<Entry>& out) const = 0;

  // Returns a snapshot for `peer`, which needs entries that are already compacted. The index of the
  // snapshot must be at least first_index() - 1. Its configuration must contain `peer`: the peer
  // refuses other snapshots. Returns null if no snapshot is ready yet. The core then asks again
  // after the peer's next heartbeat reply.
  virtual std::shared_ptr<const Snapshot> SnapshotFor(PeerId peer) const = 0;
};

}  // namespace nokv::raft
