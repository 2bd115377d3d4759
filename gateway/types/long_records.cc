#include "gateway/types/long_records.h"

#include "engine/base/codec.h"
#include "gateway/backend/big_endian.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/types/members.h"
#include "gateway/types/rank_index_keys.h"

#include <algorithm>
#include <deque>
#include <openssl/sha.h>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::types {
namespace {

using backend::Collection;
using backend::Keyspace;
using backend::Object;
using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

constexpr char kKeyChunks = 1;
constexpr char kValueChunks = 2;
constexpr std::string_view kAfterChunks("\x03");  // No other record has a lower key.

constexpr std::string_view kReferenceMark(
    "\xf5\x1c\x9a\x03\xd7\x6e\xb2\x48\x8f\x21\xc4\x5b\xe9\x70\x3d\xa6");
constexpr size_t kChunksNameBytes = 1 + SHA256_DIGEST_LENGTH;
constexpr size_t kReferenceBytes = kReferenceMark.size() + kChunksNameBytes + sizeof(uint64_t);

constexpr uint64_t kReservedBytesMax = 513 << 20;  // Only a damaged reference has a larger size.

struct ChunksReference {
  std::string_view name;
  uint64_t size = 0;
};

// The hash is a cryptographic one, because clients choose the keys.
std::string NameOfChunks(char kind, std::string_view key) {
  std::string name(kChunksNameBytes, kind);
  SHA256(reinterpret_cast<const unsigned char*>(key.data()), key.size(),
         reinterpret_cast<unsigned char*>(name.data() + 1));
  return name;
}

std::string EncodeReference(std::string_view name, uint64_t size) {
  std::string reference(kReferenceMark);
  reference.append(name);
  PutFixed(reference, size);
  return reference;
}

std::optional<ChunksReference> ReferenceInValue(std::string_view value) {
  if (value.size() != kReferenceBytes || !value.starts_with(kReferenceMark)) return std::nullopt;
  const std::string_view name = value.substr(kReferenceMark.size(), kChunksNameBytes);
  return ChunksReference{.name = name, .size = LoadFixed<uint64_t>(name.data() + name.size())};
}

// The index of a sorted set has short members in its keys as they are.
std::optional<ChunksReference> ReferenceInKey(std::string_view key) {
  if (key.size() != kLongKeyHeadBytes + kReferenceBytes || LevelOf(key) == 0) return std::nullopt;
  return ReferenceInValue(key.substr(kLongKeyHeadBytes));
}

bool IsLongKey(std::string_view key) {
  return !backend::RecordKeyFits(key.size()) || ReferenceInKey(key).has_value();
}

bool IsLongValue(const Keyspace& keyspace, const Object& object, std::string_view value) {
  if (value.size() <= kLongChunkBytes) return ReferenceInValue(value).has_value();
  // The key counts towards the keyspace's limit, so stay far below it if chunks are allowed.
  const bool may_split = object.has_chunks || keyspace.format_max() >= backend::kFormatWithChunks;
  return value.size() > keyspace.payload_bytes_max() / (may_split ? 2 : 1);
}

// The records of sets have no values, and those of sorted sets have scores.
bool MayHaveLongValues(const Object& object) {
  return object.type != backend::ObjectType::kSet && object.type != backend::ObjectType::kSortedSet;
}

// Returns the key under which the record of a long key is stored. `name` is that of its chunks.
std::string ShortenKey(std::string_view key, std::string_view name) {
  return std::string(key.substr(0, kLongKeyHeadBytes)) + EncodeReference(name, key.size());
}

uint64_t CountLongChunks(uint64_t size) { return (size + kLongChunkBytes - 1) / kLongChunkBytes; }

std::string LongChunkKey(std::string_view name, uint64_t index) {
  char bytes[sizeof(uint32_t)];
  backend::PutBigEndian(bytes, index, sizeof(bytes));
  return std::string(name).append(bytes, sizeof(bytes));
}

// `bytes` must stay valid until the batch ends.
void PutLongChunks(Keyspace& keyspace, const Collection& collection, std::string_view name,
                   std::string_view bytes) {
  for (uint64_t i = 0; i < CountLongChunks(bytes.size()); ++i) {
    keyspace.PutRecord(collection, LongChunkKey(name, i),
                       bytes.substr(i * kLongChunkBytes, kLongChunkBytes));
  }
}

// Returns the bytes that each reference stands for.
absl::StatusOr<std::vector<std::string>> JoinChunks(Keyspace& keyspace,
                                                    const Collection& collection,
                                                    std::span<const ChunksReference> references) {
  std::vector<std::string> joined(references.size());
  if (references.empty()) return joined;
  std::deque<std::string> ends;
  std::vector<RecordRange> ranges;
  for (const ChunksReference& reference : references) {
    const uint64_t count = CountLongChunks(reference.size);
    ranges.push_back({.collection = collection,
                      .start = reference.name,
                      .end = ends.emplace_back(LongChunkKey(reference.name, count))});
  }
  const auto append = [&](size_t i, const Record& chunk) {
    if (joined[i].empty()) joined[i].reserve(std::min(references[i].size, kReservedBytesMax));
    joined[i].append(chunk.value);
    return true;
  };
  RETURN_IF_ERROR(keyspace.VisitRecords(ranges, append));
  for (size_t i = 0; i < joined.size(); ++i) {
    if (joined[i].size() == references[i].size) continue;
    return DataLossError("the chunks of an element have {} bytes instead of {}", joined[i].size(),
                         references[i].size);
  }
  return joined;
}

// Visits ranges whose records may refer to chunks. A visitor can't read these. So from the first
// such record on, a step holds the records back. Then it reads their chunks together, and passes
// the records on. The next step begins after them.
class WholeRecordsVisit {
 public:
  WholeRecordsVisit(Keyspace& keyspace, std::span<const RecordRange> ranges,
                    backend::RecordVisitor visit)
      : keyspace_(keyspace), rests_(ranges.begin(), ranges.end()), visit_(visit) {
    for (RecordRange& rest : rests_) rest.start = std::max(rest.start, kAfterChunks);
  }

  absl::Status Run() {
    while (first_ < rests_.size()) {
      RETURN_IF_ERROR(Step());
      RETURN_IF_ERROR(PassHeld());
      if (has_ended_ || !is_full()) break;
      MoveBehindHeld();
    }
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kHeldRecordsMax = 1024;
  static constexpr size_t kHeldBytesMax = 8 << 20;

  struct Held {
    size_t range = 0;
    std::string key;
    std::string value;
  };

  bool is_full() const { return held_.size() >= kHeldRecordsMax || held_bytes_ >= kHeldBytesMax; }

  static bool IsUsedUp(const RecordRange& rest) {
    return rest.records_max == 0 || rest.bytes_max == 0;
  }

  absl::Status Step() {
    held_.clear();
    held_bytes_ = 0;
    // Copy the ranges, because Pass() changes their limits.
    const std::vector<RecordRange> ranges(rests_.begin() + static_cast<ptrdiff_t>(first_),
                                          rests_.end());
    return keyspace_.VisitRecords(ranges, [this](size_t range, const Record& record) {
      if (held_.empty() && !HasReference(record)) return Pass(first_ + range, record);
      held_.push_back({first_ + range, std::string(record.key), std::string(record.value)});
      const std::optional<ChunksReference> key = ReferenceInKey(record.key);
      const std::optional<ChunksReference> value = ReferenceInValue(record.value);
      held_bytes_ += key ? key->size : record.key.size();
      held_bytes_ += value ? value->size : record.value.size();
      return !is_full();
    });
  }

  // Returns false if the visitor has ended the visit.
  bool Pass(size_t range, const Record& record) {
    RecordRange& rest = rests_[range];
    if (IsUsedUp(rest)) return true;
    --rest.records_max;
    rest.bytes_max -= std::min(rest.bytes_max, record.key.size() + record.value.size());
    has_ended_ = !visit_(range, record);
    return !has_ended_;
  }

  absl::Status PassHeld() {
    std::vector<ChunksReference> references;
    for (const Held& held : held_) {
      if (const auto key = ReferenceInKey(held.key)) references.push_back(*key);
      if (const auto value = ReferenceInValue(held.value)) references.push_back(*value);
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> joined,
                     JoinChunks(keyspace_, rests_[0].collection, references));
    size_t next = 0;
    for (const Held& held : held_) {
      Record record{.key = held.key, .value = held.value};
      if (ReferenceInKey(held.key)) record.key = joined[next++];
      if (ReferenceInValue(held.value)) record.value = joined[next++];
      if (!Pass(held.range, record)) break;
    }
    return absl::OkStatus();
  }

  void MoveBehindHeld() {
    first_ = held_.back().range;
    RecordRange& rest = rests_[first_];
    bound_ = held_.back().key;
    if (rest.is_reverse) {
      rest.end = bound_;
    } else {
      bound_.push_back('\0');
      rest.start = bound_;
    }
    if (IsUsedUp(rest) || rest.start == rest.end) ++first_;
  }

  Keyspace& keyspace_;
  std::vector<RecordRange> rests_;  // What is left of each range.
  const backend::RecordVisitor visit_;
  size_t first_ = 0;   // The range with which the next step begins.
  std::string bound_;  // Where this range continues.
  std::vector<Held> held_;
  uint64_t held_bytes_ = 0;  // Including the chunks.
  bool has_ended_ = false;
};

}  // namespace

absl::Status ReadWholeRecords(Keyspace& keyspace, const Object& object,
                              std::span<RecordRead> reads) {
  if (!object.has_chunks) return keyspace.ReadRecords(reads);
  std::deque<std::string> keys;
  std::vector<RecordRead> stored(reads.begin(), reads.end());
  for (RecordRead& read : stored) {
    if (!IsLongKey(read.key)) continue;
    read.key = keys.emplace_back(ShortenKey(read.key, NameOfChunks(kKeyChunks, read.key)));
  }
  RETURN_IF_ERROR(keyspace.ReadRecords(stored));
  std::vector<ChunksReference> references;
  std::vector<RecordRead*> referring;
  size_t bytes = 0;
  for (size_t i = 0; i < reads.size(); ++i) {
    reads[i].is_found = stored[i].is_found;
    reads[i].value = stored[i].value;
    const std::optional<ChunksReference> reference = ReferenceInValue(stored[i].value);
    if (!reference || !reads[i].is_found || !reads[i].wants_value) continue;
    references.push_back(*reference);
    referring.push_back(&reads[i]);
    bytes += reference->size;
  }
  RETURN_IF_ERROR(CheckKeptBytes(keyspace, bytes));
  ASSIGN_OR_RETURN(const std::vector<std::string> joined,
                   JoinChunks(keyspace, object.collection, references));
  for (size_t i = 0; i < joined.size(); ++i) referring[i]->value = keyspace.Keep(joined[i]);
  return absl::OkStatus();
}

absl::Status VisitWholeRecords(Keyspace& keyspace, const Object& object,
                               std::span<const RecordRange> ranges, backend::RecordVisitor visit) {
  if (!object.has_chunks) return keyspace.VisitRecords(ranges, visit);
  return WholeRecordsVisit(keyspace, ranges, visit).Run();
}

bool HasReference(const Record& stored) {
  return ReferenceInKey(stored.key).has_value() || ReferenceInValue(stored.value).has_value();
}

std::string LinkToKey(std::string_view key) {
  if (!IsLongKey(key)) return std::string(key);
  return EncodeReference(NameOfChunks(kKeyChunks, key), key.size());
}

std::string ReferenceToChunks(const Record& stored) {
  return EncodeReference(NameOfChunks(kValueChunks, stored.key), stored.value.size());
}

std::string KeyOfValueChunk(std::string_view stored_key, uint64_t index) {
  return LongChunkKey(NameOfChunks(kValueChunks, stored_key), index);
}

void RecordWriter::Put(Keyspace& keyspace, Object* object, std::string_view key,
                       std::string_view value) {
  const bool is_long_key = IsLongKey(key);
  const bool is_long_value = IsLongValue(keyspace, *object, value);
  if (!object->has_chunks && !is_long_key && !is_long_value) {
    return keyspace.PutRecord(object->collection, key, value);
  }
  if (!object->has_chunks) object->has_chunks = has_first_chunks_ = true;
  std::string shortened;
  if (is_long_key) {
    const std::string name = NameOfChunks(kKeyChunks, key);
    PutLongChunks(keyspace, object->collection, name, keyspace.Keep(key));
    shortened = ShortenKey(key, name);
    key = shortened;
  }
  if (MayHaveLongValues(*object)) {
    const std::string name = NameOfChunks(kValueChunks, key);
    chunk_counts_[name] = is_long_value ? CountLongChunks(value.size()) : 0;
    if (is_long_value) {
      PutLongChunks(keyspace, object->collection, name, value);
      value = keyspace.Keep(EncodeReference(name, value.size()));
    }
  }
  keyspace.PutRecord(object->collection, key, value);
}

void RecordWriter::Remove(Keyspace& keyspace, const Object& object, std::string_view key) {
  if (!object.has_chunks) return keyspace.RemoveRecord(object.collection, key);
  std::string shortened;
  if (IsLongKey(key)) {
    const std::string name = NameOfChunks(kKeyChunks, key);
    for (uint64_t i = 0; i < CountLongChunks(key.size()); ++i) {
      keyspace.RemoveRecord(object.collection, LongChunkKey(name, i));
    }
    shortened = ShortenKey(key, name);
    key = shortened;
  }
  if (MayHaveLongValues(object)) chunk_counts_[NameOfChunks(kValueChunks, key)] = 0;
  keyspace.RemoveRecord(object.collection, key);
}

absl::Status RecordWriter::Finish(Keyspace& keyspace, const Object& object) {
  if (has_first_chunks_ && keyspace.format_max() < backend::kFormatWithChunks) {
    return InvalidArgumentError("an element is too long to be stored; {}", backend::kUpgradeAdvice);
  }
  if (chunk_counts_.empty()) return absl::OkStatus();
  std::deque<std::string> bounds;
  std::vector<RecordRange> ranges;
  for (const auto& [name, count] : chunk_counts_) {
    ranges.push_back({.collection = object.collection,
                      .start = bounds.emplace_back(LongChunkKey(name, count)),
                      .end = bounds.emplace_back(LongChunkKey(name, UINT32_MAX)),
                      .wants_values = false});
  }
  std::vector<std::string> unused;
  const auto note = [&](size_t, const Record& chunk) {
    unused.emplace_back(chunk.key);
    return true;
  };
  RETURN_IF_ERROR(keyspace.VisitRecords(ranges, note));
  for (const std::string& key : unused) keyspace.RemoveRecord(object.collection, key);
  chunk_counts_.clear();
  return absl::OkStatus();
}

}  // namespace nokv::types
