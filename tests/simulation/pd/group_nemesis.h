// Injects faults into a simulated PD. The seed decides which kinds happen in a run, and how often.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/random.h"
#include "tests/simulation/pd/group_administrator.h"
#include "tests/simulation/pd/sim_group.h"

#include <absl/time/time.h>

#include <cstdint>
#include <set>
#include <string>

namespace nokv::simulation {

// README.md describes each kind.
enum class Trouble : uint8_t {
  kKills,
  kPowerCuts,
  kWithinWrites,
  kPauses,
  kPartitions,
  kRefusals,
  kMessages,
  kStalls,
  kFullDisks,
  kClocks,
  kTransfers,
  kRemovals,
  kLostDisks,
  kCopies,
  kNewLeaders,
  kPausedMachines,
  kCount,
};

struct GroupHarm {
  std::set<Trouble> kinds = {};
  absl::Duration interval_max = absl::Seconds(2);  // Between two faults.
};

GroupHarm DrawGroupHarm(Random& random);

// The names of the kinds.
std::string Describe(const GroupHarm& harm);

class GroupNemesis {
 public:
  GroupNemesis(SimGroup& group, GroupAdministrator& administrator, GroupHarm harm);

  GroupNemesis(const GroupNemesis&) = delete;
  GroupNemesis& operator=(const GroupNemesis&) = delete;

  void Begin();

  // Ends all faults, except that of the clock. A process that is down or paused returns at its
  // planned time.
  void End();

 private:
  bool Has(Trouble kind) const { return harm_.kinds.contains(kind); }

  void ActLater();
  void Act(Trouble kind);
  void Kill(Ending ending);
  void Separate(Trouble kind, HostId alone);
  void PauseMachine(MemberHost& host, absl::Duration duration);
  void FillDisk();
  void JumpClock();
  void HitCopy(HostId receiver);
  void HitNewLeader(HostId old_leader, uint64_t until_ms);

  // Often the leader, where a fault has the most effects.
  MemberHost& AnyMember();

  // Between 50 ms and 6.4 s: some are shorter than an election, others last for several elections.
  absl::Duration AnyWhile() {
    return absl::Milliseconds((50 + random().Uniform(50)) << random().Uniform(7));
  }

  Ending AnyEnding() { return random().OneIn(2) ? Ending::kKill : Ending::kPowerCut; }

  Random& random() { return world_.random(); }

  SimGroup& group_;
  GroupWorld& world_;
  GroupAdministrator& administrator_;
  const GroupHarm harm_;
  bool is_over_ = false;
  bool awaits_copy_ = false;  // A fault will hit the next copy of the records.
};

}  // namespace nokv::simulation
