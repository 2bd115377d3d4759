#include "engine/table/entry_codec.h"

#include "engine/base/check.h"

#include <algorithm>

namespace nokv::table {
namespace {

constexpr uint8_t kKindMask = 0x03;
constexpr uint8_t kExpiryBit = 0x04;
constexpr int kSequenceShift = 3;
constexpr uint8_t kSequenceMask = 0x07;
constexpr uint8_t kUnusedBits = 0xc0;

uint64_t ZigZag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
}

int64_t UnZigZag(uint64_t value) {
  return static_cast<int64_t>(value >> 1) ^ -static_cast<int64_t>(value & 1);
}

int64_t SegmentOf(Sequence sequence) { return static_cast<int64_t>(sequence >> 32); }

int SequenceBytes(Sequence sequence) {
  return sequence == 0 ? 1 : (static_cast<int>(std::bit_width(sequence)) + 7) / 8;
}

// Writes the body without the value or its head, and returns the end.
char* EncodeBodyFront(const Entry& entry, char* to) {
  const int sequence_bytes = SequenceBytes(entry.sequence);
  *to++ = static_cast<char>(static_cast<int>(entry.kind) | (entry.expiry_ms != 0 ? kExpiryBit : 0) |
                            ((sequence_bytes - 1) << kSequenceShift));
  StoreFixed(to, entry.sequence);
  to += sequence_bytes;
  if (entry.expiry_ms != 0) to = EncodeVarint(to, entry.expiry_ms);
  if (entry.has_handle()) {
    to = EncodeVarint(to, ZigZag(SegmentOf(entry.sequence) - int64_t{entry.handle.segment}));
    to = EncodeVarint(to, entry.handle.ordinal);
    to = EncodeVarint(to, entry.handle.record_bytes);
  }
  if (entry.kind == EntryKind::kPart) {
    to = EncodeVarint(to, entry.part.offset);
    to = EncodeVarint(to, entry.part.size);
    StoreFixed(to, entry.part.check);
    to += sizeof(entry.part.check);
  }
  return to;
}

bool SetSegment(uint64_t delta, Sequence sequence, ValueHandle* handle) {
  // Unsigned arithmetic: a forged delta wraps instead of overflowing.
  const uint64_t segment = (sequence >> 32) - static_cast<uint64_t>(UnZigZag(delta));
  if (segment > UINT32_MAX) return false;
  handle->segment = static_cast<uint32_t>(segment);
  return true;
}

bool DecodeHandle(Decoder& decoder, Sequence sequence, ValueHandle* handle) {
  uint64_t delta = 0;
  return decoder.Varint(&delta) && decoder.Varint32(&handle->ordinal) &&
         decoder.Varint32(&handle->record_bytes) && SetSegment(delta, sequence, handle);
}

// Like DecodeShortVarint(), and faster for one or two bytes. The same field mostly has the same
// length in all entries, so the processor predicts where the next field begins.
inline const char* DecodeSmallVarint(const char* from, uint64_t* value) {
  const uint64_t first = static_cast<uint8_t>(from[0]);
  *value = first;
  if (first < 0x80) return from + 1;
  const uint64_t second = static_cast<uint8_t>(from[1]);
  *value = (first & 0x7f) | second << 7;
  return second < 0x80 ? from + 2 : DecodeShortVarint(from, value);
}

// DecodeHandle() for a handle in [from, end) with nothing after it, which is what scans mostly
// meet. False if that isn't certain. Eight bytes after the end must be readable.
bool DecodeOnlyHandle(const char* from, const char* end, Sequence sequence, ValueHandle* handle) {
  uint64_t delta = 0;
  uint64_t ordinal = 0;
  uint64_t record_bytes = 0;
  from = DecodeSmallVarint(from, &delta);
  if (from == nullptr || from >= end) return false;
  from = DecodeSmallVarint(from, &ordinal);
  if (from == nullptr || from >= end) return false;
  from = DecodeSmallVarint(from, &record_bytes);
  if (from != end || (ordinal | record_bytes) > UINT32_MAX) return false;
  handle->ordinal = static_cast<uint32_t>(ordinal);
  handle->record_bytes = static_cast<uint32_t>(record_bytes);
  return SetSegment(delta, sequence, handle);
}

}  // namespace

void EncodeEntry(const Entry& entry, size_t shared, std::string& out) {
  NOKV_CHECK(entry.kind <= EntryKind::kPart);
  char front[1 + 8 + 6 * kVarintMaxBytes + 4];
  const auto front_bytes = static_cast<size_t>(EncodeBodyFront(entry, front) - front);
  const bool has_bytes = entry.kind == EntryKind::kInline || entry.kind == EntryKind::kPart;
  const std::string_view value = has_bytes ? entry.value : "";
  const std::string_view suffix = entry.key.substr(shared);
  NOKV_CHECK(entry.key.size() <= UINT32_MAX && front_bytes + value.size() <= UINT32_MAX);

  const size_t old_size = out.size();
  out.resize(old_size + 3 * kVarintMaxBytes + suffix.size() + sizeof(front) + value.size());
  char* to = EncodeVarint(out.data() + old_size, shared);
  to = EncodeVarint(to, suffix.size());
  to = EncodeVarint(to, front_bytes + value.size());
  to = std::copy(suffix.begin(), suffix.end(), to);
  to = EncodeBodyFront(entry, to);  // Faster than a copy, which would wait for the stores.
  to = std::copy(value.begin(), value.end(), to);
  out.resize(static_cast<size_t>(to - out.data()));
}

const char* DecodeLongEntryHead(const char* from, const char* end, EntryHead* head) {
  Decoder decoder({from, static_cast<size_t>(end - from)});
  decoder.Varint32(&head->shared);
  decoder.Varint32(&head->unshared);
  decoder.Varint32(&head->body_bytes);
  if (decoder.failed()) return nullptr;
  const uint64_t need = uint64_t{head->unshared} + head->body_bytes;
  return need <= decoder.remaining() ? end - decoder.remaining() : nullptr;
}

bool DecodeEntryBody(std::string_view body, Entry* entry) {
  if (body.size() < 2) return false;
  const auto tag = static_cast<uint8_t>(body[0]);
  const auto kind = static_cast<EntryKind>(tag & kKindMask);
  const size_t sequence_bytes = ((tag >> kSequenceShift) & kSequenceMask) + 1u;
  if ((tag & kUnusedBits) != 0 || 1 + sequence_bytes > body.size()) return false;
  entry->kind = kind;
  entry->sequence =
      LoadFixed<uint64_t>(body.data() + 1) & (UINT64_MAX >> (64 - 8 * sequence_bytes));

  entry->expiry_ms = 0;
  entry->value = {};
  entry->handle = {};
  entry->part = {};
  const char* const rest = body.data() + 1 + sequence_bytes;
  if (kind == EntryKind::kHandle && (tag & kExpiryBit) == 0 &&
      DecodeOnlyHandle(rest, body.data() + body.size(), entry->sequence, &entry->handle)) {
    return true;
  }
  entry->handle = {};
  Decoder decoder(body.substr(1 + sequence_bytes));
  if ((tag & kExpiryBit) != 0 && (!decoder.Varint(&entry->expiry_ms) || entry->expiry_ms == 0)) {
    return false;
  }
  if (kind == EntryKind::kInline) return decoder.Bytes(decoder.remaining(), &entry->value);
  if (entry->has_handle() && !DecodeHandle(decoder, entry->sequence, &entry->handle)) return false;
  if (kind != EntryKind::kPart) return decoder.done();
  return decoder.Varint32(&entry->part.offset) && decoder.Varint32(&entry->part.size) &&
         decoder.Fixed(&entry->part.check) && decoder.Bytes(decoder.remaining(), &entry->value) &&
         entry->value.size() <= std::min<size_t>(entry->part.size, kPartHeadBytesMax);
}

}  // namespace nokv::table
