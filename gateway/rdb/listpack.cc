#include "gateway/rdb/listpack.h"

#include "engine/base/codec.h"
#include "gateway/resp/integer.h"

#include <algorithm>
#include <utility>

namespace nokv::command {
namespace {

constexpr char kEnd = '\xff';
constexpr size_t kListpackHeaderBytes = 6;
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

// Redis 7.0 writes these lengths with a leading zero byte. Redis 8.8 and Valkey 9.1 leave it out.
bool HasTwoBackLengths(size_t length) {
  return length == 16'383 || length == 2'097'151 || length == 268'435'455;
}

void PutBackLength(std::string& out, size_t length) {
  for (size_t i = BackLengthBytes(length); i-- > 0;) {
    const bool is_first = i + 1 == BackLengthBytes(length);
    out.push_back(static_cast<char>((length >> (7 * i) & 0x7f) | (is_first ? 0 : 0x80)));
  }
}

// Reads a signed number of `count` bytes, little-endian.
CompactElement ReadSigned(Decoder& decoder, size_t count) {
  std::string_view bytes;
  decoder.Bytes(count, &bytes);
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    value |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  }
  const size_t unused_bits = 64 - 8 * count;
  return {.integer = static_cast<int64_t>(value << unused_bits) >> unused_bits};
}

// Returns 0 if the decoder fails.
template <typename Number>
Number ReadUnsigned(Decoder& decoder) {
  Number number = 0;
  decoder.Fixed(&number);
  return number;
}

CompactElement ReadText(Decoder& decoder, size_t size) {
  CompactElement element;
  decoder.Bytes(size, &element.text);
  return element;
}

// Fails the decoder.
CompactElement RefuseElement(Decoder& decoder) { return ReadText(decoder, SIZE_MAX); }

CompactElement ReadListpackText(Decoder& decoder) {
  const auto head = ReadUnsigned<uint8_t>(decoder);
  if (head < 0x80) return {.integer = head};
  if (head < 0xc0) return ReadText(decoder, head & 0x3f);
  if (head < 0xf0) {
    const auto low = ReadUnsigned<uint8_t>(decoder);
    if (head >= 0xe0) return ReadText(decoder, (head & 0x0fu) << 8 | low);
    const int value = (head & 0x1f) << 8 | low;
    return {.integer = value < 1 << 12 ? value : value - (1 << 13)};
  }
  if (head == 0xf0) return ReadText(decoder, ReadUnsigned<uint32_t>(decoder));
  if (head <= 0xf3) return ReadSigned(decoder, head - 0xefu);
  return head == 0xf4 ? ReadSigned(decoder, 8) : RefuseElement(decoder);
}

CompactElement ReadListpackEntry(Decoder& decoder) {
  const size_t before = decoder.remaining();
  const CompactElement element = ReadListpackText(decoder);
  const size_t length = before - decoder.remaining();
  size_t skipped_bytes = BackLengthBytes(length);
  if (HasTwoBackLengths(length)) skipped_bytes -= ReadUnsigned<uint8_t>(decoder) == 0 ? 1 : 2;
  ReadText(decoder, skipped_bytes);
  return element;
}

CompactElement ReadZiplistEntry(Decoder& decoder) {
  if (ReadUnsigned<uint8_t>(decoder) >= 0xfe) ReadUnsigned<uint32_t>(decoder);
  const auto head = ReadUnsigned<uint8_t>(decoder);
  if (head < 0x40) return ReadText(decoder, head);
  if (head < 0x80) return ReadText(decoder, (head & 0x3fu) << 8 | ReadUnsigned<uint8_t>(decoder));
  if (head < 0xc0) return ReadText(decoder, __builtin_bswap32(ReadUnsigned<uint32_t>(decoder)));
  switch (head) {
    case 0xc0:
      return ReadSigned(decoder, 2);
    case 0xd0:
      return ReadSigned(decoder, 4);
    case 0xe0:
      return ReadSigned(decoder, 8);
    case 0xf0:
      return ReadSigned(decoder, 3);
    case 0xfe:
      return ReadSigned(decoder, 1);
    default:
      // Integers from 0 to 12 are part of the first byte.
      if (head >= 0xf1 && head <= 0xfd) return {.integer = head - 0xf1};
      return RefuseElement(decoder);
  }
}

CompactElement ReadZipmapEntry(Decoder& decoder, bool is_value) {
  const auto head = ReadUnsigned<uint8_t>(decoder);
  if (head == 0xff) return RefuseElement(decoder);
  const size_t size = head < 0xfe ? head : ReadUnsigned<uint32_t>(decoder);
  const size_t unused = is_value ? ReadUnsigned<uint8_t>(decoder) : 0;
  const CompactElement element = ReadText(decoder, size);
  ReadText(decoder, unused);
  return element;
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

bool IsPortableInListpack(std::string_view text) {
  constexpr size_t kLongTextHeadBytes = 5;
  return !HasTwoBackLengths(kLongTextHeadBytes + text.size());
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

CompactReader::CompactReader(CompactForm form, std::string_view bytes) : form_(form) {
  is_damaged_ = !ReadHeader(bytes) || has_wrong_count();
}

bool CompactReader::ReadHeader(std::string_view bytes) {
  if (form_ == CompactForm::kIntset) {
    decoder_ = Decoder(bytes);
    uint32_t count = 0;
    return decoder_.Fixed(&width_) && decoder_.Fixed(&count) &&
           (width_ == 2 || width_ == 4 || width_ == 8) &&
           decoder_.remaining() == uint64_t{width_} * count;
  }
  if (!bytes.ends_with(kEnd)) return false;
  decoder_ = Decoder(bytes.substr(0, bytes.size() - 1));
  if (form_ == CompactForm::kZipmap) {
    const auto fields = ReadUnsigned<uint8_t>(decoder_);
    if (fields < 0xfe) count_ = 2 * fields;
    return !decoder_.failed();
  }
  const auto size = ReadUnsigned<uint32_t>(decoder_);
  if (form_ == CompactForm::kZiplist) ReadUnsigned<uint32_t>(decoder_);
  const auto count = ReadUnsigned<uint16_t>(decoder_);
  if (count != kCountedMax) count_ = count;
  return !decoder_.failed() && size == bytes.size();
}

bool CompactReader::Next(CompactElement* element) {
  if (is_damaged_ || is_done()) return false;
  switch (form_) {
    case CompactForm::kListpack:
      *element = ReadListpackEntry(decoder_);
      break;
    case CompactForm::kZiplist:
      *element = ReadZiplistEntry(decoder_);
      break;
    case CompactForm::kIntset:
      *element = ReadSigned(decoder_, width_);
      break;
    case CompactForm::kZipmap:
      *element = ReadZipmapEntry(decoder_, read_ % 2 == 1);
      break;
  }
  ++read_;
  is_damaged_ = decoder_.failed() || has_wrong_count();
  return !is_damaged_;
}

}  // namespace nokv::command
