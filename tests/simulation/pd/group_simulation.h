// Runs a group of PDs from one seed: work with faults, recovery, then a comparison of the records.
//
// Thread-safety: one thread; different simulations may run on different ones.
#pragma once

#include "tests/simulation/pd/group_nemesis.h"
#include "tests/simulation/pd/group_world.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::simulation {

struct GroupRun {
  uint64_t seed = 1;
  uint64_t seconds = 30;               // How long faults happen.
  std::optional<GroupHarm> harm = {};  // The seed decides if this is not set.
};

struct GroupResult {
  std::string violation = {};  // The first one; empty if there was none.
  std::string setting = {};    // The seed's decisions, as text.
  uint64_t trace = 0;
  uint64_t lead_ms = 0;  // The furthest that a timestamp of the group was ahead.
  Tally tally = {};
};

GroupResult SimulateGroup(const GroupRun& run);

std::string Describe(const Tally& tally);

}  // namespace nokv::simulation
