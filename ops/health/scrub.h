// Judges what the scrubs of processes have found.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/scrub_status.h"
#include "ops/health/indicator.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::health {

struct ProcessScrub {
  std::string name = {};         // "store 3"
  std::string_view repair = {};  // The next step if it has damage.
  ScrubStatus status = {};
};

// Answers "When were all files last checked?" with the oldest pass. The detail names the newest
// damage, which is a warning for a day after its repair.
Indicator ScrubIndicator(const std::vector<ProcessScrub>& scrubs, uint64_t now_ms);

// Damage that is not repaired is a problem. A pass that doesn't end is a warning.
void AddScrubFindings(const std::vector<ProcessScrub>& scrubs, uint64_t now_ms,
                      std::vector<Finding>& out);

}  // namespace nokv::health
