#include "gateway/types/string_value.h"

#include "gateway/backend/format_record.h"
#include "gateway/types/payload.h"

#include <algorithm>
#include <utility>

namespace nokv::types {
namespace {

using backend::Record;
using backend::RecordRange;
using backend::RecordRead;

constexpr uint64_t kChangedStringBytesMax = 16 << 10;  // Write() splits a longer string.

// Small chunks suit a string that is built by small changes. Large ones need fewer records.
constexpr uint8_t kSmallChunkBits = 12;
constexpr uint8_t kLargeChunkBits = 14;

// Returns what the part has of the range.
StringPart ClipPart(const StringPart& part, const ByteRange& range) {
  const uint64_t start = std::max(part.offset, range.start);
  const uint64_t end = std::min(part.end(), range.end);
  if (start >= end) return {.offset = range.start};
  return {.offset = start, .bytes = part.bytes.substr(start - part.offset, end - start)};
}

// Copies what the part has of the range to `out`, which has the size of the range.
void CopyPart(const StringPart& part, const ByteRange& range, std::string* out) {
  const StringPart clipped = ClipPart(part, range);
  std::copy(clipped.bytes.begin(), clipped.bytes.end(),
            out->data() + (clipped.offset - range.start));
}

// Extends the text with zeros if the part ends after it.
void OverwritePart(const StringPart& part, std::string* text) {
  if (text->size() < part.offset) text->resize(part.offset);
  text->replace(part.offset, part.bytes.size(), part.bytes);
}

}  // namespace

String::String(backend::Keyspace& keyspace, int database, std::string_view key,
               const backend::Object* object)
    : keyspace_(keyspace), database_(database), key_(key) {
  if (object == nullptr) return;
  object_ = *object;
  if (object_.collection) header_ = backend::DecodeStringHeader(object_.payload);
}

absl::Status String::VisitStored(ByteRange range, Visitor visit) const {
  range.end = std::min(range.end, size());
  if (range.start >= range.end) return absl::OkStatus();
  if (!object_.collection) {
    visit(ClipPart({.bytes = object_.payload}, range));
    return absl::OkStatus();
  }
  const auto visit_chunk = [&](size_t, const Record& record) {
    const StringPart part = ClipPart(backend::DecodeStringChunk(header_, record), range);
    return part.bytes.empty() || visit(part);
  };
  const uint64_t first = range.start / header_.chunk_bytes();
  const uint64_t last = (range.end - 1) / header_.chunk_bytes();
  const std::string start = backend::StringChunkKey(first);
  if (first == last) {  // Reading a record by its key is faster than visiting a range.
    RecordRead read{.collection = object_.collection, .key = start};
    RETURN_IF_ERROR(keyspace_.ReadRecords({&read, 1}));
    if (read.is_found) visit_chunk(0, Record{.key = start, .value = read.value});
    return absl::OkStatus();
  }
  const std::string end = backend::StringChunkKey(last + 1);
  const RecordRange records{.collection = object_.collection, .start = start, .end = end};
  return keyspace_.VisitRecords({&records, 1}, visit_chunk);
}

absl::StatusOr<std::string_view> String::Read(ByteRange range, std::string* buffer) const {
  if (!object_.collection) return ClipPart({.bytes = object_.payload}, range).bytes;
  range.end = std::min(range.end, size());
  buffer->assign(range.end - std::min(range.start, range.end), '\0');
  const auto copy = [&](const StringPart& part) {
    CopyPart(part, range, buffer);
    return true;
  };
  RETURN_IF_ERROR(VisitStored(range, copy));
  return std::string_view(*buffer);
}

absl::StatusOr<std::vector<std::string>> String::ReadPadded(
    std::span<const ByteRange> ranges) const {
  std::vector<std::string> texts;
  texts.reserve(ranges.size());
  const uint64_t chunk_bytes = header_.chunk_bytes();
  Chunks chunks;
  for (const ByteRange& range : ranges) {
    std::string& text = texts.emplace_back(range.end - range.start, '\0');
    if (!object_.collection) {
      CopyPart({.bytes = object_.payload}, range, &text);
      continue;
    }
    for (uint64_t i = range.start / chunk_bytes; i * chunk_bytes < range.end; ++i) {
      chunks.try_emplace(i);
    }
  }
  if (chunks.empty()) return texts;
  RETURN_IF_ERROR(LoadChunks(&chunks));
  for (size_t k = 0; k < ranges.size(); ++k) {
    for (uint64_t i = ranges[k].start / chunk_bytes; i * chunk_bytes < ranges[k].end; ++i) {
      CopyPart({.offset = i * chunk_bytes, .bytes = chunks[i]}, ranges[k], &texts[k]);
    }
  }
  return texts;
}

// Reads the chunks whose indexes are in the map.
absl::Status String::LoadChunks(Chunks* chunks) const {
  std::vector<std::string> keys;
  for (const auto& entry : *chunks) {
    if (entry.first * header_.chunk_bytes() >= header_.size) break;
    keys.push_back(backend::StringChunkKey(entry.first));
  }
  if (keys.empty()) return absl::OkStatus();
  std::vector<RecordRead> reads;
  reads.reserve(keys.size());
  for (const std::string& key : keys) {
    reads.push_back({.collection = object_.collection, .key = key});
  }
  RETURN_IF_ERROR(keyspace_.ReadRecords(reads));
  auto chunk = chunks->begin();
  for (const RecordRead& read : reads) {
    if (read.is_found) {
      StringPart part = backend::DecodeStringChunk(header_, {.key = read.key, .value = read.value});
      part.offset %= header_.chunk_bytes();
      OverwritePart(part, &chunk->second);
    }
    ++chunk;
  }
  return absl::OkStatus();
}

bool String::MaySplit() const { return keyspace_.format_max() >= backend::kFormatWithChunks; }

absl::Status String::Write(std::span<const StringPart> parts) {
  uint64_t new_size = size();
  uint64_t added_bytes = 0;
  for (const StringPart& part : parts) {
    new_size = std::max(new_size, part.end());
    added_bytes += part.bytes.size();
  }
  if (!object_.collection && (new_size <= kChangedStringBytesMax || !MaySplit())) {
    std::string text;
    text.reserve(new_size);
    text.append(object_.payload);
    for (const StringPart& part : parts) OverwritePart(part, &text);
    SetPayload(keyspace_, std::move(text), &object_);
    return absl::OkStatus();
  }
  if (!object_.collection) RETURN_IF_ERROR(Split(Bytes::kTemporary, added_bytes));
  RETURN_IF_ERROR(WriteChunks(parts));
  header_.size = new_size;
  return absl::OkStatus();
}

absl::Status String::WriteChunks(std::span<const StringPart> parts) {
  const uint64_t chunk_bytes = header_.chunk_bytes();
  Chunks cut;  // The chunks of which the parts overwrite only some bytes.
  for (const StringPart& part : parts) {
    if (part.bytes.empty()) continue;
    if (part.offset % chunk_bytes != 0) cut.try_emplace(part.offset / chunk_bytes);
    if (part.end() % chunk_bytes != 0) cut.try_emplace(part.end() / chunk_bytes);
  }
  RETURN_IF_ERROR(LoadChunks(&cut));
  for (const StringPart& part : parts) {
    for (uint64_t offset = part.offset; offset < part.end();) {
      const uint64_t start = offset % chunk_bytes;
      const std::string_view bytes = part.bytes.substr(offset - part.offset, chunk_bytes - start);
      if (bytes.size() == chunk_bytes) {
        PutChunk(offset / chunk_bytes, bytes, Bytes::kTemporary);
      } else {
        OverwritePart({.offset = start, .bytes = bytes}, &cut[offset / chunk_bytes]);
      }
      offset += bytes.size();
    }
  }
  for (const auto& [index, chunk] : cut) PutChunk(index, chunk, Bytes::kTemporary);
  return absl::OkStatus();
}

// `header_` must still have the size before the change.
void String::PutChunk(uint64_t index, std::string_view chunk, Bytes bytes) {
  const std::string key = backend::StringChunkKey(index);
  std::string buffer;
  const std::string_view value = backend::EncodeStringChunk(chunk, &buffer);
  if (!value.empty() && bytes == Bytes::kLasting && buffer.empty()) {
    keyspace_.PutRecord(object_.collection, key, value);
  } else if (!value.empty()) {
    keyspace_.PutRecordCopy(object_.collection, key, value);
  } else if (index * header_.chunk_bytes() < header_.size) {
    keyspace_.RemoveRecord(object_.collection, key);
  }
}

// Moves the payload into chunks. The caller will write `added_bytes` more.
absl::Status String::Split(Bytes payload, uint64_t added_bytes) {
  ASSIGN_OR_RETURN(object_.collection, keyspace_.NewCollection(database_, key_));
  object_.has_chunks = true;
  const std::string_view text = object_.payload;
  const bool is_large = text.size() + added_bytes > kWholeStringBytesMax;
  header_ = {.size = 0, .chunk_bits = is_large ? kLargeChunkBits : kSmallChunkBits};
  const uint64_t chunk_bytes = header_.chunk_bytes();
  for (uint64_t i = 0; i * chunk_bytes < text.size(); ++i) {
    PutChunk(i, text.substr(i * chunk_bytes, chunk_bytes), payload);
  }
  header_.size = text.size();
  return absl::OkStatus();
}

absl::Status String::StoreLarge() {
  // A payload with an owner is freed as soon as no object has it.
  const Bytes payload = object_.owner == nullptr ? Bytes::kLasting : Bytes::kTemporary;
  if (MaySplit()) RETURN_IF_ERROR(Split(payload, 0));
  return Store();
}

absl::Status String::Store() {
  if (object_.collection) {
    SetPayload(keyspace_, backend::EncodeStringHeader(header_), &object_);
  } else if (size() > keyspace_.payload_bytes_max()) {
    return InvalidArgumentError("a value can have at most {} bytes; this one has {}; {}",
                                keyspace_.payload_bytes_max(), size(), backend::kUpgradeAdvice);
  }
  return keyspace_.Put(database_, key_, object_);
}

}  // namespace nokv::types
