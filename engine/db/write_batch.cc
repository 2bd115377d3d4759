#include "engine/write_batch.h"

#include "engine/base/check.h"
#include "engine/base/codec.h"

namespace nokv {

namespace {

// Flags stored in the same byte as the kind of a change.
constexpr uint8_t kHasPart = 0x80;
constexpr uint8_t kHasTTL = 0x40;

}  // namespace

void WriteBatch::Add(const Change& change) {
  const bool has_part = change.part.index != 0;
  const bool has_ttl = change.ttl != absl::InfiniteDuration();
  char head[1 + 7 * kVarintMaxBytes + sizeof(change.part.head_bytes)];
  char* to = head;
  *to++ = static_cast<char>(static_cast<uint8_t>(change.kind) | (has_part ? kHasPart : 0) |
                            (has_ttl ? kHasTTL : 0));
  if (has_part) {
    to = EncodeVarint(to, change.part.group);
    to = EncodeVarint(to, change.part.index);
    to = EncodeVarint(to, change.part.offset);
    StoreFixed(to, change.part.head_bytes);
    to += sizeof(change.part.head_bytes);
  }
  if (has_ttl) {
    StoreFixed(to, absl::ToInt64Milliseconds(change.ttl));
    to += sizeof(int64_t);
  }
  to = EncodeVarint(to, change.column_family.id);
  to = EncodeVarint(to, change.expiry_ms);
  to = EncodeVarint(to, change.key.size());
  char value_size[kVarintMaxBytes];
  const char* const value_size_end = EncodeVarint(value_size, change.value.size());
  AppendPieces(bytes_, {{head, static_cast<size_t>(to - head)},
                        change.key,
                        {value_size, static_cast<size_t>(value_size_end - value_size)}});
  bytes_.append(change.value);
  ++count_;
}

void WriteBatch::Clear() {
  bytes_.clear();
  count_ = 0;
}

Change WriteBatch::TakeFirst(std::string_view& rest) {
  Change change{};
  const auto kind = static_cast<uint8_t>(rest.front());
  change.kind = static_cast<ChangeKind>(kind & ~(kHasPart | kHasTTL));
  Decoder in(rest.substr(1));
  if ((kind & kHasPart) != 0) {
    NOKV_CHECK(in.Varint(&change.part.group) && in.Varint(&change.part.index) &&
               in.Varint32(&change.part.offset) && in.Fixed(&change.part.head_bytes));
  }
  if ((kind & kHasTTL) != 0) {
    int64_t ttl_ms = 0;
    NOKV_CHECK(in.Fixed(&ttl_ms));
    change.ttl = absl::Milliseconds(ttl_ms);
  }
  uint32_t family = 0;
  NOKV_CHECK(in.Varint32(&family) && in.Varint(&change.expiry_ms) &&
             in.LengthPrefixed(&change.key) && in.LengthPrefixed(&change.value));
  change.column_family.id = static_cast<uint16_t>(family);
  rest.remove_prefix(rest.size() - in.remaining());
  return change;
}

}  // namespace nokv
