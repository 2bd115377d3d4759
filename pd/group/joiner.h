// Finds out whether an empty directory joins a cluster or bootstraps one.
//
// A process that was told to join never bootstraps a cluster because nobody answers. Otherwise a
// member that has lost its directory could begin a second cluster at the old address.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/member_options.h"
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

  // Call this if a group calls the empty directory as one of its members.
  void NoteCalled(const v1::Parcel& parcel);

  // Call this if a group of its own cluster calls a single PD. Fails if that group has a leader,
  // because both would give out timestamps.
  void NoteOwnGroup(const v1::Parcel& parcel);

  // Call this for a directory with data. Fails if a single PD was told to join. A learner fails
  // later, in failure(), if `options.join` names a PD of another cluster. A voter doesn't: a stray
  // PD at one of these addresses must not stop it.
  absl::Status CheckTargets(uint64_t cluster_id, const v1::Roster& roster);

  // Set when the question is decided. Its cluster ID is 0 if this process bootstraps the cluster.
  std::optional<v1::JoinGroupResponse> admission();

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
  bool MayFoundLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemberOptions& options_;
  const MemberEnvironment& env_;
  const uint64_t identity_;
  const uint64_t started_nanos_;

  Mutex mutex_;
  std::map<std::string, Target> targets_ ABSL_GUARDED_BY(mutex_);  // Without the own address.
  std::optional<v1::JoinGroupResponse> admission_ ABSL_GUARDED_BY(mutex_);
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
