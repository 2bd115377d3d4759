#include "percolator/mvcc/resolve.h"

#include "percolator/mvcc/reader.h"

#include <memory>
#include <utility>

namespace nokv::mvcc {

absl::StatusOr<Resolved> EvaluateResolve(const Snapshot& snapshot, const Resolve& request) {
  Resolved resolved;
  for (const std::string_view key : request.keys) {
    ASSIGN_OR_RETURN(const std::optional<LockRecord> lock, GetLock(snapshot, key));
    if (!lock.has_value() || !lock->IsOf(request.transaction)) continue;
    ++resolved.locks;
    if (request.commit != Timestamp()) {
      RETURN_IF_ERROR(AppendCommit(snapshot, key, *lock, request.commit, resolved.changes));
      continue;
    }
    AppendUnlock(key, *lock, resolved.changes);
    if (lock->primary != key) continue;
    ASSIGN_OR_RETURN(Change mark, MarkRolledBack(snapshot, key, lock->start));
    resolved.changes.push_back(std::move(mark));
  }
  return resolved;
}

absl::StatusOr<LockPage> ScanLocks(const Snapshot& snapshot, const LockScan& scan) {
  const std::string start = KeyPrefix(scan.start);
  const std::string end = scan.end.empty() ? std::string() : KeyPrefix(scan.end);
  const std::unique_ptr<Cursor> rows =
      snapshot.NewCursor(Family::kLock, {.start = start, .end = end});
  LockPage page;
  size_t records = 0;
  for (rows->Seek(start); rows->Valid() && (end.empty() || rows->key() < end); rows->Next()) {
    ASSIGN_OR_RETURN(std::string key, DecodeUserKey(rows->key()));
    if (page.locks.size() >= scan.locks_max || records++ >= scan.records_max) {
      page.resume = std::move(key);
      return page;
    }
    absl::StatusOr<LockRecord> lock = DecodeLock(rows->value());
    RETURN_IF_ERROR(rows->status());
    RETURN_IF_ERROR(lock.status());
    const bool is_wanted = lock->start <= scan.start_max &&
                           (!scan.transaction || lock->IsOf(*scan.transaction)) &&
                           (scan.primary.empty() || lock->primary == scan.primary);
    if (is_wanted) page.locks.push_back({.key = std::move(key), .lock = *std::move(lock)});
  }
  RETURN_IF_ERROR(rows->status());
  return page;
}

}  // namespace nokv::mvcc
