#include "engine/table/entry_codec.h"

#include "engine/base/check.h"

#include <algorithm>

namespace nokv::table {
namespace {

constexpr uint8_t kUnusedBits = 0xc0;

uint64_t ZigZag(int64_t value) {
  return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
}

int64_t SegmentOf(Sequence sequence) { return static_cast<int64_t>(sequence >> 32); }

int SequenceBytes(Sequence sequence) {
  return sequence == 0 ? 1 : (static_cast<int>(std::bit_width(sequence)) + 7) / 8;
}

// Writes the body without the value or its head, and returns the end.
char* EncodeBodyFront(const Entry& entry, char* to) {
  const int sequence_bytes = SequenceBytes(entry.sequence);
  *to++ = static_cast<char>(static_cast<int>(entry.kind) |
                            (entry.expiry_ms != 0 ? kEntryExpiryBit : 0) |
                            ((sequence_bytes - 1) << kEntrySequenceShift));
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
  const uint64_t segment = HandleSegment(sequence, delta);
  if (segment > UINT32_MAX) return false;
  handle->segment = static_cast<uint32_t>(segment);
  return true;
}

bool DecodeHandle(Decoder& decoder, Sequence sequence, ValueHandle* handle) {
  uint64_t delta = 0;
  return decoder.Varint(&delta) && decoder.Varint32(&handle->ordinal) &&
         decoder.Varint32(&handle->record_bytes) && SetSegment(delta, sequence, handle);
}

// DecodeHandle() for a handle in [from, end) with nothing after it, which is the usual
// case. False if that isn't certain. Eight bytes after the end must be readable.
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

char* EncodeEntry(const Entry& entry, size_t shared, char* to) {
  NOKV_CHECK(entry.kind <= EntryKind::kPart);
  const bool has_bytes = entry.kind == EntryKind::kInline || entry.kind == EntryKind::kPart;
  const std::string_view value = has_bytes ? entry.value : "";
  const std::string_view suffix = entry.key.substr(shared);
  to = EncodeVarint(EncodeVarint(to, shared), suffix.size());

  // The size of the body comes before it, and mostly takes one byte. If not, the rest is moved.
  char* const size_at = to;
  char* const body = std::copy(suffix.begin(), suffix.end(), size_at + 1);
  to = EncodeBodyFront(entry, body);
  const size_t body_bytes = static_cast<size_t>(to - body) + value.size();
  NOKV_CHECK(entry.key.size() <= UINT32_MAX && body_bytes <= UINT32_MAX);
  if (body_bytes >= 0x80) {
    const size_t more = (std::bit_width(body_bytes) - 1) / 7;
    std::copy_backward(size_at + 1, to, to + more);
    to += more;
  }
  EncodeVarint(size_at, body_bytes);
  return std::copy(value.begin(), value.end(), to);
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
  const auto kind = static_cast<EntryKind>(tag & kEntryKindMask);
  const size_t sequence_bytes = ((tag >> kEntrySequenceShift) & kEntrySequenceMask) + 1u;
  if ((tag & kUnusedBits) != 0 || 1 + sequence_bytes > body.size()) return false;
  entry->kind = kind;
  entry->sequence =
      LoadFixed<uint64_t>(body.data() + 1) & (UINT64_MAX >> (64 - 8 * sequence_bytes));

  entry->expiry_ms = 0;
  entry->value = {};
  entry->handle = {};
  entry->part = {};
  const char* const rest = body.data() + 1 + sequence_bytes;
  if (kind == EntryKind::kHandle && (tag & kEntryExpiryBit) == 0 &&
      DecodeOnlyHandle(rest, body.data() + body.size(), entry->sequence, &entry->handle)) {
    return true;
  }
  entry->handle = {};
  Decoder decoder(body.substr(1 + sequence_bytes));
  if ((tag & kEntryExpiryBit) != 0 &&
      (!decoder.Varint(&entry->expiry_ms) || entry->expiry_ms == 0)) {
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
