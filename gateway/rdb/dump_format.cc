#include "gateway/rdb/dump_format.h"

#include "engine/base/codec.h"
#include "gateway/rdb/listpack.h"
#include "gateway/resp/integer.h"
#include "gateway/text/floats.h"
#include "gateway/text/words.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <optional>
#include <type_traits>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint16_t kRdbVersion = 10;
constexpr size_t kFooterBytes = 10;

// The possible first bytes of a string or length in a special encoding.
constexpr uint8_t kInt8 = 0xc0;
constexpr uint8_t kInt16 = 0xc1;
constexpr uint8_t kInt32 = 0xc2;
constexpr uint8_t kPacked = 0xc3;
constexpr uint8_t kLength32 = 0x80;
constexpr uint8_t kLength64 = 0x81;

constexpr std::array<uint64_t, 256> MakeCrc64Table() {
  constexpr uint64_t kReversedPolynomial = 0x95ac9329ac4bc9b5;
  std::array<uint64_t, 256> table{};
  for (uint64_t i = 0; i < table.size(); ++i) {
    uint64_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kReversedPolynomial : 0);
    table[i] = crc;
  }
  return table;
}

constexpr std::array<uint64_t, 256> kCrc64Table = MakeCrc64Table();

// Returns true if Redis 7.0 has a type with this number.
bool IsKnownType(uint8_t type) { return type < 20 && type != 8; }

uint64_t Crc64(std::string_view bytes) {
  uint64_t crc = 0;
  for (const char c : bytes) crc = kCrc64Table[(crc ^ static_cast<uint8_t>(c)) & 0xff] ^ crc >> 8;
  return crc;
}

template <typename Int>
void PutInteger(std::string& out, uint8_t head, int64_t value) {
  out.push_back(static_cast<char>(head));
  PutFixed<Int>(out, static_cast<Int>(value));
}

// Encodes `text` as an integer. Returns false unless it is an integer of at most 32 bits.
bool PutAsInteger(std::string& out, std::string_view text) {
  const std::optional<int64_t> value = resp::ParseInteger(text);
  if (!value || *value < INT32_MIN || *value > INT32_MAX) return false;
  if (*value >= INT8_MIN && *value <= INT8_MAX) {
    PutInteger<uint8_t>(out, kInt8, *value);
  } else if (*value >= INT16_MIN && *value <= INT16_MAX) {
    PutInteger<uint16_t>(out, kInt16, *value);
  } else {
    PutInteger<uint32_t>(out, kInt32, *value);
  }
  return true;
}

void PutLength(std::string& out, uint64_t length) {
  if (length < 1u << 6) {
    out.push_back(static_cast<char>(length));
  } else if (length < 1u << 14) {
    out.push_back(static_cast<char>(0x40u | length >> 8));
    out.push_back(static_cast<char>(length));
  } else {
    const bool is_long = length > UINT32_MAX;
    out.push_back(static_cast<char>(is_long ? kLength64 : kLength32));
    for (int shift = is_long ? 56 : 24; shift >= 0; shift -= 8) {
      out.push_back(static_cast<char>(length >> shift));
    }
  }
}

std::optional<uint64_t> ReadBigEndian(Decoder& decoder, size_t bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes; ++i) {
    uint8_t byte = 0;
    if (!decoder.Fixed(&byte)) return std::nullopt;
    value = value << 8 | byte;
  }
  return value;
}

std::optional<uint64_t> ReadLength(Decoder& decoder, uint8_t head) {
  if (head < 0x40) return head;
  if (head < 0x80) {
    const std::optional<uint64_t> low = ReadBigEndian(decoder, 1);
    return low ? std::optional((head & 0x3fu) << 8 | *low) : std::nullopt;
  }
  if (head == kLength32) return ReadBigEndian(decoder, 4);
  if (head == kLength64) return ReadBigEndian(decoder, 8);
  return std::nullopt;
}

std::optional<uint64_t> ReadLength(Decoder& decoder) {
  uint8_t head = 0;
  return decoder.Fixed(&head) ? ReadLength(decoder, head) : std::nullopt;
}

template <typename Int>
std::optional<std::string> LoadInteger(Decoder& decoder) {
  std::make_unsigned_t<Int> value = 0;
  if (!decoder.Fixed(&value)) return std::nullopt;
  return std::to_string(static_cast<Int>(value));
}

// Unpacks LZF. If the first byte of an item is below 32, one more byte than this number follows
// literally. Otherwise the item repeats earlier output, and the first byte has 3 bits of the length
// and 5 bits of the distance.
std::optional<std::string> Unpack(std::string_view packed, size_t size) {
  std::string out;
  size_t i = 0;
  const auto next = [&packed, &i] { return static_cast<uint8_t>(packed[i++]); };
  while (i < packed.size()) {
    const size_t head = next();
    if (head < 32) {
      const size_t count = head + 1;
      if (count > packed.size() - i) return std::nullopt;
      out.append(packed.substr(i, count));
      i += count;
      continue;
    }
    size_t count = head >> 5;
    if (packed.size() - i < (count == 7 ? 2 : 1)) return std::nullopt;
    if (count == 7) count += next();
    const size_t distance = ((head & 31) << 8 | next()) + 1;
    count += 2;
    if (distance > out.size() || out.size() + count > size) return std::nullopt;
    for (size_t k = 0; k < count; ++k) out.push_back(out[out.size() - distance]);
  }
  return out.size() == size ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<std::string> ReadPacked(Decoder& decoder) {
  const std::optional<uint64_t> packed_bytes = ReadLength(decoder);
  const std::optional<uint64_t> bytes = packed_bytes ? ReadLength(decoder) : std::nullopt;
  std::string_view packed;
  if (!bytes || *bytes > kStringBytesMax || *packed_bytes > decoder.remaining() ||
      !decoder.Bytes(*packed_bytes, &packed)) {
    return std::nullopt;
  }
  return Unpack(packed, *bytes);
}

std::optional<std::string> ReadString(Decoder& decoder) {
  uint8_t head = 0;
  if (!decoder.Fixed(&head)) return std::nullopt;
  if (head == kInt8) return LoadInteger<int8_t>(decoder);
  if (head == kInt16) return LoadInteger<int16_t>(decoder);
  if (head == kInt32) return LoadInteger<int32_t>(decoder);
  if (head == kPacked) return ReadPacked(decoder);
  const std::optional<uint64_t> length = ReadLength(decoder, head);
  std::string_view text;
  if (!length || *length > decoder.remaining() || !decoder.Bytes(*length, &text)) {
    return std::nullopt;
  }
  return std::string(text);
}

using Elements = std::vector<std::string>;

// Reads the elements of a collection. Each has `words` strings.
std::optional<Elements> ReadStrings(Decoder& decoder, uint64_t words) {
  const std::optional<uint64_t> count = ReadLength(decoder);
  if (!count || *count > decoder.remaining()) return std::nullopt;  // A string has at least 1 byte.
  Elements elements;
  for (uint64_t i = 0; i < words * *count; ++i) {
    std::optional<std::string> text = ReadString(decoder);
    if (!text) return std::nullopt;
    elements.push_back(*std::move(text));
  }
  return elements;
}

std::optional<double> ReadScore(Decoder& decoder, DumpType type) {
  double score = 0;
  if (type == DumpType::kSortedSet) {
    return decoder.Fixed(&score) && !std::isnan(score) ? std::optional(score) : std::nullopt;
  }
  uint8_t size = 0;
  std::string_view text;
  if (!decoder.Fixed(&size)) return std::nullopt;
  if (size == 0xfe) return HUGE_VAL;
  if (size == 0xff) return -HUGE_VAL;
  return size < 0xfd && decoder.Bytes(size, &text) ? ParseDouble(text) : std::nullopt;
}

std::string ScoreBytes(double score) {
  std::string bytes;
  PutFixed(bytes, score);
  return bytes;
}

std::optional<Elements> ReadScored(Decoder& decoder, DumpType type) {
  const std::optional<uint64_t> count = ReadLength(decoder);
  if (!count || *count > decoder.remaining()) return std::nullopt;
  Elements elements;
  for (uint64_t i = 0; i < *count; ++i) {
    std::optional<std::string> member = ReadString(decoder);
    const std::optional<double> score = member ? ReadScore(decoder, type) : std::nullopt;
    if (!score) return std::nullopt;
    elements.push_back(*std::move(member));
    elements.push_back(ScoreBytes(*score));
  }
  return elements;
}

// Converts the scores in a list of members and scores from text to bytes.
std::optional<Elements> ParseScores(std::optional<Elements> elements) {
  for (size_t i = 1; elements && i < elements->size(); i += 2) {
    const std::optional<double> score = ParseDouble((*elements)[i]);
    if (!score) return std::nullopt;
    (*elements)[i] = ScoreBytes(*score);
  }
  return elements;
}

// Reads a list in several parts. Each part is an element, a ziplist or a listpack.
std::optional<Elements> ReadParts(Decoder& decoder, DumpType type) {
  const std::optional<uint64_t> parts = ReadLength(decoder);
  if (!parts || *parts > decoder.remaining()) return std::nullopt;  // A part has at least 1 byte.
  Elements elements;
  for (uint64_t i = 0; i < *parts; ++i) {
    uint8_t form = 0;
    if (type == DumpType::kListNodes && !decoder.Fixed(&form)) return std::nullopt;
    std::optional<std::string> text = ReadString(decoder);
    if (!text) return std::nullopt;
    std::optional<Elements> part;
    if (type == DumpType::kListZiplists) {
      part = ReadZiplist(*text);
    } else if (form == static_cast<uint8_t>(ListNodeForm::kListpack)) {
      part = ReadListpack(*text);
    } else if (form == static_cast<uint8_t>(ListNodeForm::kElement)) {
      part = Elements{*std::move(text)};
    }
    if (!part) return std::nullopt;
    std::move(part->begin(), part->end(), std::back_inserter(elements));
  }
  return elements;
}

std::optional<Elements> ReadElements(Decoder& decoder, DumpType type) {
  switch (type) {
    case DumpType::kList:
    case DumpType::kSet:
      return ReadStrings(decoder, 1);
    case DumpType::kHash:
      return ReadStrings(decoder, 2);
    case DumpType::kSortedSetText:
    case DumpType::kSortedSet:
      return ReadScored(decoder, type);
    case DumpType::kListZiplists:
    case DumpType::kListNodes:
      return ReadParts(decoder, type);
    default:
      break;  // The whole value is in one string.
  }
  std::optional<std::string> text = ReadString(decoder);
  if (!text) return std::nullopt;
  if (type == DumpType::kSetIntset) return ReadIntset(*text);
  if (type == DumpType::kSortedSetListpack) return ParseScores(ReadListpack(*text));
  if (type == DumpType::kSortedSetZiplist) return ParseScores(ReadZiplist(*text));
  if (type == DumpType::kHashListpack) return ReadListpack(*text);
  if (type == DumpType::kHashZiplist || type == DumpType::kListZiplist) return ReadZiplist(*text);
  return Elements{*std::move(text)};
}

// Returns nullopt if the type is not supported.
std::optional<backend::ObjectType> ObjectTypeOf(DumpType type) {
  switch (type) {
    case DumpType::kString:
      return backend::ObjectType::kString;
    case DumpType::kList:
    case DumpType::kListZiplist:
    case DumpType::kListZiplists:
    case DumpType::kListNodes:
      return backend::ObjectType::kList;
    case DumpType::kSet:
    case DumpType::kSetIntset:
      return backend::ObjectType::kSet;
    case DumpType::kSortedSetText:
    case DumpType::kSortedSet:
    case DumpType::kSortedSetZiplist:
    case DumpType::kSortedSetListpack:
      return backend::ObjectType::kSortedSet;
    case DumpType::kHash:
    case DumpType::kHashZiplist:
    case DumpType::kHashListpack:
      return backend::ObjectType::kHash;
    case DumpType::kOldStream:
    case DumpType::kStream:
      return backend::ObjectType::kStream;
  }
  return std::nullopt;
}

// Returns true if there are elements and no name occurs twice.
bool IsValid(const DumpedValue& value) {
  const size_t words = WordsOfElement(value.type);
  if (value.elements.empty() || value.elements.size() % words != 0) return false;
  if (!HasNames(value.type)) return true;
  absl::flat_hash_set<std::string_view> names;
  for (size_t i = 0; i < value.elements.size(); i += words) {
    if (!names.insert(value.elements[i]).second) return false;
  }
  return true;
}

}  // namespace

void DumpWriter::AddLength(uint64_t length) { PutLength(dump_, length); }

void DumpWriter::InsertLength(size_t start, uint64_t length) {
  std::string bytes;
  PutLength(bytes, length);
  dump_.insert(start, bytes);
}

void DumpWriter::AddString(std::string_view text) {
  if (PutAsInteger(dump_, text)) return;
  PutLength(dump_, text.size());
  dump_ += text;
}

void DumpWriter::AddScore(double score) { PutFixed(dump_, score); }

std::string DumpWriter::Finish() && {
  PutFixed<uint16_t>(dump_, kRdbVersion);
  PutFixed<uint64_t>(dump_, Crc64(dump_));
  return std::move(dump_);
}

size_t WordsOfElement(backend::ObjectType type) {
  return type == backend::ObjectType::kHash || type == backend::ObjectType::kSortedSet ? 2 : 1;
}

bool HasNames(backend::ObjectType type) {
  return type != backend::ObjectType::kString && type != backend::ObjectType::kList;
}

std::string DumpString(std::string_view text) {
  DumpWriter writer(DumpType::kString);
  writer.AddString(text);
  return std::move(writer).Finish();
}

std::optional<uint64_t> ReadDumpLength(Decoder& decoder) { return ReadLength(decoder); }

std::optional<std::string> ReadDumpString(Decoder& decoder) { return ReadString(decoder); }

std::optional<std::string_view> ContentOfDump(std::string_view dump) {
  if (dump.size() < kFooterBytes) return std::nullopt;
  Decoder footer(dump.substr(dump.size() - kFooterBytes));
  uint16_t version = 0;
  uint64_t checksum = 0;
  if (!footer.Fixed(&version) || !footer.Fixed(&checksum) || version > kRdbVersion ||
      checksum != Crc64(dump.substr(0, dump.size() - sizeof(checksum)))) {
    return std::nullopt;
  }
  return dump.substr(0, dump.size() - kFooterBytes);
}

std::variant<DumpedValue, DumpError> LoadDump(std::string_view dump) {
  const std::optional<std::string_view> content = ContentOfDump(dump);
  if (!content) return DumpError::kChecksum;
  Decoder decoder(*content);
  uint8_t type = 0;
  if (!decoder.Fixed(&type) || !IsKnownType(type)) return DumpError::kFormat;
  const auto dump_type = static_cast<DumpType>(type);
  const std::optional<backend::ObjectType> object_type = ObjectTypeOf(dump_type);
  if (!object_type) return DumpError::kOtherType;
  if (*object_type == backend::ObjectType::kStream) {
    return DumpedValue{.type = *object_type,
                       .stream = content->substr(1),
                       .is_old_stream = dump_type == DumpType::kOldStream};
  }
  std::optional<Elements> elements = ReadElements(decoder, dump_type);
  if (!elements) return DumpError::kFormat;
  DumpedValue value{.type = *object_type, .elements = *std::move(elements)};
  if (!IsValid(value)) return DumpError::kFormat;
  return value;
}

}  // namespace nokv::command
