#include "engine/db/jobs/records_ahead.h"

#include <utility>
#include <vector>

namespace nokv {

void RecordsAhead::StartBatches() {
  while (batches_.size() < kBatches && (ahead_->Valid() || !planned_.empty())) {
    PlanBatch();
    Batch& batch = batches_.emplace_back();
    std::vector<vfs::DirectRead> reads;
    for (uint64_t bytes = 0; !planned_.empty() && bytes < kBytesPerBatch; planned_.pop_front()) {
      const auto& [stored, reader, is_staged] = planned_.front();
      Value& value = batch.values.emplace_back(Value{stored.handle, {}});
      if (is_staged) continue;
      bytes += stored.handle.record_bytes;
      if (!FitsDirectRead(stored)) {
        StartReadStored(*reader, stored);
        continue;
      }
      const vfs::DirectRead read = DirectReadOf(*reader, stored.handle, &value.record);
      if (!read.file->IsInMemory(read.offset, read.size)) reads.push_back(read);
    }
    batch.reads.emplace(std::move(reads));
  }
}

// The lookups miss the CPU cache. In short loops of their own, these misses overlap.
void RecordsAhead::PlanBatch() {
  for (; ahead_->Valid() && planned_.size() < kValuesPerBatch; ahead_->Next()) {
    if (!ahead_->entry().has_handle()) continue;
    StoredValue stored = StoredValue::Of(ahead_->entry());
    stored.key = {};  // It is valid only until the iterator moves.
    planned_.push_back({.stored = stored, .reader = readers_.at(stored.handle.segment).get()});
  }
  for (const Planned& value : planned_) value.reader->PrefetchPlace(value.stored.handle.ordinal);
  if (staging_ == nullptr) return;
  for (Planned& value : planned_) value.is_staged = staging_->Has(value.stored.handle);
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
    planned_.clear();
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
