// Decides which runs share a transaction, and when it begins.
//
// A run that may write waits while a transaction owns one of its keys. Runs that are ready together
// share a transaction if they have a key in common, or if they use the same regions. So nobody
// waits for a region only because of a neighbour. Runs that only read own no keys, and share a
// snapshot only with each other. Single reads share only with those of the same key, because then
// they need no snapshot.
//
// Thread-safety: none.
#pragma once

#include "gateway/cluster/busy_keys.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/key_owners.h"
#include "gateway/cluster/pipeline.h"
#include "gateway/cluster/transaction.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace nokv::cluster {

struct Waiting {
  Pipeline* pipeline = nullptr;
  Run run = {};
  uint64_t since_nanos = 0;
  uint64_t deadline_nanos = 0;  // This and the next two are copied from the pipeline.
  bool is_refused = false;
  bool has_awaited_regions = false;
  uint64_t blocker = 0;  // The transaction for which the run waits.
};

struct Running {
  std::shared_ptr<TransactionPlan> plan;
  uint64_t begun_nanos = 0;
  const Transaction* transaction = nullptr;  // Null until its task runs.
};

// The transactions that are being put together, and the rest of the state that Place() reads.
struct Round {
  const ClusterOptions& options;
  const absl::flat_hash_map<uint64_t, Running>& running;
  const KeyOwners& owners;
  const BusyKeys& busy_keys;
  uint64_t now_nanos = 0;
  size_t tasks = 0;
  std::map<uint64_t, TransactionPlan> plans = {};  // By ID.
  // Plans that take more runs: by whether they write, and by their regions.
  std::map<std::pair<bool, std::vector<uint64_t>>, uint64_t> by_regions = {};
  absl::flat_hash_map<std::string, uint64_t> by_key = {};  // The same for single reads.
  absl::flat_hash_set<std::string> reserved = {};          // For runs that have waited for long.
};

struct Regions {
  std::vector<uint64_t> ids;
  std::vector<std::string> failing_keys;  // One of each region whose last request has failed.
};

struct KeepWaiting {
  uint64_t blocker = 0;
  bool reserves_keys = false;
  std::vector<std::string> failing_keys = {};  // If there are any, the run waits for their regions.
};

struct JoinPlan {
  uint64_t id = 0;
  bool takes_turn = false;
};

struct StartPlan {
  bool takes_turn = false;
  bool skips_turn = false;  // The run is alone and owns no keys.
  bool is_open = false;  // Runs of the same `regions`, or single reads of the same key, may join.
  std::vector<uint64_t> regions = {};
};

using Decision = std::variant<KeepWaiting, JoinPlan, StartPlan>;

// Decides where a run goes, and changes nothing. Calls `locate` only if the run's regions matter.
Decision Place(const Waiting& waiting, const Round& round, absl::FunctionRef<Regions()> locate);

class Scheduler {
 public:
  // The arguments must outlive the scheduler. `on_done` gets each pipeline after its last command.
  Scheduler(Context& context, Tasks& tasks, std::function<void(Pipeline&)> on_done)
      : context_(context), tasks_(tasks), on_done_(std::move(on_done)) {}

  // The pipeline must stay valid until it is done.
  void Add(Pipeline& pipeline);

  // Starts tasks for the runs that need not wait. Returns false if there are none. `has_ticked`:
  // time has passed, so waiting runs may be late.
  bool StartTransactions(bool has_ticked);

 private:
  void Apply(KeepWaiting wait, Waiting& waiting, Round& round);
  void Apply(JoinPlan join, Waiting& waiting, Round& round);
  void Apply(StartPlan start, Waiting& waiting, Round& round);
  bool ShouldGrow(const TransactionPlan& plan, const Round& round) const;
  void Start(TransactionPlan plan);
  void AwaitRegions(Pipeline& pipeline, std::vector<std::string> keys);
  void End(const TransactionPlan& plan);

  Context& context_;
  Tasks& tasks_;
  const std::function<void(Pipeline&)> on_done_;
  std::vector<Waiting> waiting_;
  bool has_news_ = false;
  uint64_t next_id_ = 1;
  std::vector<TransactionPlan> growing_;            // They take more runs in the next round.
  absl::flat_hash_map<uint64_t, Running> running_;  // By ID.
  // The number of runs in the running transactions that share writes, by their regions.
  absl::flat_hash_map<std::vector<uint64_t>, size_t> writers_;
  KeyOwners owners_;
  BusyKeys busy_keys_;
  uint64_t single_reads_until_nanos_ = 0;  // Until then, reads ask PD for no timestamp.
};

}  // namespace nokv::cluster
