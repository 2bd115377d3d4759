#include "percolator/mvcc/reader.h"

#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/lock_tag.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::mvcc {
namespace {

constexpr uint64_t kRecordsPerJump = 8;  // A seek takes about as long as reading these.

absl::StatusOr<bool> IsGone(const WriteHead& write, const ReadView& view) {
  if (write.kind == WriteKind::kDelete) return true;
  if (write.expiry_ms == 0) return false;
  if (!view.now_ms.has_value()) {
    return UnavailableError("a value expires at {}, but the current time is not known",
                            write.expiry_ms);
  }
  return write.expiry_ms <= *view.now_ms;
}

absl::StatusOr<LockRecord> DecodeLockOf(std::string_view user_key, std::string_view bytes) {
  absl::StatusOr<LockRecord> lock = DecodeLock(bytes);
  if (lock.ok()) return lock;
  return AboutRecord(lock.status(), Family::kLock, user_key, Timestamp::Max());
}

// One scan. It merges the lock and write families by key, so that it also sees locks on keys that
// were never written.
class Scanner {
 public:
  Scanner(const Snapshot& snapshot, const ScanRequest& request, const ReadView& view,
          uint64_t& records)
      : snapshot_(snapshot),
        request_(request),
        view_(view),
        is_forward_(request.direction == Direction::kForward),
        start_(KeyPrefix(request.start)),
        end_(request.end.empty() ? std::string() : KeyPrefix(request.end)),
        locks_(snapshot.NewCursor(Family::kLock, {.start = start_, .end = end_})),
        writes_(snapshot.NewCursor(Family::kWrite, {.start = start_, .end = end_})),
        empty_(request.direction, is_forward_ ? request.start : request.end),
        records_(records) {}

  absl::StatusOr<Page> Run();

 private:
  void SeekToBegin(Cursor& cursor) const;

  // Like SeekToBegin(), but skips an empty range there.
  void SeekToFirstWrite();

  // Moves `writes_` past the range.
  void Skip(const EmptyRange& range);

  bool IsInRange(std::string_view prefix) const {
    return prefix >= start_ && (end_.empty() || prefix < end_);
  }

  // KeyPrefix() of the record at the cursor; empty at the end of the range.
  absl::StatusOr<std::string_view> LockPrefix() const;
  absl::StatusOr<std::string_view> WritePrefix() const;

  // Sets `prefix_` to the next key that has a lock or a write record. False at the end of the
  // range.
  absl::StatusOr<bool> FindKey();

  bool IsPageFull(const Page& page, uint64_t records_before) const {
    return page.rows.size() >= request_.rows_max || page_bytes_ >= request_.bytes_max ||
           (keys_seen_ > 0 && (records_ - records_before >= request_.records_max ||
                               (request_.must_end && request_.must_end())));
  }

  // See EmptyRange::ends_page.
  bool IsPastKnownRanges(std::string_view user_key) const {
    if (request_.empty.empty()) return false;
    const EmptyRange& last = is_forward_ ? request_.empty.back() : request_.empty.front();
    return last.ends_page && (is_forward_ ? user_key >= last.end : user_key < last.start);
  }

  // Reads the key of `prefix_`, then moves the cursors to the next key.
  absl::Status Visit(const std::string& user_key, Page& page);
  absl::Status VisitVersions(const std::string& user_key, Page& page);
  void JumpOverSkipped(const std::string& user_key);
  absl::Status AddRow(const std::string& user_key, const VersionWalk& walk, const Version& version,
                      Page& page);

  const Snapshot& snapshot_;
  const ScanRequest& request_;
  const ReadView view_;
  const bool is_forward_;
  const std::string start_;  // Encoded.
  const std::string end_;    // Encoded; empty: no bound.
  const std::unique_ptr<Cursor> locks_;
  const std::unique_ptr<Cursor> writes_;

  std::string prefix_;       // The current key.
  bool has_lock_ = false;    // `locks_` is at the current key.
  bool has_writes_ = false;  // `writes_` is at the current key.
  size_t page_bytes_ = 0;
  uint64_t keys_seen_ = 0;
  EmptyRangeFinder empty_;
  uint64_t& records_;
};

void Scanner::SeekToBegin(Cursor& cursor) const {
  if (is_forward_) {
    cursor.Seek(start_);
  } else if (end_.empty()) {
    cursor.SeekToLast();
  } else {
    cursor.SeekForPrev(end_);
    if (cursor.Valid() && cursor.key() >= end_) cursor.Prev();
  }
}

void Scanner::SeekToFirstWrite() {
  const std::span<const EmptyRange> known = request_.empty;
  if (known.empty()) return SeekToBegin(*writes_);
  const EmptyRange& first = is_forward_ ? known.front() : known.back();
  const bool has_begin = is_forward_ ? first.start <= request_.start && request_.start < first.end
                                     : first.start < request_.end && request_.end <= first.end;
  has_begin ? Skip(first) : SeekToBegin(*writes_);
}

void Scanner::Skip(const EmptyRange& range) {
  empty_.PassRange(range);
  // No write record has a bare prefix as its key.
  is_forward_ ? writes_->Seek(KeyPrefix(range.end)) : writes_->SeekForPrev(KeyPrefix(range.start));
}

absl::StatusOr<std::string_view> Scanner::LockPrefix() const {
  if (locks_->Valid()) return IsInRange(locks_->key()) ? locks_->key() : std::string_view();
  RETURN_IF_ERROR(locks_->status());
  return std::string_view();
}

absl::StatusOr<std::string_view> Scanner::WritePrefix() const {
  if (!writes_->Valid()) {
    RETURN_IF_ERROR(writes_->status());
    return std::string_view();
  }
  // The cursor may show keys outside the range, which must not be decoded.
  if (!IsInRange(writes_->key())) return std::string_view();
  ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(writes_->key()));
  return parts.prefix;
}

absl::StatusOr<bool> Scanner::FindKey() {
  ASSIGN_OR_RETURN(const std::string_view lock, LockPrefix());
  ASSIGN_OR_RETURN(const std::string_view write, WritePrefix());
  if (lock.empty() && write.empty()) return false;
  const bool lock_is_next =
      write.empty() || (!lock.empty() && (is_forward_ ? lock < write : lock > write));
  prefix_ = lock_is_next ? lock : write;
  has_lock_ = lock == prefix_;
  has_writes_ = write == prefix_;
  return true;
}

absl::Status Scanner::AddRow(const std::string& user_key, const VersionWalk& walk,
                             const Version& version, Page& page) {
  Row row{
      .key = user_key, .value = {}, .expiry_ms = version.write.expiry_ms, .commit = version.commit};
  if (!request_.is_keys_only) {
    ASSIGN_OR_RETURN(row.value, LoadValue(snapshot_, user_key, walk, version.write));
  }
  page_bytes_ += row.key.size() + row.value.size();
  page.rows.push_back(std::move(row));
  return absl::OkStatus();
}

absl::Status Scanner::VisitVersions(const std::string& user_key, Page& page) {
  const uint64_t records_before = records_;
  VersionWalk walk(snapshot_, *writes_, prefix_, records_);
  if (!is_forward_) {  // The cursor is at the key's oldest record.
    writes_->Seek(prefix_);
    RETURN_IF_ERROR(writes_->status());
  }
  ASSIGN_OR_RETURN(const VersionKeyParts newest, SplitVersionKey(writes_->key()));
  ASSIGN_OR_RETURN(const std::optional<Version> version,
                   walk.SkipToVersion(walk.SeekFromNewest(view_.at)));
  bool is_gone = true;
  EmptySince since;
  if (version.has_value()) {
    ASSIGN_OR_RETURN(is_gone, IsGone(version->write, view_));
    since = {.commit = version->commit, .expiry_ms = version->write.expiry_ms};
  }
  if (!is_gone) RETURN_IF_ERROR(AddRow(user_key, walk, *version, page));
  const EmptyRange* const known = is_gone ? FindEmptyRange(request_.empty, user_key) : nullptr;
  if (known != nullptr || (is_gone && newest.timestamp <= view_.at)) {
    empty_.PassKey(user_key, since, records_ - records_before);
  } else {
    empty_.MeetKey(user_key);
  }
  if (known != nullptr) {
    Skip(*known);
  } else if (is_forward_) {
    walk.Leave();
  } else {
    // Moves to the previous key, because no write record has a bare prefix as its key.
    writes_->SeekForPrev(prefix_);
  }
  return absl::OkStatus();
}

void Scanner::JumpOverSkipped(const std::string& user_key) {
  std::string end = request_.skipped.End(user_key);
  if (end.empty()) end = NextUserKey(user_key);
  empty_.Jump(user_key, end);
  const std::string target = KeyPrefix(end);
  for (Cursor* const cursor : {locks_.get(), writes_.get()}) {
    if (cursor->Valid() && cursor->key() < target) cursor->Seek(target);
  }
  records_ += kRecordsPerJump;
}

absl::Status Scanner::Visit(const std::string& user_key, Page& page) {
  ++keys_seen_;
  if (is_forward_ && request_.skipped.Contains(user_key)) {
    JumpOverSkipped(user_key);
    return absl::OkStatus();
  }
  if (has_lock_) {
    absl::StatusOr<LockRecord> lock = DecodeLockOf(user_key, locks_->value());
    RETURN_IF_ERROR(locks_->status());
    RETURN_IF_ERROR(lock.status());
    if (view_.IsBlockedBy(*lock)) {
      page.blocked = Blocked{.key = user_key, .lock = *std::move(lock)};
      return absl::OkStatus();
    }
    if (is_forward_) {
      locks_->Next();
    } else {
      locks_->Prev();
    }
  }
  return has_writes_ ? VisitVersions(user_key, page) : absl::OkStatus();
}

absl::StatusOr<Page> Scanner::Run() {
  SeekToBegin(*locks_);
  SeekToFirstWrite();
  const uint64_t records_before = records_;
  Page page;
  while (true) {
    ASSIGN_OR_RETURN(const bool has_key, FindKey());
    if (!has_key) {
      page.empty = empty_.Finish(is_forward_ ? request_.end : request_.start);
      return page;
    }
    ASSIGN_OR_RETURN(const std::string user_key, DecodeUserKey(prefix_));
    const bool is_full = IsPageFull(page, records_before) || IsPastKnownRanges(user_key);
    if (!is_full) RETURN_IF_ERROR(Visit(user_key, page));
    if (is_full || page.blocked.has_value()) {
      page.resume = is_forward_ ? user_key : NextUserKey(user_key);
      page.empty = empty_.Finish(*page.resume);
      return page;
    }
  }
}

}  // namespace

bool ReadView::IsBlockedBy(const LockRecord& lock) const {
  if (Injected(Fault::kReadsIgnoreLocks)) return false;
  if (!lock.Blocks(at)) return false;
  uint64_t tag = 0;  // It is computed once, because a request may repeat a start many times.
  for (size_t i = 0; i < ignored.size(); ++i) {
    if (ignored[i] != lock.start.bits()) continue;
    if (i >= ignored_tags.size() || ignored_tags[i] == 0) return false;
    if (tag == 0) tag = TagOf(lock);
    if (ignored_tags[i] == tag) return false;
  }
  return true;
}

absl::StatusOr<std::optional<LockRecord>> GetLock(const Snapshot& snapshot,
                                                  std::string_view user_key) {
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                   snapshot.Get(Family::kLock, KeyPrefix(user_key)));
  if (!bytes.has_value()) return std::nullopt;
  ASSIGN_OR_RETURN(LockRecord lock, DecodeLockOf(user_key, *bytes));
  return lock;
}

absl::StatusOr<std::string> LoadValue(const Snapshot& snapshot, std::string_view user_key,
                                      const VersionWalk& walk, const WriteHead& put) {
  if (put.has_value) {
    ASSIGN_OR_RETURN(const WriteRecord record, walk.Whole());
    return std::string(*record.value);
  }
  ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                   snapshot.Get(Family::kDefault, VersionKey(user_key, put.start)));
  const absl::StatusOr<std::string_view> value =
      bytes.has_value() ? DecodeValue(*bytes)
                        : absl::StatusOr<std::string_view>(DataLossError("the value is missing"));
  if (!value.ok()) return AboutRecord(value.status(), Family::kDefault, user_key, put.start);
  return std::string(*value);
}

absl::StatusOr<GetAnswer> MvccReader::Get(std::string_view key, const ReadView& view) {
  ASSIGN_OR_RETURN(std::optional<LockRecord> lock, GetLock(snapshot_, key));
  if (lock.has_value() && view.IsBlockedBy(*lock)) {
    return Blocked{.key = std::string(key), .lock = *std::move(lock)};
  }
  VersionWalk walk(snapshot_, key, records_);
  ASSIGN_OR_RETURN(const std::optional<Version> version, walk.SkipToVersion(walk.Seek(view.at)));
  if (!version.has_value()) return Absent{};
  ASSIGN_OR_RETURN(const bool is_gone, IsGone(version->write, view));
  if (is_gone) return Absent{};
  ASSIGN_OR_RETURN(std::string value, LoadValue(snapshot_, key, walk, version->write));
  return Found{
      .value = std::move(value), .expiry_ms = version->write.expiry_ms, .commit = version->commit};
}

absl::StatusOr<Page> MvccReader::Scan(const ScanRequest& request, const ReadView& view) {
  if (request.rows_max == 0 || request.bytes_max == 0 || request.records_max == 0) {
    return InvalidArgumentError("a scan's limits must be above zero: rows {}, bytes {}, records {}",
                                request.rows_max, request.bytes_max, request.records_max);
  }
  return Scanner(snapshot_, request, view, records_).Run();
}

}  // namespace nokv::mvcc
