#include "gateway/types/payload.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::types {
namespace {

// Shorter strings, such as counters, are cheaper to copy than to own.
constexpr size_t kOwnedBytesMin = 256;

constexpr size_t kRecordsPerStep = 16'384;

}  // namespace

void SetPayload(backend::Keyspace& keyspace, std::string payload, backend::Object* object) {
  if (payload.size() < kOwnedBytesMin) {
    object->payload = keyspace.Keep(payload);
    object->owner.reset();
  } else {
    object->owner = keyspace.Adopt(std::move(payload));
    object->payload = *object->owner;
  }
}

absl::StatusOr<backend::Object> CopyObject(backend::Keyspace& keyspace,
                                           const backend::Object& object, int database,
                                           std::string_view key) {
  backend::Object copy = object;
  if (!object.collection) return copy;
  ASSIGN_OR_RETURN(copy.collection, keyspace.NewCollection(database, key));
  RETURN_IF_ERROR(keyspace.Finish(object.collection));
  const size_t kept_bytes_max = keyspace.kept_bytes() + keyspace.kept_bytes_max();
  // Copy the records in steps, because a visitor can't change records.
  std::vector<backend::Record> records;
  std::string start;
  do {
    records.clear();
    const backend::RecordRange range{
        .collection = object.collection, .start = start, .records_max = kRecordsPerStep};
    bool fits = true;  // Checked for each record, because one step can have hundreds of MiB.
    const auto keep = [&](size_t, const backend::Record& record) {
      records.push_back({.key = keyspace.Keep(record.key), .value = keyspace.Keep(record.value)});
      fits = keyspace.kept_bytes() <= kept_bytes_max;
      return fits;
    };
    RETURN_IF_ERROR(keyspace.VisitRecords({&range, 1}, keep));
    for (const backend::Record& record : records) {
      keyspace.PutRecord(copy.collection, record.key, record.value);
    }
    if (!fits || keyspace.kept_bytes() > kept_bytes_max) {
      return ResourceExhaustedError("a copy of this value needs more than {} bytes of memory",
                                    keyspace.kept_bytes_max());
    }
    if (!records.empty()) start = std::string(records.back().key) + '\0';
  } while (records.size() == kRecordsPerStep);
  return copy;
}

}  // namespace nokv::types
