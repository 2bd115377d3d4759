// The calls that change the members or the leader of PD. They run at the leader.
//
// Each call begins its change and answers Cancelled. The `Router` repeats it, until it finds the
// change done.
//
// Thread-safety: safe.
#pragma once

#include "pd/group/group.h"
#include "pd/service/service.h"
#include "proto/pd_group.pb.h"

#include <atomic>
#include <string>

namespace nokv::pd {

// A single PD has this ID, and keeps it when others join.
inline constexpr uint64_t kFirstMemberId = 1;

// The roster of a single PD.
v1::Roster RosterOfOne(const std::string& address);

class Membership {
 public:
  struct Parts {
    const PlacementDriver& driver;
    Group* group;                    // Null for a single PD.
    std::string address;             // Of this member.
    std::atomic<bool>& wants_group;  // Set when somebody may join a single PD.
  };

  explicit Membership(Parts parts) : parts_(std::move(parts)) {}

  void Join(v1::JoinGroupRequest request, Reply<v1::JoinGroupResponse> reply);
  void RemoveMember(v1::RemoveMemberRequest request, Reply<v1::RemoveMemberResponse> reply);
  void MoveLeader(v1::MoveLeaderRequest request, Reply<v1::MoveLeaderResponse> reply);

 private:
  absl::Status Change(uint64_t cluster_id, const Plan& plan);

  const Parts parts_;
};

}  // namespace nokv::pd
