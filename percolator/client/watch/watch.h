// A watch delivers every change of key ranges after a timestamp: once, in commit order, and each
// transaction as a whole. It outlasts elections, splits, merges and restarts. Lost history is an
// error, never a gap. README.md has the design.
//
// The consumer pulls. A watch that isn't read stops asking the stores, and delays no writer.
//
// Thread-safety: safe, but only one Next() may wait at a time.
#pragma once

#include "percolator/client/client.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::client {

inline constexpr size_t kWatchRangesMax = 1024;

struct WatchRequest {
  // In any order, without overlaps. Only a client whose `key_owner` is kSystem sees system keys.
  std::vector<KeyRange> ranges = {};
  mvcc::Timestamp after = {};   // A snapshot or an earlier `resolved`. Not included. 0: now.
  mvcc::Timestamp until = {};   // Included. 0: no end.
  std::string history_id = {};  // When resuming: the ID of an earlier batch.
  bool is_keys_only = false;
  bool with_previous = false;
  // The name of a GC hold at PD, which keeps the history from `after` on. It outlasts the watch by
  // about `hold_ttl`. Only a new watch with the same name advances it.
  std::string hold = {};
  absl::Duration hold_ttl = absl::Minutes(10);
  // Only a single change can make a batch larger, and only a larger transaction comes in parts.
  size_t batch_bytes_max = 1 << 20;
  // Limit for the changes that wait for slower stores. Each store may add one reply to it.
  size_t buffer_bytes_max = 4 << 20;
  absl::Duration timeout = kDefaultTimeout;  // Applies only to the first batch, which needs PD.
};

struct KeyChange {
  std::string key = {};
  bool is_delete = false;
  std::string value = {};
  uint64_t expiry_ms = 0;  // 0: never. An expiry is no change: compare with `resolved.millis()`.
  std::optional<Value> previous = {};  // The value just before the commit, if it was asked for.

  bool operator==(const KeyChange&) const = default;
};

// The changes of one transaction in the watched ranges.
struct CommittedChanges {
  mvcc::Timestamp commit = {};
  mvcc::Timestamp start = {};
  std::vector<KeyChange> changes = {};  // In key order.
  bool has_more = false;                // The next batch with changes continues this transaction.
};

struct WatchBatch {
  std::vector<CommittedChanges> transactions = {};  // Ordered by `commit`, then `start`.
  // All changes up to here have been delivered. It never falls. To resume, pass it as `after`, and
  // drop the transactions above it: they come again.
  mvcc::Timestamp resolved = {};
  std::string history_id = {};
  bool is_last = false;  // `resolved` has reached `until`.
  // Empty unless the watch has made no progress for 3 s. Then it names the region, store or lock.
  std::string obstacle = {};
};

// An asynchronous watch: see Client::Watch(). Its destructor drops a waiting Next(), but a callback
// that is already on its way still runs.
class WatchStream {
 public:
  virtual ~WatchStream() = default;

  // The first batch comes at once, has no changes, and tells the start. Later ones come with the
  // next change, or within a second. A failure is final:
  // - Cause::kSnapshotTooOld, kOtherHistory: read a new snapshot, and watch from there.
  // - Cause::kFromFuture, kBeingRestored, InvalidArgument, PermissionDenied, Unauthenticated.
  // - Unavailable: only for the first batch.
  // - FailedPrecondition: the cluster's version is below 5.
  // - OutOfRange: the last batch has been delivered.
  virtual void Next(Done<WatchBatch> done) = 0;
};

// A blocking watch: see Database::Watch(). The executor's own threads must not use it.
class Watcher {
 public:
  // Waits until the watch has begun. So it delivers all writes that begin after this call.
  static absl::StatusOr<Watcher> Open(Client& client, Executor& executor, WatchRequest request);

  // Like WatchStream::Next(), so it returns within a second.
  absl::StatusOr<WatchBatch> Next();

 private:
  Watcher() = default;

  Executor* executor_ = nullptr;
  std::unique_ptr<WatchStream> stream_;
  std::optional<WatchBatch> first_;
};

}  // namespace nokv::client
