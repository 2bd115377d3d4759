#include "tests/simulation/transactions/transaction_user.h"

#include "percolator/client/cause.h"
#include "percolator/client/transaction.h"
#include "tests/simulation/transactions/refusals.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::simulation {

using client::Cause;
using mvcc::Timestamp;
using transactions::Operation;
using transactions::Outcome;

namespace {

constexpr absl::Duration kSlownessMax = absl::Seconds(5);
// The client may first try each store of an old route, and all of them may be turned off.
constexpr absl::Duration kLastReadTimeout = absl::Seconds(20);

// True for errors that no fault of the cluster may cause.
bool IsUnexpected(const absl::Status& status) {
  const Cause cause = client::CauseOf(status);
  return !absl::IsAborted(status) && !absl::IsUnavailable(status) &&
         !absl::IsDeadlineExceeded(status) && !absl::IsResourceExhausted(status) &&
         !client::IsUndetermined(status) && cause != Cause::kSnapshotTooOld &&
         cause != Cause::kOutcomeForgotten;
}

}  // namespace

void TransactionUser::Later() {
  is_busy_ = false;
  if (rests_) return;
  world_.queue.After(host_, world_.ThinkTime(options_.think_max), [this] { Draw(); });
}

void TransactionUser::Draw() {
  if (rests_) return;
  plan_ = workload_.Draw(random(), fmt::format("{}.{}", number_, ++drawn_));
  Run();
}

void TransactionUser::ReadAll() {
  plan_ = {.readings = {Reading{}}};
  is_last_ = true;
  Run();
}

void TransactionUser::Run() {
  is_busy_ = true;
  is_unknown_final_ = world_.has_steady_time;
  next_reading_ = 0;
  found_.clear();
  id_ = recorder_.Begin(number_, world_.queue);
  lag_at_begin_ = ClockLag();
  client_.GetTimestamp(options_.timeout,
                       [this](const absl::StatusOr<Timestamp>& drawn) { TakeSnapshot(drawn); });
}

// Sometimes waits before it reads, so that the snapshot gets old, with or without KeepSnapshot().
// Then the reads must be correct or fail.
void TransactionUser::TakeSnapshot(const absl::StatusOr<Timestamp>& drawn) {
  if (!drawn.ok()) return Fail(drawn.status());
  start_ = *drawn;
  record().start_ts = start_.bits();
  const auto is_one_in = [this](uint64_t n) { return n > 0 && random().OneIn(n); };
  const bool is_slow = !is_last_ && is_one_in(options_.slow_one_in);
  is_kept_ = !is_slow || is_one_in(options_.kept_one_in);
  if (is_kept_) client_.KeepSnapshot(start_);
  if (!is_slow) return ReadNext();
  ++counters_.old_snapshots;
  world_.queue.After(host_, world_.queue.Between(absl::ZeroDuration(), kSlownessMax),
                     [this] { ReadNext(); });
}

void TransactionUser::ReadNext() {
  if (next_reading_ == plan_.readings.size()) return Commit();
  const Reading& reading = plan_.readings[next_reading_++];
  if (!reading.keys.empty()) return ReadKeys(reading.keys);
  ReadPage(reading.range,
           {.kind = Operation::Kind::kScan, .key = reading.range.start, .end = reading.range.end});
}

void TransactionUser::ReadKeys(const std::vector<std::string>& keys) {
  using Values = std::vector<std::optional<client::Value>>;
  const auto take = [this, keys](const absl::StatusOr<Values>& values) {
    if (!values.ok()) return Fail(values.status());
    for (size_t i = 0; i < keys.size(); ++i) {
      Operation read{.kind = Operation::Kind::kRead, .key = keys[i]};
      if (const std::optional<client::Value>& value = (*values)[i]) {
        read.found = workload_.ContentOf(value->bytes);
        found_[keys[i]] = value->bytes;
      }
      record().operations.push_back(std::move(read));
    }
    ReadNext();
  };
  if (keys.size() > 1) {
    return client_.BatchGet({.keys = keys, .at = start_, .timeout = options_.timeout}, take);
  }
  client_.Get({.key = keys.front(), .at = start_, .timeout = options_.timeout},
              [take](const absl::StatusOr<std::optional<client::Value>>& value) {
                value.ok() ? take(Values{*value}) : take(value.status());
              });
}

void TransactionUser::ReadPage(client::KeyRange range, Operation scan) {
  client::ScanRequest request{.start = range.start,
                              .end = range.end,
                              .at = start_,
                              .rows_max = static_cast<uint32_t>(2 + random().Uniform(16)),
                              .timeout = is_last_ ? kLastReadTimeout : options_.timeout};
  client_.Scan(std::move(request), [this, range, scan = std::move(scan)](
                                       const absl::StatusOr<client::ScanPage>& page) mutable {
    if (!page.ok()) return Fail(page.status());
    for (const client::Row& row : page->rows) {
      scan.rows.push_back({.key = row.key, .content = workload_.ContentOf(row.value.bytes)});
      if (!found_.emplace(row.key, row.value.bytes).second) {
        world_.oracle.Violate("a scan shows twice key " + row.key);
      }
    }
    if (page->resume) return ReadPage({.start = *page->resume, .end = range.end}, std::move(scan));
    record().operations.push_back(std::move(scan));
    ReadNext();
  });
}

void TransactionUser::Commit() {
  client::CommitRequest request{.start = start_, .timeout = options_.timeout};
  if (plan_.write) request.mutations = plan_.write(found_);
  for (const client::Mutation& mutation : request.mutations) {
    if (std::optional<Operation> write = workload_.Describe(mutation)) {
      record().operations.push_back(*std::move(write));
    }
  }
  if (request.mutations.empty()) return End(Outcome::kCommitted);
  request.is_serializable = options_.level == transactions::Level::kSerializable;
  if (request.is_serializable) AddReads(request);
  if (options_.repeats_commits && random().OneIn(2)) return CommitTwice(request);
  request.is_only_call = options_.repeats_commits && random().OneIn(2);
  if (request.is_only_call && random().OneIn(3))
    request.timeout = absl::Milliseconds(1 + random().Uniform(8));
  client_.Commit(std::move(request), [this, sent_nanos = world_.queue.now_nanos()](
                                         const absl::StatusOr<client::CommitOutcome>& outcome) {
    TakeOutcome(outcome, sent_nanos);
  });
}

// Drops the answer of the first call, which sometimes ends while its commands are on their way.
void TransactionUser::CommitTwice(const client::CommitRequest& request) {
  is_unknown_final_ = false;  // The first call may go on after the answer of the second.
  client::CommitRequest first = request;
  if (random().OneIn(3)) first.timeout = absl::Milliseconds(1 + random().Uniform(8));
  if (random().OneIn(2)) first.finish_timeout = absl::Seconds(1);
  client_.Commit(std::move(first), [this, request](const auto& outcome) {
    Outcome before = Outcome::kUnknown;
    if (outcome.ok()) {
      before = std::holds_alternative<client::Committed>(*outcome) ? Outcome::kCommitted
                                                                   : Outcome::kAborted;
    }
    if (!random().OneIn(4)) world_.services.refusals[start_.bits()] = DrawRefusals(random());
    client::CommitRequest repeat = request;
    repeat.timeout = absl::Milliseconds(300);
    client_.Commit(std::move(repeat),
                   [this, before](const auto& last) { TakeRepeat(last, before); });
  });
}

void TransactionUser::TakeRepeat(const absl::StatusOr<client::CommitOutcome>& outcome,
                                 Outcome before) {
  world_.services.refusals.erase(start_.bits());
  if (outcome.ok() && std::holds_alternative<client::Committed>(*outcome)) {
    if (before == Outcome::kAborted)
      world_.oracle.Violate("the repeat of a refused transaction commits");
    record().commit_ts = std::get<client::Committed>(*outcome).at.bits();
    return End(Outcome::kCommitted);
  }
  const absl::Status& status = outcome.status();
  const bool is_refused = outcome.ok() || absl::IsResourceExhausted(status) ||
                          absl::IsInvalidArgument(status) || client::IsBeingRestored(status);
  if (is_refused && before == Outcome::kCommitted) {
    world_.oracle.Violate("the repeat of a committed transaction is refused: " + status.ToString());
  }
  End(is_refused ? Outcome::kAborted : Outcome::kUnknown);
}

// Adds the reads that a serializable commit must check. Written keys are checked anyway.
void TransactionUser::AddReads(client::CommitRequest& request) const {
  for (const Reading& reading : plan_.readings) {
    if (reading.keys.empty()) request.read_ranges.push_back(reading.range);
    for (const std::string& key : reading.keys) {
      const bool is_written =
          std::any_of(request.mutations.begin(), request.mutations.end(),
                      [&key](const client::Mutation& mutation) { return mutation.key == key; });
      if (!is_written) request.read_keys.push_back(key);
    }
  }
}

void TransactionUser::TakeOutcome(const absl::StatusOr<client::CommitOutcome>& outcome,
                                  uint64_t sent_nanos) {
  if (!outcome.ok()) return Fail(outcome.status());
  if (const auto* committed = std::get_if<client::Committed>(&*outcome)) {
    record().commit_ts = committed->at.bits();
    return End(Outcome::kCommitted);
  }
  ++counters_.conflicts;
  if (std::holds_alternative<client::Aborted>(*outcome)) {
    // If the machine was paused during the transaction, its locks begin with that much less life.
    const absl::Duration life =
        absl::Nanoseconds(static_cast<int64_t>(world_.queue.now_nanos() - sent_nanos)) +
        ClockLag() - lag_at_begin_;
    counters_.shortest_life = std::min(life, counters_.shortest_life.value_or(life));
  }
  if (std::holds_alternative<client::AlreadyExists>(*outcome)) return End(Outcome::kAborted);
  Fail(absl::AbortedError("a conflict, or expired locks"));
}

void TransactionUser::Fail(const absl::Status& why) {
  if (is_last_) {
    world_.oracle.Violate("the last reads fail though nothing is wrong: " + why.ToString());
  }
  if (IsUnexpected(why)) world_.oracle.Violate("a transaction ends with " + why.ToString());
  if (client::CauseOf(why) == Cause::kSnapshotTooOld) ++counters_.too_old;
  if (client::MayRunAgain(why) && !random().OneIn(4)) return RunAgain();
  const bool may_have_written =
      client::IsUndetermined(why) || client::CauseOf(why) == Cause::kOutcomeForgotten;
  if (!may_have_written) return End(Outcome::kAborted);
  End(Outcome::kUnknown);
}

// Retries like client::RunTransaction(). The next attempt writes the same values, so the record of
// this attempt must not contain them.
void TransactionUser::RunAgain() {
  std::erase_if(record().operations, [](const Operation& operation) {
    return operation.kind != Operation::Kind::kRead && operation.kind != Operation::Kind::kScan;
  });
  Close(Outcome::kAborted);
  world_.queue.After(host_, world_.ThinkTime(options_.think_max), [this] { Run(); });
}

void TransactionUser::End(Outcome outcome) {
  Close(outcome);
  if (outcome == Outcome::kUnknown) number_ = recorder_.NewClient();
  Later();
}

void TransactionUser::Close(Outcome outcome) {
  if (outcome != Outcome::kUnknown || is_unknown_final_) recorder_.End(id_, outcome, world_.queue);
  if (std::exchange(is_kept_, false)) client_.DropSnapshot(start_);
}

}  // namespace nokv::simulation
