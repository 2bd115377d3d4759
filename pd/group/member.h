// One process of PD. It is a single PD, a member of a group, or on its way to become either.
//
// A member that leads has a `LeaderState`, whose `PlacementDriver` answers the calls. The others
// pass calls on to it. README.md describes the design.
//
// Thread-safety: safe, except that the destructor must run alone. Only Open() and the destructor
// wait for the disk.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/task_group.h"
#include "pd/group/address_probe.h"
#include "pd/group/group.h"
#include "pd/group/joiner.h"
#include "pd/group/leader_state.h"
#include "pd/group/member_options.h"
#include "pd/group/member_users.h"
#include "pd/group/retired_leader_states.h"
#include "pd/group/router.h"
#include "pd/service/heartbeat_session.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

namespace nokv::pd {

class Member {
 public:
  // Opens the directory. Returns the errors of PlacementDriver::Open(), and FailedPrecondition if
  // the directory doesn't fit `options.join` or `options.address`.
  static absl::StatusOr<std::unique_ptr<Member>> Open(const MemberOptions& options,
                                                      const MemberEnvironment& env);

  // Closes the network. Calls that still wait are never answered. Destroy all results of driver()
  // first.
  ~Member();

  // Runs the timers, and returns the time until the next call. Use one thread for it that does no
  // long work. It doesn't call PlacementDriver::Tick().
  absl::Duration Tick();

  // Makes a call of `Service` or `Membership` at the leader, here or elsewhere. For example:
  // Call(&Service::Tso, request, reply). During an election the call waits. If that takes too long,
  // or no majority runs, the answer is Unavailable with the cause.
  template <typename Part, typename Request, typename Response>
  void Call(void (Part::*method)(Request, Reply<Response>), std::type_identity_t<Request> request,
            std::type_identity_t<Reply<Response>> reply) {
    router_.Call(method, std::move(request), std::move(reply));
  }

  // For a HeartbeatSession.
  HeartbeatCalls heartbeat_calls();

  // Returns FailedPrecondition for another cluster's ID.
  absl::StatusOr<v1::MembersResponse> GetMembers(const v1::MembersRequest& request = {});

  // Handles a call of another member or of `nokv init`. `reply` never gets an error: that is in the
  // response.
  void Handle(v1::MemberRequest request, Reply<v1::MemberResponse> reply);

  // Null unless this member leads. Keep the result only for a moment. Call its Tick() each second.
  std::shared_ptr<PlacementDriver> driver();

  // OK once this process has created a cluster, or has joined one and copied its records.
  // Otherwise says what it waits for.
  absl::Status CheckJoined();

  // The users of this member's own records. The directory is empty until CheckJoined() is OK.
  const users::Directory& user_directory() const { return users_.directory(); }

  // OK if callers can be checked against the directory. Otherwise Unavailable with the cause. The
  // leader trusts each call that a member passes on, so make this check before Call(), unless the
  // caller is a node.
  absl::Status CheckKnowsUsers();

  // OK if calls can be answered, and CheckRedundancy() and CheckFitness() pass. Otherwise
  // Unavailable with the cause.
  absl::Status CheckServes();

  // Call this before the process ends, repeatedly and for a second at most, until it returns true.
  // Passes the leadership on, and never takes it again.
  bool Leave();

  // After an error, the process must end. NotFound: the member was removed from its group.
  absl::Status health();

  // Only for the scrub.
  DB& db() { return storage_->db(); }

 private:
  Member(const MemberOptions& options, const MemberEnvironment& env,
         std::unique_ptr<PdStorage> storage);

  absl::Status Start();
  Group* group();
  Leadership LeadershipLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool FollowLeader();
  bool NeedsUsersLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  meta::v1::ProcessSecurity Security() const;
  HealthFaults ProcessFaults() const;

  // These wait for the disk. One step runs at a time.
  absl::Status Step();
  absl::Status Enter(const v1::JoinGroupResponse& admission);
  absl::Status FormGroup();
  absl::Status OpenGroup();
  absl::Status LoadUsers();
  absl::StatusOr<std::shared_ptr<LeaderState>> OpenLeaderState(raft::Term number);

  v1::MembersResponse View();
  void Init(const v1::InitRequest& request, Reply<v1::InitResponse> reply);
  absl::Status CheckCluster(uint64_t cluster_id) const;
  absl::StatusOr<v1::Parcel> Receive(const v1::Parcel& parcel);
  void CopyRecords(const v1::CopyRecordsRequest& request, Reply<v1::RecordPage> reply);

  const MemberOptions options_;
  const MemberEnvironment env_;
  const std::shared_ptr<PdStorage> storage_;
  MemberUsers users_;
  RetiredLeaderStates retired_;
  Joiner joiner_;
  AddressProbe probe_;
  std::atomic<bool> is_single_{false};
  std::atomic<bool> wants_group_{false};  // Somebody wants to join this single PD.
  std::atomic<bool> is_stepping_{false};
  std::atomic<size_t> pages_{0};  // Pages of records that are being read for other members.

  Mutex mutex_;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Group> group_ ABSL_GUARDED_BY(mutex_);  // Null for a single PD. Set only once.
  std::shared_ptr<LeaderState> leader_state_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<LeaderState> kept_state_ ABSL_GUARDED_BY(mutex_);  // Only for injected faults.
  uint64_t next_mark_nanos_ ABSL_GUARDED_BY(mutex_) = 0;  // See LeaderState::RenewTimeMark().

  Router router_;
  TaskGroup tasks_;
};

}  // namespace nokv::pd
