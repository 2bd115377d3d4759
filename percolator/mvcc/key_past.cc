#include "percolator/mvcc/key_past.h"

#include "percolator/mvcc/version_walk.h"

#include <algorithm>

namespace nokv::mvcc {
namespace {

constexpr uint64_t kLookBackRecordsMax = 64 << 10;

bool IsMarkOf(const Version& version, Timestamp start) {
  return version.commit == start &&
         (version.write.kind == WriteKind::kRollback || version.write.overlaps_rollback);
}

void TakeCommit(const Version& version, KeyPast& past) {
  past.own_commit = version.commit;
  past.own_hash = version.write.mutations_hash;
  past.own_author = version.write.author;
}

// Finds the first commit above the start. If that is not the transaction's own commit, the
// transaction has not committed this key.
absl::Status FindOwnCommit(VersionWalk& walk, Timestamp start, KeyPast& past) {
  VersionWalk::Answer version = walk.SeekAbove(start);
  while (version.ok() && version->has_value() && (*version)->write.kind == WriteKind::kRollback) {
    version = walk.Previous();
  }
  RETURN_IF_ERROR(version.status());
  if (version->has_value() && (*version)->write.start == start) {
    TakeCommit(**version, past);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::optional<Version> at_start, walk.Seek(start));
  past.is_rolled_back = at_start.has_value() && IsMarkOf(*at_start, start);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<KeyPast> LookBack(const Snapshot& snapshot, std::string_view key, Timestamp start,
                                 Since since, uint64_t& records) {
  KeyPast past;
  VersionWalk walk(snapshot, key, records);
  VersionWalk::Answer version = walk.Seek(Timestamp::Max());
  for (; version.ok() && version->has_value(); version = walk.Next()) {
    const Timestamp at = (*version)->commit;
    const WriteHead& write = (*version)->write;
    if (at < start) break;
    // With kConflicts, only rollback records are passed. They must not make a transaction's status
    // unknown, or its locks would stay for ever.
    if (since == Since::kAnything && records > kLookBackRecordsMax) {
      return FailedPreconditionError(
          "more than {} records up to key {} are newer than the transaction with start timestamp "
          "{}, so it is not known whether it was committed; read the keys to find out",
          kLookBackRecordsMax, ShowKey(key), start.bits());
    }
    if (at == start) {
      past.is_rolled_back = IsMarkOf(**version, start);
      break;
    }
    if (write.kind == WriteKind::kRollback) {
      past.marks.push_back(at);
    } else if (write.start == start) {
      TakeCommit(**version, past);
      break;
    } else {
      if (at > past.newest_commit) {
        past.newest_commit = at;
        past.newest_commit_start = write.start;
      }
      if (since == Since::kConflicts) {
        RETURN_IF_ERROR(FindOwnCommit(walk, start, past));
        return past;
      }
    }
  }
  RETURN_IF_ERROR(version.status());
  return past;
}

}  // namespace nokv::mvcc
