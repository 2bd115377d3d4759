#include "raftstore/store/resolve/slow_transactions.h"

#include "lib/region/region_proto.h"
#include "percolator/mvcc/key_codec.h"

#include <algorithm>
#include <optional>
#include <string>

namespace nokv::store {
namespace {

constexpr uint64_t kSlowAfterMs = 50;
constexpr uint64_t kStatusIntervalNanos = 200'000'000;
constexpr uint64_t kFirstPushNanos = 500'000'000;
constexpr uint64_t kPushIntervalNanosMax = 30'000'000'000;

// A pushed transaction is kept longer, because its intervals would otherwise begin anew.
constexpr uint64_t kSlowKeptNanos = 1'000'000'000;
constexpr uint64_t kPushedKeptNanos = 60'000'000'000;

constexpr size_t kSlowTransactionsMax = 65'536;
constexpr size_t kStatusQuestionsMax = 64;

}  // namespace

uint64_t SlowTransactions::Meet(const Peer& peer, std::string_view key, LockIndex::Floor floor,
                                uint64_t wanted_ts) {
  const uint64_t now = shared_.now_nanos;
  // A floor is at least as old as its lock, so most locks need no entry.
  if (mvcc::Timestamp(floor.ts).millis() + kSlowAfterMs >
      shared_.pd_clock.Millis(now).value_or(0)) {
    return floor.ts;
  }
  if (by_tag_.size() >= kSlowTransactionsMax && !by_tag_.contains(floor.tag)) return floor.ts;
  const Transaction first_met{.first_met_nanos = now,
                              .ask_nanos = now + kSlowAfterMs * 1'000'000,
                              .push_nanos = now + kFirstPushNanos};
  Transaction& transaction = by_tag_.try_emplace(floor.tag, first_met).first->second;
  transaction.last_met_nanos = now;
  const uint64_t min_commit_ts = std::max(floor.ts, transaction.min_commit_ts);
  const bool is_due = now >= std::min(transaction.ask_nanos, transaction.push_nanos);
  if (min_commit_ts <= wanted_ts && is_due && !transaction.is_asked) {
    Ask(peer, key, floor, transaction);
  }
  return min_commit_ts;
}

void SlowTransactions::Ask(const Peer& peer, std::string_view key, LockIndex::Floor floor,
                           Transaction& transaction) {
  if (parts_.dependencies.settle_lock == nullptr || questions_ >= kStatusQuestionsMax) return;
  const absl::StatusOr<std::string> user_key = mvcc::DecodeUserKey(key);
  if (!user_key.ok()) return;

  kv::v1::Command command;
  kv::v1::SettleLockRequest& request = *command.mutable_settle_lock();
  kv::v1::Context& context = *request.mutable_context();
  context.set_cluster_id(shared_.ident.cluster_id);
  context.set_region_id(peer.region().id);
  *context.mutable_epoch() = nokv::ToProto(peer.region().epoch);
  context.mutable_peer()->set_id(peer.raft().id());
  context.mutable_peer()->set_store_id(shared_.ident.store_id);
  context.set_may_use_system_keys(true);
  request.set_key(*user_key);
  request.set_start_ts(floor.start_ts);
  request.set_is_of_many_keys(true);
  if (shared_.now_nanos >= transaction.push_nanos) {
    request.set_caller_start_ts(shared_.last_timestamp);
    const uint64_t age_nanos = shared_.now_nanos - transaction.first_met_nanos;
    transaction.push_nanos = shared_.now_nanos + std::min(age_nanos, kPushIntervalNanosMax);
    transaction.was_pushed = true;
  }
  transaction.is_asked = true;
  ++questions_;
  parts_.dependencies.settle_lock(
      std::move(command), [this, mailbox = parts_.mailbox,
                           tag = floor.tag](const absl::StatusOr<kv::v1::CommandResult>& result) {
        mailbox->Post([this, tag, answer = result.value_or(kv::v1::CommandResult())] {
          TakeAnswer(tag, answer.settle_lock());
        });
      });
}

// The end of a transaction raises nothing here. It counts when its locks are gone from the index.
void SlowTransactions::TakeAnswer(uint64_t tag, const kv::v1::SettleLockResponse& answer) {
  --questions_;
  has_news_ = true;
  Transaction& transaction = by_tag_.at(tag);
  transaction.is_asked = false;
  transaction.min_commit_ts = std::max(transaction.min_commit_ts, answer.alive().min_commit_ts());
  transaction.ask_nanos = shared_.now_nanos + (answer.has_gone() ? 0 : kStatusIntervalNanos);
  if (answer.has_gone()) transaction.was_pushed = false;
}

void SlowTransactions::Expire() {
  std::erase_if(by_tag_, [this](const auto& entry) {
    const Transaction& transaction = entry.second;
    const uint64_t kept_nanos = transaction.was_pushed ? kPushedKeptNanos : kSlowKeptNanos;
    return !transaction.is_asked && shared_.now_nanos - transaction.last_met_nanos > kept_nanos;
  });
}

}  // namespace nokv::store
