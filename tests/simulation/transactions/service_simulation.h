// Runs all operations of nokv.txn.v1 on one cluster from one seed: work with faults, recovery, then
// the check of each answer and each stored version.
//
// Thread-safety: one thread; different simulations may run on different ones.
#pragma once

#include "tests/simulation/transactions/transaction_simulation.h"

#include <cstdint>
#include <map>
#include <string>

namespace nokv::simulation {

// How often each kind of call has succeeded, and each error and fault has occurred.
using Coverage = std::map<std::string, uint64_t>;

struct ServiceSimulationResult {
  std::string violation = {};  // The first violation; empty if there was none.
  std::string setting = {};
  uint64_t trace = 0;
  Coverage coverage = {};
};

// Ignores the workload and the level of `options`.
ServiceSimulationResult SimulateService(const TransactionSimulationOptions& options);

}  // namespace nokv::simulation
