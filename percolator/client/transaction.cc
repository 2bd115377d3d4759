#include "percolator/client/transaction.h"

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "percolator/client/backoff.h"
#include "percolator/client/blocking_client.h"
#include "percolator/client/read_set.h"
#include "percolator/client/write_buffer.h"
#include "percolator/mvcc/injected_fault.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::client {
namespace {

template <typename... Args>
absl::Status AbortedError(fmt::format_string<Args...> format, Args&&... args) {
  return absl::AbortedError(AbslView(fmt::format(format, std::forward<Args>(args)...)));
}

absl::StatusOr<mvcc::Timestamp> Translate(const absl::StatusOr<CommitOutcome>& outcome) {
  if (!outcome.ok()) return outcome.status();
  if (const auto* committed = std::get_if<Committed>(&*outcome)) return committed->at;
  if (const auto* exists = std::get_if<AlreadyExists>(&*outcome)) {
    return AlreadyExistsError("key {} already exists, so nothing was written",
                              mvcc::ShowKey(exists->key));
  }
  if (const auto* conflict = std::get_if<Conflict>(&*outcome)) {
    return AbortedError("key {} was changed by another transaction, so nothing was written",
                        mvcc::ShowKey(conflict->key));
  }
  return AbortedError("the transaction's locks expired, so nothing was written");
}

}  // namespace

// The state of a transaction. Another thread may end the transaction at any time.
class Transaction::State {
 public:
  State(Client& client, Executor& executor, const TransactionOptions& options)
      : client_(client),
        executor_(executor),
        options_(options),
        deadline_nanos_(client.clock().MonotonicNanos() +
                        static_cast<uint64_t>(absl::ToInt64Nanoseconds(
                            std::clamp(options.timeout, absl::ZeroDuration(), absl::Hours(24))))),
        start_(options.read_at.value_or(mvcc::Timestamp())) {
    if (start_ != mvcc::Timestamp()) client_.KeepSnapshot(start_);
  }

  ~State() {
    if (start_ != mvcc::Timestamp()) client_.DropSnapshot(start_);
  }

  State(const State&) = delete;
  State& operator=(const State&) = delete;

  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);
  absl::StatusOr<std::vector<std::optional<std::string>>> BatchGet(std::vector<std::string> keys);
  absl::StatusOr<RangePage> Scan(const RangeRequest& request);
  absl::Status TakeTurn(const std::string& key);

  // Checks that the write is allowed. Returns its expiry by PD's clock in Unix ms; 0 without `ttl`.
  absl::StatusOr<uint64_t> CheckWrite(std::string_view key, std::string_view value,
                                      const PutOptions& options);
  absl::StatusOr<mvcc::Timestamp> Commit();
  absl::Status Rollback();

  WriteBuffer writes;

  mvcc::Timestamp start() const { return start_; }

 private:
  enum class Phase : uint8_t { kOpen, kCommitting, kOver };

  // Starts an operation and waits for its answer, or until another thread rolls back the
  // transaction.
  template <typename T, typename Start>
  absl::StatusOr<T> Call(Start&& start);

  absl::Status CheckOpen();
  absl::Status TakeSnapshot();
  absl::StatusOr<uint64_t> ExpiryAfter(absl::Duration ttl);
  absl::StatusOr<mvcc::Timestamp> EndCommit(absl::StatusOr<mvcc::Timestamp> outcome,
                                            bool has_ended_turns = false);
  void GiveTurnsBack();
  absl::Duration TimeLeft() const;

  bool is_serializable() const { return options_.isolation == Isolation::kSerializable; }

  Client& client_;
  Executor& executor_;
  const TransactionOptions options_;
  const uint64_t deadline_nanos_;

  mvcc::Timestamp start_;  // Zero until the snapshot is taken.
  ReadSet reads_;
  uint64_t turn_owner_ = 0;  // 0: the transaction has asked for no turn.

  Mutex mutex_;
  std::vector<std::string> turns_ ABSL_GUARDED_BY(mutex_);  // Keys for which a turn was requested.
  Phase phase_ ABSL_GUARDED_BY(mutex_) = Phase::kOpen;
  std::function<void()> cancel_ ABSL_GUARDED_BY(mutex_);  // Cancels the current call.
  std::string primary_ ABSL_GUARDED_BY(mutex_);           // Set when the commit is sent.
  // Start timestamp; set when the commit is sent.
  mvcc::Timestamp committing_ ABSL_GUARDED_BY(mutex_);
};

template <typename T, typename Start>
absl::StatusOr<T> Transaction::State::Call(Start&& start) {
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
  MutexLock lock(mutex_);
  if (phase_ == Phase::kOpen) return absl::OkStatus();
  return FailedPreconditionError("the transaction has ended: begin a new one");
}

absl::Status Transaction::State::TakeSnapshot() {
  if (start_ != mvcc::Timestamp()) return absl::OkStatus();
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
  if (is_serializable()) RETURN_IF_ERROR(reads_.AddKey(key, value && value->expiry_ms != 0));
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
    if (is_serializable()) {
      RETURN_IF_ERROR(reads_.AddKey(keys[i], value && value->expiry_ms != 0));
    }
    if (value) answers[i] = std::move(value->bytes);
  }
  return answers;
}

absl::StatusOr<RangePage> Transaction::State::Scan(const RangeRequest& request) {
  RETURN_IF_ERROR(CheckOpen());
  RETURN_IF_ERROR(TakeSnapshot());
  const ScanRequest scan{.start = request.start,
                         .end = request.end,
                         .is_reverse = request.is_reverse,
                         .is_keys_only = request.is_keys_only,
                         .at = start_,
                         .rows_max = request.rows_max,
                         .timeout = TimeLeft()};
  ASSIGN_OR_RETURN(ScanPage found, Call<ScanPage>([&](Done<ScanPage> done) {
                     client_.Scan(scan, std::move(done));
                   }));
  writes.Merge(scan, found);
  if (is_serializable() && (request.end.empty() || request.start < request.end)) {
    KeyRange range{.start = request.start, .end = request.end};
    if (found.resume) (request.is_reverse ? range.start : range.end) = *found.resume;
    RETURN_IF_ERROR(reads_.AddRange(std::move(range)));
  }
  RangePage page{.rows = {}, .resume = std::move(found.resume)};
  page.rows.reserve(found.rows.size());
  for (Row& row : found.rows) {
    page.rows.push_back({.key = std::move(row.key), .value = std::move(row.value.bytes)});
  }
  return page;
}

// Waits for a turn to change the key. A turn only helps to avoid conflicts, so the transaction
// continues if it gets none. It fails only after a deadlock, a rollback by another thread or its
// timeout.
absl::Status Transaction::State::TakeTurn(const std::string& key) {
  RETURN_IF_ERROR(CheckOpen());
  while (turn_owner_ == 0) turn_owner_ = client_.RandomNumber();
  bool has_other_turns = false;
  {
    MutexLock lock(mutex_);
    if (std::find(turns_.begin(), turns_.end(), key) != turns_.end()) return absl::OkStatus();
    has_other_turns = !turns_.empty();
    // Add the key to `turns_` even if the call fails, because the request for a turn may still be
    // in the store's queue.
    turns_.push_back(key);
  }
  const absl::Status status = Call<Turn>([&](Done<Turn> done) {
                                client_.TakeTurn({.key = key,
                                                  .owner = turn_owner_,
                                                  .has_other_turns = has_other_turns,
                                                  .timeout = TimeLeft()},
                                                 std::move(done));
                              }).status();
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
  if (!options.ttl) return 0;
  return ExpiryAfter(*options.ttl);
}

absl::StatusOr<uint64_t> Transaction::State::ExpiryAfter(absl::Duration ttl) {
  constexpr absl::Duration kTtlMax = absl::Hours(24 * 365 * 1000);
  if (ttl < absl::Milliseconds(1) || ttl > kTtlMax) {
    return InvalidArgumentError("a time to live must be between 1 ms and 1,000 years, not {} ms",
                                absl::ToInt64Milliseconds(ttl));
  }
  std::optional<uint64_t> now_ms = client_.DriverMillis(absl::Seconds(10));
  if (!now_ms) {
    ASSIGN_OR_RETURN(const mvcc::Timestamp now,
                     Call<mvcc::Timestamp>([&](Done<mvcc::Timestamp> done) {
                       client_.GetTimestamp(TimeLeft(), std::move(done));
                     }));
    now_ms = now.millis();
  }
  return *now_ms + static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl));
}

absl::StatusOr<mvcc::Timestamp> Transaction::State::Commit() {
  RETURN_IF_ERROR(CheckOpen());
  if (writes.empty()) return EndCommit(start_);
  if (absl::Status status = TakeSnapshot(); !status.ok()) return EndCommit(std::move(status));
  CommitRequest request{.start = start_,
                        .is_serializable = is_serializable(),
                        .turn_owner = turn_owner_,
                        .timeout = TimeLeft(),
                        .is_only_call = true};
  if (is_serializable()) reads_.MoveTo(writes, request);
  {
    MutexLock lock(mutex_);
    if (phase_ != Phase::kOpen)
      return absl::CancelledError("another thread rolled back the transaction");
    phase_ = Phase::kCommitting;
    primary_ = writes.primary();
    committing_ = start_;
  }
  request.mutations = writes.Take();
  // Don't use Call(), which Rollback() can cancel. After the commit is sent, Rollback() must ask
  // the primary whether the transaction can still be ended.
  absl::StatusOr<mvcc::Timestamp> commit =
      Translate(Await<CommitOutcome>(executor_, [&](Done<CommitOutcome> done) {
        client_.Commit(std::move(request), std::move(done));
      }));
  const bool is_committed = commit.ok();  // A successful commit has ended the turns.
  return EndCommit(std::move(commit), is_committed);
}

absl::StatusOr<mvcc::Timestamp> Transaction::State::EndCommit(
    absl::StatusOr<mvcc::Timestamp> outcome, bool has_ended_turns) {
  {
    MutexLock lock(mutex_);
    phase_ = Phase::kOver;
  }
  if (!has_ended_turns) GiveTurnsBack();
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
  std::vector<std::string> turns;
  {
    MutexLock lock(mutex_);
    turns.swap(turns_);
  }
  if (!turns.empty()) client_.EndTurns(std::move(turns), turn_owner_);
}

Transaction::Transaction(Client& client, Executor& executor, const TransactionOptions& options)
    : state_(std::make_shared<State>(client, executor, options)) {}

Transaction::~Transaction() { state_->Rollback().IgnoreError(); }

absl::StatusOr<std::optional<std::string>> Transaction::Get(std::string_view key) {
  return state_->Get(key);
}

absl::StatusOr<std::optional<std::string>> Transaction::GetForUpdate(std::string_view key) {
  RETURN_IF_ERROR(state_->CheckWrite(key, {}, {}).status());
  RETURN_IF_ERROR(state_->TakeTurn(std::string(key)));
  RETURN_IF_ERROR(state_->writes.Lock(key));
  return state_->Get(key);
}

absl::StatusOr<std::vector<std::optional<std::string>>> Transaction::BatchGet(
    std::vector<std::string> keys) {
  return state_->BatchGet(std::move(keys));
}

absl::StatusOr<RangePage> Transaction::Scan(const RangeRequest& request) {
  return state_->Scan(request);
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
  while (true) {
    const auto taken =
        absl::Nanoseconds(static_cast<int64_t>(clock.MonotonicNanos() - begin_nanos));
    TransactionOptions rest = options;
    rest.timeout = options.timeout - taken;
    Transaction transaction(client, executor, rest);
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
