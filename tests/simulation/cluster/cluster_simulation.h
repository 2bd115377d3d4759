// Runs one cluster from one seed: work with faults, recovery, then the check of the history.
//
// Thread-safety: one thread; different simulations may run on different ones.
#pragma once

#include "tests/simulation/cluster/administrator.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/nemesis.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::simulation {

struct SimulationOptions {
  uint64_t seed = 1;
  uint64_t seconds = 60;                       // How long clients work and faults happen.
  std::optional<ClusterOptions> cluster = {};  // The seed decides if this is not set.
  std::optional<Harm> harm = {};
  // Stores truncate their logs although a store that is down needs the entries. It can catch up
  // only from a copy of the region.
  bool has_small_logs = false;
  // Disks are lost, and stores are added and removed. Changes what the seed decides.
  bool has_turnover = false;
  bool has_splits = false;  // See WithSplits(). Has no effect if `harm` is set.
  bool has_sleep = false;   // Sets Harm::sleep. The same.
  Leases leases = Leases::kNone;
  // Machines on which bits flip. With more than one, a region may lose its majority for good.
  uint64_t bad_disks = 0;
};

struct SimulationResult {
  std::string violation = {};  // The first violation; empty if there was none.
  std::string setting = {};    // The seed's decisions, as text.
  uint64_t trace = 0;
  uint64_t events = 0;
  uint64_t operations = 0;
  uint64_t unknown = 0;  // Operations with an unknown outcome.
  uint64_t dropped = 0;  // Operations that certainly had no effect.
  uint64_t acts = 0;     // Injected faults.
  uint64_t terms = 0;    // Terms that had a leader.
  uint64_t replicas_compared = 0;
  uint64_t replicas_left_behind = 0;  // Replicas that lacked truncated entries.
  uint64_t copies_done = 0;           // Regions copied between stores, since their last start.
  Turnover turnover = {};
  uint64_t disks_emptied = 0;  // By the supervisor.
  uint64_t disks_returned = 0;
  uint64_t splits = 0;
  uint64_t merges = 0;
  uint64_t moves = 0;  // Of replicas, on request.
  uint64_t sleeps = 0;
  ReadPaths reads = {};
  uint64_t comparisons = 0;  // By the stores themselves.
  uint64_t timestamps = 0;
  uint64_t pd_elections = 0;
  uint64_t flips = 0;
  double healing_seconds = 0;  // From the last fault until the cluster was healthy.

  void Add(const SimulationResult& other);
};

std::string ToString(const SimulationResult& result);

// Draws sizes and limits that make every mechanism run within a minute.
ClusterOptions DrawCluster(uint64_t seed);

// Changes the options for runs in which disks are lost, and stores are added and removed: PD soon
// replaces lost stores, and recognises old copies of disks after seconds.
ClusterOptions WithTurnover(ClusterOptions options);

SimulationResult Simulate(const SimulationOptions& options);

}  // namespace nokv::simulation
