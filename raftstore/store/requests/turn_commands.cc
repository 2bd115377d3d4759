#include "raftstore/store/requests/turn_commands.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

using TurnRanges = google::protobuf::RepeatedPtrField<kv::v1::KeyRange>;

constexpr uint64_t kTurnMillisMax = 60'000;
constexpr int kTurnRangesMax = 16'384;
constexpr uint64_t kRepeatAfterNanos = 600'000'000;
constexpr uint64_t kRepeatMarginNanos = 250'000'000;  // For the store's tick and the way back.

TurnSpan TurnSpanOf(const kv::v1::KeyRange& range) {
  if (range.end_key().empty()) return TurnSpan::OfKey(range.start_key());
  return {.start = range.start_key(), .end = range.end_key()};
}

Refusal CheckTurnRanges(const TurnRanges& ranges, const Region& region) {
  if (ranges.size() > kTurnRangesMax) {
    return NotServed(fmt::format("a turn has {} keys and ranges; at most {} are allowed",
                                 ranges.size(), kTurnRangesMax));
  }
  std::string end;
  for (const kv::v1::KeyRange& range : ranges) {
    TurnSpan span = TurnSpanOf(range);
    if (span.start < end || span.start >= span.end) {
      return NotServed("the ranges of a turn must be sorted, disjoint and not empty");
    }
    if (!region.Contains(span.start)) return KeyNotInRegion(region, span.start);
    end = std::move(span.end);
    if (!region.end_key.empty() && end > region.end_key) return KeyNotInRegion(region, end);
  }
  return std::nullopt;
}

}  // namespace

Refusal CheckTurn(const Command& command, const Region& region, const StoreOptions& options) {
  if (command.has_end_turns()) {
    const kv::v1::EndTurnsRequest& request = command.end_turns();
    if (request.ends_all() || request.only_extends()) return std::nullopt;
    return CheckKeys(request.keys(), request.context(), region, options);
  }
  const kv::v1::TakeTurnRequest& request = command.take_turn();
  if (request.owner() == 0) return NotServed("the owner of a turn is 0");
  if (HasSpans(request)) {
    if (Refusal refusal = CheckTurnRanges(request.writes(), region)) return refusal;
    return CheckTurnRanges(request.reads(), region);
  }
  if (request.ttl_ms() == 0 || request.ttl_ms() > kTurnMillisMax) {
    return NotServed(fmt::format("the turn lasts {} ms; 1 to {} ms are allowed", request.ttl_ms(),
                                 kTurnMillisMax));
  }
  return CheckKey(request.key(), request.context(), region);
}

TurnSpans SpansOf(const kv::v1::TakeTurnRequest& request) {
  if (!HasSpans(request)) return {.writes = {TurnSpan::OfKey(request.key())}};
  TurnSpans spans;
  for (const kv::v1::KeyRange& range : request.writes()) spans.writes.push_back(TurnSpanOf(range));
  for (const kv::v1::KeyRange& range : request.reads()) spans.reads.push_back(TurnSpanOf(range));
  return spans;
}

TurnSpans SpansOf(const kv::v1::PrewriteRequest& request) {
  TurnSpans spans;
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    spans.writes.push_back(TurnSpan::OfKey(mutation.key()));
  }
  std::sort(spans.writes.begin(), spans.writes.end(),
            [](const TurnSpan& a, const TurnSpan& b) { return a.start < b.start; });
  return spans;
}

uint64_t RepeatNanos(const Pending& pending, uint64_t now_nanos) {
  const uint64_t margin_nanos = std::min(pending.deadline_nanos, kRepeatMarginNanos);
  return std::min(now_nanos + kRepeatAfterNanos, pending.deadline_nanos - margin_nanos);
}

// Clients of all versions repeat a StaleCommand soon, and at the same store.
void AskToRepeat(Pending& pending) {
  const Command& command = pending.command;
  if (!command.has_take_turn()) {
    RegionError error;
    error.set_message("another transaction has its turn on the key; try again");
    error.mutable_stale_command();
    return pending.Answer(Refuse(command, std::move(error)));
  }
  if (!HasSpans(command.take_turn())) {
    return pending.Answer(Refuse(command, ServerIsBusy("turns", absl::ZeroDuration())));
  }
  CommandResult result;
  result.mutable_take_turn()->mutable_queued();
  pending.Answer(std::move(result));
}

void GrantTurn(Pending& pending) {
  CommandResult result;
  result.mutable_take_turn()->mutable_done();
  pending.Answer(std::move(result));
}

void RefuseAsDeadlock(Pending& pending) {
  KeyError error;
  error.set_key(pending.command.take_turn().key());
  error.mutable_deadlock();
  pending.Answer(RefuseKey(pending.command, std::move(error)));
}

bool MustGiveWay(const kv::v1::PrewriteRequest& request) {
  if (request.gives_way()) return true;
  if (request.is_one_phase()) return false;
  const bool is_whole = request.txn_size() <= static_cast<uint64_t>(request.mutations_size());
  const bool has_no_locks = is_whole || request.context().waits_for_locks_after() == 1;
  return request.turn_owner() != 0 || !has_no_locks;
}

void GiveWay(Pending& prewrite, const TurnSpans& own, const TurnSpans& rival) {
  KeyError error;
  for (const TurnSpan& span : own.writes) {
    if (!ShareKeys({&span, 1}, rival.writes) && !ShareKeys({&span, 1}, rival.reads)) continue;
    error.set_key(span.start);
    break;
  }
  error.mutable_write_conflict()->set_is_behind_turn(true);
  error.mutable_write_conflict()->set_start_ts(prewrite.command.prewrite().start_ts());
  prewrite.Answer(RefuseKey(prewrite.command, std::move(error)));
}

}  // namespace nokv::store
