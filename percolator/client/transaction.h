// A transaction over any keys of a cluster, with blocking functions.
//
//   Transaction transaction(client, executor);
//   auto balance = transaction.Get("alice");      // Reads one snapshot, and its own writes.
//   ...
//   absl::Status status = transaction.Put("alice", "70");
//   auto commit = transaction.Commit();           // All writes at once, or none.
//
// The first read takes the snapshot. If there are no reads, Commit() takes it. Writes stay in
// memory until Commit(). RunTransaction() repeats the whole transaction after a conflict.
//
// Thread-safety: one thread uses a transaction. Other threads may only call Rollback(), which ends
// the current call. The executor's own threads must not use transactions, because the functions
// block.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/status.h"
#include "engine/iterator.h"
#include "percolator/client/client.h"
#include "percolator/client/commit.h"
#include "percolator/mvcc/timestamp.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

enum class Isolation : uint8_t {
  // Reads see one snapshot. Commit() fails if another transaction has changed a written key since
  // the snapshot. Write skew is possible: two transactions may each read what the other writes.
  kSnapshot,
  // Transactions behave as if they ran one after the other. Commit() also fails if anything that
  // was read has changed since the snapshot.
  kSerializable,
};

struct TransactionOptions {
  Isolation isolation = Isolation::kSerializable;
  // If set, the transaction reads at this timestamp and refuses writes.
  std::optional<mvcc::Timestamp> read_at = {};
  // Timeout of the whole transaction, not of each call.
  absl::Duration timeout = absl::Seconds(30);
  // The transaction waits for its turn on these keys before it takes the snapshot. Other writers
  // then wait for it. It loses the turn if it makes no call for about 5 s.
  TurnKeys turn = {};
};

struct PutOptions {
  // The key expires this long after the call, by PD's clock.
  std::optional<absl::Duration> ttl = {};
};

// Keys [start, end); an empty end has no bound.
struct RangeRequest {
  std::string start = {};
  std::string end = {};
  bool is_reverse = false;
  bool is_keys_only = false;
  uint32_t rows_max = 1024;  // A page can have fewer rows even if it is not the last one.
};

// The fields are those of the embedded database's IteratorOptions.
struct ScanOptions {
  std::string lower_bound = {};
  std::string upper_bound = {};  // Not included. Empty: no bound.
  bool keys_only = false;
  std::string prefix = {};
};

struct RangePage {
  struct Row {
    std::string key;
    std::string value;

    bool operator==(const Row&) const = default;
  };

  std::vector<Row> rows;
  // Set if there may be more rows: `start` of the next request, or its `end` if `is_reverse`.
  std::optional<std::string> resume;
};

// All functions can fail like those of Client. They also return FailedPrecondition after the
// transaction is over, and Cancelled if another thread rolled it back during the call.
class Transaction {
 public:
  // Does not wait for the cluster. `executor` must be the one that runs the client's callbacks.
  // `client` and `executor` must outlive the transaction.
  Transaction(Client& client, Executor& executor, const TransactionOptions& options = {});

  // Rolls back the transaction unless it has committed.
  ~Transaction();

  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // Returns nullopt if the key is absent.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);

  // Like Get(), for a key that many clients read and then write. The clients take turns, in order
  // of arrival. Commit() fails if the key has changed since the snapshot, even if this transaction
  // doesn't write it. Call GetForUpdate() before other reads, so that the snapshot is taken after
  // the turn has begun. Aborted after a deadlock, when transactions wait for each other's turns.
  absl::StatusOr<std::optional<std::string>> GetForUpdate(std::string_view key);

  // GetForUpdate() with one turn for all keys, in any order. As the first read it can't deadlock.
  absl::StatusOr<std::vector<std::optional<std::string>>> BatchGetForUpdate(
      std::vector<std::string> keys);

  // Returns one result for each key, in the order of `keys`.
  absl::StatusOr<std::vector<std::optional<std::string>>> BatchGet(std::vector<std::string> keys);

  absl::StatusOr<RangePage> Scan(const RangeRequest& request);

  // The iterator sees the snapshot, with the transaction's writes before the last seek. It may see
  // later ones too. Destroy it before the transaction.
  std::unique_ptr<Iterator> NewIterator(const ScanOptions& options = {});

  absl::StatusOr<uint64_t> Count(const KeyRange& range);

  // InvalidArgument if the key or value can't be written, or if the transaction exceeds the limits
  // of commit.h.
  absl::Status Put(std::string_view key, std::string_view value, const PutOptions& options = {});

  // A put that makes Commit() fail with AlreadyExists if the key has a value at the snapshot. Fails
  // immediately with AlreadyExists if this transaction has put the key before.
  absl::Status Insert(std::string_view key, std::string_view value, const PutOptions& options = {});

  absl::Status Delete(std::string_view key);

  // Deletes the keys of a range, and returns their number. Commit() fails if another transaction
  // has written into the range. InvalidArgument, without any change, if both bounds are empty or if
  // the keys exceed the limits of commit.h. Database::DeleteRange() has no limit.
  absl::StatusOr<uint64_t> DeleteRange(const KeyRange& range);
  absl::Status DeleteRange(std::string_view start, std::string_view end);

  // Makes all writes visible at the commit timestamp that it returns. Without writes, returns
  // start(). The transaction is over afterwards, even after a failure:
  // - Aborted: a conflict, or the transaction's locks expired. Nothing was written. Begin a new
  //   transaction.
  // - AlreadyExists: a key to insert has a value. Nothing was written.
  // - Unknown: no reply came in time. Either everything was written, or nothing.
  // - Any other status: nothing was written.
  absl::StatusOr<mvcc::Timestamp> Commit();

  // Drops all writes. If another thread is in Commit(), prevents the commit if that is still
  // possible. FailedPrecondition if the transaction was committed during the call. OK if the
  // transaction was already over.
  absl::Status Rollback();

  // The snapshot's timestamp; 0 before the snapshot is taken.
  mvcc::Timestamp start() const;

 private:
  class State;

  friend absl::StatusOr<mvcc::Timestamp> RunTransaction(
      Client& client, Executor& executor, const TransactionOptions& options,
      const std::function<absl::Status(Transaction&)>& body);

  const std::shared_ptr<State> state_;
};

// Whether a transaction that ended with `status` can run again with a new snapshot. This is true
// after a conflict, because nothing was written.
bool MayRunAgain(const absl::Status& status);

// Runs `body` in a transaction and commits it. After a conflict it repeats both in a new
// transaction, with growing pauses, until `options.timeout`. So `body` can run many times. It never
// repeats after an undetermined outcome. If `body` fails, the transaction is rolled back. It is
// repeated only if that failure is Aborted. After two conflicts, the transaction waits for a turn
// on all keys that its attempts have used.
absl::StatusOr<mvcc::Timestamp> RunTransaction(
    Client& client, Executor& executor, const TransactionOptions& options,
    const std::function<absl::Status(Transaction&)>& body);

}  // namespace nokv::client
