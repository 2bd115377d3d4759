// The library `struct`: packs values as C does, with a format such as ">I4hs".
//
//   > <       big and little endian, for what follows
//   ![n]      aligns what follows to at most n bytes (a power of 2; 8 if it is missing)
//   b h l     signed integers of 1, 2 and 8 bytes; capital letters for unsigned ones; T is like L
//   i[n] I[n] integers of n bytes, at most 32 (4 if it is missing)
//   f d       float and double
//   c[n]      n characters (1 if it is missing). c0: the whole string; when unpacking, as many
//             characters as the number before says
//   s         a string that ends with a zero byte
//   x         a zero byte
#include "gateway/script/libraries.h"
#include "gateway/script/output.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <climits>
#include <cmath>

namespace nokv::script {
namespace {

constexpr size_t kIntegerBytesMax = 32;

struct StructField {
  char kind;
  size_t size;
  size_t padding;  // Bytes before the field.

  bool is_integer() const {
    return std::string_view("bBhHlLTiI").find(kind) != std::string_view::npos;
  }
};

class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  bool has_more() const { return *at_ != '\0'; }

  bool is_big_endian() const { return is_big_endian_; }

  // Reads the next field, which follows `offset` bytes.
  StructField Next(size_t offset) {
    const char kind = *at_++;
    const size_t size = SizeOf(kind);
    if (size == 0 && kind != 'c' && kind != 's') Apply(kind);
    // For sizes that aren't powers of 2 this is what Redis does, too.
    const size_t mask = kind == 'c' ? 0 : std::clamp<size_t>(size, 1, alignment_) - 1;
    return {.kind = kind, .size = size, .padding = (mask + 1 - (offset & mask)) & mask};
  }

 private:
  size_t ReadNumber(size_t otherwise) {
    if (std::isdigit(static_cast<unsigned char>(*at_)) == 0) return otherwise;
    size_t number = 0;
    for (; std::isdigit(static_cast<unsigned char>(*at_)) != 0; ++at_) {
      number = number * 10 + static_cast<size_t>(*at_ - '0');
      if (number > INT_MAX) Raise(lua_, "integral size overflow");
    }
    return number;
  }

  size_t SizeOf(char kind) {
    switch (kind) {
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return sizeof(int16_t);
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        return sizeof(int64_t);
      case 'f':
        return sizeof(float);
      case 'c':
        return ReadNumber(1);
      case 'i':
      case 'I': {
        const size_t size = ReadNumber(sizeof(int32_t));
        if (size <= kIntegerBytesMax) return size;
        Raise(lua_, "integral size {} is larger than limit of {}", size, kIntegerBytesMax);
      }
      default:
        return 0;
    }
  }

  // Applies an option that isn't a field.
  void Apply(char option) {
    constexpr size_t kAlignmentMax = 8;
    if (option == '>' || option == '<') {
      is_big_endian_ = option == '>';
    } else if (option == '!') {
      alignment_ = ReadNumber(kAlignmentMax);
      if (!std::has_single_bit(alignment_)) {
        Raise(lua_, "alignment {} is not a power of 2", alignment_);
      }
    } else if (option != ' ' && option != 'i' && option != 'I') {
      const std::string message = fmt::format("invalid format option '{}'", option);
      luaL_argerror(lua_, 1, message.c_str());
    }
  }

  lua_State* const lua_;
  const char* at_;
  bool is_big_endian_ = false;
  size_t alignment_ = 1;
};

// The lowest `size` bytes of `bits`, with zeros beyond 8 bytes.
std::string BytesOf(uint64_t bits, size_t size, bool is_big_endian) {
  std::string bytes(size, '\0');
  for (size_t i = 0; i < std::min(size, sizeof(bits)); ++i) {
    bytes[is_big_endian ? size - 1 - i : i] = static_cast<char>(bits >> (8 * i) & 0xFF);
  }
  return bytes;
}

uint64_t BitsOf(std::string_view bytes, bool is_big_endian) {
  uint64_t bits = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char byte = bytes[is_big_endian ? i : bytes.size() - 1 - i];
    bits = bits << 8 | static_cast<uint8_t>(byte);
  }
  return bits;
}

// The two's complement of a negative number. Numbers outside of the range become 2^63.
uint64_t ToBits(double number) {
  const double limit = std::ldexp(1.0, 63);
  if (number >= 0 && number < 2 * limit) return static_cast<uint64_t>(number);
  const bool fits = number < 0 && number >= -limit;
  return static_cast<uint64_t>(fits ? static_cast<int64_t>(number) : INT64_MIN);
}

int PackStruct(lua_State* lua) {
  StructFormat format(lua);
  Output output(lua);
  size_t offset = 0;
  for (int argument = 2; format.has_more();) {
    const StructField field = format.Next(offset);
    for (size_t i = 0; i < field.padding; ++i) output.Add('\0');
    size_t size = field.size;
    if (field.kind == 'c' || field.kind == 's') {
      const std::string_view text = TextAt(lua, argument++);
      if (size == 0) size = text.size();
      luaL_argcheck(lua, text.size() >= size, argument, "string too short");
      output.Add(text.substr(0, size));
      if (field.kind == 's') output.Add('\0');
      if (field.kind == 's') ++size;
    } else if (field.kind == 'x') {
      output.Add('\0');
    } else if (size > 0 || field.is_integer()) {
      const double number = luaL_checknumber(lua, argument++);
      uint64_t bits = ToBits(number);
      if (field.kind == 'f') bits = std::bit_cast<uint32_t>(static_cast<float>(number));
      if (field.kind == 'd') bits = std::bit_cast<uint64_t>(number);
      output.Add(BytesOf(bits, size, format.is_big_endian()));
    }
    offset += field.padding + size;
  }
  output.Push();
  return 1;
}

double NumberIn(const StructField& field, uint64_t bits) {
  if (field.kind == 'f') return std::bit_cast<float>(static_cast<uint32_t>(bits));
  if (field.kind == 'd') return std::bit_cast<double>(bits);
  if (std::isupper(static_cast<unsigned char>(field.kind)) != 0) return static_cast<double>(bits);
  const size_t unused_bits = field.size < sizeof(bits) ? 64 - 8 * field.size : 0;
  if (unused_bits == 64) return 0;
  return static_cast<double>(static_cast<int64_t>(bits << unused_bits) >> unused_bits);
}

// Reads the fields of `data` from an offset on, and pushes their values.
class StructReader {
 public:
  StructReader(lua_State* lua, std::string_view data, size_t offset)
      : lua_(lua), data_(data), offset_(offset) {}

  // Returns the number of values.
  int PushAll() {
    StructFormat format(lua_);
    while (format.has_more()) {
      StructField field = format.Next(offset_);
      offset_ += field.padding;
      luaL_checkstack(lua_, 2, "too many results");
      if (field.kind == 'c' && field.size == 0) field.size = TakeSize();
      const std::string_view bytes = field.kind == 's' ? ReadString() : Read(field.size);
      if (field.kind == 'c' || field.kind == 's') {
        PushText(lua_, bytes);
        ++values_;
      } else if (field.kind != 'x' && (field.size > 0 || field.is_integer())) {
        lua_pushnumber(lua_, NumberIn(field, BitsOf(bytes, format.is_big_endian())));
        ++values_;
      }
    }
    return values_;
  }

  size_t offset() const { return offset_; }

 private:
  std::string_view Read(size_t size) {
    const bool is_there = size <= data_.size() && offset_ <= data_.size() - size;
    luaL_argcheck(lua_, is_there, 2, "data string too short");
    offset_ += size;
    return data_.substr(offset_ - size, size);
  }

  std::string_view ReadString() {
    Read(0);  // Checks the offset.
    const size_t end = data_.find('\0', offset_);
    if (end == std::string_view::npos) Raise(lua_, "unfinished string in data");
    const std::string_view text = Read(end - offset_);
    ++offset_;
    return text;
  }

  // Takes the last value back: it is the size of the next string.
  size_t TakeSize() {
    if (values_ == 0 || lua_isnumber(lua_, -1) == 0) {
      Raise(lua_, "format 'c0' needs a previous size");
    }
    const uint64_t size = ToBits(lua_tonumber(lua_, -1));
    lua_pop(lua_, 1);
    --values_;
    return size;
  }

  lua_State* const lua_;
  const std::string_view data_;
  size_t offset_;
  int values_ = 0;
};

int UnpackStruct(lua_State* lua) {
  luaL_checkstring(lua, 1);
  const std::string_view data = TextAt(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start > 0, 3, "offset must be 1 or greater");
  StructReader reader(lua, data, static_cast<size_t>(start - 1));
  const int values = reader.PushAll();
  lua_pushinteger(lua, static_cast<lua_Integer>(reader.offset() + 1));
  return values + 1;
}

int SizeOfStruct(lua_State* lua) {
  StructFormat format(lua);
  size_t offset = 0;
  while (format.has_more()) {
    const StructField field = format.Next(offset);
    luaL_argcheck(lua, field.kind != 's', 1, "option 's' has no fixed size");
    luaL_argcheck(lua, field.kind != 'c' || field.size > 0, 1, "option 'c0' has no fixed size");
    offset += field.padding + field.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(offset));
  return 1;
}

constexpr luaL_Reg kStructFunctions[] = {
    {"pack", PackStruct}, {"size", SizeOfStruct}, {"unpack", UnpackStruct}, {nullptr, nullptr}};

}  // namespace

void AddStruct(lua_State* lua) {
  luaL_register(lua, "struct", kStructFunctions);
  lua_pop(lua, 1);
}

}  // namespace nokv::script
