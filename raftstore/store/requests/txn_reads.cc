#include "raftstore/store/requests/txn_reads.h"

#include "percolator/mvcc/check_reads.h"
#include "percolator/mvcc/history.h"
#include "percolator/mvcc/resolve.h"

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::store {
namespace {

using mvcc::Timestamp;

constexpr uint32_t kLocksMax = 1024;
constexpr uint32_t kVersionsMax = 1000;
constexpr uint32_t kVersionsDefault = 100;

Refusal CheckRanges(const kv::v1::CheckReadsRequest& request, const RegionMeta& region,
                    const StoreOptions& options) {
  if (static_cast<uint64_t>(request.ranges_size()) > options.keys_max) {
    return NotServed(
        fmt::format("{} ranges; at most {} are allowed", request.ranges_size(), options.keys_max));
  }
  for (const kv::v1::KeyRange& range : request.ranges()) {
    const std::string& end = range.end_key();
    if (!region.Contains(range.start_key())) return KeyNotInRegion(region, range.start_key());
    if (!region.end_key.empty() && end > region.end_key) return KeyNotInRegion(region, end);
    if (!end.empty() && range.start_key() >= end) return NotServed("a range to check is empty");
  }
  return std::nullopt;
}

Refusal CheckReadsToCheck(const kv::v1::CheckReadsRequest& request, const RegionMeta& region,
                          const StoreOptions& options) {
  if (request.start_ts() == 0 || request.commit_ts() <= request.start_ts()) {
    return NotServed(
        fmt::format("start_ts is {} and commit_ts is {}; commit_ts must be above start_ts",
                    request.start_ts(), request.commit_ts()));
  }
  if (request.keys_size() > 0) {
    if (Refusal refusal = CheckKeys(request.keys(), request.context(), region, options)) {
      return refusal;
    }
  }
  return CheckRanges(request, region, options);
}

absl::StatusOr<CommandResult> CheckReads(const Command& command, const RegionMeta& region,
                                         const mvcc::Snapshot& snapshot,
                                         std::span<const mvcc::EmptyRange> empty) {
  const kv::v1::CheckReadsRequest& request = command.check_reads();
  const Ignored ignored = IgnoredTransactions(command);
  mvcc::ReadCheck check{
      .start = Timestamp(request.start_ts()),
      .commit = Timestamp(request.commit_ts()),
      .ignored = ignored.starts,
      .ignored_tags = ignored.tags,
      .keys = {request.keys().begin(), request.keys().end()},
      .locks_max = kLocksReadMax,
      .empty = empty,
      .skipped = {.offset = request.skip_offset(), .byte_min = request.skip_byte_min()},
      .ignores_expiry = request.ignores_expiry()};
  for (const kv::v1::KeyRange& range : request.ranges()) {
    check.ranges.push_back({.start = range.start_key(),
                            .end = range.end_key().empty() ? region.end_key : range.end_key()});
  }
  ASSIGN_OR_RETURN(const mvcc::ReadCheckAnswer answer, mvcc::CheckReads(snapshot, check));
  CommandResult result;
  kv::v1::CheckReadsResponse& response = *result.mutable_check_reads();
  if (const auto* unchanged = std::get_if<mvcc::Unchanged>(&answer)) {
    response.mutable_done()->set_keys_checked(static_cast<uint32_t>(unchanged->keys));
    response.mutable_done()->set_ranges_checked(static_cast<uint32_t>(unchanged->ranges));
    response.mutable_done()->set_next_key(unchanged->next_key);
  } else if (const auto* conflict = std::get_if<mvcc::Conflict>(&answer)) {
    *response.mutable_key_error() = WriteConflict(*conflict, check.start);
  } else {
    *response.mutable_key_error() = Locked(std::get<mvcc::Blocked>(answer));
  }
  return result;
}

absl::StatusOr<CommandResult> ScanLocks(const kv::v1::ScanLocksRequest& request,
                                        const RegionMeta& region, const mvcc::Snapshot& snapshot) {
  mvcc::LockScan scan{
      .start = std::max(request.start_key(), region.start_key),
      .end = region.end_key,
      .start_max = Timestamp(request.start_ts_max()),
      .locks_max = request.limit() == 0 ? kLocksMax : std::min(request.limit(), kLocksMax),
      .records_max = kLocksReadMax};
  if (!request.end_key().empty() && (scan.end.empty() || request.end_key() < scan.end)) {
    scan.end = request.end_key();
  }
  ASSIGN_OR_RETURN(mvcc::LockPage page, mvcc::ScanLocks(snapshot, scan));
  CommandResult result;
  kv::v1::LockPage& answer = *result.mutable_scan_locks()->mutable_page();
  for (mvcc::FoundLock& found : page.locks) {
    *answer.add_locks() = Locked({.key = std::move(found.key), .lock = std::move(found.lock)});
  }
  if (page.resume.has_value()) answer.set_next_key(*std::move(page.resume));
  return result;
}

kv::v1::VersionKind KindOf(mvcc::WriteKind kind) {
  switch (kind) {
    case mvcc::WriteKind::kPut:
      return kv::v1::VERSION_KIND_PUT;
    case mvcc::WriteKind::kDelete:
      return kv::v1::VERSION_KIND_DELETE;
    case mvcc::WriteKind::kLockOnly:
      return kv::v1::VERSION_KIND_LOCK;
    case mvcc::WriteKind::kRollback:
      return kv::v1::VERSION_KIND_ROLLBACK;
  }
  return kv::v1::VERSION_KIND_UNSPECIFIED;
}

kv::v1::MutationKind KindOf(mvcc::LockKind kind) {
  switch (kind) {
    case mvcc::LockKind::kPut:
      return kv::v1::MUTATION_KIND_PUT;
    case mvcc::LockKind::kDelete:
      return kv::v1::MUTATION_KIND_DELETE;
    case mvcc::LockKind::kLockOnly:
      return kv::v1::MUTATION_KIND_LOCK;
  }
  return kv::v1::MUTATION_KIND_UNSPECIFIED;
}

absl::StatusOr<CommandResult> InspectKey(const kv::v1::InspectKeyRequest& request,
                                         const RegionMeta& region, const mvcc::Snapshot& snapshot) {
  const uint32_t limit = request.limit() == 0 ? kVersionsDefault : request.limit();
  const Timestamp before =
      request.before_ts() == 0 ? Timestamp::Max() : Timestamp(request.before_ts() - 1);
  ASSIGN_OR_RETURN(mvcc::History history,
                   mvcc::ReadHistory(snapshot, {.key = request.key(),
                                                .before = before,
                                                .versions_max = std::min(limit, kVersionsMax)}));
  CommandResult result;
  kv::v1::KeyHistory& answer = *result.mutable_inspect_key()->mutable_history();
  for (mvcc::PastVersion& past : history.versions) {
    kv::v1::KeyVersion& version = *answer.add_versions();
    version.set_kind(KindOf(past.kind));
    version.set_start_ts(past.start.bits());
    version.set_commit_ts(past.commit.bits());
    version.set_value(std::move(past.value));
    version.set_value_bytes(past.value_bytes);
    version.set_expiry_ms(past.expiry_ms);
  }
  answer.set_has_more(history.has_more);
  answer.set_gc_limit_ts(region.gc_limit_ts);
  if (history.lock.has_value()) {
    answer.set_lock_kind(KindOf(history.lock->kind));
    *answer.mutable_lock() =
        Locked({.key = request.key(), .lock = *std::move(history.lock)}).locked();
  }
  return result;
}

}  // namespace

Refusal CheckTxnRead(const Command& command, const RegionMeta& region,
                     const StoreOptions& options) {
  switch (command.request_case()) {
    case Command::kCheckReads:
      if (Refusal refusal = CheckIgnored(command)) return refusal;
      return CheckReadsToCheck(command.check_reads(), region, options);
    case Command::kScanLocks: {
      const std::string& start = command.scan_locks().start_key();
      if (!region.Contains(std::max(start, region.start_key))) return KeyNotInRegion(region, start);
      return std::nullopt;
    }
    case Command::kInspectKey:
      return CheckKey(command.inspect_key().key(), command.inspect_key().context(), region);
    default:
      return NotServed("the command is not a read");
  }
}

absl::StatusOr<CommandResult> ServeTxnRead(const Command& command, const RegionMeta& region,
                                           const mvcc::Snapshot& snapshot,
                                           std::span<const mvcc::EmptyRange> empty) {
  if (command.has_check_reads()) return CheckReads(command, region, snapshot, empty);
  if (command.has_scan_locks()) return ScanLocks(command.scan_locks(), region, snapshot);
  return InspectKey(command.inspect_key(), region, snapshot);
}

}  // namespace nokv::store
