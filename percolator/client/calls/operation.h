// Code that every operation uses to begin and to end.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/core.h"
#include "proto/errors.pb.h"
#include "proto/kv.pb.h"

#include <utility>

namespace nokv::client {

// Ends an operation. `done` runs after the gate has released its lock.
template <typename T>
void End(Core& core, Done<T> done, absl::StatusOr<T> answer) {
  --core.operations;
  core.environment.gate->Leave(
      [done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
}

// Begins an operation. If `check` is a failure or too many operations are in flight, ends the
// operation with that failure and returns false.
template <typename T>
bool Begin(Core& core, absl::Status check, const Done<T>& done) {
  const size_t operations_max = core.environment.options.operations_max;
  if (check.ok() && core.operations >= operations_max) {
    check = ResourceExhaustedError("too many operations at the same time: {} are in progress",
                                   operations_max);
  }
  ++core.operations;
  if (check.ok()) return true;
  End<T>(core, done, std::move(check));
  return false;
}

// Starts a read at `at` after making sure that PD has given out that timestamp. Otherwise a later
// commit could get a timestamp below `at`, and the read would have missed it.
template <typename T, typename Start>
void StartAt(Core& core, mvcc::Timestamp at, uint64_t deadline_nanos, Done<T> done, Start start) {
  if (at <= core.timestamps.latest()) return start(std::move(done));
  core.timestamps.CheckGiven(at, deadline_nanos,
                             [&core, done = std::move(done),
                              start = std::move(start)](const absl::Status& status) mutable {
                               status.ok() ? start(std::move(done)) : End<T>(core, done, status);
                             });
}

// Calls `start` with the request of a write and its ticket, when the write has its turn.
template <typename Request, typename Start>
void StartInTurn(Core& core, const std::string& key, size_t bytes, Request& request, Start start) {
  if (!core.large_writes.NeedsTurn(bytes)) return start(std::move(request), std::nullopt);
  const std::string first_key = key;  // NOLINT(performance-*): `key` may be a part of `request`.
  const auto kept = std::make_shared<Request>(std::move(request));
  core.large_writes.Admit(
      first_key, bytes, kept->timeout,
      [kept, start = std::move(start)](LargeWrites::Ticket ticket, absl::Duration timeout) mutable {
        kept->timeout = timeout;
        start(std::move(*kept), ticket);
      });
}

// Returns the status for a key error that the caller can't handle.
absl::Status StatusOf(const errors::v1::KeyError& error);

// Each function implements the function of Client with the same name.
void StartGet(Core& core, GetRequest request, Done<std::optional<Value>> done);
void StartBatchGet(Core& core, BatchGetRequest request,
                   Done<std::vector<std::optional<Value>>> done);
void StartScan(Core& core, ScanRequest request, Done<ScanPage> done);
void StartWrite(Core& core, WriteRequest request, Done<WriteOutcome> done);
void StartWriteIf(Core& core, WriteIfRequest request, Done<WriteOutcome> done);
void StartAdd(Core& core, AddRequest request, Done<AddOutcome> done);
void StartGetWriteIds(Core& core, uint32_t count, absl::Duration timeout, Done<WriteIds> done);
// `check` is the result of Prepare() for `request`.
void StartCommit(Core& core, const absl::Status& check, CommitRequest request,
                 uint64_t mutations_hash, Done<CommitOutcome> done);
void StartTakeTurn(Core& core, TurnRequest request, Done<Turn> done);
void StartEndTurns(Core& core, std::vector<std::string> keys, uint64_t owner);
void StartGetStatus(Core& core, StatusRequest request, Done<TransactionStatus> done);
void StartInspectKey(Core& core, InspectRequest request, Done<kv::v1::KeyHistory> done);
void StartResolveOldLocks(Core& core, OldLocksRequest request, Done<size_t> done);
void StartGetTimestamp(Core& core, absl::Duration timeout, Done<mvcc::Timestamp> done);

}  // namespace nokv::client
