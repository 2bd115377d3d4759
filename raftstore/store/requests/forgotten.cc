#include "raftstore/store/requests/forgotten.h"

#include <algorithm>

namespace nokv::store {
namespace {

KeyError TooOld(std::string_view key, uint64_t read_ts, uint64_t limit_ts) {
  KeyError error;
  error.set_key(key.data(), key.size());
  error.mutable_snapshot_too_old()->set_read_ts(read_ts);
  error.mutable_snapshot_too_old()->set_safe_point_ts(limit_ts);
  return error;
}

KeyError Forgotten(std::string_view key, uint64_t start_ts, uint64_t limit_ts) {
  KeyError error;
  error.set_key(key.data(), key.size());
  error.mutable_outcome_forgotten()->set_start_ts(start_ts);
  error.mutable_outcome_forgotten()->set_gc_limit_ts(limit_ts);
  return error;
}

bool RemovesLock(const Evaluated& evaluated) {
  return std::any_of(
      evaluated.changes.begin(), evaluated.changes.end(), [](const mvcc::Change& change) {
        return change.family == mvcc::Family::kLock && change.kind == mvcc::Change::Kind::kDelete;
      });
}

}  // namespace

std::optional<KeyError> RefuseForgotten(const Command& command, const RegionMeta& region) {
  return RefuseBelow(command, region.gc_limit_ts);
}

std::optional<KeyError> RefuseBelow(const Command& command, uint64_t limit_ts) {
  const auto too_old = [&](std::string_view key, uint64_t read_ts) {
    return read_ts < limit_ts ? std::optional(TooOld(key, read_ts, limit_ts)) : std::nullopt;
  };
  switch (command.request_case()) {
    case Command::kGet:
      return too_old(command.get().key(), command.get().read_ts());
    case Command::kBatchGet:
      return too_old(command.batch_get().keys(0), command.batch_get().read_ts());
    case Command::kScan:
      return too_old(command.scan().start_key(), command.scan().read_ts());
    case Command::kCheckReads:
      return too_old({}, command.check_reads().start_ts());
    case Command::kChanges: {
      // A position inside a timestamp still needs changes at that timestamp.
      const kv::v1::ChangePosition& after = command.changes().after();
      return too_old({}, after.commit_ts() - (after.start_ts() == 0 ? 0 : 1));
    }
    case Command::kPrewrite:
      return RefuseOldStart(command.prewrite(), limit_ts);
    default:
      return std::nullopt;
  }
}

std::optional<KeyError> RefuseOldStart(const kv::v1::PrewriteRequest& request, uint64_t limit_ts) {
  if (request.start_ts() >= limit_ts) return std::nullopt;
  return Forgotten(request.mutations(0).key(), request.start_ts(), limit_ts);
}

// If a transaction started at or above `gc_delete_ts`, its records still exist. So if a command
// finds none, the transaction never committed, and the command may end it. This is how the locks of
// transactions that started below `gc_limit_ts` are resolved. A commit that finds no trace, and the
// status "missing", end nothing. They are replaced by an error below `gc_limit_ts` already.
void TakeBackForgotten(const Command& command, const RegionMeta& region, Evaluated& evaluated) {
  const auto forget = [&](auto* response, std::string_view key, uint64_t start_ts) {
    evaluated.changes.clear();
    *response->mutable_key_error() = Forgotten(key, start_ts, region.gc_limit_ts);
  };
  if (command.has_commit()) {
    const kv::v1::CommitRequest& request = command.commit();
    kv::v1::CommitResponse& response = *evaluated.answer.mutable_commit();
    const bool has_no_trace = response.key_error().has_lock_not_found() &&
                              !response.key_error().lock_not_found().is_rolled_back();
    if (has_no_trace && request.start_ts() < region.gc_limit_ts) {
      forget(&response, request.keys(0), request.start_ts());
    }
  } else if (evaluated.answer.has_check_txn_status()) {
    const kv::v1::CheckTxnStatusRequest& request = command.check_txn_status();
    kv::v1::CheckTxnStatusResponse& response = *evaluated.answer.mutable_check_txn_status();
    const bool was_found = RemovesLock(evaluated) || !response.rolled_back().by_this_request();
    const bool is_missing = response.has_missing() && request.start_ts() < region.gc_limit_ts;
    if (is_missing || (!was_found && request.start_ts() < region.gc_delete_ts)) {
      forget(&response, request.primary_key(), request.start_ts());
    }
  } else if (command.has_batch_rollback()) {
    const kv::v1::BatchRollbackRequest& request = command.batch_rollback();
    const bool has_no_trace = !evaluated.changes.empty() && !RemovesLock(evaluated);
    if (has_no_trace && request.start_ts() < region.gc_delete_ts) {
      forget(evaluated.answer.mutable_batch_rollback(), request.keys(0), request.start_ts());
    }
  }
}

}  // namespace nokv::store
