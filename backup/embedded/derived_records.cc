#include "backup/embedded/derived_records.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/pending_changes.h"

#include <algorithm>

namespace nokv::backup {
namespace {

constexpr size_t kDerivedBatchBytes = 256 << 10;

}  // namespace

absl::Status DerivedRecords::AddObject(std::string_view key, const backend::Object& object) {
  has_data_ = true;
  backend::KeyCounts& counts = counts_[static_cast<size_t>(backend::DatabaseOf(key))];
  ++counts.keys;
  format_.has_pieces |= object.has_pieces;
  NoteId(object.collection);
  if (object.expiry_ms == 0) return absl::OkStatus();
  ++counts.expiring;
  batch_.Set(backend::ExpiryKey(object.expiry_ms, key), {});
  return WriteIfFull();
}

absl::Status DerivedRecords::AddDropped(const backend::Collection& collection) {
  has_data_ = true;
  NoteId(collection);
  batch_.Set(backend::CollectionKey(backend::kDroppedSpace, collection), {});
  return WriteIfFull();
}

absl::Status DerivedRecords::Finish() {
  if (!has_data_) return absl::OkStatus();
  for (int database = 0; database < backend::kAllDatabases; ++database) {
    const backend::KeyCounts& counts = counts_[static_cast<size_t>(database)];
    if (counts.keys > 0) batch_.Set(backend::CountKey(database), backend::EncodeCounts(counts));
  }
  batch_.Set(backend::FormatKey(), backend::EncodeFormat(format_));
  return db_.Write(batch_);
}

void DerivedRecords::NoteId(const backend::Collection& collection) {
  format_.next_collection = std::max(format_.next_collection, collection.id + 1);
}

absl::Status DerivedRecords::WriteIfFull() {
  if (batch_.size_bytes() < kDerivedBatchBytes) return absl::OkStatus();
  RETURN_IF_ERROR(db_.Write(batch_));
  batch_.Clear();
  return absl::OkStatus();
}

}  // namespace nokv::backup
