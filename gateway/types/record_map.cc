#include "gateway/types/record_map.h"

#include "gateway/types/packed.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

// The size up to which a small object may grow while a command changes it. Store() makes it large
// only if it is still above kPackedBytesMax then. So commands can add elements before they remove
// others.
constexpr size_t kBufferedBytesMax = 16 * kPackedBytesMax;

constexpr size_t kLengthBytes = 4;  // The most bytes that the lengths of a key and a value need.

}  // namespace

RecordMap::RecordMap(backend::Keyspace& keyspace, int database, std::string_view key,
                     backend::ObjectType type, const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key) {
  object_.type = type;
  if (object == nullptr) return;
  object_ = *object;
  owner_ = object_.owner;
  if (object_.collection) {
    header_ = object_.payload;
    return;
  }
  const Packed packed(object_.payload);
  const std::optional<PackedEntry> header = packed.First();
  if (!header) return;
  header_ = header->text;
  records_.reserve(packed.size() / 2 + 1);
  for (std::optional<PackedEntry> name = packed.After(*header); name;) {
    const std::optional<PackedEntry> value = packed.After(*name);
    if (!value) break;
    records_.push_back({.key = name->text, .value = value->text});
    name = packed.After(*value);
  }
  bytes_ = object_.payload.size();
}

RecordMap::Records::iterator RecordMap::LowerBound(std::string_view key) {
  return std::lower_bound(
      records_.begin(), records_.end(), key,
      [](const Record& record, std::string_view wanted) { return record.key < wanted; });
}

absl::Status RecordMap::Load(std::span<const std::string> keys) {
  if (!is_large()) return absl::OkStatus();
  std::vector<RecordRead> reads;
  reads.reserve(keys.size());
  for (const std::string& key : keys) {
    if (loaded_.contains(key)) continue;
    reads.push_back({.collection = object_.collection, .key = key});
  }
  if (reads.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(ReadWholeRecords(keyspace_, object_, reads));
  for (const RecordRead& read : reads) {
    loaded_[std::string(read.key)] = read.is_found ? std::optional(read.value) : std::nullopt;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string_view>> RecordMap::Find(std::string_view key) {
  if (is_large()) {
    const std::string wanted(key);
    RETURN_IF_ERROR(Load({&wanted, 1}));
    return loaded_[wanted];
  }
  const auto found = LowerBound(key);
  const bool is_found = found != records_.end() && found->key == key;
  return is_found ? std::optional(found->value) : std::nullopt;
}

absl::StatusOr<std::vector<bool>> RecordMap::Contains(std::span<const std::string> keys) {
  std::vector<bool> contains;
  contains.reserve(keys.size());
  if (!is_large()) {
    for (const std::string& key : keys) {
      const auto found = LowerBound(key);
      contains.push_back(found != records_.end() && found->key == key);
    }
    return contains;
  }
  std::vector<RecordRead> reads;
  reads.reserve(keys.size());
  for (const std::string& key : keys) {
    reads.push_back({.collection = object_.collection, .key = key, .wants_value = false});
  }
  RETURN_IF_ERROR(ReadWholeRecords(keyspace_, object_, reads));
  for (const RecordRead& read : reads) contains.push_back(read.is_found);
  return contains;
}

// Returns false if the visitor has ended the visit.
bool RecordMap::VisitPacked(size_t index, const RecordRange& range, backend::RecordVisitor visit) {
  const auto start = LowerBound(range.start);
  const auto end = range.end.empty() ? records_.end() : LowerBound(range.end);
  if (start >= end) return true;
  const auto count = std::min(static_cast<size_t>(end - start), range.records_max);
  for (size_t i = 0; i < count; ++i) {
    const auto offset = static_cast<ptrdiff_t>(i);
    if (!visit(index, range.is_reverse ? *(end - 1 - offset) : *(start + offset))) return false;
  }
  return true;
}

absl::Status RecordMap::Visit(std::span<RecordRange> ranges, backend::RecordVisitor visit) {
  if (is_large()) {
    for (RecordRange& range : ranges) range.collection = object_.collection;
    return VisitWholeRecords(keyspace_, object_, ranges, visit);
  }
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (!VisitPacked(i, ranges[i], visit)) break;
  }
  return absl::OkStatus();
}

absl::Status RecordMap::Put(std::string_view key, std::string_view value) {
  if (!is_large() && bytes_ + key.size() + value.size() > kBufferedBytesMax) {
    RETURN_IF_ERROR(MakeLarge());
  }
  const std::string_view kept = keyspace_.Keep(value);
  ++put_count_;
  if (is_large()) {
    writer_.Put(keyspace_, &object_, key, kept);
    if (const auto found = loaded_.find(key); found != loaded_.end()) found->second = kept;
    return absl::OkStatus();
  }
  const auto found = LowerBound(key);
  if (found != records_.end() && found->key == key) {
    bytes_ += kept.size() - found->value.size();
    found->value = kept;
  } else {
    bytes_ += key.size() + kept.size() + kLengthBytes;
    records_.insert(found, {.key = keyspace_.Keep(key), .value = kept});
  }
  return absl::OkStatus();
}

void RecordMap::Remove(std::string_view key) {
  if (is_large()) {
    writer_.Remove(keyspace_, object_, key);
    if (const auto found = loaded_.find(key); found != loaded_.end()) found->second.reset();
    return;
  }
  const auto found = LowerBound(key);
  if (found == records_.end() || found->key != key) return;
  bytes_ -= std::min(bytes_, found->key.size() + found->value.size());
  records_.erase(found);
}

absl::StatusOr<bool> RecordMap::KeepOnly(std::span<RecordRange> ranges) {
  constexpr size_t kBytesMax = 8 << 20;
  for (RecordRange& range : ranges) {
    range.records_max = kKeptRecordsMax + 1;
    // Twice as many, because the backend also counts the prefixes of the keys.
    range.bytes_max = 2 * kBytesMax;
  }
  Records kept;
  size_t bytes = 0;
  bool fits = true;
  RETURN_IF_ERROR(Visit(ranges, [&](size_t, const Record& record) {
    bytes += record.key.size() + record.value.size();
    fits = kept.size() < kKeptRecordsMax && bytes <= kBytesMax;
    if (!fits) return false;
    kept.push_back({.key = keyspace_.Keep(record.key), .value = keyspace_.Keep(record.value)});
    return true;
  }));
  if (!fits) return false;
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  for (const Record& record : kept) {
    writer_.Put(keyspace_, &object_, record.key, record.value);
  }
  loaded_.clear();
  return true;
}

// Moves the packed records into a collection.
absl::Status RecordMap::MakeLarge() {
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  for (const Record& record : records_) {
    // Copy the value, because its payload may be freed before the batch ends.
    writer_.Put(keyspace_, &object_, record.key, keyspace_.Keep(record.value));
  }
  records_.clear();
  return absl::OkStatus();
}

absl::Status RecordMap::Store(std::string_view header) {
  RETURN_IF_ERROR(MakePayload(header));
  return keyspace_.Put(database_, key_, object_);
}

absl::Status RecordMap::StoreQuietly(std::string_view header) {
  RETURN_IF_ERROR(MakePayload(header));
  return keyspace_.PutQuietly(database_, key_, object_);
}

absl::Status RecordMap::MakePayload(std::string_view header) {
  std::string payload;
  if (!is_large()) {
    PackedEditor editor({}, bytes_ + header.size() + kLengthBytes);
    editor.Append(header);
    for (const Record& record : records_) {
      if (editor.size_bytes() > kPackedBytesMax) break;
      editor.Append(record.key);
      editor.Append(record.value);
    }
    if (editor.size_bytes() > kPackedBytesMax) {
      RETURN_IF_ERROR(MakeLarge());
    } else {
      payload = std::move(editor).Take();
    }
  }
  if (is_large()) {
    RETURN_IF_ERROR(writer_.Finish(keyspace_, object_));
    payload = header;
  }
  SetPayload(keyspace_, std::move(payload), &object_);
  return absl::OkStatus();
}

}  // namespace nokv::types
