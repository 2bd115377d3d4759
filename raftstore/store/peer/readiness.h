// Decides whether a store is ready. A supervisor that has waited for this may stop the next store,
// or take its disk away.
//
// Thread-safety: pure functions.
#pragma once

#include "raftstore/store/peer/report.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::store {

struct UnreadyReason {
  std::string text = {};  // Identifies the reason, so it has no numbers that change.
  uint64_t age_ms = 0;    // 0 if it is not known.
};

// Returns a line for /readyz and the log, with the next step.
std::string FaultText(const HealthFault& fault);

// Returns why a store that PD has admitted is not ready, except for Report::why_not_ready.
std::vector<UnreadyReason> UnreadyReasons(const Report& report);

bool IsReady(const Report& report);

}  // namespace nokv::store
