// The interface through which a member of PD calls another one.
//
// Thread-safety: implementations are safe.
#pragma once

#include "engine/base/status.h"
#include "proto/pd_group.pb.h"

#include <absl/time/time.h>

#include <functional>
#include <string>

namespace nokv::pd {

class MemberNetwork {
 public:
  using Done = std::function<void(absl::StatusOr<v1::MemberResponse>)>;

  virtual ~MemberNetwork() = default;

  // Calls Member::Handle() at `address`. Never blocks. `done` runs once, on any thread, but not
  // inside this call.
  //
  // The call fails at once with Unavailable if the connection is refused, if it breaks, or if it
  // was closed since the last call. Members take this as a hint that the process has died. Without
  // an answer it fails with DeadlineExceeded.
  virtual void Call(const std::string& address, v1::MemberRequest request, absl::Duration timeout,
                    Done done) = 0;

  // No `done` runs after this has returned. Later calls are dropped.
  virtual void Close() = 0;
};

}  // namespace nokv::pd
