#include "ops/import/follow/outbox.h"

#include "engine/base/codec.h"
#include "gateway/backend/key_encoding.h"

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr size_t kOutboxPageBytes = 2 << 20;

bool IsInSpace(std::string_view key, char space) {
  return key.size() > 2 && key[0] == backend::kSystemByte && key[1] == space;
}

std::unique_ptr<Iterator> OutboxRecords(const CopyDatabase& copy, uint64_t first) {
  return copy.db.NewIterator({.column_family = copy.family,
                              .lower_bound = NumberedKey(kOutboxSpace, first),
                              .upper_bound = NumberedKey(kOutboxSpace, UINT64_MAX)});
}

bool DecodeOutboxRecord(std::string_view record, OutboxPage* page) {
  Decoder decoder(record);
  if (!decoder.Varint(&page->offset)) return false;
  while (!decoder.done()) {
    std::string_view key;
    std::string_view end;
    if (!decoder.LengthPrefixed(&key)) return false;
    if (!key.empty()) {
      page->keys.emplace_back(key);
      continue;
    }
    if (!decoder.LengthPrefixed(&key) || !decoder.LengthPrefixed(&end)) return false;
    page->ranges.push_back({.start = std::string(key), .end = std::string(end)});
  }
  return true;
}

}  // namespace

absl::Status OutboxWriter::Load() {
  const std::unique_ptr<Iterator> records = OutboxRecords(copy_, 0);
  records->SeekToLast();
  if (records->Valid()) next_number_ = NumberOfKey(records->key()) + 1;
  return records->status();
}

void OutboxWriter::AddRecord(uint64_t offset, WriteBatch* batch) {
  std::string record;
  PutVarint(record, offset);
  const size_t empty_bytes = record.size();
  const auto add_range = [&](std::string_view start, std::string_view end) {
    for (const std::string_view text : {std::string_view(), start, end}) {
      PutLengthPrefixed(record, text);
    }
  };
  batch->ForEach([&](const Change& change) {
    if (change.column_family != kDefaultColumnFamily) return;
    const bool is_data = IsInSpace(change.key, backend::kObjectSpace);
    if (change.kind != ChangeKind::kDeleteRange) {
      if (is_data || IsInSpace(change.key, backend::kDroppedSpace) ||
          IsInSpace(change.key, backend::kDueHashSpace)) {
        PutLengthPrefixed(record, change.key);
      }
      return;
    }
    if (!is_data) return;
    add_range(change.key, change.value);
    // The owner rows of a flushed database have no counterpart among the changes.
    const int database = backend::DatabaseOf(change.key);
    if (change.key == backend::SpaceStart(backend::kObjectSpace, database)) {
      add_range(backend::SpaceStart(backend::kOwnerSpace, database),
                backend::SpaceEnd(backend::kOwnerSpace, database));
    }
  });
  if (record.size() == empty_bytes) return;
  batch->Set(NumberedKey(kOutboxSpace, next_number_++), record, copy_.family);
}

absl::StatusOr<OutboxPage> ReadOutbox(const CopyDatabase& copy, uint64_t first) {
  OutboxPage page;
  size_t bytes = 0;
  const std::unique_ptr<Iterator> records = OutboxRecords(copy, first);
  for (records->SeekToFirst(); records->Valid() && bytes < kOutboxPageBytes; records->Next()) {
    page.numbers.push_back(NumberOfKey(records->key()));
    const std::string_view record = records->value();
    RETURN_IF_ERROR(records->status());
    if (!DecodeOutboxRecord(record, &page)) {
      return DataLossError("record {} of the changes for the cluster is damaged",
                           page.numbers.back());
    }
    bytes += record.size();
  }
  RETURN_IF_ERROR(records->status());
  page.is_last = !records->Valid();
  std::sort(page.keys.begin(), page.keys.end());
  page.keys.erase(std::unique(page.keys.begin(), page.keys.end()), page.keys.end());
  return page;
}

absl::Status RemoveFromOutbox(const CopyDatabase& copy, const OutboxPage& page) {
  WriteBatch batch;
  for (const uint64_t number : page.numbers) {
    batch.Delete(NumberedKey(kOutboxSpace, number), copy.family);
  }
  return copy.db.Write(batch);
}

}  // namespace nokv::backup
