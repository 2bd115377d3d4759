#include "engine/write_batch.h"

#include "engine/base/check.h"
#include "engine/base/codec.h"

#include <algorithm>

namespace nokv {

namespace {

// Flags stored in the same byte as the kind of a change.
constexpr uint8_t kHasPart = 0x80;
constexpr uint8_t kHasTTL = 0x40;

}  // namespace

void WriteBatch::Add(const Change& change) {
  const bool has_part = change.part.index != 0;
  const bool has_ttl = change.ttl != absl::InfiniteDuration();
  // The value is appended separately if it is long, because resize() fills the room with zeros.
  constexpr size_t kShortValueBytesMax = 64;
  const bool is_short = change.value.size() <= kShortValueBytesMax;
  const size_t old_size = bytes_.size();
  bytes_.resize(old_size + 1 + 8 * kVarintMaxBytes + sizeof(change.part.head_bytes) +
                change.key.size() + (is_short ? change.value.size() : 0));
  char* to = bytes_.data() + old_size;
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
  to = std::copy(change.key.begin(), change.key.end(), to);
  to = EncodeVarint(to, change.value.size());
  if (is_short) to = std::copy(change.value.begin(), change.value.end(), to);
  bytes_.resize(static_cast<size_t>(to - bytes_.data()));
  if (!is_short) bytes_.append(change.value);
  ++count_;
}

void WriteBatch::Clear() {
  bytes_.clear();
  count_ = 0;
}

Change WriteBatch::TakeFirst(std::string_view& rest) {
  const auto kind = static_cast<uint8_t>(rest.front());
  Decoder in(rest.substr(1));
  EntryPart part;
  if ((kind & kHasPart) != 0) {
    NOKV_CHECK(in.Varint(&part.group) && in.Varint(&part.index) && in.Varint32(&part.offset) &&
               in.Fixed(&part.head_bytes));
  }
  absl::Duration ttl = absl::InfiniteDuration();
  if ((kind & kHasTTL) != 0) {
    int64_t ttl_ms = 0;
    NOKV_CHECK(in.Fixed(&ttl_ms));
    ttl = absl::Milliseconds(ttl_ms);
  }
  uint32_t family = 0;
  uint64_t expiry_ms = 0;
  std::string_view key;
  std::string_view value;
  NOKV_CHECK(in.Varint32(&family) && in.Varint(&expiry_ms) && in.LengthPrefixed(&key) &&
             in.LengthPrefixed(&value));
  rest.remove_prefix(rest.size() - in.remaining());
  return {.kind = static_cast<ChangeKind>(kind & ~(kHasPart | kHasTTL)),
          .column_family = {static_cast<uint16_t>(family)},
          .expiry_ms = expiry_ms,
          .key = key,
          .value = value,
          .part = part,
          .ttl = ttl};
}

}  // namespace nokv
