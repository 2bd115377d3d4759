#include "raftstore/store/storage/rows.h"

#include "engine/base/codec.h"
#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <xxhash.h>

#include <memory>

namespace nokv::store {
namespace {

constexpr size_t kChangesMax = 8'192;

std::unique_ptr<Iterator> RowsOf(DB& db, const Snapshot* snapshot, const RowRange& range,
                                 bool keys_only = false) {
  std::unique_ptr<Iterator> rows = db.NewIterator({.column_family = range.family,
                                                   .snapshot = snapshot,
                                                   .lower_bound = range.start,
                                                   .upper_bound = range.end,
                                                   .keys_only = keys_only});
  rows->SeekToFirst();
  return rows;
}

enum class Keep : uint8_t { kRows, kHashOnly };

// Adds `rows` to `chunk`, until it has `bytes_max` bytes or the time is over.
absl::Status AddRows(Iterator& rows, uint64_t bytes_max, const TimeLimit& time, Keep keep,
                     RowChunk& chunk) {
  chunk.next.clear();
  for (bool is_first = true; rows.Valid(); rows.Next(), is_first = false) {
    if (chunk.size_bytes >= bytes_max || (!is_first && time.is_over())) {
      chunk.next = rows.key();
      break;
    }
    const std::string_view key = rows.key();
    const std::string_view value = rows.value();
    if (!rows.status().ok()) break;
    for (const std::string_view part : {key, value}) {
      char size[kVarintMaxBytes];
      const std::string_view size_view(size, EncodeVarint(size, part.size()) - size);
      if (keep == Keep::kRows) chunk.rows.append(size_view).append(part);
      chunk.size_bytes += size_view.size() + part.size();
      chunk.hash = XXH3_64bits_withSeed(part.data(), part.size(), chunk.hash);
    }
  }
  return rows.status();
}

absl::Status BadRows() { return DataLossError("the copied rows are malformed"); }

// Decodes the next row. Returns false at the end.
absl::StatusOr<bool> Next(Decoder& rows, std::string_view& key, std::string_view& value) {
  if (rows.done()) return false;
  if (!rows.LengthPrefixed(&key) || !rows.LengthPrefixed(&value) || key.empty()) return BadRows();
  return true;
}

}  // namespace

std::string EncodedBound(std::string_view user_key) {
  return user_key.empty() ? std::string() : mvcc::KeyPrefix(user_key);
}

std::string UserKeyNear(std::string_view encoded) {
  std::string key;
  for (size_t at = 0; at < encoded.size(); ++at) {
    const char byte = encoded[at];
    if (byte == '\0' && encoded.substr(++at, 1) != "\xff") break;  // Not an escaped zero.
    key.push_back(byte);
  }
  return key;
}

absl::StatusOr<RowChunk> ReadRows(DB& db, const Snapshot* snapshot, const RowRange& range,
                                  uint64_t bytes_max, const TimeLimit& time) {
  RowChunk chunk;
  RETURN_IF_ERROR(AddRows(*RowsOf(db, snapshot, range), bytes_max, time, Keep::kRows, chunk));
  return chunk;
}

absl::StatusOr<RowChunk> HashRows(DB& db, const Snapshot* snapshot, const RowRange& range,
                                  uint64_t bytes_max, const TimeLimit& time) {
  RowChunk chunk;
  RETURN_IF_ERROR(AddRows(*RowsOf(db, snapshot, range), bytes_max, time, Keep::kHashOnly, chunk));
  return chunk;
}

absl::Status HashMore(DB& db, RowRange range, uint64_t bytes_max, const TimeLimit& time,
                      RowChunk& chunk) {
  range.start = chunk.next;
  return AddRows(*RowsOf(db, nullptr, range), bytes_max, time, Keep::kHashOnly, chunk);
}

absl::StatusOr<bool> HasRows(DB& db, const RowRange& range) {
  const std::unique_ptr<Iterator> rows = RowsOf(db, nullptr, range, true);
  RETURN_IF_ERROR(rows->status());
  return rows->Valid();
}

absl::StatusOr<std::vector<std::string>> ReadKeys(DB& db, const RowRange& range) {
  std::vector<std::string> keys;
  const std::unique_ptr<Iterator> rows = RowsOf(db, nullptr, range, true);
  for (; rows->Valid(); rows->Next()) keys.emplace_back(rows->key());
  RETURN_IF_ERROR(rows->status());
  return keys;
}

// Walks through both lists of rows, which are in order of keys.
absl::StatusOr<RowChanges> Difference(DB& db, const RowRange& range, std::string_view rows,
                                      const TimeLimit& time) {
  RowChanges result;
  WriteBatch& changes = result.changes;
  const std::unique_ptr<Iterator> ours = RowsOf(db, nullptr, range);
  Decoder theirs(rows);
  std::string last;
  while (true) {
    result.done_bytes = rows.size() - theirs.remaining();
    if (!last.empty() && time.is_over()) {
      result.next = last + '\0';
      return result;
    }
    std::string_view key;
    std::string_view value;
    ASSIGN_OR_RETURN(const bool has_row, Next(theirs, key, value));
    if (has_row && (key <= last || key < range.start || (!range.end.empty() && key >= range.end))) {
      return BadRows();
    }
    for (; ours->Valid() && (!has_row || ours->key() < key); ours->Next()) {
      if (changes.count() >= kChangesMax || (!changes.empty() && time.is_over())) {
        result.next = ours->key();
        return result;
      }
      if (!Injected(Fault::kCopyKeepsOldRows)) changes.Delete(ours->key(), range.family);
    }
    RETURN_IF_ERROR(ours->status());
    if (!has_row) return result;
    const bool is_here = ours->Valid() && ours->key() == key;
    if (!is_here || ours->value() != value) changes.Set(key, value, range.family);
    RETURN_IF_ERROR(ours->status());
    if (is_here) ours->Next();
    last = key;
  }
}

absl::StatusOr<WriteBatch> Replacement(const RowRange& range, std::string_view rows) {
  WriteBatch batch;
  batch.DeleteRange(range.start, range.end, range.family);
  for (Decoder decoder(rows); !decoder.done();) {
    std::string_view key;
    std::string_view value;
    RETURN_IF_ERROR(Next(decoder, key, value).status());
    if (key < range.start || key >= range.end) return BadRows();
    batch.Set(key, value, range.family);
  }
  return batch;
}

}  // namespace nokv::store
