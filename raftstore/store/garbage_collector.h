// Deletes old versions that no snapshot can read any more, in the regions that this store leads.
//
//   PD raises the delete limit ─► search on a background thread ─► deletions in a log entry ─► next
//
// One region is searched at a time, in pages. The search continues when the deletions of the last
// page have been applied. After a page with few deletions it pauses, so that searches use only
// about a tenth of a processor. A sleeping region wakes only if there is something to delete.
//
// Thread-safety: used only by the loop. Searches run on `background`. They use the database, but no
// other state of the store.
#pragma once

#include "engine/base/executor.h"
#include "percolator/mvcc/garbage.h"
#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/storage/engine_snapshot.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace nokv::store {

class GarbageCollector {
 public:
  GarbageCollector(Executor& background, const Families& families,
                   const std::shared_ptr<Mailbox>& mailbox, Shared& shared)
      : background_(background), families_(families), mailbox_(mailbox), shared_(shared) {}

  // Continues the current search, or starts the next one. Does little if nothing is due. Returns
  // the peer that proposed deletions, or null.
  Peer* Run(PeerTable& peers);

 private:
  // The search of one region.
  struct Sweep {
    RegionId region = 0;   // 0 if no region is being searched.
    raft::Term term = 0;   // The term in which this store leads the region.
    uint64_t version = 0;  // Of the region.
    uint64_t limit_ts = 0;
    std::string next = {};
    std::optional<mvcc::Garbage> found = {};  // Deletions that were found, but not yet proposed.
    raft::Index deleted_at = 0;               // Log index of the deletions that were proposed last.
    mvcc::Timestamp next_limit = mvcc::Timestamp::Max();  // Of the pages so far.
  };

  void Begin(PeerTable& peers);
  void Search(const Peer& peer);
  void Take(absl::StatusOr<mvcc::Garbage> found, uint64_t nanos);
  bool Delete(Peer& peer);

  Executor& background_;
  const Families families_;
  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;

  Sweep sweep_;
  RegionId last_region_ = 0;
  bool is_searching_ = false;
  uint64_t rests_until_nanos_ = 0;
};

}  // namespace nokv::store
