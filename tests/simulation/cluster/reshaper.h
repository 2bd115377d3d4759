// Asks PD to split regions, to merge them and to move their replicas, while clients work and faults
// happen. All regions are small, so PD merges two as soon as their boundary is released.
//
// A move is two commands: add a replica, and remove the oldest follower. Calls may be lost or late,
// and a region may split in between. So the reshaper remembers no moves. It looks at PD's routes
// again and again, and gives each region three voters. A command that is repeated for the same
// state of a region names the same store, and does no harm.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "proto/pd.pb.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/cluster/sim_network.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::simulation {

class Reshaper {
 public:
  // Does what `harm.splits`, `harm.merges` and `harm.moves` say.
  Reshaper(Cluster& cluster, const Harm& harm);

  Reshaper(const Reshaper&) = delete;
  Reshaper& operator=(const Reshaper&) = delete;

  // Asks for about eight splits, and as many merges and moves, within `time`.
  void Begin(absl::Duration time);

  // Begins nothing more, but completes the moves.
  void End() { is_over_ = true; }

  // Moves whose second command PD has accepted.
  uint64_t moves() const { return moves_; }

 private:
  void ActLater();
  void Split();
  void ReleaseBoundary();
  void LookLater();
  void TakeRoutes(const pd::v1::ScanRegionsResponse& known);
  void AddReplica(const Region& region);
  void RemoveOldestFollower(const Region& region, PeerId leader);

  EventQueue& queue() { return cluster_.world().queue; }

  Cluster& cluster_;
  const Harm harm_;
  SimPdClient pd_;
  absl::Duration pause_max_;
  std::vector<std::string> boundaries_;  // Those that PD probably keeps.
  bool is_over_ = false;
  bool wants_move_ = false;
  uint64_t moves_ = 0;
};

}  // namespace nokv::simulation
