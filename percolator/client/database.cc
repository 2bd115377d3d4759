#include "percolator/client/database.h"

#include "percolator/client/blocking_client.h"
#include "percolator/client/paged_iterator.h"
#include "percolator/client/transaction_state.h"

#include <utility>

namespace nokv::client {

absl::StatusOr<std::optional<std::string>> Database::Get(std::string_view key) {
  ASSIGN_OR_RETURN(std::optional<Value> value, GetWithVersion(key));
  if (!value) return std::optional<std::string>();
  return std::optional<std::string>(std::move(value->bytes));
}

absl::StatusOr<std::optional<Value>> Database::GetWithVersion(std::string_view key) {
  return BlockingClient(client_, executor_).Get({.key = std::string(key), .timeout = timeout_});
}

absl::Status Database::Put(std::string_view key, std::string_view value,
                           const PutOptions& options) {
  WriteRequest request{.key = std::string(key), .value = std::string(value), .timeout = timeout_};
  ASSIGN_OR_RETURN(request.ttl_ms, TtlMillisOf(options));
  return BlockingClient(client_, executor_).Write(std::move(request)).status();
}

absl::Status Database::Delete(std::string_view key) {
  WriteRequest request{
      .kind = WriteRequest::Kind::kDelete, .key = std::string(key), .timeout = timeout_};
  return BlockingClient(client_, executor_).Write(std::move(request)).status();
}

absl::StatusOr<int64_t> Database::Add(std::string_view key, int64_t delta) {
  BlockingClient blocking(client_, executor_);
  ASSIGN_OR_RETURN(const AddOutcome outcome,
                   blocking.Add({.key = std::string(key), .delta = delta, .timeout = timeout_}));
  if (const auto* sum = std::get_if<Sum>(&outcome)) return sum->value;
  return FailedPreconditionError("key {}: {}", mvcc::ShowKey(key),
                                 std::get<CannotAdd>(outcome) == CannotAdd::kOutOfRange
                                     ? "the sum does not fit into 64 bits"
                                     : "its value is not an integer");
}

absl::StatusOr<bool> Database::CompareAndSet(std::string_view key, mvcc::Timestamp version,
                                             std::optional<std::string_view> value,
                                             const PutOptions& options) {
  ASSIGN_OR_RETURN(const uint64_t ttl_ms, TtlMillisOf(options));
  CommitRequest request{.timeout = timeout_, .takes_snapshot = true};
  request.checks.push_back({.key = std::string(key), .version = version});
  request.mutations.push_back({.kind = value ? Mutation::Kind::kPut : Mutation::Kind::kDelete,
                               .key = std::string(key),
                               .value = std::string(value.value_or("")),
                               .ttl_ms = ttl_ms});
  ASSIGN_OR_RETURN(const CommitOutcome outcome,
                   BlockingClient(client_, executor_).Commit(std::move(request)));
  const auto* conflict = std::get_if<Conflict>(&outcome);
  if (conflict != nullptr && conflict->is_failed_check) return false;
  RETURN_IF_ERROR(CommitTimestampOf(outcome).status());
  return true;
}

absl::StatusOr<uint64_t> Database::DeleteRange(KeyRange range, const DeleteProgress& progress) {
  RETURN_IF_ERROR(CheckIsBounded(range));
  BlockingClient blocking(client_, executor_);
  for (uint64_t deleted = 0;;) {
    ASSIGN_OR_RETURN(DeletedPart part, blocking.DeletePart({.range = range, .timeout = timeout_}));
    deleted += part.keys;
    if (!part.resume) return deleted;
    range.start = *std::move(part.resume);
    if (progress) RETURN_IF_ERROR(progress(deleted, range.start));
  }
}

absl::Status Database::DeleteRange(std::string_view start, std::string_view end) {
  return DeleteRange(KeyRange{.start = std::string(start), .end = std::string(end)}).status();
}

absl::StatusOr<uint64_t> Database::Count(KeyRange range) {
  BlockingClient blocking(client_, executor_);
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, blocking.GetTimestamp(timeout_));
  return blocking.Count({.range = std::move(range), .at = now, .timeout = timeout_});
}

std::unique_ptr<Iterator> Database::NewIterator(const ScanOptions& options) {
  BlockingClient blocking(client_, executor_);
  const absl::StatusOr<mvcc::Timestamp> now = blocking.GetTimestamp(timeout_);
  if (!now.ok()) return NewPagedIterator(options, [now](const auto&) { return now.status(); });
  // The transaction only keeps the snapshot readable: an iterator has no deadline.
  const auto snapshot =
      std::make_shared<Transaction>(client_, executor_, TransactionOptions{.read_at = *now});
  return NewPagedIterator(
      options, [blocking, snapshot, timeout = timeout_](const RangeRequest& request) mutable {
        ScanRequest scan = ScanOf(request, snapshot->start(), timeout);
        scan.page_time = timeout / 4;
        return blocking.Scan(std::move(scan));
      });
}

absl::StatusOr<Watcher> Database::Watch(WatchRequest request) {
  if (request.timeout == kDefaultTimeout) request.timeout = timeout_;
  return Watcher::Open(client_, executor_, std::move(request));
}

absl::StatusOr<std::unique_ptr<Mirror>> Database::NewMirror(MirrorOptions options) {
  auto mirror = std::make_unique<Mirror>(client_, executor_, std::move(options));
  RETURN_IF_ERROR(mirror->WaitFor({}, absl::InfiniteDuration()));  // Each page has a timeout.
  return mirror;
}

absl::Status Database::RunTransaction(const std::function<absl::Status(Transaction&)>& body,
                                      const TransactionOptions& options) {
  return client::RunTransaction(client_, executor_, options, body).status();
}

}  // namespace nokv::client
