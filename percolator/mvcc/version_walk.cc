#include "percolator/mvcc/version_walk.h"

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::mvcc {
namespace {

// A seek costs about as much as this many steps.
constexpr int kStepsBeforeSeek = 8;

// A walk asks for a known gap after this many records that are no versions.
constexpr int kStepsBeforeGap = 4;
// It remembers a gap if it has passed this many.
constexpr int kStepsOfGap = 12;

// Reading a record together with its value costs more, so each 256 bytes count as one more record.
constexpr size_t kBytesOfRecord = 256;

// A rollback record is stored at the start timestamp of its transaction, a commit record above it.
bool IsInPlace(const WriteHead& write, Timestamp at) {
  return write.kind == WriteKind::kRollback ? write.start == at : write.start < at;
}

// True for a lock-only or rollback record.
bool IsOther(const VersionWalk::Answer& answer) {
  return answer.ok() && answer->has_value() && !IsVersion((*answer)->write.kind);
}

std::string WithTimestamp(std::string_view prefix, Timestamp timestamp) {
  std::string key(prefix);
  AppendTimestamp(key, timestamp);
  return key;
}

}  // namespace

absl::Status AboutRecord(const absl::Status& status, Family family, std::string_view user_key,
                         Timestamp timestamp) {
  return {status.code(),
          AbslView(fmt::format("family {}, key {}, timestamp {}: {}", FamilyName(family),
                               ShowKey(user_key), timestamp.bits(), StdView(status.message())))};
}

VersionWalk::VersionWalk(const Snapshot& snapshot, std::string_view user_key, uint64_t& records)
    : snapshot_(snapshot),
      own_prefix_(KeyPrefix(user_key)),
      own_cursor_(snapshot.NewCursor(
          Family::kWrite, {.start = own_prefix_, .end = KeyEnd(user_key), .is_lookup = true})),
      cursor_(*own_cursor_),
      prefix_(own_prefix_),
      records_(records) {}

VersionWalk::Answer VersionWalk::Seek(Timestamp timestamp) {
  cursor_.Seek(WithTimestamp(prefix_, timestamp));
  return Current();
}

VersionWalk::Answer VersionWalk::SeekFromNewest(Timestamp timestamp) {
  const std::string target = WithTimestamp(prefix_, timestamp);
  for (int step = 0; is_on_key() && cursor_.key() < target; ++step) {
    ++records_;
    if (step == kStepsBeforeSeek) {
      cursor_.Seek(target);
      break;
    }
    cursor_.Next();
  }
  return Current();
}

VersionWalk::Answer VersionWalk::Next() {
  cursor_.Next();
  return Current();
}

VersionWalk::Answer VersionWalk::SeekAbove(Timestamp timestamp) {
  cursor_.SeekForPrev(WithTimestamp(prefix_, Timestamp(timestamp.bits() + 1)));
  return Current();
}

VersionWalk::Answer VersionWalk::Previous() {
  cursor_.Prev();
  return Current();
}

VersionWalk::Answer VersionWalk::SkipToVersion(Answer from) {
  return IsOther(from) ? SkipOthers(std::move(from)) : std::move(from);
}

VersionWalk::Answer VersionWalk::SkipOthers(Answer from) {
  const Timestamp newest = (*from)->commit;
  Timestamp lock_only;
  std::optional<VersionGap> known;
  int steps = 0;
  for (; IsOther(from); ++steps) {
    const Timestamp at = (*from)->commit;
    if ((*from)->write.kind == WriteKind::kLockOnly) lock_only = std::max(lock_only, at);
    if (steps == kStepsBeforeGap && snapshot_.gaps() != nullptr) {
      known = snapshot_.gaps()->Find(prefix_);
    }
    const bool is_in_gap = known.has_value() && known->above < at && at <= known->up_to;
    from = is_in_gap ? Seek(known->above) : Next();
  }
  if (!from.ok() || steps < kStepsOfGap || snapshot_.gaps() == nullptr) return from;
  const Timestamp version = from->has_value() ? (*from)->commit : Timestamp();
  RETURN_IF_ERROR(NoteGap({.above = version, .up_to = newest}, lock_only));
  return from;
}

// A transaction gets its commit timestamp after it has locked the key. So only the owner of the
// present lock can still commit below a rollback record. Nobody can commit below a lock-only
// record.
absl::Status VersionWalk::NoteGap(VersionGap gap, Timestamp lock_only) const {
  ASSIGN_OR_RETURN(const std::optional<std::string> lock, snapshot_.Get(Family::kLock, prefix_));
  if (lock.has_value()) gap.up_to = lock_only;
  if (gap.above < gap.up_to) snapshot_.gaps()->Add(prefix_, gap);
  return absl::OkStatus();
}

void VersionWalk::Leave() {
  for (int step = 0; is_on_key(); ++step) {
    if (step == kStepsBeforeSeek) {
      // The prefix with its last byte increased sorts after all records of this key, and before all
      // records of the next key.
      std::string end(prefix_);
      ++end.back();
      cursor_.Seek(end);
      return;
    }
    cursor_.Next();
  }
}

absl::Status VersionWalk::CheckEnd() const {
  RETURN_IF_ERROR(cursor_.status());
  if (!cursor_.Valid() || cursor_.key().size() < prefix_.size()) return absl::OkStatus();
  const std::string_view found = cursor_.key().substr(0, prefix_.size());
  const std::string_view stem = prefix_.substr(0, prefix_.size() - 1);
  if (!found.starts_with(stem) || found.back() == '\xff') return absl::OkStatus();
  return DecodeUserKey(found).status();
}

VersionWalk::Answer VersionWalk::Current() {
  if (!is_on_key()) {
    RETURN_IF_ERROR(CheckEnd());
    return std::nullopt;
  }
  const std::string_view bytes = cursor_.value_head();
  RETURN_IF_ERROR(cursor_.status());
  records_ += 1 + bytes.size() / kBytesOfRecord;
  ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(cursor_.key()));
  absl::StatusOr<WriteHead> write = DecodeWriteHead(bytes);
  if (parts.prefix.size() != prefix_.size()) {
    write = DataLossError("encoded key {} is too long", ShowKey(cursor_.key()));
  } else if (write.ok() && !IsInPlace(*write, parts.timestamp)) {
    write = DataLossError("write record of start {} is in the wrong place", write->start.bits());
  }
  if (write.ok()) return Version{.commit = parts.timestamp, .write = *write};
  return About(write.status(), parts.timestamp);
}

absl::Status VersionWalk::About(const absl::Status& status, Timestamp timestamp) const {
  ASSIGN_OR_RETURN(const std::string user_key, DecodeUserKey(prefix_));
  return AboutRecord(status, Family::kWrite, user_key, timestamp);
}

absl::StatusOr<WriteRecord> VersionWalk::Whole() const {
  absl::StatusOr<WriteRecord> record = DecodeWrite(cursor_.value());
  RETURN_IF_ERROR(cursor_.status());
  if (record.ok()) return record;
  ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(cursor_.key()));
  return About(record.status(), parts.timestamp);
}

}  // namespace nokv::mvcc
