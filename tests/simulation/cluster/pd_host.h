// The machine of PD, and the PD process that is killed and restarted on it.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "pd/server/placement_driver.h"
#include "pd/service/service.h"
#include "tests/simulation/cluster/machine.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace nokv::simulation {

class PdHost {
 public:
  // `regions` are those of a new cluster. Old versions are kept for `gc_lag`, and replicas of
  // silent stores are replaced after `down_after`; if not set, PD's defaults apply.
  // Regions merge `merge_after` a split.
  PdHost(World& world, std::vector<Region> regions, std::optional<absl::Duration> gc_lag,
         std::optional<absl::Duration> down_after, absl::Duration merge_after);
  ~PdHost();

  void Start();
  void Stop(Death death);

  bool is_up() const { return running_ != nullptr; }

  // 0 until PD has started for the first time.
  uint64_t cluster_id() const { return cluster_id_; }

  // Whether PD still has to replace replicas, as far as it knows.
  bool has_repairs() const { return is_up() && running_->pd->GetStats().regions_in_repair > 0; }

  // Makes the date of the machine jump.
  void JumpClock(int64_t millis);
  void StallDisk(absl::Duration duration);

 private:
  // The parts of the process, in the order of their construction.
  struct Process : Machine::Process {
    using Machine::Process::Process;

    std::unique_ptr<pd::PlacementDriver> pd = {};
    std::unique_ptr<pd::Service> service = {};
  };

  void Tick();

  Machine machine_;
  const std::vector<Region> regions_;
  const std::optional<absl::Duration> gc_lag_;
  const std::optional<absl::Duration> down_after_;
  const absl::Duration merge_after_;
  uint64_t cluster_id_ = 0;
  std::unique_ptr<Process> running_;
};

}  // namespace nokv::simulation
