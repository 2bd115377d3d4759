// GetStatus: finds out the outcome of a transaction. The caller need not know its mutations.
#include "percolator/client/calls/key_call.h"
#include "percolator/client/calls/operation.h"

#include <utility>

namespace nokv::client {
namespace {

absl::StatusOr<TransactionStatus> Read(const kv::v1::CheckTxnStatusResponse& response) {
  if (response.has_key_error()) return StatusOf(response.key_error());
  if (response.has_committed()) {
    return TransactionStatus(Committed{.at = mvcc::Timestamp(response.committed().commit_ts())});
  }
  if (response.has_rolled_back()) return TransactionStatus(Aborted{});
  return TransactionStatus(InProgress{});
}

absl::Status Check(const Core& core, const StatusRequest& request) {
  if (!request.start.is_issued()) {
    return InvalidArgumentError("{} is not a start timestamp from PD", request.start.bits());
  }
  return mvcc::CheckKey(request.primary, core.environment.options.key_owner);
}

void Ask(Core& core, const StatusRequest& request, uint64_t deadline_nanos, mvcc::Timestamp now,
         Done<TransactionStatus> done) {
  KeyCommand call{.goal = {.key = request.primary, .deadline_nanos = deadline_nanos},
                  .command = {},
                  .what = fmt::format("status of transaction {}", request.start.bits())};
  kv::v1::CheckTxnStatusRequest& question = *call.command.mutable_check_txn_status();
  question.set_primary_key(request.primary);
  question.set_start_ts(request.start.bits());
  question.set_current_ts(now.bits());
  question.set_rollback_if_missing(request.must_end);
  question.set_must_end(request.must_end);
  Send(core, std::move(call),
       [&core, done = std::move(done)](const absl::StatusOr<kv::v1::CommandResult>& result) {
         End<TransactionStatus>(core, done,
                                result.ok() ? Read(result->check_txn_status()) : result.status());
       });
}

}  // namespace

void StartGetStatus(Core& core, StatusRequest request, Done<TransactionStatus> done) {
  if (!Begin(core, Check(core, request), done)) return;
  const uint64_t deadline_nanos = core.environment.DeadlineAfter(request.timeout);
  core.timestamps.Get(
      deadline_nanos, [&core, request = std::move(request), deadline_nanos,
                       done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& now) {
        if (!now.ok()) return End<TransactionStatus>(core, done, now.status());
        if (request.start >= *now) {
          return End<TransactionStatus>(core, done, FromFutureError(request.start, *now));
        }
        core.timestamps.CheckStart(
            request.start, deadline_nanos,
            [&core, request, deadline_nanos, now = *now, done](const absl::Status& status) {
              status.ok() ? Ask(core, request, deadline_nanos, now, done)
                          : End<TransactionStatus>(core, done, status);
            });
      });
}

}  // namespace nokv::client
