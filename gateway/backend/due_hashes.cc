#include "gateway/backend/due_hashes.h"

#include "gateway/backend/object_encoding.h"

#include <utility>

namespace nokv::backend {

void DueHashes::Move(std::string_view object_key, uint64_t stored_ms, const Object& object,
                     WriteBatch* batch) {
  if (stored_ms != 0) batch->Delete(DueHashKey(stored_ms, object_key));
  if (!object.fields) return;
  std::string key = DueHashKey(object.fields.first_ms, object_key);
  batch->Set(key, {});
  if (key < first_) first_ = std::move(key);
}

void DueHashes::Clear(WriteBatch* batch) {
  batch->DeleteRange(DueHashBound(0), DueHashBound(UINT64_MAX));
}

absl::StatusOr<std::vector<DecodedKey>> DueHashes::Find(uint64_t now_ms) {
  constexpr size_t kRecordsMax = 256;
  std::vector<DecodedKey> keys;
  const std::string end = DueHashBound(now_ms);
  if (first_ >= end) return keys;
  const std::unique_ptr<Iterator> records = db_.NewIterator(
      {.lower_bound = first_, .upper_bound = DueHashBound(UINT64_MAX), .keys_only = true});
  records->SeekToFirst();
  RETURN_IF_ERROR(records->status());
  first_ = records->Valid() ? std::string(records->key()) : DueHashBound(UINT64_MAX);
  WriteBatch stale;
  std::string value;
  for (size_t i = 0; i < kRecordsMax && records->Valid() && records->key() < end; ++i) {
    const DecodedExpiry due = DecodeDueHashKey(records->key());
    // A damaged hash loses its record, so that it doesn't hold up the later ones.
    const absl::StatusOr<bool> is_found = db_.Get(ReadOptions{}, due.object_key, &value);
    if (!absl::IsDataLoss(is_found.status())) RETURN_IF_ERROR(is_found.status());
    Object object;
    std::optional<DecodedKey> key = DecodeObjectKey(due.object_key);
    if (key && is_found.value_or(false) && DecodeObject(value, &object).ok() &&
        object.fields.first_ms == due.expiry_ms) {
      keys.push_back(*std::move(key));
    } else {
      stale.Delete(records->key());
    }
    records->Next();
  }
  RETURN_IF_ERROR(records->status());
  if (!stale.empty()) RETURN_IF_ERROR(db_.Write(stale));
  return keys;
}

}  // namespace nokv::backend
