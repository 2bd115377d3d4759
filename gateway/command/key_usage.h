// Tells the size limit which keys commands use, so that it evicts others.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

namespace nokv::command {

// Call this after the handler, if Host::tracks_usage().
absl::Status TouchKeys(Call& call);

}  // namespace nokv::command
