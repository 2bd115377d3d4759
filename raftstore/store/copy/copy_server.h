// Sends copies of regions to stores that can't catch up from the log, that get a new replica, or
// whose replica differs from the others.
//
// A copy is the state of a region at one index of its log. The receiver requests it in small parts,
// which are read in the background. Even on a slow disk each part takes little time, so several
// receivers can be served in turn. The region keeps its log entries after that index, so that the
// receiver can continue from there.
//
// Thread-safety: used only by the loop. Reads run on `background`, and use only the database.
#pragma once

#include "engine/base/executor.h"
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/dependencies.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/rows.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>

namespace nokv::store {

class CopyServer {
 public:
  CopyServer(Executor& background, const Families& families, Shared& shared)
      : background_(background), families_(families), shared_(shared) {}

  // Answers a request of the service RegionCopies in proto/raft.proto. `peer` is this store's peer
  // of the region, or null.
  void Serve(Peer* peer, const raft::v1::CopyRequest& request, CopyReply done);

  // Closes copies whose receivers are silent. Call it about once a second.
  void CloseUnused();

  // Closes all copies of the region, because its rows on this store are wrong. The receivers start
  // again, and replace the rows that they already have.
  void CloseAll(RegionId region);

  // Returns the index of the region's oldest open copy, or `otherwise` if there is none.
  raft::Index OldestOf(RegionId region, raft::Index otherwise) const;

  uint64_t sent_bytes() const { return *sent_bytes_; }

 private:
  struct Copy {
    RegionId region = 0;
    StoreId receiver = 0;
    raft::Index index = 0;
    RowRange bounds = {};  // The region's bounds. The family is that of the current request.
    std::unique_ptr<Snapshot> state = {};
    uint64_t used_nanos = 0;
    std::atomic<bool> is_being_read = false;
  };

  raft::v1::CopyResponse Open(Peer* peer, const raft::v1::CopyRequest& request);

  // Returns the copy that a request continues, or null.
  std::shared_ptr<Copy> Find(Peer* peer, const raft::v1::CopyRequest& request, uint64_t copy_id);

  // Answers a request for hashes or rows, in the background.
  void Answer(const std::shared_ptr<Copy>& copy, const raft::v1::CopyRequest& request,
              CopyReply done);

  Executor& background_;
  const Families families_;
  Shared& shared_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, std::shared_ptr<Copy>> copies_;

  // Shared with reads that may end after this object is destroyed.
  const std::shared_ptr<std::atomic<uint64_t>> sent_bytes_ =
      std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace nokv::store
