#include "percolator/service/permissions.h"

#include "percolator/client/key_ranges.h"
#include "percolator/client/operations/turn_plan.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/requests.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::txn {
namespace {

absl::Status MayRead(const users::Caller& caller, std::string_view key) {
  return TranslateRefusal(caller.CheckRead(key), key);
}

absl::Status MayWrite(const users::Caller& caller, std::string_view key) {
  return TranslateRefusal(caller.CheckWrite(key), key);
}

template <typename Range>
absl::Status MayReadRange(const users::Caller& caller, const Range& range) {
  return TranslateRefusal(caller.CheckRead(range.start_key(), range.end_key()), range.start_key());
}

// The commit joins very many reads, and a conflict would show a key between them.
absl::Status MayReadJoined(const users::Caller& caller, const v1::Reads& reads) {
  if (reads.keys_size() + reads.ranges_size() <= int{client::kTransactionReadsMax}) {
    return absl::OkStatus();
  }
  std::vector<std::string> keys(reads.keys().begin(), reads.keys().end());
  std::vector<client::KeyRange> ranges = RangesOf(reads.ranges());
  client::JoinManyReads(keys, ranges);
  for (const client::KeyRange& range : ranges) {
    RETURN_IF_ERROR(TranslateRefusal(caller.CheckRead(range.start, range.end), range.start));
  }
  return absl::OkStatus();
}

// The count of deleted keys, and the key of a conflict, tell what a range has held.
absl::Status MayDeleteRange(const users::Caller& caller, std::string_view start,
                            std::string_view end) {
  RETURN_IF_ERROR(TranslateRefusal(caller.CheckWrite(start, end), start));
  return TranslateRefusal(caller.CheckRead(start, end), start);
}

absl::Status MayMutate(const users::Caller& caller, const v1::Mutation& mutation) {
  switch (mutation.kind()) {
    case v1::MUTATION_KIND_PUT:
    case v1::MUTATION_KIND_PUT_WITH_TTL:
    case v1::MUTATION_KIND_DELETE:
    case v1::MUTATION_KIND_LOCK:
      return MayWrite(caller, mutation.key());
    case v1::MUTATION_KIND_CHECK_VERSION:
      return MayRead(caller, mutation.key());
    case v1::MUTATION_KIND_DELETE_RANGE:
      return MayDeleteRange(caller, mutation.key(), mutation.end_key());
    default:  // The other kinds tell whether the key has a value.
      RETURN_IF_ERROR(MayWrite(caller, mutation.key()));
      return MayRead(caller, mutation.key());
  }
}

absl::Status MayHaveTurn(const users::Caller& caller, const v1::Turn& turn) {
  // The library joins a larger turn into ranges, which could hold up the keys of other users. It
  // counts each key twice.
  static_assert(size_t{kTurnKeysMax} <= client::TurnPlan::kRangesMax);
  constexpr size_t kUserTurnBytesMax = client::TurnPlan::kBytesMax / 2;
  if (!caller.is_restricted()) return absl::OkStatus();
  if (turn.ByteSizeLong() > kUserTurnBytesMax) {
    return Failure(
        v1::ERROR_REASON_TOO_LARGE,
        fmt::format("the turn of a user can have at most {} bytes; cover its keys with a range",
                    kUserTurnBytesMax));
  }
  for (const std::string& key : turn.write_keys()) RETURN_IF_ERROR(MayWrite(caller, key));
  for (const v1::KeyRange& range : turn.write_ranges()) {
    RETURN_IF_ERROR(
        TranslateRefusal(caller.CheckWrite(range.start_key(), range.end_key()), range.start_key()));
  }
  for (const std::string& key : turn.read_keys()) RETURN_IF_ERROR(MayRead(caller, key));
  for (const v1::KeyRange& range : turn.read_ranges()) RETURN_IF_ERROR(MayReadRange(caller, range));
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckPermitted(const users::Caller&, const v1::BeginRequest&) {
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::GetRequest& request) {
  return MayRead(caller, request.key());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::BatchGetRequest& request) {
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(MayRead(caller, key));
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::ScanRequest& request) {
  return MayReadRange(caller, request);
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::CommitRequest& request) {
  if (!caller.is_restricted()) return absl::OkStatus();
  RETURN_IF_ERROR(MayHaveTurn(caller, request.turn()));
  // A commit that has nothing but checks locks one of their keys.
  const bool only_checks = std::all_of(request.mutations().begin(), request.mutations().end(),
                                       [](const v1::Mutation& mutation) {
                                         return mutation.kind() == v1::MUTATION_KIND_CHECK_VERSION;
                                       });
  for (const v1::Mutation& mutation : request.mutations()) {
    RETURN_IF_ERROR(MayMutate(caller, mutation));
    if (only_checks) RETURN_IF_ERROR(MayWrite(caller, mutation.key()));
  }
  for (const std::string& key : request.reads().keys()) RETURN_IF_ERROR(MayRead(caller, key));
  for (const v1::KeyRange& range : request.reads().ranges()) {
    RETURN_IF_ERROR(MayReadRange(caller, range));
  }
  return MayReadJoined(caller, request.reads());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::GetStatusRequest& request) {
  if (!request.must_end() && caller.CheckRead(request.primary_key()).ok()) return absl::OkStatus();
  return MayWrite(caller, request.primary_key());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::BeginAndGetRequest& request) {
  if (!caller.is_restricted()) return absl::OkStatus();
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(MayRead(caller, key));
  for (const std::string& key : request.for_update()) RETURN_IF_ERROR(MayRead(caller, key));
  v1::Turn turn = request.turn();
  turn.mutable_write_keys()->MergeFrom(request.for_update());
  turn.set_owner(UINT64_MAX);  // The turn must not be larger when it comes back.
  return MayHaveTurn(caller, turn);
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::KeepAliveRequest& request) {
  return MayHaveTurn(caller, request.turn());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::AbandonRequest& request) {
  return MayHaveTurn(caller, request.turn());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::WriteRequest& request) {
  RETURN_IF_ERROR(MayWrite(caller, request.key()));
  // The sum tells the value.
  return request.has_add() ? MayRead(caller, request.key()) : absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller&, const v1::GetWriteIdsRequest&) {
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::CountRequest& request) {
  return MayReadRange(caller, request);
}

absl::Status CheckPermitted(const users::Caller&, const v1::GetClusterRequest&) {
  return absl::OkStatus();
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::DeleteRangeRequest& request) {
  return MayDeleteRange(caller, request.start_key(), request.end_key());
}

absl::Status CheckPermitted(const users::Caller& caller, const v1::WatchRequest& request) {
  if (!caller.is_restricted()) return absl::OkStatus();
  for (const v1::KeyRange& range : request.ranges()) RETURN_IF_ERROR(MayReadRange(caller, range));
  return absl::OkStatus();
}

}  // namespace nokv::txn
