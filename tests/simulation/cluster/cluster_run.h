// The phases that all cluster simulations share: work with faults, recovery without faults, and a
// last read of all keys. The first violation ends the run.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/cluster/administrator.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/cluster/reshaper.h"
#include "tests/simulation/cluster/supervisor.h"

#include <cstdint>

namespace nokv::simulation {

class ClusterRun {
 public:
  ClusterRun(const ClusterOptions& options, const Harm& harm)
      : cluster_(OptionsFor(options, harm)),
        administrator_(cluster_),
        nemesis_(cluster_, administrator_, harm),
        reshaper_(cluster_, harm),
        moves_replicas_(harm.emptied_disks || harm.disks || harm.stores || harm.moves ||
                        harm.merges || options.down_after.has_value()) {
    world().has_idle_phases = harm.sleep;
    if (harm.emptied_disks) supervisor_.Begin();
  }

  // Starts the servers and waits until they support transactions. In a new cluster, all stores must
  // know each other first.
  void AwaitTransactions();

  void Run(uint64_t seconds_of_work) {
    Work(seconds_of_work);
    Heal();
    Read();
  }

  // Only the first phase, for faults from which a cluster may not recover.
  void Work(uint64_t seconds);

  bool is_well() { return world().oracle.violation().empty(); }

  World& world() { return cluster_.world(); }

  Cluster& cluster() { return cluster_; }

  const Nemesis& nemesis() const { return nemesis_; }

  const Administrator& administrator() const { return administrator_; }

  const Reshaper& reshaper() const { return reshaper_; }

  const Supervisor& supervisor() const { return supervisor_; }

  double healing_seconds() const { return healing_seconds_; }

 private:
  static ClusterOptions OptionsFor(ClusterOptions options, const Harm& harm) {
    if (harm.merges) options.merge_after = absl::Seconds(1);
    if (harm.sleep) options.store.sleep_after = absl::Milliseconds(100 << (options.seed % 5));
    return options;
  }

  void Heal();
  void Read();

  Cluster cluster_;
  Administrator administrator_;
  Nemesis nemesis_;
  Reshaper reshaper_;
  Supervisor supervisor_{cluster_};
  const bool moves_replicas_;
  bool is_started_ = false;
  double healing_seconds_ = 0;
};

}  // namespace nokv::simulation
