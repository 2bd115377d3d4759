#include "gateway/backend/object_rows.h"

#include "gateway/backend/count_record.h"
#include "gateway/backend/engine_expiry.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>

namespace nokv::backend {

absl::Status ObjectRows::Add(std::string_view object_key, const Object& object,
                             EngineRowSink sink) {
  KeyCounts& counts = counts_[static_cast<size_t>(DatabaseOf(object_key))];
  ++counts.keys;
  format_.next_collection = std::max(format_.next_collection, object.collection.id + 1);
  format_.has_chunks_or_users |= object.has_chunks;
  if (object.expiry_ms != 0) {
    ++counts.expiring;
    RETURN_IF_ERROR(sink(ExpiryKey(object.expiry_ms, object_key), {}, 0));
  }
  if (object.fields) {
    format_.has_expiring_fields = true;
    RETURN_IF_ERROR(sink(DueHashKey(object.fields.first_ms, object_key), {}, 0));
  }
  EncodeObject(object, &encoded_);
  return sink(object_key, encoded_, EngineExpiryOf(object));
}

absl::Status ObjectRows::AddDropped(const Collection& collection, EngineRowSink sink) {
  format_.next_collection = std::max(format_.next_collection, collection.id + 1);
  return sink(CollectionKey(kDroppedSpace, collection), {}, 0);
}

absl::Status ObjectRows::Finish(EngineRowSink sink) const {
  for (int i = 0; i < kAllDatabases; ++i) {
    const KeyCounts& counts = counts_[static_cast<size_t>(i)];
    if (counts.keys > 0) RETURN_IF_ERROR(sink(CountKey(i), EncodeCounts(counts), 0));
  }
  return sink(FormatKey(), EncodeFormat(format_), 0);
}

}  // namespace nokv::backend
