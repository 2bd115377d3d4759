#include "raftstore/store/requests/request.h"

#include "engine/base/expiry_date.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace nokv::store {
namespace {

using kv::v1::Context;

constexpr std::string_view kSystemKeys = "\xff";  // The first system key.

// Records that one page of a scan may read. This limits its time.
constexpr uint64_t kRecordsMax = 16 << 10;

mvcc::KeyOwner OwnerOf(const Context& context) {
  return context.may_use_system_keys() ? mvcc::KeyOwner::kSystem : mvcc::KeyOwner::kClient;
}

RegionError Malformed(const absl::Status& status) { return NotServed(StdView(status.message())); }

Refusal CheckTimestamp(uint64_t read_ts) {
  if (read_ts != 0) return std::nullopt;
  return NotServed("read_ts is 0; it must be a timestamp, or 2^64-1 for the newest versions");
}

Refusal CheckWholeRange(const kv::v1::ScanRequest& request, const Region& region) {
  const std::string& end = request.end_key();
  if (!region.Contains(request.start_key())) return KeyNotInRegion(region, request.start_key());
  const bool ends_inside = region.end_key.empty() || (!end.empty() && end <= region.end_key);
  if (!ends_inside) return KeyNotInRegion(region, end);
  return std::nullopt;
}

// A scan must start in the region. It may end outside, unless it has `needs_whole_range`.
Refusal CheckRange(const kv::v1::ScanRequest& request, const Region& region) {
  const std::string& start = request.start_key();
  const std::string& end = request.end_key();
  for (const std::string* bound : {&start, &end}) {
    // The `next_key` of a reverse scan is a key with a zero byte appended.
    if (bound->size() > kRegionKeyBytesMax + (bound->ends_with('\0') ? 1 : 0)) {
      return NotServed(fmt::format("a bound of {} bytes; at most {} are allowed", bound->size(),
                                   kRegionKeyBytesMax));
    }
  }
  if (!end.empty() && start >= end) return NotServed("the range of the scan is empty");
  const bool may_use_system_keys = request.context().may_use_system_keys();
  if (!may_use_system_keys && start >= kSystemKeys) {
    return NotServed("keys from byte FF on belong to the system");
  }
  if (request.needs_whole_range()) return CheckWholeRange(request, region);
  if (!request.reverse()) {
    if (!region.Contains(start)) return KeyNotInRegion(region, start);
    return std::nullopt;
  }
  // A reverse scan starts at its end key. An empty end key means the region's end.
  const bool is_within =
      end.empty() || (end > region.start_key && (region.end_key.empty() || end <= region.end_key));
  if (!is_within) return KeyNotInRegion(region, end);
  return std::nullopt;
}

}  // namespace

Refusal CheckDeadline(const Command& command, mvcc::Timestamp commit) {
  const uint64_t deadline_ms = ContextOf(command)->deadline_ms();
  if (deadline_ms == 0 || commit.millis() <= deadline_ms || Injected(Fault::kDeadlineIgnored)) {
    return std::nullopt;
  }
  RegionError error;
  error.set_message(fmt::format("the write is {} ms late", commit.millis() - deadline_ms));
  error.mutable_deadline_passed();
  return error;
}

Refusal CheckOwner(std::string_view key, const Context& context) {
  const absl::Status status = mvcc::CheckKey(key, OwnerOf(context));
  if (!status.ok()) return Malformed(status);
  return std::nullopt;
}

Refusal CheckKey(std::string_view key, const Context& context, const Region& region) {
  if (Refusal refusal = CheckOwner(key, context)) return refusal;
  if (!region.Contains(key)) return KeyNotInRegion(region, key);
  return std::nullopt;
}

Refusal CheckKeys(const Keys& keys, const Context& context, const Region& region,
                  const StoreOptions& options) {
  const auto count = static_cast<uint64_t>(keys.size());
  if (count == 0 || count > options.keys_max) {
    return NotServed(fmt::format("{} keys; 1 to {} are allowed", count, options.keys_max));
  }
  for (const std::string& key : keys) {
    if (Refusal refusal = CheckKey(key, context, region)) return refusal;
  }
  return std::nullopt;
}

std::variant<mvcc::Mutation, RegionError> ReadMutation(const kv::v1::Mutation& mutation) {
  mvcc::Mutation read{.key = mutation.key(), .must_be_absent = mutation.must_be_absent()};
  switch (mutation.kind()) {
    case kv::v1::MUTATION_KIND_PUT:
      read.kind = mvcc::MutationKind::kPut;
      read.value = mutation.value();
      read.expiry_ms = mutation.expiry_ms();
      break;
    case kv::v1::MUTATION_KIND_DELETE:
      read.kind = mvcc::MutationKind::kDelete;
      break;
    case kv::v1::MUTATION_KIND_ADD:
      read.kind = mvcc::MutationKind::kAdd;
      read.header = mutation.add_header();
      read.delta = mutation.delta();
      break;
    case kv::v1::MUTATION_KIND_LOCK:
      read.kind = mvcc::MutationKind::kLock;
      break;
    case kv::v1::MUTATION_KIND_CHECK_ABSENT:
      // The lock keeps the key absent until the transaction commits.
      read.kind = mvcc::MutationKind::kLock;
      read.must_be_absent = true;
      break;
    default:
      return NotServed(
          fmt::format("a mutation has the unknown kind {}", static_cast<int>(mutation.kind())));
  }
  return read;
}

const Context* ContextOf(const Command& command) {
  switch (command.request_case()) {
    case Command::kGet:
      return &command.get().context();
    case Command::kBatchGet:
      return &command.batch_get().context();
    case Command::kScan:
      return &command.scan().context();
    case Command::kPrewrite:
      return &command.prewrite().context();
    case Command::kCommit:
      return &command.commit().context();
    case Command::kBatchRollback:
      return &command.batch_rollback().context();
    case Command::kResolveLock:
      return &command.resolve_lock().context();
    case Command::kCheckTxnStatus:
      return &command.check_txn_status().context();
    case Command::kTxnHeartBeat:
      return &command.txn_heart_beat().context();
    case Command::kCheckReads:
      return &command.check_reads().context();
    case Command::kTakeTurn:
      return &command.take_turn().context();
    case Command::kEndTurns:
      return &command.end_turns().context();
    case Command::kScanLocks:
      return &command.scan_locks().context();
    case Command::kInspectKey:
      return &command.inspect_key().context();
    case Command::kSettleLock:
      return &command.settle_lock().context();
    case Command::kChanges:
      return &command.changes().context();
    case Command::kProbe:
      return &command.probe().context();
    case Command::REQUEST_NOT_SET:
      break;
  }
  return nullptr;
}

Refusal CheckStore(const Context& context, const Ident& ident) {
  if (context.cluster_id() != ident.cluster_id) {
    return ClusterIdMismatch(context.cluster_id(), ident.cluster_id);
  }
  if (context.has_peer() && context.peer().store_id() != ident.store_id) {
    return StoreNotMatch(context.peer().store_id(), ident.store_id);
  }
  return std::nullopt;
}

Refusal CheckRegion(const Context& context, const Region& region, PeerId peer) {
  if (context.has_peer() && context.peer().id() != peer) return RegionNotFound(region.id);
  // Refuses newer versions too: a peer with an old epoch must not answer for keys that it no longer
  // has.
  if (context.epoch().version() != region.epoch.version) return EpochNotMatch(region);
  return std::nullopt;
}

Refusal CheckRead(const Command& command, const Region& region, const StoreOptions& options) {
  if (Refusal refusal = CheckTimestamp(ReadTimestamp(command).bits())) return refusal;
  if (Refusal refusal = CheckIgnored(command)) return refusal;
  switch (command.request_case()) {
    case Command::kGet:
      return CheckKey(command.get().key(), command.get().context(), region);
    case Command::kBatchGet:
      return CheckKeys(command.batch_get().keys(), command.batch_get().context(), region, options);
    case Command::kScan:
      return CheckRange(command.scan(), region);
    default:
      return NotServed("the command is not a read");
  }
}

Ignored IgnoredTransactions(const Command& command) {
  const auto of = [](const auto& request) {
    const auto& starts = request.ignored_start_ts();
    const auto& tags = request.ignored_tags();
    return Ignored{.starts = {starts.data(), static_cast<size_t>(starts.size())},
                   .tags = {tags.data(), static_cast<size_t>(tags.size())}};
  };
  if (command.has_get()) return of(command.get());
  if (command.has_batch_get()) return of(command.batch_get());
  if (command.has_scan()) return of(command.scan());
  if (command.has_check_reads()) return of(command.check_reads());
  return {};
}

Refusal CheckIgnored(const Command& command) {
  const Ignored ignored = IgnoredTransactions(command);
  const size_t count = std::max(ignored.starts.size(), ignored.tags.size());
  if (count <= mvcc::kIgnoredMax) return std::nullopt;
  return NotServed(
      fmt::format("{} transactions to ignore; at most {} are allowed", count, mvcc::kIgnoredMax));
}

mvcc::Timestamp ReadTimestamp(const Command& command) {
  switch (command.request_case()) {
    case Command::kGet:
      return mvcc::Timestamp(command.get().read_ts());
    case Command::kBatchGet:
      return mvcc::Timestamp(command.batch_get().read_ts());
    case Command::kScan:
      return mvcc::Timestamp(command.scan().read_ts());
    case Command::kCheckReads:
      return mvcc::Timestamp(command.check_reads().commit_ts());
    default:
      return mvcc::Timestamp::Max();
  }
}

mvcc::ScanRequest ScanWithin(const kv::v1::ScanRequest& request, const Region& region,
                             const StoreOptions& options) {
  const auto within = [](uint64_t wanted, uint64_t max) {
    return wanted == 0 ? max : std::min(wanted, max);
  };
  mvcc::ScanRequest scan{
      .start = std::max(request.start_key(), region.start_key),
      .end = request.end_key(),
      .direction = request.reverse() ? mvcc::Direction::kBackward : mvcc::Direction::kForward,
      .is_keys_only = request.key_only(),
      .skipped = {.offset = request.skip_offset(), .byte_min = request.skip_byte_min()},
      .rows_max = static_cast<uint32_t>(within(request.limit(), options.keys_max)),
      .bytes_max = within(request.bytes_max(), options.page_bytes_max),
      .records_max = kRecordsMax};
  const auto end_at = [&scan](std::string_view end) {
    if (!end.empty() && (scan.end.empty() || scan.end > end)) scan.end = end;
  };
  end_at(region.end_key);
  if (!request.context().may_use_system_keys()) end_at(kSystemKeys);
  return scan;
}

std::variant<std::vector<mvcc::Mutation>, RegionError> ReadMutations(
    const kv::v1::PrewriteRequest& request, const Region& region, const StoreOptions& options) {
  const auto count = static_cast<uint64_t>(request.mutations_size());
  if (count > options.keys_max) {
    return NotServed(fmt::format("{} mutations; at most {} are allowed", count, options.keys_max));
  }
  std::vector<mvcc::Mutation> mutations;
  mutations.reserve(count);
  uint64_t bytes = 0;
  for (const kv::v1::Mutation& mutation : request.mutations()) {
    auto read = ReadMutation(mutation);
    if (auto* refusal = std::get_if<RegionError>(&read)) return std::move(*refusal);
    const absl::Status date =
        CheckExpiryDate(mutation.expiry_ms(), mvcc::Timestamp(request.start_ts()).millis());
    // A copy of a Redis, or a restore, keeps whatever date a key has.
    if (!date.ok() && !request.context().may_use_system_keys()) return Malformed(date);
    bytes += mutation.key().size() + mutation.value().size();
    mutations.push_back(std::get<mvcc::Mutation>(read));
  }
  if (bytes > options.write_bytes_max) {
    return EntryTooLarge(region.id, bytes, options.write_bytes_max);
  }
  const absl::Status status = mvcc::CheckMutations(mutations, OwnerOf(request.context()));
  if (!status.ok()) return Malformed(status);
  for (const mvcc::Mutation& mutation : mutations) {
    if (!region.Contains(mutation.key)) return KeyNotInRegion(region, mutation.key);
  }
  return mutations;
}

std::variant<mvcc::OnePhase, RegionError> ReadWrite(const kv::v1::PrewriteRequest& request,
                                                    const Region& region,
                                                    const StoreOptions& options) {
  auto mutations = ReadMutations(request, region, options);
  if (auto* refusal = std::get_if<RegionError>(&mutations)) return std::move(*refusal);
  mvcc::OnePhase write{.start = mvcc::Timestamp(request.start_ts()),
                       .is_blind = request.is_blind(),
                       .mutations = std::get<std::vector<mvcc::Mutation>>(std::move(mutations)),
                       .mutations_hash = request.mutations_hash(),
                       .primary = request.mutations_hash() == 0
                                      ? std::string_view()
                                      : std::string_view(request.primary_key()),
                       .author = request.context().author()};
  const absl::Status status = mvcc::CheckRequest(write, OwnerOf(request.context()));
  if (!status.ok()) return Malformed(status);
  return write;
}

}  // namespace nokv::store
