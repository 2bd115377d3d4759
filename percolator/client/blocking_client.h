// Blocking versions of Client's functions. The executor's own threads must not call them.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/call_results.h"
#include "percolator/client/client.h"

#include <optional>
#include <utility>
#include <vector>

namespace nokv::client {

// Starts an operation and waits for its callback. If the executor has no threads, as in
// single-threaded tests, this function runs its tasks.
template <typename T, typename Start>
absl::StatusOr<T> Await(Executor& executor, Start&& start) {
  const CallResults<absl::StatusOr<T>> answer;
  start(answer.callback());
  return answer.Await(&executor);
}

class BlockingClient {
 public:
  // `client` and `executor` must outlive the object. `executor` must be the one that runs the
  // client's callbacks.
  BlockingClient(Client& client, Executor& executor) : client_(client), executor_(executor) {}

  absl::StatusOr<std::optional<Value>> Get(GetRequest request) {
    return Await<std::optional<Value>>(
        executor_, [&](auto done) { client_.Get(std::move(request), std::move(done)); });
  }

  absl::StatusOr<std::vector<std::optional<Value>>> BatchGet(BatchGetRequest request) {
    return Await<std::vector<std::optional<Value>>>(
        executor_, [&](auto done) { client_.BatchGet(std::move(request), std::move(done)); });
  }

  absl::StatusOr<ScanPage> Scan(ScanRequest request) {
    return Await<ScanPage>(executor_,
                           [&](auto done) { client_.Scan(std::move(request), std::move(done)); });
  }

  absl::StatusOr<WriteOutcome> Write(WriteRequest request) {
    return Await<WriteOutcome>(
        executor_, [&](auto done) { client_.Write(std::move(request), std::move(done)); });
  }

  absl::StatusOr<AddOutcome> Add(AddRequest request) {
    return Await<AddOutcome>(executor_,
                             [&](auto done) { client_.Add(std::move(request), std::move(done)); });
  }

  absl::StatusOr<CommitOutcome> Commit(CommitRequest request) {
    return Await<CommitOutcome>(
        executor_, [&](auto done) { client_.Commit(std::move(request), std::move(done)); });
  }

  absl::StatusOr<uint64_t> Count(CountRequest request) {
    return Await<uint64_t>(executor_,
                           [&](auto done) { client_.Count(std::move(request), std::move(done)); });
  }

  absl::StatusOr<DeletedPart> DeletePart(DeletePartRequest request) {
    return Await<DeletedPart>(
        executor_, [&](auto done) { client_.DeletePart(std::move(request), std::move(done)); });
  }

  absl::StatusOr<TransactionStatus> GetStatus(StatusRequest request) {
    return Await<TransactionStatus>(
        executor_, [&](auto done) { client_.GetStatus(std::move(request), std::move(done)); });
  }

  absl::StatusOr<mvcc::Timestamp> GetTimestamp(absl::Duration timeout = kDefaultTimeout) {
    return Await<mvcc::Timestamp>(
        executor_, [&](auto done) { client_.GetTimestamp(timeout, std::move(done)); });
  }

  // Old name of GetTimestamp().
  absl::StatusOr<mvcc::Timestamp> DrawTimestamp(absl::Duration timeout = kDefaultTimeout) {
    return GetTimestamp(timeout);
  }

 private:
  Client& client_;
  Executor& executor_;
};

}  // namespace nokv::client
