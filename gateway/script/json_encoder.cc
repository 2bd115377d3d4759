#include "gateway/script/json.h"
#include "gateway/script/output.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>

namespace nokv::script {
namespace {

class JsonEncoder {
 public:
  explicit JsonEncoder(lua_State* lua)
      : lua_(lua), guard_(lua), options_(JsonOptionsOf(lua)), output_(lua) {}

  // Adds the value at the top of the stack.
  void AddValue(int depth);

  void Push() const { output_.Push(); }

 private:
  using InvalidNumbers = JsonOptions::InvalidNumbers;

  [[noreturn]] void Refuse(int index, std::string_view why) {
    Raise(lua_, "Cannot serialise {}: {}", luaL_typename(lua_, index), why);
  }

  void AddString(std::string_view text);
  void AddNumber(int index);
  void AddTable(int depth);
  void AddArray(int size, int depth);
  void AddObject(int depth);
  int ArraySize();

  lua_State* const lua_;
  LoopGuard guard_;
  const JsonOptions& options_;
  Output output_;
};

void JsonEncoder::AddValue(int depth) {
  switch (lua_type(lua_, -1)) {
    case LUA_TSTRING:
      return AddString(TextAt(lua_, -1));
    case LUA_TNUMBER:
      return AddNumber(-1);
    case LUA_TBOOLEAN:
      return output_.Add(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
    case LUA_TTABLE:
      return AddTable(depth + 1);
    case LUA_TNIL:
      return output_.Add("null");
    case LUA_TLIGHTUSERDATA:
      if (lua_touserdata(lua_, -1) == nullptr) return output_.Add("null");  // cjson.null
      break;
    default:
      break;
  }
  Refuse(-1, "type not supported");
}

void JsonEncoder::AddString(std::string_view text) {
  constexpr std::string_view kEscaped = "\b\t\n\f\r\"\\/";
  constexpr std::string_view kLetters = "btnfr\"\\/";
  output_.Add('"');
  size_t copied = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    const auto code = static_cast<unsigned char>(c);
    if (code >= ' ' && c != '"' && c != '\\' && c != '/' && c != 127) continue;
    output_.Add(text.substr(copied, i - copied));
    copied = i + 1;
    const size_t place = kEscaped.find(c);
    if (place == std::string_view::npos) {
      output_.Add(fmt::format("\\u{:04x}", code));
    } else {
      output_.Add('\\');
      output_.Add(kLetters[place]);
    }
  }
  output_.Add(text.substr(copied));
  output_.Add('"');
}

void JsonEncoder::AddNumber(int index) {
  const double number = lua_tonumber(lua_, index);
  if (!std::isfinite(number)) {
    if (options_.encode_invalid == InvalidNumbers::kRefuse) {
      Refuse(index, "must not be NaN or Inf");
    }
    if (options_.encode_invalid == InvalidNumbers::kWriteNull) return output_.Add("null");
    if (std::isnan(number)) return output_.Add("nan");
  }
  char digits[32];
  const std::to_chars_result end = std::to_chars(digits, digits + sizeof(digits), number,
                                                 std::chars_format::general, options_.digits);
  output_.Add({digits, static_cast<size_t>(end.ptr - digits)});
}

void JsonEncoder::AddTable(int depth) {
  if (depth > options_.encode_depth_max || lua_checkstack(lua_, 3) == 0) {
    Raise(lua_, "Cannot serialise, excessive nesting ({})", depth);
  }
  const int size = ArraySize();
  if (size > 0) {
    AddArray(size, depth);
  } else {
    AddObject(depth);
  }
}

// Returns the largest index of the array at the top of the stack, or 0 if it is written as an
// object: it is empty, has other keys, or is very sparse.
int JsonEncoder::ArraySize() {
  int64_t largest = 0;
  int64_t items = 0;
  lua_pushnil(lua_);
  while (lua_next(lua_, -2) != 0) {
    lua_pop(lua_, 1);
    const double key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
    if (key < 1 || key > INT32_MAX || std::floor(key) != key) {
      lua_pop(lua_, 1);
      return 0;
    }
    largest = std::max(largest, static_cast<int64_t>(key));
    ++items;
  }
  const bool is_sparse = options_.sparse_ratio > 0 && largest > items * options_.sparse_ratio &&
                         largest > options_.sparse_safe;
  if (!is_sparse) return static_cast<int>(largest);
  if (!options_.converts_sparse) Refuse(-1, "excessively sparse array");
  return 0;
}

void JsonEncoder::AddArray(int size, int depth) {
  output_.Add('[');
  for (int i = 1; i <= size; ++i) {
    if (i > 1) output_.Add(',');
    lua_rawgeti(lua_, -1, i);
    AddValue(depth);
    lua_pop(lua_, 1);
  }
  output_.Add(']');
}

void JsonEncoder::AddObject(int depth) {
  output_.Add('{');
  bool is_first = true;
  lua_pushnil(lua_);
  while (guard_.NextField()) {
    if (!is_first) output_.Add(',');
    is_first = false;
    const int kind = lua_type(lua_, -2);
    if (kind == LUA_TNUMBER) {
      output_.Add('"');
      AddNumber(-2);
      output_.Add('"');
    } else if (kind == LUA_TSTRING) {
      AddString(TextAt(lua_, -2));
    } else {
      Refuse(-2, "table key must be a number or string");
    }
    output_.Add(':');
    AddValue(depth);
    lua_pop(lua_, 1);
  }
  output_.Add('}');
}

}  // namespace

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonEncoder encoder(lua);
  encoder.AddValue(0);
  encoder.Push();
  return 1;
}

}  // namespace nokv::script
