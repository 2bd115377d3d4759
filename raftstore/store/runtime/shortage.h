// Tells writes that the engine refuses for now from failures of the disk.
//
// Thread-safety: a pure function.
#pragma once

#include "engine/base/status.h"

namespace nokv::store {

// Whether a write to the database or the log changed nothing and may succeed later: the disk is
// full, or the engine is behind.
inline bool IsShortage(const absl::Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsUnavailable(status);
}

}  // namespace nokv::store
