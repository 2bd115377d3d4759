#include "lib/net/grpc/message_shape.h"

#include <cstdint>

namespace nokv::net {

bool ReadField(Decoder& in, int* field, std::string_view* content) {
  uint64_t tag = 0;
  uint64_t number = 0;
  uint32_t fixed = 0;
  *content = {};
  if (!in.Varint(&tag)) return false;
  *field = static_cast<int>(static_cast<uint32_t>(tag) >> 3);
  switch (tag & 7) {
    case 0:
      return in.Varint(&number);
    case 1:
      return in.Fixed(&number);
    case 2:
      return in.LengthPrefixed(content);
    case 5:
      return in.Fixed(&fixed);
    default:
      return false;  // Groups: no message of NoKV has them.
  }
}

bool CountFields(std::string_view message, std::span<const size_t> fields_max,
                 std::span<size_t> counts) {
  Decoder in(message);
  int field = 0;
  std::string_view content;
  while (!in.done()) {
    if (!ReadField(in, &field, &content) || ++counts[0] > fields_max[0]) return false;
    if (counts.size() > 1 && !CountFields(content, fields_max.subspan(1), counts.subspan(1))) {
      return false;
    }
  }
  return true;
}

}  // namespace nokv::net
