// Runs writers, watches and a mirror on one cluster from one seed: work with faults, recovery, then
// the comparison with the committed history.
//
// Thread-safety: one thread; different simulations may run on different ones.
#pragma once

#include "tests/simulation/transactions/transaction_simulation.h"

#include <cstdint>
#include <map>
#include <string>

namespace nokv::simulation {

struct WatchSimulationResult {
  std::string violation = {};  // The first violation; empty if there was none.
  std::string setting = {};    // The seed's decisions, as text.
  uint64_t trace = 0;
  std::map<std::string, uint64_t> counts = {};  // How often something has happened, by its name.
};

// Ignores the workload, the level and the user in `options`.
WatchSimulationResult SimulateWatches(const TransactionSimulationOptions& options);

}  // namespace nokv::simulation
