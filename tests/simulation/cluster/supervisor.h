// Replaces machines in turn, as a cloud does when it upgrades nodes with local disks. It knows
// nothing of regions and never calls PD: it takes the next disk when the last new store is ready.
//
// A new store has the old address or another one. It may be emptied again. Or the old directory
// returns, because its volume was only not mounted; then the new directory vanishes.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/cluster.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace nokv::simulation {

class Supervisor {
 public:
  explicit Supervisor(Cluster& cluster) : cluster_(cluster) {}

  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  void Begin();

  // Takes no further disk.
  void End() { is_over_ = true; }

  // Returns what the supervisor still waits for, or "".
  std::string WhatIsMissing() const;

  uint64_t disks_emptied() const { return disks_emptied_; }

  uint64_t disks_returned() const { return disks_returned_; }

 private:
  void Poll();
  void Act();
  void ReplaceMachine();
  void ReturnDisk();
  void Await(uint64_t store);

  Random& random() { return cluster_.world().queue.random(); }

  Cluster& cluster_;
  std::set<uint64_t> awaited_;                   // These machines have not been ready yet.
  uint64_t last_ = 0;                            // The machine of the last new store.
  std::optional<StoreHost::Volume> old_volume_;  // It may return to that machine.
  bool is_over_ = false;
  uint64_t disks_emptied_ = 0;
  uint64_t disks_returned_ = 0;
};

}  // namespace nokv::simulation
