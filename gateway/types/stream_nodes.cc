#include "gateway/types/stream_nodes.h"

#include "engine/base/codec.h"
#include "gateway/resp/integer.h"
#include "gateway/types/members.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <string>

namespace nokv::types {
namespace {

constexpr uint64_t kNodeBytesMax = 1 << 30;  // Redis never makes larger nodes.
constexpr uint64_t kFrameBytes = 7;          // The size of an empty listpack.

// The size of an integer in a listpack (gateway/rdb/listpack.h).
uint64_t IntegerBytes(int64_t value) {
  if (value >= 0 && value < 128) return 2;
  if (value >= -4096 && value < 4096) return 3;
  if (value >= INT16_MIN && value <= INT16_MAX) return 4;
  if (value >= -(1 << 23) && value < 1 << 23) return 5;
  return value >= INT32_MIN && value <= INT32_MAX ? 6 : 10;
}

uint64_t TextBytes(std::string_view text) {
  if (const std::optional<int64_t> value = resp::ParseInteger(text)) return IntegerBytes(*value);
  const uint64_t head = text.size() < 64 ? 1 : text.size() < 4096 ? 2 : 5;
  const uint64_t bytes = head + text.size();
  uint64_t back_length = 1;
  for (uint64_t rest = bytes >> 7; rest > 0; rest >>= 7) ++back_length;
  return bytes + back_length;
}

uint64_t HashOfFields(std::span<const std::string_view> words) {
  uint64_t hash = words.size();
  for (size_t i = 0; i < words.size(); i += 2) {
    hash = XXH3_64bits_withSeed(words[i].data(), words[i].size(), hash + words[i].size());
  }
  return hash;
}

}  // namespace

bool OpenNode::IsFull(std::span<const std::string_view> words, const NodeLimits& limits) const {
  if (added == 0) return false;
  const uint64_t bytes_max =
      limits.bytes == 0 ? kNodeBytesMax : std::min(limits.bytes, kNodeBytesMax);
  return bytes + TotalBytes(words) >= bytes_max || (limits.entries > 0 && added >= limits.entries);
}

void OpenNode::Add(const StreamId& id, std::span<const std::string_view> words) {
  const auto count = static_cast<int64_t>(words.size() / 2);
  const uint64_t hash = HashOfFields(words);
  uint64_t names_bytes = IntegerBytes(count);
  uint64_t values_bytes = 0;
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    names_bytes += TextBytes(words[i]);
    values_bytes += TextBytes(words[i + 1]);
  }
  if (added == 0) {
    first = id;
    fields = hash;
    bytes = kFrameBytes + 3 * IntegerBytes(0) + names_bytes;
  }
  const bool has_names = hash != fields;
  bytes += IntegerBytes(0) + IntegerBytes(static_cast<int64_t>(id.ms - first.ms)) +
           IntegerBytes(static_cast<int64_t>(id.number - first.number)) + values_bytes +
           IntegerBytes(count + 3 + (has_names ? count + 1 : 0));
  if (has_names) bytes += names_bytes;
  last = id;
  ++size;
  ++added;
}

std::string EncodeNode(const StreamNode& node) {
  std::string value;
  for (const uint64_t number : {node.last.ms, node.last.number, node.size}) {
    PutVarint(value, number);
  }
  return value;
}

StreamNode DecodeNode(const StreamId& first, std::string_view value) {
  StreamNode node{.first = first, .last = {}, .size = 0};
  Decoder decoder(value);
  decoder.Varint(&node.last.ms) && decoder.Varint(&node.last.number) && decoder.Varint(&node.size);
  return node;
}

}  // namespace nokv::types
