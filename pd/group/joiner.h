// Gets a cluster for an empty directory: it joins one, or creates one when an operator asks.
//
// A process can't tell its first start from a start without its volume. So it never creates a
// cluster by itself. README.md has the rules.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/member_options.h"
#include "pd/service/service.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace nokv::pd {

class Joiner {
 public:
  // Both must outlive the joiner, and the network must be closed before the joiner is destroyed.
  Joiner(const MemberOptions& options, const MemberEnvironment& env);

  // Call this while the directory is empty.
  void Tick();

  // Call this if `nokv init` reaches the empty directory. A refusal leaves nothing pending.
  void Init(const v1::InitRequest& request, Reply<v1::InitResponse> reply);

  // Call this for each question about the members.
  void NoteAsked(const v1::MembersRequest& request);

  // Call this if a group calls the empty directory as one of its members.
  void NoteCalled(const v1::Parcel& parcel);

  // Call this if a group of its own cluster calls a single PD. Fails if that group has a leader,
  // because both would give out timestamps.
  void NoteOwnGroup(const v1::Parcel& parcel);

  // Call this for a directory with data. Fails if a single PD was told to join. A learner fails
  // later, in failure(), if `options.join` names a PD of another cluster. A voter doesn't: a stray
  // PD at one of these addresses must not stop it.
  absl::Status CheckTargets(uint64_t cluster_id, const v1::Roster& roster);

  // Set when the question is decided. Its member ID is 0 if this process joins nobody.
  std::optional<v1::JoinGroupResponse> admission();

  std::string WaitsFor();

  // Unavailable, with what the joiner waits for.
  absl::Status Explain();

  absl::Status failure();

 private:
  struct Target {
    bool is_calling = false;
    uint64_t next_call_nanos = 0;
    bool is_empty = false;  // It has answered that it has no cluster.
    std::string problem = "no answer yet";
  };

  void OnAnswer(const std::string& address, const absl::StatusOr<v1::MemberResponse>& response);
  absl::Status AcceptInit(const v1::InitRequest& request);
  bool IsFirst() const;
  bool MayBeginLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void BeginLocked(uint64_t cluster_id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasStoreLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemberOptions& options_;
  const MemberEnvironment& env_;
  const uint64_t identity_;
  const uint64_t started_nanos_;

  Mutex mutex_;
  std::map<std::string, Target> targets_ ABSL_GUARDED_BY(mutex_);  // Without the own address.
  std::optional<v1::JoinGroupResponse> admission_ ABSL_GUARDED_BY(mutex_);
  v1::MembersRequest store_ ABSL_GUARDED_BY(mutex_);  // The last store of a cluster that has asked.
  uint64_t store_until_nanos_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
