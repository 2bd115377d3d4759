#include "raftstore/store/requests/txn_commands.h"

#include "engine/base/cluster_version.h"
#include "lib/auth/users/author.h"
#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/heartbeat.h"
#include "percolator/mvcc/prewrite.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/resolve.h"
#include "percolator/mvcc/rollback.h"
#include "percolator/mvcc/txn_status.h"

#include <algorithm>
#include <string_view>
#include <type_traits>
#include <utility>

namespace nokv::store {
namespace {

using mvcc::Timestamp;
using mvcc::TransactionName;

constexpr int kResolvedKeysMax = 512;
constexpr size_t kLocksSeenMax = 1 << 20;  // Locks that a search for one transaction may read.

template <typename Request>
TransactionName NameOf(const Request& request) {
  const uint64_t author = request.context().author();  // Still kCallerAsAuthor without a user.
  return {.start = Timestamp(request.start_ts()),
          .mutations_hash = request.mutations_hash(),
          .author = author == users::kCallerAsAuthor ? 0 : author};
}

template <typename Request>
std::vector<std::string_view> KeysOf(const Request& request) {
  return {request.keys().begin(), request.keys().end()};
}

uint32_t TtlOf(uint64_t ttl_ms) {
  return static_cast<uint32_t>(std::min<uint64_t>(ttl_ms, UINT32_MAX));
}

Refusal CheckStart(uint64_t start_ts) {
  if (Timestamp(start_ts).is_issued()) return std::nullopt;
  return NotServed(fmt::format("start_ts is {}; it must be a timestamp from PD", start_ts));
}

Refusal CheckHash(uint64_t mutations_hash) {
  if (mutations_hash != 0) return std::nullopt;
  return NotServed("mutations_hash is 0; transactions of two phases have one");
}

Refusal CheckCommitTimestamp(uint64_t start_ts, uint64_t commit_ts) {
  if (Timestamp(commit_ts).is_issued() && commit_ts > start_ts) return std::nullopt;
  return NotServed(
      fmt::format("commit_ts is {}; it must be above start_ts {}", commit_ts, start_ts));
}

// Returns the first refusal among the results of several checks.
template <typename... Refusals>
Refusal FirstOf(Refusals... refusals) {
  Refusal first;
  ((first.has_value() ? void() : void(first = std::move(refusals))), ...);
  return first;
}

Refusal CheckCommand(const Command& command, const RegionMeta& region,
                     const StoreOptions& options) {
  const kv::v1::Context& context = *ContextOf(command);
  switch (command.request_case()) {
    case Command::kPrewrite: {
      const kv::v1::PrewriteRequest& request = command.prewrite();
      return FirstOf(CheckStart(request.start_ts()), CheckHash(request.mutations_hash()),
                     CheckOwner(request.primary_key(), context));
    }
    case Command::kCommit: {
      const kv::v1::CommitRequest& request = command.commit();
      return FirstOf(CheckStart(request.start_ts()),
                     CheckCommitTimestamp(request.start_ts(), request.commit_ts()),
                     CheckKeys(request.keys(), context, region, options));
    }
    case Command::kBatchRollback: {
      const kv::v1::BatchRollbackRequest& request = command.batch_rollback();
      return FirstOf(CheckStart(request.start_ts()),
                     CheckKeys(request.keys(), context, region, options));
    }
    case Command::kResolveLock: {
      const kv::v1::ResolveLockRequest& request = command.resolve_lock();
      if (Refusal refusal = CheckStart(request.start_ts())) return refusal;
      if (request.commit_ts() != 0) {
        if (Refusal refusal = CheckCommitTimestamp(request.start_ts(), request.commit_ts())) {
          return refusal;
        }
      }
      if (request.keys_size() > kResolvedKeysMax) {
        return NotServed(fmt::format("{} keys to resolve; at most {} are allowed",
                                     request.keys_size(), kResolvedKeysMax));
      }
      return request.keys_size() == 0 ? std::nullopt
                                      : CheckKeys(request.keys(), context, region, options);
    }
    case Command::kCheckTxnStatus: {
      const kv::v1::CheckTxnStatusRequest& request = command.check_txn_status();
      if (request.caller_start_ts() == UINT64_MAX) {
        return NotServed("caller_start_ts is 2^64-1; take a timestamp from PD to read at");
      }
      return FirstOf(CheckStart(request.start_ts()),
                     CheckKey(request.primary_key(), context, region));
    }
    case Command::kTxnHeartBeat: {
      const kv::v1::TxnHeartBeatRequest& request = command.txn_heart_beat();
      return FirstOf(CheckStart(request.start_ts()),
                     CheckKey(request.primary_key(), context, region));
    }
    default:
      return NotServed("the command does not change a transaction");
  }
}

// Adds the keys of up to kResolvedKeysMax locks of the transaction to the request, so that they can
// be latched.
absl::Status FindLocks(kv::v1::ResolveLockRequest& request, const RegionMeta& region,
                       const mvcc::Snapshot& snapshot) {
  ASSIGN_OR_RETURN(const mvcc::LockPage page,
                   mvcc::ScanLocks(snapshot, {.start = region.start_key,
                                              .end = region.end_key,
                                              .transaction = NameOf(request),
                                              .primary = request.primary_key(),
                                              .locks_max = kResolvedKeysMax,
                                              .records_max = kLocksSeenMax}));
  for (const mvcc::FoundLock& found : page.locks) request.add_keys(found.key);
  return absl::OkStatus();
}

// --- One function for each command: applies the rule of percolator/mvcc, and builds the response.

kv::v1::PrewriteDone DoneAt(Timestamp min_commit, Timestamp committed = {}) {
  kv::v1::PrewriteDone done;
  done.set_min_commit_ts(min_commit.bits());
  done.set_one_phase_commit_ts(committed.bits());
  return done;
}

absl::StatusOr<bool> CoversReads(const kv::v1::PrewriteRequest& request,
                                 const mvcc::Snapshot& snapshot) {
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    if (!mutation.was_read()) continue;
    ASSIGN_OR_RETURN(const bool expires,
                     mvcc::WillExpire(snapshot, mutation.key(), Timestamp(request.start_ts())));
    if (expires) return false;
  }
  return true;
}

absl::StatusOr<Evaluated> Prewrite(const Command& command, const mvcc::Snapshot& snapshot,
                                   Timestamp floor) {
  const kv::v1::PrewriteRequest& request = command.prewrite();
  mvcc::Prewrite prewrite{.transaction = NameOf(request),
                          .primary = request.primary_key(),
                          .ttl_ms = TtlOf(request.lock_ttl_ms()),
                          .min_commit = std::max(Timestamp(request.min_commit_ts()), floor),
                          .txn_size = TtlOf(request.txn_size())};
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    auto read = ReadMutation(mutation);
    if (auto* refusal = std::get_if<RegionError>(&read)) {
      return InvalidArgumentError("{}", refusal->message());
    }
    prewrite.mutations.push_back(std::get<mvcc::Mutation>(read));
  }
  ASSIGN_OR_RETURN(mvcc::PrewriteAnswer answer, mvcc::EvaluatePrewrite(snapshot, prewrite));
  Evaluated evaluated;
  kv::v1::PrewriteResponse& response = *evaluated.answer.mutable_prewrite();
  if (auto* done = std::get_if<mvcc::Prewritten>(&answer)) {
    evaluated.changes = std::move(done->changes);
    *response.mutable_done() = DoneAt(done->min_commit);
    ASSIGN_OR_RETURN(const bool covers_reads, CoversReads(request, snapshot));
    response.mutable_done()->set_covers_reads(covers_reads);
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    *response.mutable_done() = DoneAt(committed->commit, committed->commit);
  } else {
    *response.mutable_key_errors()->add_errors() =
        ObstacleError(answer, request.primary_key(), prewrite.transaction.start);
  }
  return evaluated;
}

// Returns a lock of the transaction that the request may not commit, because only its primary
// knows whether and when the transaction commits. Readers and watches rely on that timestamp.
template <typename Request>
absl::StatusOr<std::optional<mvcc::Blocked>> FindUndecided(const Request& request,
                                                           const mvcc::Snapshot& snapshot) {
  if (request.trust_commit_ts() || request.commit_ts() == 0) return std::nullopt;
  for (const std::string& key : request.keys()) {
    ASSIGN_OR_RETURN(std::optional<mvcc::LockRecord> lock, mvcc::GetLock(snapshot, key));
    if (!lock.has_value() || !lock->IsOf(NameOf(request))) continue;
    const bool decides = std::is_same_v<Request, kv::v1::CommitRequest> &&
                         std::ranges::count(request.keys(), lock->primary) > 0;
    if (decides) break;
    return mvcc::Blocked{.key = key, .lock = *std::move(lock)};
  }
  return std::nullopt;
}

absl::StatusOr<Evaluated> Commit(const Command& command, const mvcc::Snapshot& snapshot) {
  const kv::v1::CommitRequest& request = command.commit();
  ASSIGN_OR_RETURN(const auto undecided, FindUndecided(request, snapshot));
  if (undecided) return Evaluated{.changes = {}, .answer = RefuseKey(command, Locked(*undecided))};
  ASSIGN_OR_RETURN(mvcc::CommitAnswer answer,
                   mvcc::EvaluateCommit(snapshot, {.transaction = NameOf(request),
                                                   .commit = Timestamp(request.commit_ts()),
                                                   .is_exact = request.is_exact(),
                                                   .keys = KeysOf(request)}));
  Evaluated evaluated;
  kv::v1::CommitResponse& response = *evaluated.answer.mutable_commit();
  if (auto* done = std::get_if<mvcc::CommitChanges>(&answer)) {
    evaluated.changes = std::move(done->changes);
    response.mutable_done()->set_commit_ts(done->commit.bits());
  } else if (const auto* missing = std::get_if<mvcc::NoLock>(&answer)) {
    *response.mutable_key_error() = LockNotFound(*missing, Timestamp(request.start_ts()));
  } else if (const auto* early = std::get_if<mvcc::CommitTooEarly>(&answer)) {
    *response.mutable_key_error() =
        CommitTsTooSmall(early->key, request.commit_ts(), early->min_commit.bits());
  } else {
    *response.mutable_key_error() =
        OtherMutationsError(std::get<mvcc::OtherMutations>(answer), Timestamp(request.start_ts()));
  }
  return evaluated;
}

absl::StatusOr<Evaluated> Rollback(const Command& command, const mvcc::Snapshot& snapshot) {
  const kv::v1::BatchRollbackRequest& request = command.batch_rollback();
  ASSIGN_OR_RETURN(mvcc::RollbackAnswer answer,
                   mvcc::EvaluateRollback(snapshot, {.transaction = NameOf(request),
                                                     .primary = request.primary_key(),
                                                     .keys = KeysOf(request)}));
  Evaluated evaluated;
  kv::v1::BatchRollbackResponse& response = *evaluated.answer.mutable_batch_rollback();
  if (auto* done = std::get_if<mvcc::RollbackChanges>(&answer)) {
    evaluated.changes = std::move(done->changes);
    response.mutable_done();
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    response.mutable_done()->set_commit_ts(committed->commit.bits());
  } else {
    *response.mutable_key_error() =
        OtherMutationsError(std::get<mvcc::OtherMutations>(answer), Timestamp(request.start_ts()));
  }
  return evaluated;
}

absl::StatusOr<Evaluated> Resolve(const Command& command, const mvcc::Snapshot& snapshot) {
  const kv::v1::ResolveLockRequest& request = command.resolve_lock();
  ASSIGN_OR_RETURN(const auto undecided, FindUndecided(request, snapshot));
  if (undecided) return Evaluated{.changes = {}, .answer = RefuseKey(command, Locked(*undecided))};
  ASSIGN_OR_RETURN(mvcc::Resolved resolved,
                   mvcc::EvaluateResolve(snapshot, {.transaction = NameOf(request),
                                                    .commit = Timestamp(request.commit_ts()),
                                                    .keys = KeysOf(request)}));
  Evaluated evaluated{.changes = std::move(resolved.changes), .answer = {}};
  kv::v1::ResolveLockDone& done = *evaluated.answer.mutable_resolve_lock()->mutable_done();
  done.set_resolved_locks(resolved.locks);
  done.set_has_more(request.keys_size() == kResolvedKeysMax);
  return evaluated;
}

absl::StatusOr<Evaluated> Status(const Command& command, const mvcc::Snapshot& snapshot) {
  const kv::v1::CheckTxnStatusRequest& request = command.check_txn_status();
  Evaluated evaluated;
  if (request.required_author() != 0) {
    ASSIGN_OR_RETURN(const uint64_t author, mvcc::FindAuthor(snapshot, request.primary_key(),
                                                             Timestamp(request.start_ts())));
    if (author != 0 && author != request.required_author()) {
      evaluated.answer.mutable_denied()->set_is_signed_in(true);
      evaluated.answer.mutable_denied()->set_message(
          "the transaction belongs to another user; leave mutations_hash 0, or use KvSettleLock");
      return evaluated;
    }
  }
  ASSIGN_OR_RETURN(
      mvcc::StatusAnswer answer,
      mvcc::EvaluateStatus(snapshot, {.primary = request.primary_key(),
                                      .transaction = NameOf(request),
                                      .reader = Timestamp(request.caller_start_ts()),
                                      .current = Timestamp(request.current_ts()),
                                      .rolls_back_missing = request.rollback_if_missing(),
                                      .must_end = request.must_end()}));
  kv::v1::CheckTxnStatusResponse& response = *evaluated.answer.mutable_check_txn_status();
  if (auto* alive = std::get_if<mvcc::Alive>(&answer)) {
    evaluated.changes = std::move(alive->changes);
    response.mutable_alive()->set_ttl_ms(alive->ttl_ms);
    response.mutable_alive()->set_min_commit_ts(alive->min_commit.bits());
  } else if (const auto* committed = std::get_if<mvcc::Committed>(&answer)) {
    response.mutable_committed()->set_commit_ts(committed->commit.bits());
  } else if (auto* ended = std::get_if<mvcc::Ended>(&answer)) {
    response.mutable_rolled_back()->set_by_this_request(!ended->changes.empty());
    evaluated.changes = std::move(ended->changes);
  } else {
    response.mutable_missing();
  }
  return evaluated;
}

absl::StatusOr<Evaluated> Heartbeat(const Command& command, const mvcc::Snapshot& snapshot) {
  const kv::v1::TxnHeartBeatRequest& request = command.txn_heart_beat();
  ASSIGN_OR_RETURN(mvcc::HeartbeatAnswer answer,
                   mvcc::EvaluateHeartbeat(snapshot, {.primary = request.primary_key(),
                                                      .transaction = NameOf(request),
                                                      .ttl_ms = TtlOf(request.ttl_ms())}));
  Evaluated evaluated;
  kv::v1::TxnHeartBeatResponse& response = *evaluated.answer.mutable_txn_heart_beat();
  if (auto* extended = std::get_if<mvcc::Extended>(&answer)) {
    evaluated.changes = std::move(extended->changes);
    response.mutable_done()->set_ttl_ms(extended->ttl_ms);
  } else {
    *response.mutable_key_error() =
        LockNotFound(std::get<mvcc::NoLock>(answer), Timestamp(request.start_ts()));
  }
  return evaluated;
}

}  // namespace

bool IsTxnCommand(const Command& command) {
  switch (command.request_case()) {
    case Command::kPrewrite:
      return !command.prewrite().is_one_phase();
    case Command::kCommit:
    case Command::kBatchRollback:
    case Command::kResolveLock:
    case Command::kCheckTxnStatus:
    case Command::kTxnHeartBeat:
      return true;
    default:
      return false;
  }
}

absl::StatusOr<std::variant<KeysToHold, RegionError>> PrepareTxnCommand(
    Command& command, const RegionMeta& region, const StoreOptions& options,
    const mvcc::Snapshot& snapshot) {
  if (Refusal refusal = CheckCommand(command, region, options)) return *std::move(refusal);
  KeysToHold hold;
  const auto add_all = [&hold](const auto& keys) { hold.keys.assign(keys.begin(), keys.end()); };
  switch (command.request_case()) {
    case Command::kPrewrite: {
      auto mutations = ReadMutations(command.prewrite(), region, options);
      if (auto* refusal = std::get_if<RegionError>(&mutations)) return std::move(*refusal);
      for (const mvcc::Mutation& mutation : std::get<std::vector<mvcc::Mutation>>(mutations)) {
        if (mutation.kind == mvcc::MutationKind::kAdd) {
          return NotServed("adds are served in one phase only");
        }
        hold.keys.emplace_back(mutation.key);
      }
      break;
    }
    case Command::kCommit:
      add_all(command.commit().keys());
      hold.visible_from = Timestamp(command.commit().commit_ts());
      break;
    case Command::kBatchRollback:
      add_all(command.batch_rollback().keys());
      break;
    case Command::kResolveLock: {
      kv::v1::ResolveLockRequest& request = *command.mutable_resolve_lock();
      if (request.keys_size() == 0) RETURN_IF_ERROR(FindLocks(request, region, snapshot));
      add_all(request.keys());
      if (request.commit_ts() != 0) hold.visible_from = Timestamp(request.commit_ts());
      break;
    }
    case Command::kCheckTxnStatus:
      hold.keys.push_back(command.check_txn_status().primary_key());
      break;
    default:
      hold.keys.push_back(command.txn_heart_beat().primary_key());
  }
  std::sort(hold.keys.begin(), hold.keys.end());
  hold.keys.erase(std::unique(hold.keys.begin(), hold.keys.end()), hold.keys.end());
  return hold;
}

absl::StatusOr<Evaluated> EvaluateTxnCommand(const Command& command, const mvcc::Snapshot& snapshot,
                                             Timestamp floor) {
  switch (command.request_case()) {
    case Command::kPrewrite:
      return Prewrite(command, snapshot, floor);
    case Command::kCommit:
      return Commit(command, snapshot);
    case Command::kBatchRollback:
      return Rollback(command, snapshot);
    case Command::kResolveLock:
      return Resolve(command, snapshot);
    case Command::kCheckTxnStatus:
      return Status(command, snapshot);
    default:
      return Heartbeat(command, snapshot);
  }
}

void ChooseAuthor(Command& command, uint32_t cluster_version) {
  if (!command.has_prewrite()) return;
  kv::v1::PrewriteRequest& request = *command.mutable_prewrite();
  if (cluster_version < kAuthorsVersion) {
    request.mutable_context()->clear_author();
  } else if (request.is_blind() && request.is_one_phase()) {
    request.mutable_context()->set_author(users::kBlindAuthor);
  }
}

}  // namespace nokv::store
