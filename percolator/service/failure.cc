#include "percolator/service/failure.h"

#include "lib/net/grpc/channel.h"
#include "percolator/client/cause.h"
#include "percolator/mvcc/key_codec.h"

#include <absl/strings/cord.h>
#include <absl/types/optional.h>

#include <string>
#include <variant>

namespace nokv::txn {
namespace {

constexpr char kTypeUrl[] = "type.googleapis.com/nokv.txn.v1.Error";
// Marks a failure whose message may name keys that the caller has not sent.
constexpr char kMayNameKeys[] = "nokv/may_name_keys";
constexpr size_t kKeyBytesMax = 1024;  // Clients refuse trailers above 8 KiB.

absl::StatusCode CodeOf(v1::ErrorReason reason) {
  switch (reason) {
    case v1::ERROR_REASON_CONFLICT:
    case v1::ERROR_REASON_ROLLED_BACK:
      return absl::StatusCode::kAborted;
    case v1::ERROR_REASON_KEY_EXISTS:
      return absl::StatusCode::kAlreadyExists;
    case v1::ERROR_REASON_INVALID_REQUEST:
    case v1::ERROR_REASON_INVALID_KEY:
    case v1::ERROR_REASON_TOO_LARGE:
    case v1::ERROR_REASON_FROM_FUTURE:
    case v1::ERROR_REASON_OTHER_MUTATIONS:
      return absl::StatusCode::kInvalidArgument;
    case v1::ERROR_REASON_SNAPSHOT_TOO_OLD:
    case v1::ERROR_REASON_OUTCOME_FORGOTTEN:
    case v1::ERROR_REASON_BEING_RESTORED:
    case v1::ERROR_REASON_CHECK_FAILED:
    case v1::ERROR_REASON_CANNOT_ADD:
    case v1::ERROR_REASON_OTHER_HISTORY:
      return absl::StatusCode::kFailedPrecondition;
    case v1::ERROR_REASON_OUTCOME_UNKNOWN:
    case v1::ERROR_REASON_PD_UNAVAILABLE:
    case v1::ERROR_REASON_NO_ANSWER:
      return absl::StatusCode::kUnavailable;
    case v1::ERROR_REASON_NEEDS_OWN_CALL:
    case v1::ERROR_REASON_BUSY:
    case v1::ERROR_REASON_DISK_FULL:
    case v1::ERROR_REASON_KEY_TOO_HOT:
    case v1::ERROR_REASON_TOO_MANY_SNAPSHOTS:
      return absl::StatusCode::kResourceExhausted;
    case v1::ERROR_REASON_NOT_UPGRADED:
      return absl::StatusCode::kUnimplemented;
    case v1::ERROR_REASON_NOT_SIGNED_IN:
      return absl::StatusCode::kUnauthenticated;
    case v1::ERROR_REASON_NOT_PERMITTED:
      return absl::StatusCode::kPermissionDenied;
    default:
      return absl::StatusCode::kInternal;
  }
}

v1::ErrorReason ReasonOf(const absl::Status& failure) {
  switch (client::CauseOf(failure)) {
    case client::Cause::kPdUnavailable:
      return v1::ERROR_REASON_PD_UNAVAILABLE;
    case client::Cause::kSnapshotTooOld:
      return v1::ERROR_REASON_SNAPSHOT_TOO_OLD;
    case client::Cause::kOutcomeForgotten:
      return v1::ERROR_REASON_OUTCOME_FORGOTTEN;
    case client::Cause::kOtherMutations:
      return v1::ERROR_REASON_OTHER_MUTATIONS;
    case client::Cause::kDiskFull:
      return v1::ERROR_REASON_DISK_FULL;
    case client::Cause::kTooLarge:
      return v1::ERROR_REASON_TOO_LARGE;
    case client::Cause::kFromFuture:
      return v1::ERROR_REASON_FROM_FUTURE;
    case client::Cause::kKeyTooHot:
      return v1::ERROR_REASON_KEY_TOO_HOT;
    case client::Cause::kBeingRestored:
      return v1::ERROR_REASON_BEING_RESTORED;
    case client::Cause::kRolledBack:
      return v1::ERROR_REASON_ROLLED_BACK;
    case client::Cause::kOtherHistory:
      return v1::ERROR_REASON_OTHER_HISTORY;
    case client::Cause::kRefusedByStore:
    case client::Cause::kOther:
      break;
  }
  switch (failure.code()) {
    case absl::StatusCode::kUnknown:
      return v1::ERROR_REASON_OUTCOME_UNKNOWN;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kUnauthenticated:  // Another process refuses this store, not the caller.
    case absl::StatusCode::kPermissionDenied:
      return v1::ERROR_REASON_NO_ANSWER;
    case absl::StatusCode::kInvalidArgument:
      return v1::ERROR_REASON_INVALID_REQUEST;
    case absl::StatusCode::kResourceExhausted:
      return v1::ERROR_REASON_BUSY;
    case absl::StatusCode::kUnimplemented:
      return v1::ERROR_REASON_NOT_UPGRADED;
    default:
      return v1::ERROR_REASON_UNSPECIFIED;
  }
}

// The messages of the other failures are made from the request alone.
bool MayNameKeys(const absl::Status& failure) {
  switch (client::CauseOf(failure)) {
    case client::Cause::kSnapshotTooOld:
    case client::Cause::kOutcomeForgotten:
    case client::Cause::kOtherMutations:
    case client::Cause::kDiskFull:
    case client::Cause::kTooLarge:
    case client::Cause::kFromFuture:
    case client::Cause::kKeyTooHot:
    case client::Cause::kBeingRestored:
    case client::Cause::kRolledBack:
    case client::Cause::kOtherHistory:
      return false;
    case client::Cause::kPdUnavailable:
    case client::Cause::kRefusedByStore:
      return true;
    case client::Cause::kOther:
      break;
  }
  return !absl::IsInvalidArgument(failure) && !absl::IsResourceExhausted(failure);
}

std::string_view MessageWithoutKeys(v1::ErrorReason reason) {
  switch (reason) {
    case v1::ERROR_REASON_OUTCOME_UNKNOWN:
      return "it is not known whether the transaction was committed; repeat the call";
    case v1::ERROR_REASON_PD_UNAVAILABLE:
      return "PD has not answered in time; repeat the call";
    case v1::ERROR_REASON_NOT_UPGRADED:
      return "a store runs an older program, so nothing was written; finish the upgrade";
    case v1::ERROR_REASON_NO_ANSWER:
      return "a store or PD has not answered in time, or a key has stayed locked; repeat the call";
    case v1::ERROR_REASON_INVALID_REQUEST:
      return "a store refused the request, for example because a key is not the primary key of its "
             "transaction; an administrator gets the details";
    default:
      return "the call has failed; an administrator gets the details";
  }
}

absl::Status WithDetail(absl::StatusCode code, v1::ErrorReason reason, std::string_view message,
                        std::string_view key) {
  v1::ErrorStatus status;
  status.set_code(static_cast<int>(code));
  status.set_message(std::string(message));
  v1::ErrorDetail& detail = *status.add_details();
  detail.set_type_url(kTypeUrl);
  detail.mutable_value()->set_reason(reason);
  detail.mutable_value()->set_key(std::string(key.substr(0, kKeyBytesMax)));
  absl::Status failure(code, AbslView(message));
  failure.SetPayload(net::kStatusDetails, absl::Cord(status.SerializeAsString()));
  return failure;
}

}  // namespace

absl::Status Failure(v1::ErrorReason reason, std::string_view message, std::string_view key) {
  return WithDetail(CodeOf(reason), reason, message, key);
}

absl::Status Translate(const absl::Status& failure) {
  if (failure.GetPayload(net::kStatusDetails)) return failure;
  const v1::ErrorReason reason = ReasonOf(failure);
  // A failure without a reason keeps its own code, which is more precise than kInternal.
  const absl::StatusCode code =
      reason == v1::ERROR_REASON_UNSPECIFIED ? failure.code() : CodeOf(reason);
  absl::Status translated =
      WithDetail(code, reason, StdView(failure.message()),
                 client::TooHotKeyOf(failure).value_or(client::TooHotKey()).key);
  if (MayNameKeys(failure)) {
    translated.SetPayload(kMayNameKeys, absl::Cord(std::string(1, static_cast<char>(reason))));
  }
  return translated;
}

v1::ErrorStatus ToMessage(const absl::Status& failure) {
  v1::ErrorStatus message;
  message.ParseFromString(std::string(*Translate(failure).GetPayload(net::kStatusDetails)));
  return message;
}

absl::Status TranslateRefusal(const absl::Status& refusal, std::string_view key) {
  if (refusal.ok()) return refusal;
  const std::string_view message = StdView(refusal.message());
  if (absl::IsUnauthenticated(refusal)) return Failure(v1::ERROR_REASON_NOT_SIGNED_IN, message);
  if (absl::IsPermissionDenied(refusal)) {
    return Failure(v1::ERROR_REASON_NOT_PERMITTED, message, key);
  }
  return Failure(ReasonOf(refusal), message);
}

absl::Status FailureFor(const users::Caller& caller, const absl::Status& failure) {
  const absl::optional<absl::Cord> mark = failure.GetPayload(kMayNameKeys);
  if (!mark || !caller.is_restricted()) return failure;
  const auto reason = static_cast<v1::ErrorReason>((*mark)[0]);
  return WithDetail(failure.code(), reason, MessageWithoutKeys(reason), {});
}

absl::Status StatusOf(const client::CommitOutcome& outcome) {
  if (const auto* conflict = std::get_if<client::Conflict>(&outcome)) {
    if (conflict->is_failed_check) {
      return Failure(v1::ERROR_REASON_CHECK_FAILED,
                     fmt::format("key {} has another version than the check names, so nothing was "
                                 "written; read it again",
                                 mvcc::ShowKey(conflict->key)),
                     conflict->key);
    }
    return Failure(
        v1::ERROR_REASON_CONFLICT,
        fmt::format(
            "key {} was written or locked by another transaction, so nothing was written; begin a "
            "new transaction. Two LOCK mutations of a key conflict: to share it, name it in reads",
            mvcc::ShowKey(conflict->key)),
        conflict->key);
  }
  if (const auto* exists = std::get_if<client::AlreadyExists>(&outcome)) {
    return Failure(
        v1::ERROR_REASON_KEY_EXISTS,
        fmt::format("key {} already exists, so nothing was written", mvcc::ShowKey(exists->key)),
        exists->key);
  }
  if (std::holds_alternative<client::Aborted>(outcome)) {
    return Failure(v1::ERROR_REASON_ROLLED_BACK,
                   "the transaction was rolled back by another client, or because its locks "
                   "expired; nothing was written; begin a new transaction");
  }
  return absl::OkStatus();
}

}  // namespace nokv::txn
