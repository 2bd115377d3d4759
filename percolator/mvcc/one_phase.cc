#include "percolator/mvcc/one_phase.h"

#include "engine/base/check.h"
#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/prewrite.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::mvcc {
namespace {

// The newest version of the key, even if it is newer than the transaction.
absl::StatusOr<AddBase> FindBase(const Snapshot& snapshot, std::string_view key) {
  uint64_t records = 0;
  VersionWalk walk(snapshot, key, records);
  ASSIGN_OR_RETURN(const std::optional<Version> version,
                   walk.SkipToVersion(walk.Seek(Timestamp::Max())));
  if (!version.has_value() || version->write.kind == WriteKind::kDelete) return AddBase{};
  ASSIGN_OR_RETURN(std::string value, LoadValue(snapshot, key, walk, version->write));
  return AddBase{.value = std::move(value), .expiry_ms = version->write.expiry_ms};
}

// The sums of the adds of a committed transaction.
absl::StatusOr<std::vector<int64_t>> FindSums(const Snapshot& snapshot, const OnePhase& write,
                                              Timestamp commit) {
  std::vector<int64_t> sums;
  for (const Mutation& mutation : write.mutations) {
    if (mutation.kind != MutationKind::kAdd) continue;
    uint64_t records = 0;
    VersionWalk walk(snapshot, mutation.key, records);
    ASSIGN_OR_RETURN(const std::optional<Version> version, walk.Seek(commit));
    Integer sum = CannotAddReason::kNotAnInteger;
    if (version.has_value() && version->commit == commit && version->write.start == write.start &&
        version->write.has_value) {
      ASSIGN_OR_RETURN(const WriteRecord record, walk.Whole());
      sum = DecodeInteger(mutation.header, *record.value);
    }
    if (!std::holds_alternative<int64_t>(sum)) {
      return InvalidArgumentError(
          "start timestamp {} belongs to another transaction: it committed at {}, and did not add "
          "to key {}",
          write.start.bits(), commit.bits(), ShowKey(mutation.key));
    }
    sums.push_back(std::get<int64_t>(sum));
  }
  return sums;
}

absl::Status AppendPut(const Mutation& put, WriteRecord record, Timestamp commit,
                       std::vector<Change>& changes) {
  record.kind = WriteKind::kPut;
  record.expiry_ms = put.expiry_ms;
  if (put.value.size() <= kInlineValueBytesMax) {
    record.value = put.value;
  } else {
    ASSIGN_OR_RETURN(Change value, SetValue(put.key, record.start, put.value));
    changes.push_back(std::move(value));
  }
  ASSIGN_OR_RETURN(Change change, SetWrite(put.key, commit, record));
  changes.push_back(std::move(change));
  return absl::OkStatus();
}

// Appends the resulting put and the sum to `written`. Returns the reason if the add fails.
absl::StatusOr<std::optional<CannotAddReason>> AppendAdd(const Mutation& add, const AddBase& base,
                                                         const WriteRecord& record,
                                                         Timestamp commit, Written& written) {
  const bool is_there =
      base.value.has_value() && (base.expiry_ms == 0 || base.expiry_ms > commit.millis());
  Integer sum = add.delta;
  if (is_there) {
    sum = DecodeInteger(add.header, *base.value);
    if (const auto* number = std::get_if<int64_t>(&sum)) sum = Add(*number, add.delta);
  }
  if (const auto* reason = std::get_if<CannotAddReason>(&sum)) return *reason;
  written.sums.push_back(std::get<int64_t>(sum));
  const std::string value = EncodeInteger(add.header, written.sums.back());
  const Mutation put{
      .key = add.key, .value = value, .expiry_ms = is_there ? base.expiry_ms : uint64_t{0}};
  RETURN_IF_ERROR(AppendPut(put, record, commit, written.changes));
  return std::nullopt;
}

}  // namespace

absl::Status CheckRequest(const OnePhase& write, KeyOwner owner) {
  if (!write.start.is_issued()) {
    return InvalidArgumentError("{} is not a start timestamp from PD", write.start.bits());
  }
  if (write.is_blind) {
    for (const Mutation& mutation : write.mutations) {
      if (!mutation.must_be_absent) continue;
      return InvalidArgumentError(
          "key {} must be absent, but the write has no snapshot to check this",
          ShowKey(mutation.key));
    }
  }
  return CheckMutations(write.mutations, owner);
}

absl::StatusOr<OnePhaseAnswer> CheckOnePhase(const Snapshot& snapshot, const OnePhase& write,
                                             const BlindLookBack& look_back) {
  NOKV_CHECK(write.start.is_issued() && !write.mutations.empty());
  const TransactionName transaction{
      .start = write.start, .mutations_hash = write.mutations_hash, .author = write.author};
  const Since since = write.is_blind ? Since::kAnything : Since::kConflicts;
  NoConflict clear;
  uint64_t records = 0;
  bool is_undecided = false;  // The primary has no commit record, so no secondary key has one.
  for (size_t i = 0; i < write.mutations.size(); ++i) {
    const Mutation& mutation = write.mutations[i];
    const std::string_view key = mutation.key;
    // Look for the transaction's own record before any lock, so that a retry gets its outcome even
    // if another transaction has locked the key.
    ASSIGN_OR_RETURN(const KeyPast past,
                     write.is_blind&& look_back
                         ? look_back(key, records)
                         : LookBack(snapshot, key, write.start, since, records));
    const bool adds_again =
        Injected(Fault::kAdditionAppliedTwice) && mutation.kind == MutationKind::kAdd;
    if (past.own_commit.has_value() && !adds_again) {
      if (is_undecided || !past.IsCommitOf(transaction, key == write.primary)) {
        return OtherMutations{std::string(key)};
      }
      ASSIGN_OR_RETURN(std::vector<int64_t> sums, FindSums(snapshot, write, *past.own_commit));
      return Committed{.commit = *past.own_commit, .sums = std::move(sums)};
    }
    is_undecided |= write.mutations_hash != 0 && key == write.primary;
    if (past.is_rolled_back) return RolledBack{};
    ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot, key));
    if (lock.has_value()) return Blocked{.key = std::string(key), .lock = *std::move(lock)};
    if (!write.is_blind && past.newest_commit > write.start) {
      return Conflict{
          .key = std::string(key), .start = past.newest_commit_start, .commit = past.newest_commit};
    }
    if (mutation.must_be_absent) {
      ASSIGN_OR_RETURN(const bool exists, HasValue(snapshot, key, write.start));
      if (exists) return Exists{std::string(key)};
    }
    clear.newest_commit = std::max(clear.newest_commit, past.newest_commit);
    for (const Timestamp at : past.marks) clear.marks.push_back({.mutation = i, .at = at});
    if (mutation.kind != MutationKind::kAdd) continue;
    ASSIGN_OR_RETURN(AddBase base, FindBase(snapshot, key));
    clear.bases.push_back(std::move(base));
  }
  return clear;
}

absl::StatusOr<WriteAnswer> WriteOnePhase(const OnePhase& write, const NoConflict& clear,
                                          Timestamp commit) {
  if (!commit.is_issued() || commit <= write.start || commit <= clear.newest_commit) {
    return FailedPreconditionError(
        "commit timestamp {} is not above the transaction's start {} and the newest commit {} of "
        "its keys: timestamps went back",
        commit.bits(), write.start.bits(), clear.newest_commit.bits());
  }
  Written written;
  written.changes.reserve(write.mutations.size());
  auto base = clear.bases.begin();
  for (size_t i = 0; i < write.mutations.size(); ++i) {
    const Mutation& mutation = write.mutations[i];
    const bool overlaps =
        std::any_of(clear.marks.begin(), clear.marks.end(),
                    [&](const MarkAbove& mark) { return mark.mutation == i && mark.at == commit; });
    const bool has_hash = write.mutations_hash != 0 && mutation.key == write.primary;
    const WriteRecord record{
        .kind = mutation.kind == MutationKind::kLock ? WriteKind::kLockOnly : WriteKind::kDelete,
        .start = write.start,
        .overlaps_rollback = overlaps,
        .mutations_hash = has_hash ? write.mutations_hash : 0,
        .author = has_hash ? write.author : 0};
    if (mutation.kind == MutationKind::kAdd) {
      NOKV_CHECK(base != clear.bases.end());
      ASSIGN_OR_RETURN(const std::optional<CannotAddReason> reason,
                       AppendAdd(mutation, *base++, record, commit, written));
      if (reason.has_value()) return CannotAdd{std::string(mutation.key), *reason};
    } else if (mutation.kind == MutationKind::kPut) {
      RETURN_IF_ERROR(AppendPut(mutation, record, commit, written.changes));
    } else {
      ASSIGN_OR_RETURN(Change change, SetWrite(mutation.key, commit, record));
      written.changes.push_back(std::move(change));
    }
  }
  return written;
}

absl::StatusOr<RollBackAnswer> RollBackMissing(const Snapshot& snapshot, std::string_view key,
                                               Timestamp start) {
  NOKV_CHECK(start.is_issued());
  uint64_t records = 0;
  ASSIGN_OR_RETURN(const KeyPast past, LookBack(snapshot, key, start, Since::kAnything, records));
  if (past.own_commit.has_value()) return Committed{.commit = *past.own_commit};
  if (past.is_rolled_back) return Marked{};
  ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot, key));
  if (lock.has_value() && lock->start == start) {
    return Blocked{.key = std::string(key), .lock = *std::move(lock)};
  }
  Marked marked;
  ASSIGN_OR_RETURN(Change mark, MarkRolledBack(snapshot, key, start));
  marked.changes.push_back(std::move(mark));
  return marked;
}

}  // namespace nokv::mvcc
