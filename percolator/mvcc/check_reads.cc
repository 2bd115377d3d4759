#include "percolator/mvcc/check_reads.h"

#include "percolator/mvcc/version_walk.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace nokv::mvcc {
namespace {

// Why the transaction can't commit now. Unset if all reads checked so far are unchanged.
using Obstacle = std::optional<ReadCheckAnswer>;

class Checker {
 public:
  Checker(const Snapshot& snapshot, const ReadCheck& check)
      : snapshot_(snapshot),
        check_(check),
        view_{.at = check.commit,
              .now_ms = check.commit.millis(),
              .ignored = check.ignored,
              .ignored_tags = check.ignored_tags} {}

  absl::StatusOr<ReadCheckAnswer> Run();

 private:
  bool is_spent() const { return records_ >= check_.records_max; }

  bool may_read_lock() const { return !is_spent() && locks_ < check_.locks_max; }

  bool IsInTheWay(const LockRecord& lock) const {
    return lock.start != check_.start && view_.IsBlockedBy(lock);
  }

  // Returns a conflict if a newer version was committed after the start, or if the version expired
  // between the start and the commit.
  Obstacle CheckVersion(std::string_view key, const std::optional<Version>& version) const {
    if (!version.has_value()) return std::nullopt;
    const uint64_t expiry_ms = version->write.expiry_ms;
    const bool has_expired = !check_.ignores_expiry && expiry_ms > check_.start.millis() &&
                             expiry_ms <= check_.commit.millis();
    if (version->commit <= check_.start && !has_expired) return std::nullopt;
    return Conflict{
        .key = std::string(key), .start = version->write.start, .commit = version->commit};
  }

  absl::StatusOr<Obstacle> CheckKey(std::string_view key);

  // If a limit is reached, sets `stop` to the first unchecked key.
  absl::StatusOr<Obstacle> CheckRange(const KeyRange& range, std::string* stop);
  absl::StatusOr<Obstacle> CheckLocks(std::string_view start, std::string* end);

  const Snapshot& snapshot_;
  const ReadCheck& check_;
  const ReadView view_;
  uint64_t records_ = 0;
  uint64_t locks_ = 0;  // Locks read in ranges.
};

absl::StatusOr<Obstacle> Checker::CheckKey(std::string_view key) {
  ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot_, key));
  if (lock.has_value() && IsInTheWay(*lock)) {
    return Blocked{.key = std::string(key), .lock = *std::move(lock)};
  }
  VersionWalk walk(snapshot_, key, records_);
  ASSIGN_OR_RETURN(const std::optional<Version> version,
                   walk.SkipToVersion(walk.Seek(check_.commit)));
  return CheckVersion(key, version);
}

// Checks the locks on encoded keys [start, *end). If a limit is reached, lowers `*end` to the first
// unchecked lock.
absl::StatusOr<Obstacle> Checker::CheckLocks(std::string_view start, std::string* end) {
  const std::unique_ptr<Cursor> locks =
      snapshot_.NewCursor(Family::kLock, {.start = std::string(start), .end = *end});
  for (locks->Seek(start); locks->Valid() && (end->empty() || locks->key() < *end); locks->Next()) {
    if (!may_read_lock()) {
      *end = locks->key();
      return Obstacle();
    }
    ++records_;
    ++locks_;
    absl::StatusOr<LockRecord> lock = DecodeLock(locks->value());
    RETURN_IF_ERROR(locks->status());
    RETURN_IF_ERROR(lock.status());
    if (!IsInTheWay(*lock)) continue;
    ASSIGN_OR_RETURN(std::string key, DecodeUserKey(locks->key()));
    return Blocked{.key = std::move(key), .lock = *std::move(lock)};
  }
  RETURN_IF_ERROR(locks->status());
  return Obstacle();
}

absl::StatusOr<Obstacle> Checker::CheckRange(const KeyRange& range, std::string* stop) {
  const std::string start = KeyPrefix(range.start);
  const std::string wanted_end = range.end.empty() ? std::string() : KeyPrefix(range.end);
  std::string end = wanted_end;
  ASSIGN_OR_RETURN(Obstacle locked, CheckLocks(start, &end));
  if (locked.has_value()) return locked;
  bool is_first = true;  // Each call checks at least one key, so that it makes progress.
  const std::unique_ptr<Cursor> writes =
      snapshot_.NewCursor(Family::kWrite, {.start = start, .end = end});
  const EmptyRange* known = FindEmptyRange(check_.empty, range.start);
  writes->Seek(known == nullptr ? start : KeyPrefix(known->end));
  while (writes->Valid() && (end.empty() || writes->key() < end)) {
    ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(writes->key()));
    const std::string prefix(parts.prefix);
    ASSIGN_OR_RETURN(const std::string key, DecodeUserKey(prefix));
    if (is_spent() && !is_first) {
      *stop = key;
      return Obstacle();
    }
    is_first = false;
    known = FindEmptyRange(check_.empty, key);
    if (known != nullptr || check_.skipped.Contains(key)) {
      ++records_;
      const std::string next = known != nullptr ? known->end : check_.skipped.End(key);
      writes->Seek(KeyPrefix(next.empty() ? NextUserKey(key) : next));
      continue;
    }
    VersionWalk walk(snapshot_, *writes, prefix, records_);
    ASSIGN_OR_RETURN(const std::optional<Version> version,
                     walk.SkipToVersion(walk.SeekFromNewest(check_.commit)));
    if (Obstacle changed = CheckVersion(key, version)) return changed;
    walk.Leave();
  }
  RETURN_IF_ERROR(writes->status());
  if (end != wanted_end) {
    ASSIGN_OR_RETURN(*stop, DecodeUserKey(end));
  }
  return Obstacle();
}

absl::StatusOr<ReadCheckAnswer> Checker::Run() {
  Unchanged unchanged;
  for (const std::string_view key : check_.keys) {
    if (is_spent()) return unchanged;
    ASSIGN_OR_RETURN(Obstacle obstacle, CheckKey(key));
    if (obstacle.has_value()) return *std::move(obstacle);
    ++unchanged.keys;
  }
  for (const KeyRange& range : check_.ranges) {
    if (!may_read_lock()) return unchanged;
    ASSIGN_OR_RETURN(Obstacle obstacle, CheckRange(range, &unchanged.next_key));
    if (obstacle.has_value()) return *std::move(obstacle);
    if (!unchanged.next_key.empty()) return unchanged;
    ++unchanged.ranges;
  }
  return unchanged;
}

}  // namespace

absl::StatusOr<ReadCheckAnswer> CheckReads(const Snapshot& snapshot, const ReadCheck& check) {
  return Checker(snapshot, check).Run();
}

}  // namespace nokv::mvcc
