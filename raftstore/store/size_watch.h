// Measures how much disk space the regions of the store take, for the reports to PD.
//
// The engine may read a few blocks for it, so this happens on a background thread. A region is
// measured again only after it has changed.
//
// Thread-safety: used only by the loop. A measurement on `background` uses the database, but no
// other state of the store.
#pragma once

#include "engine/base/executor.h"
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/mailbox.h"
#include "raftstore/store/storage/engine_snapshot.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::store {

class SizeWatch {
 public:
  using Peers = std::map<RegionId, std::unique_ptr<Peer>>;

  SizeWatch(Executor& background, const Families& families, const std::shared_ptr<Mailbox>& mailbox,
            Shared& shared)
      : background_(background), families_(families), mailbox_(mailbox), shared_(shared) {}

  // Begins the next measurements if some are due. Call it about once a second.
  void Run(const Peers& peers);

 private:
  struct Measurement {
    RegionId region = 0;
    raft::Index applied = 0;
    RowRange rows = {};
    std::optional<uint64_t> bytes = {};  // The result. Nothing after a failure.
  };

  // The state of a region when its size was measured last.
  struct Seen {
    raft::Index applied = 0;
    uint64_t nanos = 0;
  };

  std::vector<Measurement> FindDue(const Peers& peers);
  void Take(const std::vector<Measurement>& done);

  Executor& background_;
  const Families families_;
  const std::shared_ptr<Mailbox> mailbox_;
  Shared& shared_;

  std::map<RegionId, Seen> seen_;
  RegionId last_region_ = 0;
  bool is_measuring_ = false;
};

}  // namespace nokv::store
