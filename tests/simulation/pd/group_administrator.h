// Starts the members of a simulated PD, and replaces them as the manual says.
//
// One member is replaced at a time, and only in a complete group. So the group never loses its
// majority for good.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "tests/simulation/pd/sim_group.h"

#include <cstdint>
#include <set>

namespace nokv::simulation {

class GroupAdministrator {
 public:
  explicit GroupAdministrator(SimGroup& group) : group_(group), world_(group.world()) {}

  GroupAdministrator(const GroupAdministrator&) = delete;
  GroupAdministrator& operator=(const GroupAdministrator&) = delete;

  // Starts all machines within a few seconds, and watches them from then on.
  void Begin();

  // Asks a random member to take the leadership.
  void Transfer();

  // These do nothing unless the group is complete. In the end a new member joins on the machine.
  void RemoveMember(HostId host);
  void LoseDisk(HostId host);

  // True if the group has been complete at some time.
  bool has_formed() const { return has_formed_; }

  bool is_idle() const { return has_formed_ && step_ == Step::kNone; }

 private:
  enum class Step : uint8_t {
    kNone,
    kAwaitRefusal,  // The machine runs with an empty disk, and its old member is not removed yet.
    kRemove,
    kAwaitEnd,  // The removed member must end by itself.
  };

  MemberFlags JoinFlags(HostId host);
  bool BeginReplacement(HostId host);
  void Watch();
  void HandleFailure(MemberHost& host);
  void ContinueReplacement();
  void AskForRemoval();

  SimGroup& group_;
  GroupWorld& world_;
  bool has_formed_ = false;
  std::set<uint64_t> terms_;  // Those that had a leader.

  Step step_ = Step::kNone;
  HostId replaced_host_ = 0;
  uint64_t replaced_id_ = 0;
  bool is_asking_ = false;
};

}  // namespace nokv::simulation
