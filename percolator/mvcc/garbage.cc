#include "percolator/mvcc/garbage.h"

#include "percolator/mvcc/record.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace nokv::mvcc {
namespace {

// Limits for one key in one search. The next search handles the rest of the key.
constexpr size_t kKeyRecordsMax = 4096;
constexpr size_t kKeyBytesMax = 1 << 20;  // Total size of the encoded keys of its records.

// A search reads at most this many records above the limit for each key, and skips the others.
constexpr size_t kNewerRecordsMax = 16;

struct Record {
  Timestamp at;
  WriteHead write;
};

void AppendDeletion(std::string_view prefix, const Record& record, std::vector<Change>& changes) {
  const auto deletion = [&](Family family, Timestamp at) {
    Change change{.kind = Change::Kind::kDelete, .family = family, .key = std::string(prefix)};
    AppendTimestamp(change.key, at);
    return change;
  };
  changes.push_back(deletion(Family::kWrite, record.at));
  if (record.write.kind == WriteKind::kPut && !record.write.has_value) {
    changes.push_back(deletion(Family::kDefault, record.write.start));
  }
}

// Whether `write` makes the key absent for every snapshot at or above `limit`.
bool IsGone(const WriteHead& write, Timestamp limit) {
  return write.kind == WriteKind::kDelete ||
         (write.expiry_ms != 0 && write.expiry_ms <= limit.millis());
}

// The lowest limit at which the value has expired.
Timestamp ExpiryOf(const WriteHead& write) {
  if (write.expiry_ms == 0 || write.expiry_ms > Timestamp::kMillisMax) return Timestamp::Max();
  return Timestamp::FromParts(write.expiry_ms, 0);
}

std::vector<Record>::const_iterator FindVisible(const std::vector<Record>& records) {
  return std::find_if(records.begin(), records.end(),
                      [](const Record& record) { return IsVersion(record.write.kind); });
}

// `records` holds the newest records of a key at or below `limit`, newest first. The newest version
// hides all older ones, so the older ones can be deleted. The newest version itself can be deleted
// if it makes the key absent and `records` includes the key's oldest record (`is_all`).
void CollectKey(std::string_view prefix, const std::vector<Record>& records, Timestamp limit,
                bool is_all, std::vector<Change>& changes) {
  const auto visible = FindVisible(records);
  for (auto record = records.rbegin(); record != records.rend(); ++record) {
    const bool is_visible = visible != records.end() && &*record == &*visible;
    if (is_visible && !(is_all && IsGone(record->write, limit))) continue;
    // The transaction that started at the limit may still ask whether it was rolled back.
    if (record->write.kind == WriteKind::kRollback && record->at == limit) continue;
    AppendDeletion(prefix, *record, changes);
  }
}

// The records of one key, newest first.
struct KeyRecords {
  std::vector<Record> newer;  // Above the limit.
  std::vector<Record> older;
};

// The lowest limit at which the key has garbage again.
Timestamp NextLimit(const KeyRecords& key, Timestamp limit) {
  if (!key.older.empty() && key.older.front().at == limit) return limit;  // See CollectKey().
  const auto visible = FindVisible(key.older);
  bool has_value = visible != key.older.end() && !IsGone(visible->write, limit);
  Timestamp next = has_value ? ExpiryOf(visible->write) : Timestamp::Max();
  for (auto record = key.newer.rbegin(); record != key.newer.rend(); ++record) {
    if (has_value || record->write.kind != WriteKind::kPut) return std::min(next, record->at);
    has_value = true;
    next = std::max(record->at, ExpiryOf(record->write));
  }
  return next;
}

// Reads the key at the cursor, and adds its garbage. Leaves the cursor at the next key. Returns
// false if the key has too many records for one search.
absl::StatusOr<bool> SearchKey(Cursor& writes, const std::string& prefix, Timestamp limit,
                               KeyRecords& key, Garbage& garbage) {
  std::vector<Record>& newer = key.newer;
  std::vector<Record>& records = key.older;
  newer.clear();
  records.clear();
  while (writes.Valid() && writes.key().starts_with(prefix)) {
    ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(writes.key()));
    if (parts.timestamp > limit && newer.size() == kNewerRecordsMax) {
      garbage.next_limit = limit;
      std::string target = prefix;
      AppendTimestamp(target, limit);
      writes.Seek(target);
      continue;
    }
    const std::string_view head = writes.value_head();
    RETURN_IF_ERROR(writes.status());
    ASSIGN_OR_RETURN(const WriteHead write, DecodeWriteHead(head));
    (parts.timestamp > limit ? newer : records).push_back({.at = parts.timestamp, .write = write});
    if (records.size() >= kKeyRecordsMax || records.size() * prefix.size() >= kKeyBytesMax) {
      CollectKey(prefix, records, limit, /*is_all=*/false, garbage.changes);
      return false;
    }
    writes.Next();
  }
  RETURN_IF_ERROR(writes.status());
  CollectKey(prefix, records, limit, /*is_all=*/true, garbage.changes);
  garbage.next_limit = std::min(garbage.next_limit, NextLimit(key, limit));
  return true;
}

}  // namespace

absl::StatusOr<Garbage> FindGarbage(const Snapshot& snapshot, const GarbageSearch& search) {
  const std::string start = KeyPrefix(search.start);
  const std::string end = search.end.empty() ? std::string() : KeyPrefix(search.end);
  const std::unique_ptr<Cursor> writes =
      snapshot.NewCursor(Family::kWrite, {.start = start, .end = end});
  Garbage garbage;
  uint64_t seen = 0;
  size_t bytes = 0;  // Approximate size of `garbage.changes`.
  std::string prefix;
  KeyRecords key;
  for (writes->Seek(start); writes->Valid() && (end.empty() || writes->key() < end);) {
    ASSIGN_OR_RETURN(const VersionKeyParts parts, SplitVersionKey(writes->key()));
    prefix = parts.prefix;
    const size_t before = garbage.changes.size();
    bool is_done = false;
    if (before < search.changes_max && bytes < search.bytes_max && seen < search.records_max) {
      ++garbage.keys;
      ASSIGN_OR_RETURN(is_done, SearchKey(*writes, prefix, search.limit, key, garbage));
      seen += key.newer.size() + key.older.size();
    }
    if (!is_done) {
      ASSIGN_OR_RETURN(garbage.resume, DecodeUserKey(prefix));
      return garbage;
    }
    bytes += (garbage.changes.size() - before) * prefix.size();
  }
  RETURN_IF_ERROR(writes->status());
  return garbage;
}

}  // namespace nokv::mvcc
