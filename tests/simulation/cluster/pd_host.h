// A machine of PD, and the process that is killed and restarted on it. The first one founds the
// cluster, and the others join it.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "pd/group/member.h"
#include "tests/simulation/cluster/machine.h"
#include "tests/simulation/cluster/sim_member_network.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::simulation {

struct PdHostOptions {
  std::vector<Region> regions = {};  // Those of a new cluster.
  // See ClusterOptions for these three.
  std::optional<absl::Duration> gc_lag = {};
  std::optional<absl::Duration> down_after = {};
  absl::Duration merge_after = absl::InfiniteDuration();
  bool balances_replicas = false;
};

class PdHost {
 public:
  // Machines are numbered from 1.
  PdHost(World& world, uint64_t number, const PdHostOptions& options);
  ~PdHost();

  void Start();
  void Stop(Death death);

  bool is_up() const { return running_ != nullptr; }

  const std::string& address() const { return options_.address; }

  // On the first machine, this is known after the first start. 0 on the others.
  uint64_t cluster_id() const { return options_.placement.cluster_id; }

  // Null unless this PD leads.
  std::shared_ptr<pd::PlacementDriver> driver() {
    return is_up() ? running_->member->driver() : nullptr;
  }

  // The PD must be up.
  uint64_t term() { return running_->member->GetMembers()->term(); }

  // Makes the date of the machine jump.
  void JumpClock(int64_t millis);
  void PauseMachine(absl::Duration duration);
  void StallDisk(absl::Duration duration);

 private:
  // The parts of the process, in the order of their construction.
  struct Process : Machine::Process {
    explicit Process(Machine& machine);

    SimMemberNetwork network;
    std::unique_ptr<pd::Member> member = {};
  };

  void TickMember();
  void TickDriver();

  Machine machine_;
  pd::MemberOptions options_;
  std::unique_ptr<Process> running_;
};

}  // namespace nokv::simulation
