#include "engine/db/records_ahead.h"

#include "engine/db/stored_value.h"

#include <utility>
#include <vector>

namespace nokv {

void RecordsAhead::StartBatches() {
  while (batches_.size() < kBatches && ahead_->Valid()) {
    Batch& batch = batches_.emplace_back();
    std::vector<vfs::DirectRead> reads;
    uint64_t bytes = 0;
    for (; ahead_->Valid() && batch.values.size() < kValuesPerBatch && bytes < kBytesPerBatch;
         ahead_->Next()) {
      const table::Entry& entry = ahead_->entry();
      if (!entry.has_handle()) continue;
      const StoredValue stored = StoredValue::Of(entry);
      const log::ValueLogReader& reader = *readers_.at(stored.handle.segment);
      Value& value = batch.values.emplace_back(Value{stored.handle, {}});
      if (staging_ != nullptr && staging_->Has(stored.handle)) continue;
      bytes += stored.handle.record_bytes;
      if (!FitsDirectRead(stored)) {
        StartReadStored(reader, stored);
        continue;
      }
      const vfs::DirectRead read = DirectReadOf(reader, stored.handle, &value.record);
      if (!read.file->IsInMemory(read.offset, read.size)) reads.push_back(read);
    }
    batch.reads.emplace(std::move(reads));
  }
}

bool RecordsAhead::SkipTo(const table::ValueHandle& handle) {
  for (; !batches_.empty(); batches_.pop_front()) {
    Batch& batch = batches_.front();
    batch.reads->Finish();
    for (; !batch.values.empty(); batch.values.pop_front()) {
      if (batch.values.front().handle == handle) return true;
    }
  }
  return false;
}

bool RecordsAhead::Take(const table::Entry& entry, std::string* record) {
  if (!SkipTo(entry.handle)) {
    ahead_->Seek(entry.key, entry.sequence);
    StartBatches();
    if (!SkipTo(entry.handle)) return false;
  }
  std::deque<Value>& values = batches_.front().values;
  *record = std::move(values.front().record);
  values.pop_front();
  if (values.empty()) batches_.pop_front();
  StartBatches();
  return !record->empty();
}

}  // namespace nokv
