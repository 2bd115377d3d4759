// A whole cluster on one thread: PD, stores and clients, each on its own machine. They run the
// production code; only threads, sockets and disks are simulated.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "lib/region/region.h"
#include "raftstore/store/store.h"
#include "tests/simulation/cluster/client_host.h"
#include "tests/simulation/cluster/pd_host.h"
#include "tests/simulation/cluster/read_paths.h"
#include "tests/simulation/cluster/recorder.h"
#include "tests/simulation/cluster/store_host.h"
#include "tests/simulation/cluster/worker.h"
#include "tests/simulation/cluster/world.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::simulation {

struct ClusterOptions {
  uint64_t seed = 1;
  uint64_t stores = 3;
  uint64_t pds = 1;
  uint64_t regions = 1;  // Each region is on three stores.
  uint64_t clients = 2;
  uint64_t restricted_clients = 0;  // So many of them sign in as a user.
  uint64_t registers = 4;           // Number of keys of each kind.
  uint64_t counters = 2;
  WorkloadOptions workload = {};  // The cluster sets its keys.
  NewUser new_user = {};          // Creates the users of the clients; Worker by default.
  // If set, old versions are deleted after this time, and stores resolve old locks.
  std::optional<absl::Duration> gc_lag = {};
  // PD replaces the replicas of a store that has been silent for this long.
  std::optional<absl::Duration> down_after = {};
  absl::Duration merge_after = absl::InfiniteDuration();  // See PlacementOptions.
  bool balances_replicas = false;
  absl::Duration disk_delay_max = absl::Milliseconds(2);
  absl::Duration table_read_time = absl::Microseconds(100);  // See World.
  bool has_readers = true;                                   // See StoreHostOptions.
  std::function<void(DB&)> before_read = {};                 // See StoreHostOptions.
  Leases leases = Leases::kNone;
  nokv::Options engine = {};
  store::StoreOptions store = {};
};

class Cluster {
 public:
  explicit Cluster(ClusterOptions options);

  // Starts all processes, including the clients.
  void Start() {
    StartServers();
    StartClients();
  }

  void StartServers();
  void StartClients();

  // Kills the process and starts a new one after the pause. Does nothing if it is down already.
  void KillStore(uint64_t store, Death death, absl::Duration pause);
  void KillPd(uint64_t pd, Death death, absl::Duration pause);
  void KillClient(uint64_t client, Death death, absl::Duration pause);

  // Adds a machine with a new store.
  void AddStore();

  // Starts a new store on the machine, with an empty disk and a new ID. The old one dies.
  void RenewStore(uint64_t store);

  // Starts the store after the pause, unless it is up by then or was turned off.
  void StartStoreLater(uint64_t store, absl::Duration pause);

  // The store dies, and its machine stays off until RenewStore().
  void TurnOffStore(uint64_t store);

  bool is_turned_off(uint64_t store) const { return turned_off_.contains(store); }

  // The store transfers the leadership of its regions and is restarted, as in an upgrade.
  void RestartStore(uint64_t store);

  // The store dies in the middle of its `change`-th disk write from now on.
  void KillStoreWithinChange(uint64_t store, uint64_t change, Death death, absl::Duration pause);

  // One in `one_in` starts of a store ends in the middle of a disk write; 0: none does.
  void set_failing_starts_one_in(uint64_t one_in) { failing_starts_one_in_ = one_in; }

  // Asks every running store for a report.
  void Inspect();

  // Returns something that was not healthy yet at the last Inspect(), or "".
  std::string WhatIsMissing();

  World& world() { return world_; }

  PdHost& pd(uint64_t number = 1) { return *pds_[number - 1]; }

  uint64_t pds() const { return pds_.size(); }

  // The number of a PD that leads; 0 if none does.
  uint64_t LeadingPd();

  // Number of terms that a group of PDs has begun after its first.
  uint64_t PdElections();

  // PDs, stores and clients are numbered from 1. A store has the number of its machine, and not its
  // ID.
  StoreHost& store(uint64_t number) { return *stores_[number - 1]; }

  // The number of the store with this ID; 0: it is gone.
  uint64_t NumberOf(StoreId id) const;

  ClientHost& client(uint64_t number) { return *clients_[number - 1]; }

  uint64_t stores() const { return stores_.size(); }

  uint64_t clients() const { return clients_.size(); }

  // The regions as they were at the start.
  const std::vector<Region>& regions() const { return regions_; }

  // The region that held the key at the start.
  uint64_t RegionOf(std::string_view key) const;

  // True if all stores are up and support transactions, as of the last Inspect().
  bool has_transactions() const;

  // Number of regions that splits have created, as far as Inspect() has seen them.
  uint64_t splits() const { return children_.size(); }

  // Number of regions that Inspect() has seen, and that were gone at the last one.
  uint64_t merges() const;

  // Number of old versions deleted, as of the last Inspect().
  uint64_t versions_deleted() const;

  // Number of regions that stores had copied from others, as of the last Inspect().
  uint64_t copies_done() const;

  // Number of replicas that, at some Inspect(), lacked entries which other stores had truncated.
  uint64_t replicas_left_behind() const { return left_behind_.size(); }

  // Number of regions whose replicas were compared by the stores. Leaves out some of the stores
  // that died.
  uint64_t comparisons() const;

  // Number of times that a region fell asleep. Leaves out some of the stores that died.
  uint64_t sleeps() const;

  // Leaves out some of the stores that died.
  ReadPaths read_paths() const;

  Recorder& recorder() { return recorder_; }

  const ClusterOptions& options() const { return options_; }

  // Called when PD has refused a store. See StoreHostOptions.
  void set_on_refusal(std::function<void(uint64_t store)> on_refusal) {
    on_refusal_ = std::move(on_refusal);
  }

 private:
  void AddMachine();
  void StartStore(uint64_t store);
  void TakeReport(uint64_t store, const store::Report& report);
  void CheckRanges(uint64_t store, const store::Report& report);
  std::vector<Region> NewestRegions() const;
  std::string WhatIsMissingIn(const Region& region) const;
  StoreHost::Doom DoomOf(uint64_t store, uint64_t change, Death death, absl::Duration pause);

  World world_;
  Recorder recorder_;
  ClusterOptions options_;
  std::vector<Region> regions_;
  std::vector<std::unique_ptr<PdHost>> pds_;
  std::vector<std::unique_ptr<StoreHost>> stores_;
  std::vector<std::unique_ptr<ClientHost>> clients_;
  uint64_t failing_starts_one_in_ = 0;
  std::map<uint64_t, store::Report> reports_;  // By store, from the last Inspect().
  std::set<std::pair<StoreId, RegionId>> left_behind_;
  std::set<RegionId> children_;
  std::set<uint64_t> turned_off_;
  uint64_t last_store_id_ = 0;
  std::function<void(uint64_t store)> on_refusal_ = {};
  std::map<uint64_t, uint64_t> comparisons_;  // By store: the most since one of its starts.
  std::map<uint64_t, uint64_t> sleeps_;       // The same.
  std::map<uint64_t, ReadPaths> read_paths_;  // The same.
};

}  // namespace nokv::simulation
