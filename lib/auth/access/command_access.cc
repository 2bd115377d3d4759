#include "lib/auth/access/command_access.h"

#include "lib/auth/users/author.h"

#include <array>
#include <openssl/sha.h>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::access {
namespace {

using kv::v1::Command;
using kv::v1::CommandResult;
using users::Caller;

constexpr std::string_view kFirstSystemKey = "\xff";
constexpr std::string_view kReadSystemKeys = "read the system's keys; end the range at byte FF";

// No version is this old. Clients read at this timestamp to find a region's leader.
constexpr uint64_t kProbeTs = 1;

absl::Status NotForUsers(const Caller& caller, std::string_view action) {
  return PermissionDeniedError("{} may not {}", caller.Describe(), action);
}

absl::Status CheckAnyUse(const Caller& caller, std::string_view key) {
  return caller.account()->usable.Covers(key) ? absl::OkStatus() : caller.CheckRead(key);
}

// The store tells whether a bound lies in its region. So even the bounds of an empty range must be
// the caller's, and none may lie among the system's keys. Otherwise a search with such ranges would
// find the boundaries.
absl::Status CheckRange(const Caller& caller, std::string_view start, std::string_view end) {
  RETURN_IF_ERROR(caller.CheckRead(start, end));
  if (end > kFirstSystemKey) return NotForUsers(caller, kReadSystemKeys);
  return caller.CheckRead(start);
}

template <typename Request>
absl::Status CheckReadKeys(const Caller& caller, const Request& request) {
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(caller.CheckRead(key));
  return absl::OkStatus();
}

template <typename Request>
absl::Status CheckWriteKeys(const Caller& caller, const Request& request) {
  for (const std::string& key : request.keys()) RETURN_IF_ERROR(caller.CheckWrite(key));
  return absl::OkStatus();
}

// These commands touch only locks with the request's hash and author.
template <typename Request>
absl::Status CheckOwnLocks(const Caller& caller, const Request& request) {
  if (request.mutations_hash() == 0) {
    return NotForUsers(caller, "change locks without the mutations_hash of their transaction");
  }
  if (request.keys().empty()) {
    return NotForUsers(caller, "change all locks of a region; name the keys, or use KvSettleLock");
  }
  return CheckWriteKeys(caller, request);
}

// Unlike a scan, a check of reads doesn't stop before the system's keys.
template <typename Ranges>
absl::Status CheckReadRanges(const Caller& caller, const Ranges& ranges) {
  for (const kv::v1::KeyRange& range : ranges) {
    RETURN_IF_ERROR(CheckRange(caller, range.start_key(), range.end_key()));
    if (range.end_key().empty()) return NotForUsers(caller, kReadSystemKeys);
  }
  return absl::OkStatus();
}

// These mutations tell something about the key's value.
bool RevealsValue(const kv::v1::Mutation& mutation) {
  const bool only_writes = mutation.kind() == kv::v1::MUTATION_KIND_PUT ||
                           mutation.kind() == kv::v1::MUTATION_KIND_DELETE ||
                           mutation.kind() == kv::v1::MUTATION_KIND_LOCK;
  return !only_writes || mutation.must_be_absent() || mutation.was_read();
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::GetRequest& request) {
  const bool is_probe = request.read_ts() == kProbeTs && !request.has_unconfirmed_guard();
  if (is_probe) return CheckAnyUse(caller, request.key());
  return caller.CheckRead(request.key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::BatchGetRequest& request) {
  return CheckReadKeys(caller, request);
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::ScanRequest& request) {
  return CheckRange(caller, request.start_key(), request.end_key());
}

// Nodes that meet the locks ask at the primary key, and may write a rollback record there.
absl::Status CheckRequest(const Caller& caller, const kv::v1::PrewriteRequest& request) {
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    RETURN_IF_ERROR(caller.CheckWrite(mutation.key()));
    if (RevealsValue(mutation)) RETURN_IF_ERROR(caller.CheckRead(mutation.key()));
  }
  for (const std::string& key : request.read_keys()) RETURN_IF_ERROR(caller.CheckRead(key));
  RETURN_IF_ERROR(CheckReadRanges(caller, request.read_ranges()));
  for (const kv::v1::VersionCheck& check : request.checks()) {
    RETURN_IF_ERROR(caller.CheckRead(check.key()));
  }
  if (request.is_one_phase() && request.primary_key().empty()) return absl::OkStatus();
  return caller.CheckWrite(request.primary_key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::CommitRequest& request) {
  return CheckOwnLocks(caller, request);
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::BatchRollbackRequest& request) {
  RETURN_IF_ERROR(CheckOwnLocks(caller, request));
  return request.primary_key().empty() ? absl::OkStatus()
                                       : caller.CheckWrite(request.primary_key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::ResolveLockRequest& request) {
  return CheckOwnLocks(caller, request);
}

// A writer of the primary key can make the transaction fail anyway, so it may roll it back. But
// `caller_start_ts` could move the commit of all its keys into the far future.
absl::Status CheckRequest(const Caller& caller, const kv::v1::CheckTxnStatusRequest& request) {
  if (request.caller_start_ts() != 0) {
    return NotForUsers(caller, "delay the commit of a transaction itself; use KvSettleLock");
  }
  return caller.CheckWrite(request.primary_key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::TxnHeartBeatRequest& request) {
  if (request.mutations_hash() == 0) {
    return NotForUsers(caller, "extend a lock without the mutations_hash of its transaction");
  }
  return caller.CheckWrite(request.primary_key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::CheckReadsRequest& request) {
  RETURN_IF_ERROR(CheckReadRanges(caller, request.ranges()));
  return CheckReadKeys(caller, request);
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::TakeTurnRequest& request) {
  for (const kv::v1::KeyRange& range : request.writes()) {
    RETURN_IF_ERROR(caller.CheckWrite(range.start_key()));
    if (range.end_key().empty()) continue;
    if (range.end_key() > kFirstSystemKey) return NotForUsers(caller, "use the system's keys");
    RETURN_IF_ERROR(caller.CheckWrite(range.start_key(), range.end_key()));
  }
  for (const kv::v1::KeyRange& range : request.reads()) {
    RETURN_IF_ERROR(range.end_key().empty()
                        ? caller.CheckRead(range.start_key())
                        : CheckRange(caller, range.start_key(), range.end_key()));
  }
  const bool has_ranges = !request.writes().empty() || !request.reads().empty();
  return has_ranges && request.key().empty() ? absl::OkStatus() : caller.CheckWrite(request.key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::EndTurnsRequest& request) {
  return CheckWriteKeys(caller, request);
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::SettleLockRequest& request) {
  return CheckAnyUse(caller, request.key());
}

absl::Status CheckRequest(const Caller& caller, const kv::v1::ChangesRequest& request) {
  return CheckReadRanges(caller, request.ranges());
}

template <typename Request>
absl::Status CheckWithContext(const Caller& caller, const Request& request) {
  if (request.context().may_use_system_keys()) return NotForUsers(caller, "use the system's keys");
  if (request.context().restore_id() != 0) return NotForUsers(caller, "take part in a restore");
  if constexpr (requires { request.unconfirmed_guard(); }) {
    const std::string& guard = request.unconfirmed_guard().key();
    if (!guard.empty()) RETURN_IF_ERROR(caller.CheckRead(guard));
  }
  return CheckRequest(caller, request);
}

void HideLock(errors::v1::Locked& lock) {
  lock.clear_primary_key();
  lock.clear_mutations_hash();
  lock.clear_author();
  lock.set_is_hidden(true);
}

void HideKeyError(errors::v1::KeyError& error) {
  if (error.has_locked()) HideLock(*error.mutable_locked());
}

void HideRegions(const users::KeyRanges& usable, errors::v1::EpochNotMatch& error) {
  errors::v1::EpochNotMatch shown;
  for (meta::v1::Region& region : *error.mutable_current_regions()) {
    if (usable.IsHidden(region.start_key(), region.end_key())) continue;
    region.set_start_key(usable.HideStart(region.start_key()));
    region.set_end_key(usable.HideEnd(region.end_key()));
    *shown.add_current_regions() = std::move(region);
  }
  error = std::move(shown);
}

void HideRegionError(const Caller& caller, errors::v1::RegionError& error) {
  using errors::v1::RegionError;
  switch (error.reason_case()) {
    case RegionError::kEpochNotMatch: {
      const users::KeyRanges none;
      HideRegions(caller.account() == nullptr ? none : caller.account()->usable,
                  *error.mutable_epoch_not_match());
      return error.set_message("this store has another state of the region");
    }
    case RegionError::kKeyNotInRegion:
      error.mutable_key_not_in_region()->clear_start_key();
      error.mutable_key_not_in_region()->clear_end_key();
      return error.set_message(
          fmt::format("the key is not in region {}", error.key_not_in_region().region_id()));
    // These name no keys, or only those of the command.
    case RegionError::kNotLeader:
    case RegionError::kRegionNotFound:
    case RegionError::kServerIsBusy:
    case RegionError::kStoreNotMatch:
    case RegionError::kStaleCommand:
    case RegionError::kDiskFull:
    case RegionError::kClusterIdMismatch:
    case RegionError::kRaftEntryTooLarge:
    case RegionError::kClusterVersionTooLow:
    case RegionError::kKeyTooHot:
    case RegionError::kBeingRestored:
    case RegionError::kDeadlinePassed:
    case RegionError::REASON_NOT_SET:
      return;
  }
}

template <typename Response>
void HideErrors(const Caller& caller, Response* response) {
  if (response->has_region_error()) HideRegionError(caller, *response->mutable_region_error());
  if (response->has_key_error()) HideKeyError(*response->mutable_key_error());
}

void HidePrewrite(const Caller& caller, kv::v1::PrewriteResponse& response) {
  if (response.has_region_error()) HideRegionError(caller, *response.mutable_region_error());
  if (!response.has_key_errors()) return;
  for (errors::v1::KeyError& error : *response.mutable_key_errors()->mutable_errors()) {
    HideKeyError(error);
  }
}

// If the request names a secondary key, the store's message has the real primary key.
void HideStatus(const Caller& caller, kv::v1::CheckTxnStatusResponse& response) {
  HideErrors(caller, &response);
  if (response.has_region_error() &&
      response.region_error().reason_case() == errors::v1::RegionError::REASON_NOT_SET) {
    response.mutable_region_error()->set_message(
        "the request is invalid, or its key is not the primary key of the transaction");
  }
}

}  // namespace

absl::Status CheckCommand(const Caller& caller, const Command& command) {
  if (!caller.is_restricted()) return absl::OkStatus();
  RETURN_IF_ERROR(caller.Check(users::Access::kUsers));
  switch (command.request_case()) {
    case Command::kGet:
      return CheckWithContext(caller, command.get());
    case Command::kBatchGet:
      return CheckWithContext(caller, command.batch_get());
    case Command::kScan:
      return CheckWithContext(caller, command.scan());
    case Command::kPrewrite:
      return CheckWithContext(caller, command.prewrite());
    case Command::kCommit:
      return CheckWithContext(caller, command.commit());
    case Command::kBatchRollback:
      return CheckWithContext(caller, command.batch_rollback());
    case Command::kResolveLock:
      return CheckWithContext(caller, command.resolve_lock());
    case Command::kCheckTxnStatus:
      return CheckWithContext(caller, command.check_txn_status());
    case Command::kTxnHeartBeat:
      return CheckWithContext(caller, command.txn_heart_beat());
    case Command::kCheckReads:
      return CheckWithContext(caller, command.check_reads());
    case Command::kTakeTurn:
      return CheckWithContext(caller, command.take_turn());
    case Command::kEndTurns:
      return CheckWithContext(caller, command.end_turns());
    case Command::kSettleLock:
      return CheckWithContext(caller, command.settle_lock());
    case Command::kChanges:
      return CheckWithContext(caller, command.changes());
    case Command::kScanLocks:
      return NotForUsers(caller, "list locks; it needs an administrator");
    case Command::kInspectKey:
      return NotForUsers(caller, "see the history of a key; it needs an administrator");
    case Command::kProbe:
      return NotForUsers(caller, "probe a store; it needs an administrator");
    case Command::REQUEST_NOT_SET:
      break;
  }
  return NotForUsers(caller, "send a command that this program doesn't know");
}

uint64_t AuthorOf(std::string_view name) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest = {};
  SHA256(reinterpret_cast<const unsigned char*>(name.data()), name.size(), digest.data());
  uint64_t author = 0;
  for (size_t i = 0; i < sizeof(author); ++i) author = author << 8 | digest[i];
  return author | uint64_t{1} << 63;
}

void SetAuthor(const Caller& caller, Command& command) {
  if (caller.account() == nullptr) return;  // A node names the user for whom it acts.
  const std::string& name = caller.account()->user.name;
  const auto set = [&](auto* request, uint64_t own = 0) {
    if (caller.is_restricted() || request->context().author() == own) {
      request->mutable_context()->set_author(AuthorOf(name));
    }
  };
  // These two tell a client whether its own transaction is committed.
  if (command.prewrite().mutations_hash() != 0) set(command.mutable_prewrite());
  if (command.has_batch_rollback()) set(command.mutable_batch_rollback(), users::kCallerAsAuthor);
  if (!caller.is_restricted()) return;  // An administrator also ends the locks of others.
  if (command.has_commit()) set(command.mutable_commit());
  if (command.has_resolve_lock()) set(command.mutable_resolve_lock());
  if (command.has_txn_heart_beat()) set(command.mutable_txn_heart_beat());
  // The caller may have met a foreign lock before authentication was enabled. With the caller as
  // its author, that transaction would seem to be rolled back.
  if (command.check_txn_status().mutations_hash() != 0) {
    command.mutable_check_txn_status()->set_required_author(AuthorOf(name));
  }
}

void HideFrom(const Caller& caller, CommandResult& result) {
  if (!caller.is_restricted()) return;
  switch (result.response_case()) {
    case CommandResult::kGet:
      return HideErrors(caller, result.mutable_get());
    case CommandResult::kBatchGet:
      return HideErrors(caller, result.mutable_batch_get());
    case CommandResult::kScan:
      return HideErrors(caller, result.mutable_scan());
    case CommandResult::kPrewrite:
      return HidePrewrite(caller, *result.mutable_prewrite());
    case CommandResult::kCommit:
      return HideErrors(caller, result.mutable_commit());
    case CommandResult::kBatchRollback:
      return HideErrors(caller, result.mutable_batch_rollback());
    case CommandResult::kResolveLock:
      return HideErrors(caller, result.mutable_resolve_lock());
    case CommandResult::kCheckTxnStatus:
      return HideStatus(caller, *result.mutable_check_txn_status());
    case CommandResult::kTxnHeartBeat:
      return HideErrors(caller, result.mutable_txn_heart_beat());
    case CommandResult::kCheckReads:
      return HideErrors(caller, result.mutable_check_reads());
    case CommandResult::kTakeTurn:
      return HideErrors(caller, result.mutable_take_turn());
    case CommandResult::kEndTurns:
      return HideErrors(caller, result.mutable_end_turns());
    case CommandResult::kSettleLock:
      return HideErrors(caller, result.mutable_settle_lock());
    case CommandResult::kChanges:
      return HideErrors(caller, result.mutable_changes());
    case CommandResult::kUnknown:
      return result.mutable_unknown()->set_message("the store doesn't know the outcome");
    case CommandResult::kScanLocks:
    case CommandResult::kInspectKey:
    case CommandResult::kProbe:
      *result.mutable_denied() =
          DeniedResult(NotForUsers(caller, "see this; it needs an administrator")).denied();
      return;
    case CommandResult::kDenied:
    case CommandResult::RESPONSE_NOT_SET:
      return;
  }
}

CommandResult DeniedResult(const absl::Status& refusal) {
  CommandResult result;
  result.mutable_denied()->set_message(std::string(StdView(refusal.message())));
  result.mutable_denied()->set_is_signed_in(!absl::IsUnauthenticated(refusal));
  return result;
}

}  // namespace nokv::access
