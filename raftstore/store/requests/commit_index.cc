#include "raftstore/store/requests/commit_index.h"

#include <algorithm>
#include <optional>

namespace nokv::store {
namespace {

constexpr uint64_t kHotKeyRecords = 32;            // A longer search adds its key to the index.
constexpr uint64_t kIndexedRecordsMax = 64 << 10;  // For one write.
constexpr size_t kIndexedCommitBytes = 32;
constexpr size_t kIndexedKeyBytes = 128;

}  // namespace

absl::StatusOr<mvcc::KeyPast> CommitIndex::LookBack(const mvcc::Snapshot& snapshot,
                                                    std::string_view key, mvcc::Timestamp start,
                                                    uint64_t& records) {
  if (bytes_ > bytes_max_) Shrink();
  const auto found = keys_.find(key);
  if (found == keys_.end() || found->second.up_to <= start) {
    const uint64_t before = records;
    absl::StatusOr<mvcc::KeyPast> all =
        mvcc::LookBack(snapshot, key, start, mvcc::Since::kAnything, records);
    if (records - before > kHotKeyRecords) {
      keys_[std::string(key)] = Commits();
      bytes_ += kIndexedKeyBytes + key.size();
    }
    return all;
  }
  // This finds everything except an own commit between those of others.
  ASSIGN_OR_RETURN(mvcc::KeyPast past,
                   mvcc::LookBack(snapshot, key, start, mvcc::Since::kConflicts, records));
  if (past.own_commit.has_value() || past.newest_commit <= start) return past;

  Commits& commits = found->second;
  mvcc::VersionWalk walk(snapshot, key, records);
  mvcc::Timestamp next = past.newest_commit;
  const absl::Status newer = Read(walk, next, commits.up_to, records, commits);
  // A gap to the known commits must be read again.
  commits.from = newer.ok() ? std::min(commits.from, past.newest_commit) : next;
  commits.up_to = past.newest_commit;
  RETURN_IF_ERROR(newer);
  RETURN_IF_ERROR(Read(walk, commits.from, start, records, commits));

  const auto own = commits.by_start.find(start.bits());
  if (own == commits.by_start.end()) return past;
  ASSIGN_OR_RETURN(const std::optional<mvcc::Version> version,
                   walk.Seek(mvcc::Timestamp(own->second)));
  if (version.has_value() && version->commit.bits() == own->second) {
    past.own_commit = version->commit;
    past.own_hash = version->write.mutations_hash;
    past.own_author = version->write.author;
  }
  return past;
}

// Adds the commits in (above, next], newest first. Lowers `next` below each that it has read.
absl::Status CommitIndex::Read(mvcc::VersionWalk& walk, mvcc::Timestamp& next,
                               mvcc::Timestamp above, const uint64_t& records, Commits& commits) {
  if (next <= above) return absl::OkStatus();
  mvcc::VersionWalk::Answer version = walk.Seek(next);
  for (; version.ok() && version->has_value() && (*version)->commit > above;
       version = walk.Next()) {
    if (records > kIndexedRecordsMax) {
      return FailedPreconditionError(
          "more than {} records are newer than the write, so it is not known yet whether it was "
          "committed; repeat it",
          kIndexedRecordsMax);
    }
    const mvcc::Version& each = **version;
    if (each.write.kind != mvcc::WriteKind::kRollback &&
        commits.by_start.emplace(each.write.start.bits(), each.commit.bits()).second) {
      bytes_ += kIndexedCommitBytes;
    }
    next = mvcc::Timestamp(each.commit.bits() - 1);
  }
  RETURN_IF_ERROR(version.status());
  next = above;
  return absl::OkStatus();
}

// Forgets the older half of the time that the index spans, until a quarter of the memory is free.
void CommitIndex::Shrink() {
  std::erase_if(keys_, [](const auto& key) { return key.second.by_start.empty(); });
  while (bytes_ > bytes_max_ / 4 * 3) {
    uint64_t oldest = UINT64_MAX;
    uint64_t newest = 0;
    for (const auto& [key, commits] : keys_) {
      oldest = std::min(oldest, commits.from.bits());
      newest = std::max(newest, commits.up_to.bits());
    }
    const mvcc::Timestamp middle(newest - (newest - oldest) / 2);
    std::erase_if(keys_, [&](const auto& key) { return key.second.up_to <= middle; });
    bytes_ = 0;
    for (auto& [key, commits] : keys_) {
      if (commits.from < middle) {
        commits.from = middle;
        absl::erase_if(commits.by_start,
                       [&](const auto& each) { return each.second <= middle.bits(); });
        commits.by_start.rehash(0);
      }
      bytes_ += kIndexedKeyBytes + key.size() + commits.by_start.size() * kIndexedCommitBytes;
    }
  }
}

}  // namespace nokv::store
