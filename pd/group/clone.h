// Turns a copy of PD's directory into the PD of a new cluster with the same data.
//
// Thread-safety: the function opens the directory, so no PD may be using it.
#pragma once

#include "engine/base/status.h"
#include "engine/options.h"

#include <cstdint>
#include <string>

namespace nokv::pd {

struct CloneOptions {
  std::string directory = {};  // Must be PD's.
  uint64_t cluster_id = 0;     // Of the clone. Not 0.
  // Of a group, only this member's directory is accepted, because two single PDs of one cluster
  // would give out the same timestamps. 0 for the first voter.
  uint64_t member_id = 0;
  Environment environment = {};
};

// The result is a single PD, which others may join. Does nothing if the directory has the new ID,
// so the call can be repeated after a crash.
absl::Status ClonePd(const CloneOptions& options);

}  // namespace nokv::pd
