#include "percolator/client/transaction_state.h"

#include "percolator/client/blocking_client.h"
#include "percolator/client/key_ranges.h"
#include "percolator/client/paged_iterator.h"
#include "percolator/mvcc/injected_fault.h"

#include <utility>
#include <variant>

namespace nokv::client {
namespace {

template <typename... Args>
absl::Status AbortedError(fmt::format_string<Args...> format, Args&&... args) {
  return absl::AbortedError(AbslView(fmt::format(format, std::forward<Args>(args)...)));
}

}  // namespace

absl::StatusOr<mvcc::Timestamp> CommitTimestampOf(const absl::StatusOr<CommitOutcome>& outcome) {
  if (!outcome.ok()) return outcome.status();
  if (const auto* committed = std::get_if<Committed>(&*outcome)) return committed->at;
  if (const auto* exists = std::get_if<AlreadyExists>(&*outcome)) {
    return AlreadyExistsError("key {} already exists, so nothing was written",
                              mvcc::ShowKey(exists->key));
  }
  if (const auto* conflict = std::get_if<Conflict>(&*outcome)) {
    return AbortedError(
        "key {} was written or locked by another transaction, so nothing was written; run it "
        "again. Two locks of a key conflict: to share it, only read it",
        mvcc::ShowKey(conflict->key));
  }
  return AbortedError("the transaction's locks expired, so nothing was written");
}

absl::StatusOr<uint64_t> TtlMillisOf(const PutOptions& options) {
  if (!options.ttl) return 0;
  const int64_t ttl_ms = absl::ToInt64Milliseconds(*options.ttl);
  if (ttl_ms >= 1 && static_cast<uint64_t>(ttl_ms) <= kTtlMillisMax)
    return static_cast<uint64_t>(ttl_ms);
  return InvalidArgumentError("a time to live must be between 1 ms and 1,000 years, not {} ms",
                              ttl_ms);
}

absl::Status CheckIsBounded(const KeyRange& range) {
  if (range != KeyRange()) return absl::OkStatus();
  return InvalidArgumentError(R"(the range has no bounds; to delete all keys, use the end "\xff")");
}

template <typename T, typename Start>
absl::StatusOr<T> Transaction::State::Call(Start&& start) {
  turn_->set_is_waiting(true);
  absl::StatusOr<T> answer = Await<T>(executor_, [&](Done<T> done) {
    const auto cancel = [done] {
      done(absl::CancelledError("another thread rolled back the transaction"));
    };
    bool is_open = false;
    {
      MutexLock lock(mutex_);
      is_open = phase_ == Phase::kOpen;
      if (is_open) cancel_ = cancel;
    }
    is_open ? start(std::move(done)) : cancel();
  });
  turn_->set_is_waiting(false);
  MutexLock lock(mutex_);
  cancel_ = nullptr;
  return answer;
}

absl::Duration Transaction::State::TimeLeft() const {
  const uint64_t now_nanos = client_.clock().MonotonicNanos();
  return absl::Nanoseconds(
      static_cast<int64_t>(deadline_nanos_ > now_nanos ? deadline_nanos_ - now_nanos : 0));
}

absl::Status Transaction::State::CheckOpen() {
  turn_->NoteProgress();
  MutexLock lock(mutex_);
  if (phase_ == Phase::kOpen) return absl::OkStatus();
  return FailedPreconditionError("the transaction has ended: begin a new one");
}

absl::Status Transaction::State::TakeSnapshot() {
  if (start_ != mvcc::Timestamp()) return absl::OkStatus();
  if (!has_turn_ && !options_.turn.empty()) RETURN_IF_ERROR(TakeFirstTurn({}));
  ASSIGN_OR_RETURN(start_, Call<mvcc::Timestamp>([&](Done<mvcc::Timestamp> done) {
                     client_.GetTimestamp(TimeLeft(), std::move(done));
                   }));
  client_.KeepSnapshot(start_);
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string>> Transaction::State::Get(std::string_view key) {
  RETURN_IF_ERROR(CheckOpen());
  if (const auto own = writes.Find(key)) {
    if (!own->has_value()) return std::optional<std::string>();
    return std::optional<std::string>(**own);
  }
  RETURN_IF_ERROR(TakeSnapshot());
  ASSIGN_OR_RETURN(std::optional<Value> value,
                   Call<std::optional<Value>>([&](Done<std::optional<Value>> done) {
                     client_.Get({.key = std::string(key), .at = start_, .timeout = TimeLeft()},
                                 std::move(done));
                   }));
  NoteRead(key, value);
  if (!value) return std::optional<std::string>();
  return std::optional<std::string>(std::move(value->bytes));
}

absl::StatusOr<std::vector<std::optional<std::string>>> Transaction::State::BatchGet(
    std::vector<std::string> keys) {
  RETURN_IF_ERROR(CheckOpen());
  RETURN_IF_ERROR(TakeSnapshot());
  using Values = std::vector<std::optional<Value>>;
  ASSIGN_OR_RETURN(Values values, Call<Values>([&](Done<Values> done) {
                     client_.BatchGet({.keys = keys, .at = start_, .timeout = TimeLeft()},
                                      std::move(done));
                   }));
  std::vector<std::optional<std::string>> answers(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    std::optional<Value>& value = values[i];
    if (const auto own = writes.Find(keys[i])) {
      if (own->has_value()) answers[i] = **own;
      continue;
    }
    NoteRead(keys[i], value);
    if (value) answers[i] = std::move(value->bytes);
  }
  return answers;
}

void Transaction::State::NoteRead(std::string_view key, const std::optional<Value>& value) {
  if (footprint != nullptr) footprint->NoteRead(key);
  if (checks_reads()) reads_.AddKey(key, value && value->expiry_ms != 0);
}

absl::StatusOr<ScanPage> Transaction::State::Scan(const RangeRequest& request) {
  RETURN_IF_ERROR(CheckOpen());
  RETURN_IF_ERROR(TakeSnapshot());
  const ScanRequest scan = ScanOf(request, start_, TimeLeft());
  ASSIGN_OR_RETURN(ScanPage found, Call<ScanPage>([&](Done<ScanPage> done) {
                     client_.Scan(scan, std::move(done));
                   }));
  writes.Merge(scan, found);
  const KeyRange asked{.start = request.start, .end = request.end};
  const KeyRange read = RangeOf(request, found);
  if (IsEmptyRange(read)) return found;
  // The next attempt may find its rows further on. But a turn without a bound would stop everybody.
  const bool is_open = (request.is_reverse ? asked.start : asked.end).empty();
  if (footprint != nullptr) footprint->NoteScan(is_open ? read : asked);
  return found;
}

void Transaction::State::NoteRange(KeyRange range) {
  if (checks_reads() && !IsEmptyRange(range)) reads_.AddRange(std::move(range));
}

absl::StatusOr<uint64_t> Transaction::State::DeleteRange(const KeyRange& range, Iterator& rows) {
  RETURN_IF_ERROR(
      CheckWrite(range.start.empty() ? std::string(1, '\0') : range.start, {}, {}).status());
  RETURN_IF_ERROR(CheckIsBounded(range));
  if (IsEmptyRange(range)) return 0;
  std::vector<std::string> keys;
  size_t count = writes.size();
  size_t bytes = writes.bytes();
  for (rows.SeekToFirst(); rows.Valid(); rows.Next()) {
    keys.emplace_back(rows.key());
    if (writes.Contains(rows.key())) continue;
    bytes += rows.key().size();
    RETURN_IF_ERROR(CheckDeletedRange(range, ++count, bytes));
  }
  RETURN_IF_ERROR(rows.status());
  if (!mvcc::Injected(mvcc::Fault::kDeleteRangeMissesInsert)) reads_.AddRange(range);
  for (const std::string& key : keys) RETURN_IF_ERROR(writes.Delete(key));
  return keys.size();
}

absl::Status Transaction::State::LockForUpdate(const std::vector<std::string>& keys) {
  std::vector<std::string> fresh;
  for (const std::string& key : keys) RETURN_IF_ERROR(CheckWrite(key, {}, {}).status());
  for (const std::string& key : keys) {
    RETURN_IF_ERROR(writes.Lock(key));
    if (!for_update_.insert(key).second) continue;
    fresh.push_back(key);
    if (footprint != nullptr) footprint->NoteWrite(key);
  }
  if (!has_turn_ && !fresh.empty()) return TakeFirstTurn(fresh);
  // Further turns can deadlock. A transaction that has named its keys doesn't risk that.
  if (!options_.turn.empty()) return absl::OkStatus();
  for (const std::string& key : fresh) {
    RETURN_IF_ERROR(AwaitTurn({.write_keys = {key}}, [&](uint64_t owner, Done<Turn> done) {
      client_.TakeTurn({.key = key, .owner = owner, .has_other_turns = true, .timeout = TimeLeft()},
                       std::move(done));
    }));
  }
  return absl::OkStatus();
}

absl::Status Transaction::State::TakeFirstTurn(const std::vector<std::string>& for_update) {
  has_turn_ = true;
  TurnKeys keys = options_.turn;
  keys.write_keys.insert(keys.write_keys.end(), for_update.begin(), for_update.end());
  return AwaitTurn(keys, [&](uint64_t owner, Done<Turn> done) {
    client_.TakeTurns({.keys = keys, .owner = owner, .timeout = TimeLeft()}, std::move(done));
  });
}

// A turn only helps to avoid conflicts, so the transaction continues if it gets none. It fails only
// after a deadlock, a rollback by another thread or its timeout.
absl::Status Transaction::State::AwaitTurn(const TurnKeys& keys,
                                           const std::function<void(uint64_t, Done<Turn>)>& ask) {
  // The keys are added first, because a request that fails may still be in a store's queue.
  const uint64_t owner = turn_->Add(keys);
  const absl::Status status =
      Call<Turn>([&](Done<Turn> done) { ask(owner, std::move(done)); }).status();
  if (absl::IsAborted(status)) RETURN_IF_ERROR(Rollback());
  const bool must_end =
      absl::IsAborted(status) || absl::IsCancelled(status) || TimeLeft() == absl::ZeroDuration();
  return must_end ? status : absl::OkStatus();
}

absl::StatusOr<uint64_t> Transaction::State::CheckWrite(std::string_view key,
                                                        std::string_view value,
                                                        const PutOptions& options) {
  RETURN_IF_ERROR(CheckOpen());
  if (options_.read_at) return FailedPreconditionError("a transaction with `read_at` is read-only");
  RETURN_IF_ERROR(client_.CheckKey(key));
  if (key.size() + value.size() > kValueBytesMax) {
    return InvalidArgumentError("key {} and its value have {} bytes; at most {} are allowed",
                                mvcc::ShowKey(key), key.size() + value.size(), kValueBytesMax);
  }
  ASSIGN_OR_RETURN(const uint64_t ttl_ms, TtlMillisOf(options));
  if (ttl_ms == 0) return 0;
  // The estimate is only as good as its last timestamp, which must be one of this transaction.
  if (start_ == mvcc::Timestamp() && !has_time_) {
    RETURN_IF_ERROR(Call<mvcc::Timestamp>([&](Done<mvcc::Timestamp> done) {
                      client_.GetTimestamp(TimeLeft(), std::move(done));
                    }).status());
    has_time_ = true;
  }
  return client_.DriverMillis(absl::InfiniteDuration()).value_or(0) + ttl_ms;
}

absl::StatusOr<mvcc::Timestamp> Transaction::State::Commit() {
  RETURN_IF_ERROR(CheckOpen());
  if (writes.empty()) return EndCommit(start_);
  if (absl::Status status = TakeSnapshot(); !status.ok()) return EndCommit(std::move(status));
  CommitRequest request{.start = start_, .timeout = TimeLeft(), .is_only_call = true};
  reads_.MoveTo(writes, request);
  {
    MutexLock lock(mutex_);
    if (phase_ != Phase::kOpen)
      return absl::CancelledError("another thread rolled back the transaction");
    phase_ = Phase::kCommitting;
    primary_ = writes.primary();
    committing_ = start_;
  }
  request.mutations = writes.Take();
  TurnsRequest turn = turn_->Take();  // The commit keeps and ends it.
  request.turn = std::move(turn.keys);
  request.turn_owner = turn.owner;
  if (footprint != nullptr) {
    request.will_take_turn = true;
    for (const Mutation& mutation : request.mutations) footprint->NoteWrite(mutation.key);
  }
  // Don't use Call(), which Rollback() can cancel. After the commit is sent, Rollback() must ask
  // the primary whether the transaction can still be ended.
  const auto outcome = BlockingClient(client_, executor_).Commit(std::move(request));
  const auto* conflict = outcome.ok() ? std::get_if<Conflict>(&*outcome) : nullptr;
  if (footprint != nullptr && conflict != nullptr) footprint->NoteConflict(conflict->key);
  return EndCommit(CommitTimestampOf(outcome));
}

absl::StatusOr<mvcc::Timestamp> Transaction::State::EndCommit(
    absl::StatusOr<mvcc::Timestamp> outcome) {
  {
    MutexLock lock(mutex_);
    phase_ = Phase::kOver;
  }
  GiveTurnsBack();
  return outcome;
}

absl::Status Transaction::State::Rollback() {
  std::function<void()> cancel;
  StatusRequest question{.must_end = true, .timeout = TimeLeft()};
  {
    MutexLock lock(mutex_);
    if (phase_ == Phase::kOver) return absl::OkStatus();
    if (phase_ == Phase::kOpen) {
      phase_ = Phase::kOver;
      cancel = std::exchange(cancel_, nullptr);
    } else {
      question.primary = primary_;
      question.start = committing_;
    }
  }
  if (question.primary.empty()) {
    if (cancel) cancel();
    GiveTurnsBack();
    return absl::OkStatus();
  }
  const absl::StatusOr<TransactionStatus> status =
      Await<TransactionStatus>(executor_, [&](Done<TransactionStatus> done) {
        client_.GetStatus(std::move(question), std::move(done));
      });
  if (!status.ok() || !std::holds_alternative<Committed>(*status)) return status.status();
  return FailedPreconditionError("the transaction is already committed");
}

void Transaction::State::GiveTurnsBack() {
  const TurnsRequest turn = turn_->Take();
  if (turn.owner != 0) client_.ReleaseTurns(turn.keys, turn.owner);
}

}  // namespace nokv::client
