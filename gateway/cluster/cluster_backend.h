// Runs Redis commands on a cluster: every command is atomic, and so is every MULTI block and every
// script. The commands of one client take effect in order. Those of different clients run
// concurrently, also those of different batches (scheduler.h).
//
// All handlers run inside Continue() and Finish(), on the thread of Execute(). Only reads and
// writes go to the cluster.
//
// Thread-safety: as Backend.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "gateway/backend/backend.h"
#include "gateway/cluster/context.h"
#include "gateway/cluster/fibers/tasks.h"
#include "gateway/cluster/pipeline.h"
#include "gateway/cluster/scheduler.h"
#include "percolator/client/client.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::cluster {

class ClusterBackend final : public backend::Backend {
 public:
  // All arguments must outlive the backend. `client` must be for system keys
  // (mvcc::KeyOwner::kSystem). `executor` must be the one that runs the callbacks of `client`.
  ClusterBackend(client::Client& client, Executor& executor, Clock& clock,
                 const ClusterOptions& options);

  // Only queues the commands, so that those of several batches can share transactions. The next
  // Continue() begins them.
  void Execute(backend::CommandBatch& commands, std::function<void()> done) override;

  bool may_overlap() const override { return true; }

  void SetWaker(std::function<void()> wake) override { tasks_.inbox().SetWaker(std::move(wake)); }

  void Continue() override;

  size_t held_bytes() const override { return context_.held_bytes; }

  // Waits until all batches are done. Call it on the thread of Execute(), before the destructor.
  void Finish();

  bool has_other_writers() const override { return true; }

  void HintChanges(int database, std::string_view key,
                   const std::weak_ptr<backend::KeyHint>& hint) override;

  // See Keyspace::format_max(). Safe.
  void set_format_max(int format) { context_.format_max.store(format, std::memory_order_relaxed); }

  // Grows after each transaction that calls for a sweep (collection_sweep.h). Safe.
  uint64_t writes() const { return context_.writes.load(); }

  // Safe.
  const Contention& contention() const { return context_.contention; }

  absl::StatusOr<std::shared_ptr<backend::Snapshot>> OpenSnapshot(
      const std::atomic<bool>& is_cancelled) override;

  // The regions have no counters of keys.
  backend::KeyCounts Counts(int /*database*/) const override { return {}; }

  uint64_t expired_keys() const override { return 0; }

 private:
  struct Batch {
    std::function<void()> done;
    std::map<uint64_t, Pipeline> pipelines = {};  // By client.
    size_t unfinished = 0;                        // Of these.
  };

  Executor& executor_;
  Context context_;
  Tasks tasks_;
  Scheduler scheduler_;
  std::unordered_map<backend::CommandBatch*, Batch> batches_;
  std::vector<backend::CommandBatch*> finished_;
};

}  // namespace nokv::cluster
