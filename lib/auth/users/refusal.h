// Tells a refused caller from other failures.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/status.h"

namespace nokv::users {

// True if a server or a handshake has refused the caller, so that a quick retry can't help.
inline bool IsRefusal(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
}

}  // namespace nokv::users
