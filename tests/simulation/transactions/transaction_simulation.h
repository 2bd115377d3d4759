// Runs one workload of transactions on one cluster from one seed: work with faults, recovery, then
// the check of their isolation.
//
// Thread-safety: one thread; different simulations may run on different ones.
#pragma once

#include "tests/checker/transactions/options.h"
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/cluster/nemesis.h"
#include "tests/simulation/transactions/transaction_user.h"
#include "tests/simulation/transactions/workload.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::simulation {

// The seed decides all options that are not set.
struct TransactionSimulationOptions {
  uint64_t seed = 1;
  uint64_t seconds = 20;  // How long users work and faults happen.
  std::optional<WorkloadKind> workload = {};
  std::optional<transactions::Level> level = {};
  std::optional<Harm> harm = {};
  std::optional<uint64_t> keys = {};
  TransactionUserOptions user = {};  // The level and the timeout in it are ignored.
  bool has_turnover = false;         // As in SimulationOptions.
  bool has_splits = false;           // The same.
  bool has_sleep = false;            // The same.
  Leases leases = Leases::kNone;
};

struct TransactionSetting {
  ClusterOptions cluster;
  Harm harm;
};

TransactionSetting DrawSetting(const TransactionSimulationOptions& options);

struct TransactionSimulationResult {
  std::string violation = {};  // The first violation; empty if there was none.
  std::string setting = {};    // The seed's decisions, as text.
  uint64_t trace = 0;

  // Number of checked transactions. Each attempt to run one counts.
  uint64_t transactions = 0;
  uint64_t committed = 0;
  uint64_t unknown = 0;    // Transactions with an unknown outcome.
  uint64_t conflicts = 0;  // Transactions that failed because of others.
  uint64_t spanning = 0;   // Transactions with keys of several of the first regions.
  uint64_t old_snapshots = 0;
  uint64_t too_old = 0;  // Reads of snapshots that garbage collection had deleted.

  uint64_t acts = 0;  // Injected faults.
  Turnover turnover = {};
  uint64_t splits = 0;
  uint64_t merges = 0;
  uint64_t moves = 0;
  uint64_t sleeps = 0;
  ReadPaths reads = {};
  uint64_t terms = 0;
  uint64_t versions_deleted = 0;  // Deleted by garbage collection.

  void Add(const TransactionSimulationResult& other);
};

std::string ToString(const TransactionSimulationResult& result);

TransactionSimulationResult SimulateTransactions(const TransactionSimulationOptions& options);

}  // namespace nokv::simulation
