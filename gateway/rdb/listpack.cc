#include "gateway/rdb/listpack.h"

#include "engine/base/codec.h"
#include "gateway/resp/integer.h"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace nokv::command {
namespace {

constexpr char kEnd = '\xff';
constexpr size_t kListpackHeaderBytes = 6;
constexpr size_t kZiplistHeaderBytes = 10;
// This value in the header means: this many elements or more.
constexpr size_t kCountedMax = 0xffff;

// Writes the lowest `count` bytes of a number, little-endian.
void PutBytes(std::string& out, uint64_t value, size_t count) {
  for (size_t i = 0; i < count; ++i, value >>= 8) out.push_back(static_cast<char>(value));
}

void PutListpackInteger(std::string& out, int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  const auto fits = [value](unsigned count) {
    const int64_t limit = int64_t{1} << (count - 1);
    return value >= -limit && value < limit;
  };
  if (value >= 0 && value < 128) {
    out.push_back(static_cast<char>(value));
  } else if (fits(13)) {
    out.push_back(static_cast<char>(0xc0 | (bits >> 8 & 0x1f)));
    out.push_back(static_cast<char>(bits));
  } else if (fits(16)) {
    out.push_back('\xf1');
    PutBytes(out, bits, 2);
  } else if (fits(24)) {
    out.push_back('\xf2');
    PutBytes(out, bits, 3);
  } else if (fits(32)) {
    out.push_back('\xf3');
    PutBytes(out, bits, 4);
  } else {
    out.push_back('\xf4');
    PutBytes(out, bits, 8);
  }
}

void PutListpackString(std::string& out, std::string_view text) {
  if (text.size() < 1u << 6) {
    out.push_back(static_cast<char>(0x80 | text.size()));
  } else if (text.size() < 1u << 12) {
    out.push_back(static_cast<char>(0xe0 | text.size() >> 8));
    out.push_back(static_cast<char>(text.size()));
  } else {
    out.push_back('\xf0');
    PutBytes(out, text.size(), 4);
  }
  out.append(text);
}

size_t BackLengthBytes(size_t length) {
  if (length <= 127) return 1;
  if (length < 16'383) return 2;
  if (length < 2'097'151) return 3;
  return length < 268'435'455 ? 4 : 5;
}

void PutBackLength(std::string& out, size_t length) {
  for (size_t i = BackLengthBytes(length); i-- > 0;) {
    const bool is_first = i + 1 == BackLengthBytes(length);
    out.push_back(static_cast<char>((length >> (7 * i) & 0x7f) | (is_first ? 0 : 0x80)));
  }
}

// Reads a signed number of `count` bytes, little-endian.
std::optional<int64_t> ReadSigned(Decoder& decoder, size_t count) {
  uint64_t value = 0;
  for (size_t i = 0; i < count; ++i) {
    uint8_t byte = 0;
    if (!decoder.Fixed(&byte)) return std::nullopt;
    value |= uint64_t{byte} << (8 * i);
  }
  const size_t unused_bits = 64 - 8 * count;
  return static_cast<int64_t>(value << unused_bits) >> unused_bits;
}

std::optional<std::string> ToText(std::optional<int64_t> value) {
  return value ? std::optional(std::to_string(*value)) : std::nullopt;
}

std::optional<std::string> ReadText(Decoder& decoder, size_t size) {
  std::string_view text;
  return decoder.Bytes(size, &text) ? std::optional(std::string(text)) : std::nullopt;
}

std::optional<std::string> ReadListpackText(Decoder& decoder) {
  uint8_t head = 0;
  if (!decoder.Fixed(&head)) return std::nullopt;
  if (head < 0x80) return std::to_string(head);
  if (head < 0xc0) return ReadText(decoder, head & 0x3f);
  if (head < 0xf0) {
    uint8_t low = 0;
    if (!decoder.Fixed(&low)) return std::nullopt;
    if (head >= 0xe0) return ReadText(decoder, (head & 0x0fu) << 8 | low);
    const int value = (head & 0x1f) << 8 | low;
    return std::to_string(value < 1 << 12 ? value : value - (1 << 13));
  }
  if (head == 0xf0) {
    uint32_t size = 0;
    return decoder.Fixed(&size) ? ReadText(decoder, size) : std::nullopt;
  }
  if (head <= 0xf3) return ToText(ReadSigned(decoder, head - 0xefu));
  return head == 0xf4 ? ToText(ReadSigned(decoder, 8)) : std::nullopt;
}

std::optional<std::string> ReadZiplistText(Decoder& decoder) {
  uint8_t head = 0;
  if (!decoder.Fixed(&head)) return std::nullopt;
  if (head < 0x40) return ReadText(decoder, head);
  if (head < 0x80) {
    uint8_t low = 0;
    return decoder.Fixed(&low) ? ReadText(decoder, (head & 0x3fu) << 8 | low) : std::nullopt;
  }
  if (head < 0xc0) {
    uint32_t size = 0;
    return decoder.Fixed(&size) ? ReadText(decoder, __builtin_bswap32(size)) : std::nullopt;
  }
  switch (head) {
    case 0xc0:
      return ToText(ReadSigned(decoder, 2));
    case 0xd0:
      return ToText(ReadSigned(decoder, 4));
    case 0xe0:
      return ToText(ReadSigned(decoder, 8));
    case 0xf0:
      return ToText(ReadSigned(decoder, 3));
    case 0xfe:
      return ToText(ReadSigned(decoder, 1));
    default:
      // Integers from 0 to 12 are part of the first byte.
      return head >= 0xf1 && head <= 0xfd ? std::optional(std::to_string(head - 0xf1))
                                          : std::nullopt;
  }
}

// Returns true if the header has the size of the whole list and the right number of elements.
bool MatchesHeader(std::string_view bytes, size_t count_offset, size_t elements) {
  const auto count = LoadFixed<uint16_t>(bytes.data() + count_offset);
  return LoadFixed<uint32_t>(bytes.data()) == bytes.size() &&
         (count == kCountedMax || count == elements);
}

}  // namespace

ListpackWriter::ListpackWriter() : bytes_(kListpackHeaderBytes, '\0') {}

void ListpackWriter::Add(std::string_view text) {
  const size_t start = bytes_.size();
  if (const std::optional<int64_t> value = resp::ParseInteger(text)) {
    PutListpackInteger(bytes_, *value);
  } else {
    PutListpackString(bytes_, text);
  }
  PutBackLength(bytes_, bytes_.size() - start);
  ++elements_;
}

void ListpackWriter::Append(const ListpackWriter& other) {
  bytes_ += std::string_view(other.bytes_).substr(kListpackHeaderBytes);
  elements_ += other.elements_;
}

std::string ListpackWriter::Finish() && {
  bytes_.push_back(kEnd);
  StoreFixed(bytes_.data(), static_cast<uint32_t>(bytes_.size()));
  StoreFixed(bytes_.data() + sizeof(uint32_t),
             static_cast<uint16_t>(std::min(elements_, kCountedMax)));
  return std::move(bytes_);
}

std::string MakeIntset(const std::vector<std::string_view>& members) {
  std::vector<int64_t> values;
  for (const std::string_view member : members) {
    const std::optional<int64_t> value = resp::ParseInteger(member);
    if (!value) return {};
    values.push_back(*value);
  }
  std::sort(values.begin(), values.end());
  uint32_t width = 2;
  for (const int64_t value : values) {
    if (value < INT32_MIN || value > INT32_MAX) {
      width = 8;
    } else if (value < INT16_MIN || value > INT16_MAX) {
      width = std::max<uint32_t>(width, 4);
    }
  }
  std::string bytes;
  PutFixed(bytes, width);
  PutFixed(bytes, static_cast<uint32_t>(values.size()));
  for (const int64_t value : values) PutBytes(bytes, static_cast<uint64_t>(value), width);
  return bytes;
}

std::optional<std::vector<std::string>> ReadIntset(std::string_view bytes) {
  Decoder decoder(bytes);
  uint32_t width = 0;
  uint32_t count = 0;
  if (!decoder.Fixed(&width) || !decoder.Fixed(&count)) return std::nullopt;
  const bool is_valid =
      (width == 2 || width == 4 || width == 8) && decoder.remaining() == uint64_t{width} * count;
  if (!is_valid) return std::nullopt;
  std::vector<std::string> members;
  members.reserve(count);
  for (uint32_t i = 0; i < count; ++i) {
    const std::optional<int64_t> value = ReadSigned(decoder, width);
    if (!value) return std::nullopt;
    members.push_back(std::to_string(*value));
  }
  return members;
}

std::optional<std::vector<std::string>> ReadListpack(std::string_view bytes) {
  if (bytes.size() <= kListpackHeaderBytes || bytes.back() != kEnd) return std::nullopt;
  Decoder decoder(bytes.substr(kListpackHeaderBytes, bytes.size() - kListpackHeaderBytes - 1));
  std::vector<std::string> elements;
  while (decoder.remaining() > 0) {
    const size_t before = decoder.remaining();
    std::optional<std::string> text = ReadListpackText(decoder);
    std::string_view back_length;
    if (!text || !decoder.Bytes(BackLengthBytes(before - decoder.remaining()), &back_length)) {
      return std::nullopt;
    }
    elements.push_back(*std::move(text));
  }
  if (!MatchesHeader(bytes, sizeof(uint32_t), elements.size())) return std::nullopt;
  return elements;
}

std::optional<std::vector<std::string>> ReadZiplist(std::string_view bytes) {
  if (bytes.size() <= kZiplistHeaderBytes || bytes.back() != kEnd) return std::nullopt;
  Decoder decoder(bytes.substr(kZiplistHeaderBytes, bytes.size() - kZiplistHeaderBytes - 1));
  std::vector<std::string> elements;
  while (decoder.remaining() > 0) {
    uint8_t previous_length = 0;
    uint32_t long_length = 0;
    const bool has_length =
        decoder.Fixed(&previous_length) && (previous_length < 0xfe || decoder.Fixed(&long_length));
    std::optional<std::string> text = has_length ? ReadZiplistText(decoder) : std::nullopt;
    if (!text) return std::nullopt;
    elements.push_back(*std::move(text));
  }
  if (!MatchesHeader(bytes, 2 * sizeof(uint32_t), elements.size())) return std::nullopt;
  return elements;
}

}  // namespace nokv::command
