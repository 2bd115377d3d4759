#include "tests/simulation/transactions/service_user.h"

#include "percolator/service/failure.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <type_traits>
#include <utility>

namespace nokv::simulation {

using transactions::Change;
using transactions::Outcome;
using transactions::Span;

namespace {

constexpr int kRepeatsMax = 4;

void SetRange(const Span& span, auto& message) {
  message.set_start_key(span.start);
  message.set_end_key(span.end);
}

// Reads one page, as the service's stream does.
void ServeScan(client::Client& client, client::ScanRequest request, const txn::Context& context,
               client::Done<client::ScanPage> done) {
  request.timeout = context.timeout;
  client.Scan(std::move(request), [done = std::move(done)](const auto& page) {
    page.ok() ? done(page) : done(txn::Translate(page.status()));
  });
}

}  // namespace

void ServiceUser::Start() {
  hosts_.After(hosts_.world().ThinkTime(absl::Milliseconds(20)), [this] { Draw(); });
}

void ServiceUser::ReadAll() {
  is_last_ = true;
  Open();
  BatchGet({record_.keys.begin(), record_.keys.end()});
}

// Half of the transactions use three adjacent keys, which often lie in one region.
void ServiceUser::Open() {
  is_busy_ = true;
  call_ = {.earliest_ts = record_.answered_ts};
  features_.clear();
  turn_.Clear();
  key_count_ = random().OneIn(2) ? 3 : record_.keys.size();
  first_key_ = random().Uniform(record_.keys.size() - key_count_ + 1);
}

void ServiceUser::Draw() {
  if (rests_) return;
  Open();
  const uint64_t draw = random().Uniform(20);
  if (draw < 2) return Write(/*id=*/0);
  if (draw < 7) return GetIds();
  if (draw < 8) return DeleteRange(AnySpan());
  if (draw < 9) return BatchGet({AnyKey(), AnyKey(), AnyKey()});
  if (draw < 12) return Commit();
  if (draw < 19) return Begin();
  Count([this] { End(); });
}

void ServiceUser::End() {
  if (call_.outcome == Outcome::kCommitted) {
    for (const std::string& feature : features_) ++record_.coverage[feature];
  }
  if (call_.outcome != Outcome::kUnknown) {
    // Readers can push a commit a little above the last timestamp.
    call_.latest_ts = hosts_.world().oracle.last_timestamp() + mvcc::Timestamp::kCounterMax;
  } else if (!call_.changes.empty()) {
    ++record_.coverage["unknown outcome"];
  }
  hosts_.world().queue.Trace(call_.commit_ts);
  record_.calls.push_back(call_);
  is_busy_ = false;
  Start();
}

template <typename Request, typename Response, typename Then>
void ServiceUser::Ask(txn::Operation<Request, Response>* operation, Request request, Then then) {
  hosts_.Call(operation, std::move(request), {.service = absl::Seconds(is_last_ ? 20 : 2)},
              [this, then](const absl::StatusOr<Response>& response) {
                if (response.ok()) return then(*response);
                TakeFailure(response.status());
                End();
              });
}

template <typename Request, typename Response>
void ServiceUser::Send(txn::Operation<Request, Response>* operation, const Request& request,
                       int repeats) {
  Deadlines deadlines;
  if (random().OneIn(6)) {  // If only the caller gives up, its repeat runs beside this call.
    (random().OneIn(2) ? deadlines.service : deadlines.caller) =
        absl::Microseconds(200 + random().Uniform(8000));
    features_.insert("short deadline");
  }
  hosts_.Call(operation, request, deadlines, [=, this](const absl::StatusOr<Response>& response) {
    response.ok() ? TakeCommit(response->commit_ts()) : TakeFailure(response.status());
    if constexpr (std::is_same_v<Response, api::WriteResponse>) {
      if (response.ok() && request.has_add()) {
        const std::string sum = std::to_string(response->sum());
        const std::string before = std::exchange(call_.changes[0].value, sum);
        if (!before.empty() && before != sum)
          hosts_.world().oracle.Violate("an addition has two sums");
      }
      if (ReasonOf(response.status()) == api::ERROR_REASON_CONFLICT) {
        hosts_.world().oracle.Violate("a blind write conflicts: " + request.ShortDebugString());
      }
    }
    const bool is_known = call_.outcome != Outcome::kUnknown;
    if (repeats == 0 || rests_ || (is_known && !random().OneIn(4))) return End();
    features_.insert(is_known ? "repeat after an answer" : "repeat without an answer");
    // A few repeats come after garbage collection has deleted the transaction's records.
    const absl::Duration pause_max = absl::Milliseconds(random().OneIn(100) ? 6000 : 10);
    hosts_.After(hosts_.world().queue.Between(absl::ZeroDuration(), pause_max),
                 [=, this] { Send(operation, request, repeats - 1); });
  });
}

// A client package reports an unknown outcome when PD's time has passed the deadline.
uint64_t ServiceUser::DrawDeadline() {
  if (random().OneIn(2)) return 0;
  const uint64_t deadline_ms = mvcc::Timestamp(hosts_.world().oracle.last_timestamp()).millis() +
                               random().Uniform(random().OneIn(4) ? 20 : 3000);
  call_.latest_ts = mvcc::Timestamp::FromParts(deadline_ms, mvcc::Timestamp::kCounterMax).bits();
  features_.insert("deadline");
  return deadline_ms;
}

void ServiceUser::TakeCommit(uint64_t commit_ts) {
  if (call_.outcome != Outcome::kUnknown && call_.commit_ts != commit_ts) {
    hosts_.world().oracle.Violate(
        fmt::format("a call ({}) was {} at {}, but its repeat commits at {}",
                    fmt::join(features_, ", "), NameOf(call_.outcome), call_.commit_ts, commit_ts));
  }
  call_.outcome = Outcome::kCommitted;
  call_.commit_ts = commit_ts;
  record_.answered_ts = std::max(record_.answered_ts, commit_ts);
  for (const Change& change : call_.changes) {
    record_.versions[change.key] = change.kind == Change::Kind::kDelete ? 0 : commit_ts;
  }
}

void ServiceUser::TakeFailure(const absl::Status& failure) {
  const api::ErrorReason reason = ReasonOf(failure);
  const bool is_refusal = absl::IsAborted(failure) || reason == api::ERROR_REASON_KEY_EXISTS ||
                          reason == api::ERROR_REASON_CHECK_FAILED ||
                          reason == api::ERROR_REASON_CANNOT_ADD ||
                          reason == api::ERROR_REASON_KEY_TOO_HOT;
  const bool is_unclear = absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) ||
                          reason == api::ERROR_REASON_BUSY ||
                          reason == api::ERROR_REASON_SNAPSHOT_TOO_OLD ||
                          reason == api::ERROR_REASON_OUTCOME_FORGOTTEN;
  if (is_last_ || (is_refusal ? call_.outcome == Outcome::kCommitted : !is_unclear)) {
    hosts_.world().oracle.Violate(fmt::format("a call ({}) that is {} fails: {}",
                                              fmt::join(features_, ", "), NameOf(call_.outcome),
                                              StdView(failure.message())));
  }
  ++record_.coverage[api::ErrorReason_Name(reason)];
  if (is_refusal && call_.is_atomic) call_.outcome = Outcome::kAborted;
  if (reason == api::ERROR_REASON_CHECK_FAILED) call_.has_failed_check = true;
}

void ServiceUser::GetIds() {
  const uint64_t now_nanos = hosts_.world().queue.now_nanos();
  if (!ids_.empty() && now_nanos < ids_end_nanos_) {
    Write(ids_.back());
    return ids_.pop_back();
  }
  api::GetWriteIdsRequest request;
  request.set_count(4);
  Ask(txn::GetWriteIds, request, [this, now_nanos](const api::GetWriteIdsResponse& response) {
    ids_.assign(response.ids().begin() + 1, response.ids().end());
    ids_end_nanos_ = now_nanos + response.ttl_ms() * 1'000'000;
    Write(response.ids(0));
  });
}

void ServiceUser::Write(uint64_t id) {
  api::WriteRequest request;
  request.set_key(AnyKey());
  request.set_id(id);
  Change change = AnyChange(request.key());
  const std::string suffix = id == 0 ? "" : " with ID";
  if (random().OneIn(2)) {
    change = {.kind = Change::Kind::kAdd, .key = request.key(), .delta = ++record_.last_number};
    request.set_add(change.delta);
    features_.insert("add" + suffix);
  } else if (change.kind == Change::Kind::kDelete) {
    request.set_remove(true);
    features_.insert("delete" + suffix);
  } else {
    request.set_put(change.value);
    request.set_ttl_ms(change.ttl_ms);
    features_.insert((change.ttl_ms == 0 ? "put" : "expiring put") + suffix);
  }
  call_.changes = {change};
  request.set_deadline_ms(DrawDeadline());
  Send(txn::Write, request, id == 0 ? 0 : kRepeatsMax);
}

void ServiceUser::DeleteRange(const Span& span) {
  if (!call_.deleted) call_.deleted = span;
  call_.is_atomic = false;
  features_.insert("resumable delete range");
  api::DeleteRangeRequest request;
  SetRange(span, request);
  hosts_.Call(txn::DeletePart, request, {}, [this, span](const auto& part) {
    if (!part.ok()) {
      TakeFailure(part.status());
      if (rests_ || random().OneIn(2)) return End();
      record_.calls.push_back(call_);  // The failed attempt may still delete keys.
      return DeleteRange(span);
    }
    if (!part->resume_key().empty()) return DeleteRange({part->resume_key(), span.end});
    call_.outcome = Outcome::kCommitted;
    End();
  });
}

void ServiceUser::BatchGet(const std::set<std::string>& keys) {
  api::BatchGetRequest request;
  request.set_new_snapshot(true);
  for (const std::string& key : keys) request.add_keys(key);
  Ask(txn::BatchGet, request, [this, keys](const api::BatchGetResponse& response) {
    ++record_.coverage["batch get with new snapshot"];
    NoteSnapshot(response.read_ts());
    for (const std::string& key : keys) NoteRows(Span::Of(key), response.found());
    End();
  });
}

void ServiceUser::Count(const Step& then) {
  const Span span = AnySpan();
  api::CountRequest request;
  SetRange(span, request);
  request.set_read_ts(call_.read_ts);
  request.set_new_snapshot(call_.read_ts == 0);
  Ask(txn::Count, request, [this, span, then](const api::CountResponse& response) {
    ++record_.coverage[call_.read_ts == 0 ? "count with new snapshot" : "count"];
    if (call_.read_ts == 0) NoteSnapshot(response.read_ts());
    call_.reads.push_back({.span = span, .count = response.count()});
    then();
  });
}

void ServiceUser::Scan(const Span& span, const Step& then) {
  api::ScanRequest request;
  SetRange(span, request);
  request.set_read_ts(call_.read_ts);
  Ask(ServeScan, txn::PagedScan(request).NextPage(Deadlines{}.service),
      [this, request, span, then](const client::ScanPage& page) {
        const Span covered{span.start, page.resume.value_or(span.end)};
        if (covered.start < covered.end)
          NoteRows(covered, txn::PagedScan(request).Take(page).found());
        then();
      });
}

void ServiceUser::Begin() {
  const std::set<std::string> keys = {AnyKey(), AnyKey()};
  const bool takes_turn = random().OneIn(3);
  api::BeginAndGetRequest request;
  for (const std::string& key : keys)
    takes_turn ? request.add_for_update(key) : request.add_keys(key);
  if (takes_turn && random().OneIn(2)) {
    api::Turn& turn = *request.mutable_turn();
    api::KeyRange& range = random().OneIn(2) ? *turn.add_write_ranges() : *turn.add_read_ranges();
    SetRange(AnySpan(), range);
    turn.add_read_keys(AnyKey());
  }
  Ask(txn::BeginAndGet, request, [this, keys](const api::BeginAndGetResponse& response) {
    turn_ = response.turn();
    NoteSnapshot(response.start_ts());
    for (const std::string& key : keys) NoteRows(Span::Of(key), response.found());
    const Step think = [this] { Think(); };
    if (random().OneIn(2)) return think();
    random().OneIn(2) ? Count(think) : Scan(AnySpan(), think);
  });
}

void ServiceUser::Think() {
  if (random().OneIn(8)) {
    api::KeepAliveRequest request;
    if (turn_.owner() != 0) *request.mutable_turn() = turn_;
    request.set_read_ts(call_.read_ts);
    request.set_snapshot_ttl_ms(1000);
    features_.insert("keep alive");
    return Ask(txn::KeepAlive, request, [this](const auto&) { Commit(); });
  }
  if (turn_.owner() == 0 || !random().OneIn(6)) return Commit();
  api::AbandonRequest request;
  *request.mutable_turn() = turn_;
  Ask(txn::Abandon, request, [this](const auto&) {
    ++record_.coverage["abandon"];
    random().OneIn(2) ? End() : Commit();  // A commit must be correct without its turn too.
  });
}

void ServiceUser::Commit() {
  api::CommitRequest request;
  request.set_start_ts(call_.read_ts);
  request.set_new_snapshot(call_.read_ts == 0);
  features_.insert(request.new_snapshot() ? "commit with new snapshot" : "commit");
  if (turn_.owner() != 0) {
    *request.mutable_turn() = turn_;
    features_.insert("turn");
  }
  request.set_will_take_turn(!request.new_snapshot() && random().OneIn(2));
  DrawMutations(request);
  call_.is_serializable = !request.new_snapshot() && !random().OneIn(3);
  if (call_.is_serializable) {
    features_.insert("serializable");
    api::Reads& reads = *request.mutable_reads();
    for (const transactions::SpanRead& read : call_.reads) {
      const bool is_key = read.span.end == Span::Of(read.span.start).end;
      is_key ? reads.add_keys(read.span.start) : SetRange(read.span, *reads.add_ranges());
    }
  }
  request.set_deadline_ms(DrawDeadline());
  Send(txn::Commit, request, request.new_snapshot() ? 0 : kRepeatsMax);
}

void ServiceUser::DrawMutations(api::CommitRequest& request) {
  const auto add = [&request](api::MutationKind kind, const std::string& key) -> api::Mutation& {
    api::Mutation& mutation = *request.add_mutations();
    mutation.set_kind(kind);
    mutation.set_key(key);
    return mutation;
  };
  if (random().OneIn(3)) {
    const std::string key = AnyKey();
    call_.checks[key] = record_.versions[key];
    add(api::MUTATION_KIND_CHECK_VERSION, key).set_version(call_.checks[key]);
    features_.insert(call_.checks[key] == 0 ? "check of no value" : "check of a version");
  }
  if (turn_.owner() == 0 ? random().OneIn(3) : random().OneIn(16)) {
    call_.deleted = AnySpan();
    add(api::MUTATION_KIND_DELETE_RANGE, call_.deleted->start).set_end_key(call_.deleted->end);
    features_.insert("atomic delete range");
    if (random().OneIn(3)) return;
  }
  std::set<std::string> keys = {AnyKey(), AnyKey()};
  if (turn_.owner() != 0 && !random().OneIn(16)) {
    keys = {turn_.write_keys().begin(), turn_.write_keys().end()};
  }
  for (const std::string& key : keys) {
    const Change& change = call_.changes.emplace_back(AnyChange(key));
    api::Mutation& mutation = add(api::MUTATION_KIND_DELETE, key);
    if (change.kind == Change::Kind::kDelete) continue;
    mutation.set_kind(api::MUTATION_KIND_PUT);
    mutation.set_value(change.value);
    if (change.ttl_ms == 0) continue;
    const bool inserts = !call_.deleted && call_.checks.empty() && random().OneIn(3);
    if (inserts) call_.checks[key] = 0;
    mutation.set_kind(inserts ? api::MUTATION_KIND_INSERT_WITH_TTL
                              : api::MUTATION_KIND_PUT_WITH_TTL);
    mutation.set_ttl_ms(change.ttl_ms);
    features_.insert(inserts ? "insert with ttl" : "put with ttl");
  }
}

void ServiceUser::NoteSnapshot(uint64_t read_ts) {
  call_.read_ts = read_ts;
  record_.answered_ts = std::max(record_.answered_ts, read_ts);
}

void ServiceUser::NoteRows(const Span& span, const Rows& rows) {
  call_.reads.push_back({.span = span});
  record_.versions[span.start] = 0;
  for (const api::KeyValue& row : rows) {
    if (!span.Contains(row.key())) continue;
    call_.reads.back().rows.push_back({row.key(), row.commit_ts(), {row.value(), row.expiry_ms()}});
    record_.versions[row.key()] = row.commit_ts();
  }
}

std::string ServiceUser::AnyKey() {
  return record_.keys[first_key_ + random().Uniform(key_count_)];
}

Span ServiceUser::AnySpan() {
  const std::set<std::string> bounds = {AnyKey(), AnyKey()};
  return {*bounds.begin(), *bounds.rbegin() + "!"};
}

// Most values are numbers. They are so far apart that additions never lead from one to another.
Change ServiceUser::AnyChange(const std::string& key) {
  if (random().OneIn(5)) return {.kind = Change::Kind::kDelete, .key = key};
  return {
      .key = key,
      .value = fmt::format("{}000000000{}", ++record_.last_number, random().OneIn(8) ? "x" : ""),
      .ttl_ms = random().OneIn(4) ? 1 + random().Uniform(200) : 0};
}

}  // namespace nokv::simulation
