// The keys of a cluster, with blocking functions like those of the embedded database. A Connection
// (grpc/connection.h) is a Database.
//
// Functions fail like those of Client. After Unknown, a write may or may not have been done.
//
// Thread-safety: safe. The executor's own threads must not call the functions.
#pragma once

#include "percolator/client/client.h"
#include "percolator/client/transaction.h"
#include "percolator/client/watch/mirror.h"
#include "percolator/client/watch/watch.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::client {

// Gets the number of keys deleted so far, and the start of the rest. A failure stops the deletion.
using DeleteProgress = std::function<absl::Status(uint64_t deleted, const std::string& resume)>;

class Database {
 public:
  // `client` and `executor` are as for a Transaction. `timeout` is for each call, and for each part
  // of a long range.
  Database(Client& client, Executor& executor, absl::Duration timeout = kDefaultTimeout)
      : client_(client), executor_(executor), timeout_(timeout) {}

  virtual ~Database() = default;

  // Returns the newest value, or nullopt if the key is absent.
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);

  // Like Get(). `Value::commit` is the version for CompareAndSet().
  absl::StatusOr<std::optional<Value>> GetWithVersion(std::string_view key);

  // Put(), Delete() and Add() never conflict.
  absl::Status Put(std::string_view key, std::string_view value, const PutOptions& options = {});
  absl::Status Delete(std::string_view key);

  // Adds to an integer that is stored as decimal text, and returns the sum. An absent key counts as
  // 0. FailedPrecondition if the value is no integer, or if the sum needs more than 64 bits.
  absl::StatusOr<int64_t> Add(std::string_view key, int64_t delta);

  // Puts `value`, or deletes the key for nullopt, if the key has `version`. An absent key has the
  // version {}. Returns false if the key has another one.
  absl::StatusOr<bool> CompareAndSet(std::string_view key, mvcc::Timestamp version,
                                     std::optional<std::string_view> value,
                                     const PutOptions& options = {});

  // Deletes a range of any size, part by part, and returns the number of deleted keys. Keys that
  // are written meanwhile may stay. After a failure, some keys may be deleted: call it again.
  // Transaction::DeleteRange() is atomic instead. InvalidArgument if both bounds are empty; the end
  // "\xff" is above all keys.
  absl::StatusOr<uint64_t> DeleteRange(KeyRange range, const DeleteProgress& progress = {});
  absl::Status DeleteRange(std::string_view start, std::string_view end);

  absl::StatusOr<uint64_t> Count(KeyRange range);

  // The iterator reads the snapshot of this call. Destroy it before the connection.
  std::unique_ptr<Iterator> NewIterator(const ScanOptions& options = {});

  // Follows the changes of key ranges: see watch/watch.h.
  absl::StatusOr<Watcher> Watch(WatchRequest request);

  // Returns a copy of a range that keeps itself up to date, once it is loaded: see watch/mirror.h.
  absl::StatusOr<std::unique_ptr<Mirror>> NewMirror(MirrorOptions options);

  // Runs `body` in a transaction and commits it, again after a conflict: see transaction.h.
  absl::Status RunTransaction(const std::function<absl::Status(Transaction&)>& body,
                              const TransactionOptions& options = {});

 private:
  Client& client_;
  Executor& executor_;
  const absl::Duration timeout_;
};

}  // namespace nokv::client
