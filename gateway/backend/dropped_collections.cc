#include "gateway/backend/dropped_collections.h"

#include "gateway/backend/eviction/evictor.h"
#include "gateway/backend/key_encoding.h"

#include <memory>
#include <string>
#include <vector>

namespace nokv::backend {
namespace {

constexpr size_t kWaitingMax = 4096;
constexpr size_t kRecordsByKey = 1000;

}  // namespace

void DroppedCollections::Add(std::span<const Collection> dropped) {
  for (const Collection& collection : dropped) {
    if (waiting_.size() < kWaitingMax) {
      waiting_.push_back(collection);
    } else {
      has_more_ = true;
    }
  }
}

absl::Status DroppedCollections::ReadNotes() {
  const std::unique_ptr<Iterator> notes =
      db_.NewIterator({.snapshot = nullptr,
                       .lower_bound = SpaceStart(kDroppedSpace, 0),
                       .upper_bound = SpaceStart(kDroppedSpace, kDatabases),
                       .keys_only = true});
  for (notes->SeekToFirst(); notes->Valid() && waiting_.size() < kWaitingMax; notes->Next()) {
    waiting_.push_back(CollectionOf(notes->key()));
  }
  has_more_ = notes->Valid();
  return notes->status();
}

size_t DroppedCollections::AddRemoval(const Collection& collection, Iterator& records,
                                      WriteBatch* batch) {
  const std::string start = RecordKey(collection, {});
  const std::string end = RecordsEnd(collection);
  std::vector<std::string> keys;
  for (records.Seek(start); records.Valid() && records.key() < end; records.Next()) {
    if (keys.size() == kRecordsByKey) {
      batch->DeleteRange(start, end);
      return kRecordsByKey;
    }
    keys.emplace_back(records.key());
  }
  for (const std::string& key : keys) batch->Delete(key);
  return keys.size();
}

absl::Status DroppedCollections::Remove(size_t records_max) {
  if (waiting_.empty() && has_more_) RETURN_IF_ERROR(ReadNotes());
  if (waiting_.empty()) return absl::OkStatus();
  const std::unique_ptr<Iterator> records =
      db_.NewIterator({.snapshot = nullptr,
                       .lower_bound = SpaceStart(kObjectSpace, 0),
                       .upper_bound = SpaceStart(kObjectSpace, kDatabases),
                       .keys_only = true});
  WriteBatch batch;
  size_t count = 0;
  size_t removed = 0;
  while (count < waiting_.size() && removed < records_max) {
    const Collection& collection = waiting_[count++];
    removed += 1 + AddRemoval(collection, *records, &batch);
    RETURN_IF_ERROR(records->status());
    batch.Delete(CollectionKey(kDroppedSpace, collection));
  }
  RETURN_IF_ERROR(evictor_.Write(batch, [&] { return db_.Write(batch); }));
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<ptrdiff_t>(count));
  return absl::OkStatus();
}

}  // namespace nokv::backend
