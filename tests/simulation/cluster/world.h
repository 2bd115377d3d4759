// The state that all processes of a simulated cluster share: time, networks, services, the oracle.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "lib/region/region.h"
#include "tests/simulation/cluster/call_network.h"
#include "tests/simulation/cluster/oracle.h"
#include "tests/simulation/cluster/sim_network.h"
#include "tests/simulation/event_queue.h"
#include "tests/simulation/network.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace nokv::simulation {

struct World {
  explicit World(uint64_t seed) : queue(seed), network(queue, {}), calls(queue, network) {
    services.watch_timestamps = [this] {
      return [this, before = oracle.last_timestamp()](const pd::v1::TsoResponse& given) {
        oracle.SawTimestamps(given.first_timestamp(), given.count(), before);
      };
    };
  }

  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Draws the time until a user's next operation. With idle phases, all users wait in the last 4 s
  // of every 12.
  absl::Duration ThinkTime(absl::Duration think_max) {
    const absl::Duration think = queue.Between(absl::ZeroDuration(), think_max);
    if (!has_idle_phases) return think;
    const absl::Duration cycle = absl::Seconds(12);
    const absl::Duration left = cycle - absl::Nanoseconds(queue.now_nanos()) % cycle;
    return left <= absl::Seconds(4) ? left + think : think;
  }

  EventQueue queue;
  SimNetwork network;
  CallNetwork calls;
  Services services;
  Oracle oracle;
  bool has_idle_phases = false;
  // PD's time keeps running. So an unknown outcome is final, even if its client can't reach PD.
  bool has_steady_time = true;
  absl::Duration disk_delay_max = absl::Milliseconds(2);  // Per disk task, unless the disk stalls.

  // How long a store stands still when it reads a table block on its main thread. Reads of
  // background threads delay nobody else.
  absl::Duration table_read_time = absl::Microseconds(100);

  // Gets each command before it leaves a client. Returns how long the client must hold it back.
  std::function<absl::Duration(HostId from, const std::string& address, const kv::v1::Command&)>
      on_command = {};

  // Called when a client learns that its prewrite has committed in one phase.
  std::function<void(const kv::v1::PrewriteRequest&)> on_one_phase = {};

  // Called when a store begins or continues to copy a region from another one.
  std::function<void(StoreId receiver, StoreId sender)> on_copy = {};

  // Called when a store gets an order of PD that splits or merges a region, or changes its peers.
  std::function<void(StoreId leader)> on_order = {};

  // Called when a leader tells a peer on another store to campaign.
  std::function<void(StoreId leader, StoreId successor)> on_transfer = {};

  std::map<StoreId, std::string> addresses = {};  // Of all stores that have ever started.
};

// Host IDs: the administrator is 98, stores begin at 1, PDs at 91, clients at 101.
inline constexpr HostId kAdministratorHost = 98;

constexpr HostId PdHostId(uint64_t pd) { return 90 + pd; }

constexpr HostId StoreHostId(uint64_t store) { return store; }

constexpr HostId ClientHostId(uint64_t client) { return 100 + client; }

}  // namespace nokv::simulation
