// Writes rows to a cluster in restore mode with many commits in flight. Each commit has the keys of
// one region and fits into one request, so it needs one phase and leaves no locks.
//
// A commit that fails is repeated with a new start timestamp. The commits are not blind: an attempt
// that arrives late conflicts with its repetition, so it can't undo a later change of its keys.
//
// Thread-safety: none. The destructor begins no more commits, but doesn't wait for those in flight.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/page_scan.h"
#include "ops/backup/rows/row.h"
#include "percolator/client/commit.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace nokv::backup {

// Returns the error for a store with a full disk. `cause` names the store.
absl::Status FullStoreError(std::string_view cause);

// Changes of different keys, in any order.
class Batch {
 public:
  // The client's limits for a commit in one phase. A larger row is alone in its batch.
  static constexpr size_t kRowsMax = 1024;
  static constexpr size_t kBytesMax = 1 << 20;

  bool HasRoomFor(const Row& row) const {
    return mutations_.empty() || (mutations_.size() < kRowsMax &&
                                  bytes_ + row.key.size() + row.value.size() <= kBytesMax);
  }

  bool empty() const { return mutations_.empty(); }

  void Put(const Row& row);
  void Delete(std::string_view key);

 private:
  friend class BatchWriter;

  std::vector<client::Mutation> mutations_;
  size_t bytes_ = 0;
};

class BatchWriter {
 public:
  static constexpr size_t kWindowBytesDefault = 8 << 20;

  // `calls` must outlive the writer. `window_bytes` limits the commits in flight.
  BatchWriter(const ClusterCalls& calls, RetryCheck may_retry,
              size_t window_bytes = kWindowBytesDefault);
  ~BatchWriter();

  BatchWriter(const BatchWriter&) = delete;
  BatchWriter& operator=(const BatchWriter&) = delete;

  // Begins to write the batch, and empties it. Waits while the window is full. Batches in flight
  // must have different keys. After an error, only `committed()` may be called.
  absl::Status Submit(Batch& batch);

  // Waits until all batches are committed.
  absl::Status Flush();

  // Batches are numbered from 0. Those below `submitted()` have begun, and those below
  // `committed()` are all durable.
  uint64_t submitted() const { return submitted_; }

  uint64_t committed() const {
    return pending_.empty() ? submitted_ : pending_.begin()->first.batch;
  }

 private:
  class Attempts;

  // A batch needs one commit for each of its regions, and more after failures.
  struct CommitId {
    uint64_t batch = 0;
    uint64_t number = 0;

    auto operator<=>(const CommitId&) const = default;
  };

  struct Result {
    CommitId id = {};
    absl::Status status = absl::OkStatus();
  };

  struct Pending {
    std::vector<client::Mutation> mutations;
    size_t memory_bytes = 0;
    std::optional<Stopwatch> trouble = {};  // Since the first failure of its batch.
  };

  // Begins a commit for each region. The mutations must be sorted.
  void Start(uint64_t batch, std::vector<client::Mutation> mutations,
             const std::optional<Stopwatch>& trouble);
  absl::Status AwaitResults();
  absl::Status Settle(const std::vector<Result>& results);

  const ClusterCalls& calls_;
  const RetryCheck may_retry_;
  const size_t window_bytes_;
  const std::shared_ptr<Attempts> attempts_;
  std::map<CommitId, Pending> pending_;
  size_t pending_bytes_ = 0;
  uint64_t submitted_ = 0;
  uint64_t commits_ = 0;
};

}  // namespace nokv::backup
