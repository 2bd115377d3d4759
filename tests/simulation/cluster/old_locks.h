// Resolves the locks below the GC limit in all regions that a store leads, as a store daemon does.
// Also settles the locks that hold back the store's watches.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "percolator/client/client.h"
#include "percolator/client/operations/lock_settler.h"
#include "raftstore/store/store.h"
#include "tests/simulation/cluster/machine.h"
#include "tests/simulation/cluster/sim_network.h"

#include <absl/time/time.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace nokv::simulation {

class OldLocks {
 public:
  // All arguments must outlive this object.
  OldLocks(World& world, HostId host, Machine::Process& process, store::Store& store)
      : world_(world),
        host_(host),
        store_(store),
        network_(world.calls, world.services, host),
        pd_(world.calls, world.services, host),
        timer_(world.queue, host),
        client_({.network = network_,
                 .pd = pd_,
                 .timer = timer_,
                 .clock = process.clock,
                 .executor = process.executor},
                {.seed = process.random.Next()}) {}

  void StartSearch() { Later(); }

  void Settle(const kv::v1::SettleLockRequest& request, store::Done done) {
    settler_.Settle(request, std::bind_front(&store::Store::Submit, &store_), std::move(done));
  }

 private:
  static constexpr absl::Duration kPause = absl::Milliseconds(500);

  void Later() {
    world_.queue.After(host_, kPause, [this] {
      store_.Inspect([this](const store::Report& report) { Run(report); });
    });
  }

  // Resolves the locks of one region per call, in the order of region IDs. So a region whose locks
  // can't be resolved does not block the others.
  void Run(const store::Report& report) {
    const auto has_more = [this](const store::PeerStatus& peer) {
      return peer.has_old_locks && peer.region.id > last_region_;
    };
    const auto peer = std::find_if(report.peers.begin(), report.peers.end(), has_more);
    if (peer == report.peers.end()) {
      last_region_ = 0;
      return Later();
    }
    last_region_ = peer->region.id;
    client_.ResolveOldLocks({.start = peer->region.start_key,
                             .end = peer->region.end_key,
                             .started_before = mvcc::Timestamp(peer->region.gc_limit_ts)},
                            [this](const absl::StatusOr<size_t>&) { Later(); });
  }

  World& world_;
  const HostId host_;
  store::Store& store_;
  SimKvNetwork network_;
  SimPdClient pd_;
  SimTimer timer_;
  client::Client client_;
  client::LockSettler settler_{client_};
  RegionId last_region_ = 0;
};

}  // namespace nokv::simulation
