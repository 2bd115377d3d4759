// Judges the watches that the stores report.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/indicator.h"
#include "proto/pd.pb.h"

#include <optional>
#include <vector>

namespace nokv::health {

// Answers "How many watches are open, and how far behind?". Nothing if there is no watch.
std::optional<Indicator> WatchIndicator(const pd::v1::StatusResponse& status);

// Names the obstacle of the watch that is stuck longest. A slow consumer is no finding.
void AddWatchFinding(const pd::v1::StatusResponse& status, std::vector<Finding>& out);

}  // namespace nokv::health
