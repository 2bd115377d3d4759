// Detects a copy of a member's directory that advertises the address of the original.
//
// The member calls its own address before it calls the others. If another process answers there as
// this member, the two would share one vote. Without an answer the member goes on, because some
// networks don't let a process reach itself, and repeats the call each second.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/member_options.h"
#include "proto/pd_group.pb.h"

#include <cstdint>

namespace nokv::pd {

class AddressProbe {
 public:
  // Both must outlive the probe, and the network must be closed before the probe is destroyed.
  AddressProbe(const MemberOptions& options, const MemberEnvironment& env)
      : options_(options), env_(env), process_(NewIdentity(env.random)) {}

  // For v1::MembersResponse.
  uint64_t process() const { return process_; }

  void Begin(uint64_t cluster_id, uint64_t member_id);

  // Returns true if the member may call the others.
  bool Tick();

  absl::Status failure();

 private:
  void OnAnswer(const absl::StatusOr<v1::MemberResponse>& response);

  const MemberOptions& options_;
  const MemberEnvironment& env_;
  const uint64_t process_;

  Mutex mutex_;
  uint64_t cluster_id_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t member_id_ ABSL_GUARDED_BY(mutex_) = 0;
  bool may_call_others_ ABSL_GUARDED_BY(mutex_) = true;
  uint64_t next_call_nanos_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
