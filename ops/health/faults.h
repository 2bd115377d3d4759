// Names the stores and gateways that only half work, and the causes. README.md has the rules.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/health/indicator.h"
#include "proto/pd.pb.h"

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace nokv::health {

struct Faults {
  // The causes of each store that has some: the names of kHealthCauses, "unreachable",
  // "probe_fails" and "requests_fail".
  std::map<uint64_t, std::vector<std::string_view>> of_store = {};
  std::vector<Finding> findings = {};  // Causes come before their effects.
};

Faults FaultsOf(const pd::v1::StatusResponse& status);

// Returns the names of the gateway's own faults. A silent gateway has none.
std::vector<std::string_view> FaultNames(const pd::v1::GatewayStatus& gateway);

// Answers "When did a write and a read last work through each store?".
Indicator ProbeIndicator(const pd::v1::StatusResponse& status);

}  // namespace nokv::health
