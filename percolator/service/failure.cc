#include "percolator/service/failure.h"

#include "percolator/client/cause.h"
#include "percolator/mvcc/key_codec.h"
#include "proto/net/channel.h"

#include <absl/strings/cord.h>
#include <absl/types/optional.h>

#include <string>
#include <variant>

namespace nokv::txn {
namespace {

constexpr char kTypeUrl[] = "type.googleapis.com/nokv.txn.v1.Error";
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
      return absl::StatusCode::kFailedPrecondition;
    case v1::ERROR_REASON_OUTCOME_UNKNOWN:
    case v1::ERROR_REASON_PD_UNAVAILABLE:
    case v1::ERROR_REASON_NO_ANSWER:
      return absl::StatusCode::kUnavailable;
    case v1::ERROR_REASON_BUSY:
    case v1::ERROR_REASON_DISK_FULL:
    case v1::ERROR_REASON_KEY_TOO_HOT:
      return absl::StatusCode::kResourceExhausted;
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
    case client::Cause::kOther:
      break;
  }
  switch (failure.code()) {
    case absl::StatusCode::kUnknown:
      return v1::ERROR_REASON_OUTCOME_UNKNOWN;
    case absl::StatusCode::kUnavailable:
      return v1::ERROR_REASON_NO_ANSWER;
    case absl::StatusCode::kInvalidArgument:
      return v1::ERROR_REASON_INVALID_REQUEST;
    case absl::StatusCode::kResourceExhausted:
      return v1::ERROR_REASON_BUSY;
    default:
      return v1::ERROR_REASON_UNSPECIFIED;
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
  return WithDetail(code, reason, StdView(failure.message()),
                    client::TooHotKeyOf(failure).value_or(client::TooHotKey()).key);
}

absl::Status StatusOf(const client::CommitOutcome& outcome) {
  if (const auto* conflict = std::get_if<client::Conflict>(&outcome)) {
    return Failure(v1::ERROR_REASON_CONFLICT,
                   fmt::format("key {} was changed by another transaction, so nothing was written; "
                               "begin a new transaction",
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
