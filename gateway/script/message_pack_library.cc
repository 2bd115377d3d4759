// The library `cmsgpack`: MessagePack as lua-cmsgpack 0.4.0 writes and reads it in Redis.
#include "gateway/script/libraries.h"
#include "gateway/script/output.h"

#include <bit>
#include <climits>
#include <cmath>
#include <concepts>

namespace nokv::script {
namespace {

constexpr int kNestingMax = 16;  // Deeper tables are written as nil.
constexpr int kUnpackDepthMax = 1000;
constexpr const char* kTooMany =
    "too many return values at once; use unpack_one or unpack_limit instead.";

// The first bytes of values.
enum PackType : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xA0,
  kNil = 0xC0,
  kFalse = 0xC2,
  kTrue = 0xC3,
  kFloat = 0xCA,
  kDouble = 0xCB,
  kUint8 = 0xCC,
  kUint16 = 0xCD,
  kUint32 = 0xCE,
  kUint64 = 0xCF,
  kInt8 = 0xD0,
  kInt16 = 0xD1,
  kInt32 = 0xD2,
  kInt64 = 0xD3,
  kString8 = 0xD9,
  kString16 = 0xDA,
  kString32 = 0xDB,
  kArray16 = 0xDC,
  kArray32 = 0xDD,
  kMap16 = 0xDE,
  kMap32 = 0xDF,
  kNegativeFixInt = 0xE0
};

// True if the number is an integer of type T.
template <typename T>
bool IsIntegral(double number) {
  // The limits of T as doubles; the upper one is exclusive.
  const double limit = std::ldexp(1.0, std::numeric_limits<T>::digits);
  return number >= -limit && number < limit && std::trunc(number) == number;
}

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua), guard_(lua), output_(lua) {}

  // Adds the value at the top of the stack and pops it.
  void AddValue(int depth);

  void Push() const { output_.Push(); }

 private:
  // The types for small, medium and large sizes.
  struct SizeTypes {
    uint8_t fix;
    uint64_t fix_max;
    uint8_t type16;
    uint8_t type32;
  };

  template <std::unsigned_integral T>
  void Add(uint8_t type, T value) {
    char bytes[1 + sizeof(T)] = {static_cast<char>(type)};
    for (size_t i = 0; i < sizeof(T); ++i) {
      bytes[sizeof(T) - i] = static_cast<char>(value >> (8 * i) & 0xFF);
    }
    output_.Add({bytes, sizeof(bytes)});
  }

  void AddSize(const SizeTypes& types, uint64_t size);
  void AddString(std::string_view text);
  void AddNumber(double number);
  void AddInteger(int64_t number);
  void AddArray(int depth);
  void AddMap(int depth);
  bool IsArray();

  lua_State* const lua_;
  LoopGuard guard_;
  Output output_;
};

void Packer::AddValue(int depth) {
  switch (lua_type(lua_, -1)) {
    case LUA_TSTRING:
      AddString(TextAt(lua_, -1));
      break;
    case LUA_TBOOLEAN:
      output_.Add(static_cast<char>(lua_toboolean(lua_, -1) != 0 ? kTrue : kFalse));
      break;
    case LUA_TNUMBER:
      AddNumber(lua_tonumber(lua_, -1));
      break;
    case LUA_TTABLE:
      if (depth == kNestingMax) {
        output_.Add(static_cast<char>(kNil));
      } else if (IsArray()) {
        AddArray(depth + 1);
      } else {
        AddMap(depth + 1);
      }
      break;
    default:
      output_.Add(static_cast<char>(kNil));
  }
  lua_pop(lua_, 1);
}

void Packer::AddSize(const SizeTypes& types, uint64_t size) {
  if (size <= types.fix_max) {
    output_.Add(static_cast<char>(types.fix | size));
  } else if (size <= UINT16_MAX) {
    Add(types.type16, static_cast<uint16_t>(size));
  } else {
    Add(types.type32, static_cast<uint32_t>(size));
  }
}

void Packer::AddString(std::string_view text) {
  constexpr size_t kFixMax = 31;
  if (text.size() > kFixMax && text.size() <= UINT8_MAX) {
    Add(kString8, static_cast<uint8_t>(text.size()));
  } else {
    AddSize({kFixString, kFixMax, kString16, kString32}, text.size());
  }
  output_.Add(text);
}

void Packer::AddNumber(double number) {
  if (IsIntegral<int64_t>(number)) return AddInteger(static_cast<int64_t>(number));
  const auto small = static_cast<float>(number);
  if (static_cast<double>(small) == number) {
    Add(kFloat, std::bit_cast<uint32_t>(small));
  } else {
    Add(kDouble, std::bit_cast<uint64_t>(number));
  }
}

void Packer::AddInteger(int64_t number) {
  const auto bits = static_cast<uint64_t>(number);
  if (number >= -32 && number <= INT8_MAX) {
    output_.Add(static_cast<char>(number));
  } else if (number >= 0) {
    if (number <= UINT8_MAX) return Add(kUint8, static_cast<uint8_t>(bits));
    if (number <= UINT16_MAX) return Add(kUint16, static_cast<uint16_t>(bits));
    if (number <= UINT32_MAX) return Add(kUint32, static_cast<uint32_t>(bits));
    Add(kUint64, bits);
  } else {
    if (number >= INT8_MIN) return Add(kInt8, static_cast<uint8_t>(bits));
    if (number >= INT16_MIN) return Add(kInt16, static_cast<uint16_t>(bits));
    if (number >= INT32_MIN) return Add(kInt32, static_cast<uint32_t>(bits));
    Add(kInt64, bits);
  }
}

// A table is an array if its keys are the numbers from 1 to its size.
bool Packer::IsArray() {
  luaL_checkstack(lua_, 3, "in function cmsgpack.pack");
  int64_t count = 0;
  int64_t largest = 0;
  lua_pushnil(lua_);
  while (lua_next(lua_, -2) != 0) {
    lua_pop(lua_, 1);
    const double key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
    if (key <= 0 || !IsIntegral<int32_t>(key)) {
      lua_pop(lua_, 1);
      return false;
    }
    largest = std::max(largest, static_cast<int64_t>(key));
    ++count;
  }
  return largest == count;
}

void Packer::AddArray(int depth) {
  const size_t size = lua_objlen(lua_, -1);
  AddSize({kFixArray, 15, kArray16, kArray32}, size);
  for (size_t i = 1; i <= size; ++i) {
    lua_rawgeti(lua_, -1, static_cast<int>(i));
    AddValue(depth);
  }
}

void Packer::AddMap(int depth) {
  uint64_t size = 0;
  lua_pushnil(lua_);
  for (; guard_.NextField(); ++size) lua_pop(lua_, 1);
  AddSize({kFixMap, 15, kMap16, kMap32}, size);
  lua_pushnil(lua_);
  while (guard_.NextField()) {
    lua_pushvalue(lua_, -2);
    AddValue(depth);  // The key.
    AddValue(depth);
  }
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view text) : lua_(lua), guard_(lua), text_(text) {}

  // Reads a value and pushes it.
  void PushValue();

  const std::string_view& rest() const { return text_; }

 private:
  std::string_view Take(uint64_t size) {
    if (size > text_.size()) Raise(lua_, "Missing bytes in input.");
    const std::string_view taken = text_.substr(0, size);
    text_.remove_prefix(size);
    return taken;
  }

  template <std::unsigned_integral T>
  T TakeNumber() {
    uint64_t number = 0;
    for (const char byte : Take(sizeof(T))) number = number << 8 | static_cast<uint8_t>(byte);
    return static_cast<T>(number);
  }

  // Numbers from 2^63 on become negative, as in Redis.
  void PushInteger(int64_t number) { lua_pushnumber(lua_, static_cast<double>(number)); }

  void PushString(uint64_t size) { PushText(lua_, Take(size)); }

  void Nest();
  void PushArray(uint32_t size);
  void PushMap(uint32_t size);
  void PushSmall(uint8_t type);

  lua_State* const lua_;
  LoopGuard guard_;
  std::string_view text_;
  int depth_ = 0;
};

// Begins an array or a map. Lua's limit alone would allow 4,000 levels, and each needs some stack.
void Unpacker::Nest() {
  if (++depth_ > kUnpackDepthMax) Raise(lua_, "{}", kTooMany);
  lua_newtable(lua_);
}

void Unpacker::PushValue() {
  guard_.Step();
  luaL_checkstack(lua_, 3, kTooMany);
  const auto type = TakeNumber<uint8_t>();
  switch (type) {
    case kNil:
      return lua_pushnil(lua_);
    case kFalse:
    case kTrue:
      return lua_pushboolean(lua_, type == kTrue ? 1 : 0);
    case kFloat:
      return lua_pushnumber(lua_, std::bit_cast<float>(TakeNumber<uint32_t>()));
    case kDouble:
      return lua_pushnumber(lua_, std::bit_cast<double>(TakeNumber<uint64_t>()));
    case kUint8:
      return PushInteger(TakeNumber<uint8_t>());
    case kUint16:
      return PushInteger(TakeNumber<uint16_t>());
    case kUint32:
      return PushInteger(TakeNumber<uint32_t>());
    case kInt8:
      return PushInteger(static_cast<int8_t>(TakeNumber<uint8_t>()));
    case kInt16:
      return PushInteger(static_cast<int16_t>(TakeNumber<uint16_t>()));
    case kInt32:
      return PushInteger(static_cast<int32_t>(TakeNumber<uint32_t>()));
    case kUint64:
    case kInt64:
      return PushInteger(static_cast<int64_t>(TakeNumber<uint64_t>()));
    case kString8:
      return PushString(TakeNumber<uint8_t>());
    case kString16:
      return PushString(TakeNumber<uint16_t>());
    case kString32:
      return PushString(TakeNumber<uint32_t>());
    case kArray16:
      return PushArray(TakeNumber<uint16_t>());
    case kArray32:
      return PushArray(TakeNumber<uint32_t>());
    case kMap16:
      return PushMap(TakeNumber<uint16_t>());
    case kMap32:
      return PushMap(TakeNumber<uint32_t>());
    default:
      PushSmall(type);
  }
}

// Pushes a value whose first byte also has its size, or the value itself.
void Unpacker::PushSmall(uint8_t type) {
  if (type < kFixMap || type >= kNegativeFixInt) return PushInteger(static_cast<int8_t>(type));
  if (type < kFixArray) return PushMap(type & 15U);
  if (type < kFixString) return PushArray(type & 15U);
  if (type < kNil) return PushString(type & 31U);
  Raise(lua_, "Bad data format in input.");
}

void Unpacker::PushArray(uint32_t size) {
  Nest();
  for (uint32_t i = 1; i <= size; ++i) {
    PushValue();
    lua_rawseti(lua_, -2, static_cast<int>(i));
  }
  --depth_;
}

void Unpacker::PushMap(uint32_t size) {
  Nest();
  for (uint32_t i = 0; i < size; ++i) {
    PushValue();
    PushValue();
    lua_settable(lua_, -3);
  }
  --depth_;
}

int Pack(lua_State* lua) {
  const int arguments = lua_gettop(lua);
  luaL_argcheck(lua, arguments > 0, 0, "MessagePack pack needs input.");
  Packer packer(lua);
  for (int i = 1; i <= arguments; ++i) {
    luaL_checkstack(lua, 1, "in function cmsgpack.pack");
    lua_pushvalue(lua, i);
    packer.AddValue(0);
  }
  packer.Push();
  return 1;
}

// Pushes at most `values_max` values of the text at index 1, which is the only argument left.
// Returns their number.
int PushValues(lua_State* lua, lua_Integer values_max, size_t offset, size_t* end) {
  const std::string_view text = TextAt(lua, 1);
  Unpacker unpacker(lua, text.substr(offset));
  int count = 0;
  for (; !unpacker.rest().empty() && count < values_max; ++count) unpacker.PushValue();
  *end = text.size() - unpacker.rest().size();
  return count;
}

int UnpackAll(lua_State* lua) {
  size_t end = 0;
  luaL_checkstring(lua, 1);
  lua_settop(lua, 1);
  return PushValues(lua, INT_MAX, 0, &end);
}

// Returns the offset after the values, or -1 if they are the last ones, and then the values. If
// `values_max` and `offset` are 0, returns all values without an offset.
int UnpackSome(lua_State* lua, lua_Integer values_max, lua_Integer offset) {
  const std::string_view text = TextAt(lua, 1);
  if (offset < 0 || values_max < 0) {
    Raise(lua, "Invalid request to unpack with offset of {} and limit of {}.", offset, text.size());
  }
  if (static_cast<size_t>(offset) > text.size()) {
    Raise(lua, "Start offset {} greater than input length {}.", offset, text.size());
  }
  lua_settop(lua, 1);
  if (values_max == 0 && offset == 0) return UnpackAll(lua);
  size_t end = 0;
  const int count = PushValues(lua, values_max, static_cast<size_t>(offset), &end);
  luaL_checkstack(lua, 1, "in function cmsgpack.unpack_limit");
  lua_pushinteger(lua, end == text.size() ? -1 : static_cast<lua_Integer>(end));
  lua_insert(lua, 2);
  return count + 1;
}

int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, luaL_optinteger(lua, 2, 0)); }

int UnpackLimit(lua_State* lua) {
  return UnpackSome(lua, luaL_checkinteger(lua, 2), luaL_optinteger(lua, 3, 0));
}

constexpr luaL_Reg kPackFunctions[] = {{"pack", Pack},
                                       {"unpack", UnpackAll},
                                       {"unpack_limit", UnpackLimit},
                                       {"unpack_one", UnpackOne},
                                       {nullptr, nullptr}};

}  // namespace

void AddMessagePack(lua_State* lua) {
  luaL_register(lua, "cmsgpack", kPackFunctions);
  lua_pushliteral(lua, "cmsgpack");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
  lua_setfield(lua, -2, "_VERSION");
  lua_pop(lua, 1);
}

}  // namespace nokv::script
