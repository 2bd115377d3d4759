#include "percolator/client/transaction.h"

#include "engine/base/random.h"
#include "percolator/client/backoff.h"
#include "percolator/client/paged_iterator.h"
#include "percolator/client/transaction_state.h"
#include "percolator/mvcc/injected_fault.h"

#include <utility>

namespace nokv::client {

Transaction::Transaction(Client& client, Executor& executor, const TransactionOptions& options)
    : state_(std::make_shared<State>(client, executor, options)) {}

Transaction::~Transaction() { state_->Rollback().IgnoreError(); }

absl::StatusOr<std::optional<std::string>> Transaction::Get(std::string_view key) {
  return state_->Get(key);
}

absl::StatusOr<std::optional<std::string>> Transaction::GetForUpdate(std::string_view key) {
  RETURN_IF_ERROR(state_->LockForUpdate({std::string(key)}));
  return state_->Get(key);
}

absl::StatusOr<std::vector<std::optional<std::string>>> Transaction::BatchGetForUpdate(
    std::vector<std::string> keys) {
  RETURN_IF_ERROR(state_->LockForUpdate(keys));
  return state_->BatchGet(std::move(keys));
}

absl::StatusOr<std::vector<std::optional<std::string>>> Transaction::BatchGet(
    std::vector<std::string> keys) {
  return state_->BatchGet(std::move(keys));
}

absl::StatusOr<RangePage> Transaction::Scan(const RangeRequest& request) {
  ASSIGN_OR_RETURN(ScanPage found, state_->Scan(request));
  state_->NoteRange(RangeOf(request, found));
  RangePage page{.rows = {}, .resume = std::move(found.resume)};
  page.rows.reserve(found.rows.size());
  for (Row& row : found.rows) {
    page.rows.push_back({.key = std::move(row.key), .value = std::move(row.value.bytes)});
  }
  return page;
}

std::unique_ptr<Iterator> Transaction::NewIterator(const ScanOptions& options) {
  return NewPagedIterator(
      options, [state = state_](const RangeRequest& request) { return state->Scan(request); },
      std::bind_front(&State::NoteRange, state_));
}

absl::StatusOr<uint64_t> Transaction::Count(const KeyRange& range) {
  const auto rows =
      NewIterator({.lower_bound = range.start, .upper_bound = range.end, .keys_only = true});
  uint64_t count = 0;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) ++count;
  RETURN_IF_ERROR(rows->status());
  return count;
}

absl::StatusOr<uint64_t> Transaction::DeleteRange(const KeyRange& range) {
  return state_->DeleteRange(
      range,
      *NewIterator({.lower_bound = range.start, .upper_bound = range.end, .keys_only = true}));
}

absl::Status Transaction::DeleteRange(std::string_view start, std::string_view end) {
  return DeleteRange(KeyRange{.start = std::string(start), .end = std::string(end)}).status();
}

absl::Status Transaction::Put(std::string_view key, std::string_view value,
                              const PutOptions& options) {
  ASSIGN_OR_RETURN(const uint64_t expiry_ms, state_->CheckWrite(key, value, options));
  return state_->writes.Put(key, value, expiry_ms);
}

absl::Status Transaction::Insert(std::string_view key, std::string_view value,
                                 const PutOptions& options) {
  ASSIGN_OR_RETURN(const uint64_t expiry_ms, state_->CheckWrite(key, value, options));
  return state_->writes.Insert(key, value, expiry_ms);
}

absl::Status Transaction::Delete(std::string_view key) {
  RETURN_IF_ERROR(state_->CheckWrite(key, {}, {}).status());
  return state_->writes.Delete(key);
}

absl::StatusOr<mvcc::Timestamp> Transaction::Commit() { return state_->Commit(); }

absl::Status Transaction::Rollback() { return state_->Rollback(); }

mvcc::Timestamp Transaction::start() const { return state_->start(); }

bool MayRunAgain(const absl::Status& status) {
  if (mvcc::Injected(mvcc::Fault::kRetryAfterUnknownOutcome) && IsUndetermined(status)) return true;
  return absl::IsAborted(status);
}

absl::StatusOr<mvcc::Timestamp> RunTransaction(
    Client& client, Executor& executor, const TransactionOptions& options,
    const std::function<absl::Status(Transaction&)>& body) {
  Clock& clock = client.clock();
  const uint64_t begin_nanos = clock.MonotonicNanos();
  Random random(client.RandomNumber());
  Backoff backoff;
  Footprint footprint(options.turn, options.isolation == Isolation::kSerializable);
  for (int losses = 0;; ++losses) {
    const auto taken =
        absl::Nanoseconds(static_cast<int64_t>(clock.MonotonicNanos() - begin_nanos));
    TransactionOptions rest = options;
    rest.timeout = options.timeout - taken;
    if (losses >= kLossesBeforeTurn) rest.turn = footprint.NextTurn();
    Transaction transaction(client, executor, rest);
    transaction.state_->footprint = &footprint;
    const absl::Status status = body(transaction);
    const absl::StatusOr<mvcc::Timestamp> commit =
        status.ok() ? transaction.Commit() : absl::StatusOr<mvcc::Timestamp>(status);
    const absl::Duration pause = backoff.Next(Wait::kConflict, random);
    if (!MayRunAgain(commit.status()) || taken + pause >= options.timeout) return commit;
    RETURN_IF_ERROR(transaction.Rollback());
    clock.SleepFor(pause);
  }
}

}  // namespace nokv::client
