#include "gateway/script/context.h"
#include "gateway/script/json.h"

#include <cstdlib>
#include <cstring>
#include <optional>
#include <strings.h>

namespace nokv::script {
namespace {

enum class JsonToken : uint8_t {
  kObjectBegin,
  kObjectEnd,
  kArrayBegin,
  kArrayEnd,
  kString,
  kNumber,
  kBoolean,
  kNull,
  kColon,
  kComma,
  kEnd,
  kError
};

constexpr std::string_view kTokenNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END",
                                            "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",
                                            "T_COLON",     "T_COMMA",   "T_END"};

// A text that begins like a number, but isn't one in JSON: +1, 0x10, 01, Infinity, NaN.
bool IsInvalidNumber(const char* text) {
  if (*text == '+') return true;
  if (*text == '-') ++text;
  if (*text == '0') return (text[1] | 0x20) == 'x' || (text[1] >= '0' && text[1] <= '9');
  return strncasecmp(text, "inf", 3) == 0 || strncasecmp(text, "nan", 3) == 0;
}

// Reads four hexadecimal digits.
std::optional<uint32_t> ReadUnit(const char* text) {
  uint32_t unit = 0;
  for (int i = 0; i < 4; ++i) {
    const char c = text[i];
    const char lower = static_cast<char>(c | 0x20);
    unit <<= 4;
    if (c >= '0' && c <= '9') {
      unit += static_cast<uint32_t>(c - '0');
    } else if (lower >= 'a' && lower <= 'f') {
      unit += static_cast<uint32_t>(lower - 'a') + 10;
    } else {
      return std::nullopt;  // Also at the end of the text.
    }
  }
  return unit;
}

void AppendUtf8(uint32_t code, std::string* text) {
  const auto add = [text](uint32_t byte) { *text += static_cast<char>(byte); };
  if (code < 0x80) return add(code);
  if (code < 0x800) {
    add(code >> 6 | 0xC0);
  } else {
    if (code < 0x10000) {
      add(code >> 12 | 0xE0);
    } else {
      add(code >> 18 | 0xF0);
      add((code >> 12 & 0x3F) | 0x80);
    }
    add((code >> 6 & 0x3F) | 0x80);
  }
  add((code & 0x3F) | 0x80);
}

// Reads tokens and pushes the values that they stand for. Errors name the position as lua-cjson
// does.
class JsonDecoder {
 public:
  explicit JsonDecoder(lua_State* lua)
      : lua_(lua),
        guard_(lua),
        options_(JsonOptionsOf(lua)),
        begin_(lua_tostring(lua, 1)),
        at_(begin_) {}

  void PushAll() {
    Next();
    PushValue();
    Next();
    if (token_ != JsonToken::kEnd) Refuse("the end");
  }

 private:
  void Next();
  void ReadWord();
  void ReadNumber();
  void ReadString();
  bool ReadUnicode();
  void PushValue();
  void PushObject();
  void PushArray();
  bool HasMore(JsonToken end, std::string_view expected);
  void Descend();

  void SetError(std::string_view what) {
    token_ = JsonToken::kError;
    token_start_ = at_;
    error_ = what;
  }

  [[noreturn]] void Refuse(std::string_view expected) {
    const std::string_view found =
        token_ == JsonToken::kError ? error_ : kTokenNames[static_cast<size_t>(token_)];
    Raise(lua_, "Expected {} but found {} at character {}", expected, found,
          token_start_ - begin_ + 1);
  }

  lua_State* const lua_;
  LoopGuard guard_;
  const JsonOptions& options_;
  const char* const begin_;  // Ends with a zero byte.
  const char* at_;
  int depth_ = 0;

  // The last token.
  JsonToken token_ = JsonToken::kEnd;
  const char* token_start_ = nullptr;
  std::string_view error_;
  std::string string_;
  double number_ = 0;
  bool boolean_ = false;
};

void JsonDecoder::Next() {
  at_ += std::strspn(at_, " \t\n\r");
  token_start_ = at_;
  constexpr std::string_view kMarks = "{}[]:,";
  constexpr JsonToken kMarkTokens[] = {JsonToken::kObjectBegin, JsonToken::kObjectEnd,
                                       JsonToken::kArrayBegin,  JsonToken::kArrayEnd,
                                       JsonToken::kColon,       JsonToken::kComma};
  const char c = *at_;
  if (c == '\0') {
    token_ = JsonToken::kEnd;
  } else if (const size_t mark = kMarks.find(c); mark != std::string_view::npos) {
    token_ = kMarkTokens[mark];
    ++at_;
  } else if (c == '"') {
    ReadString();
  } else if (c == '-' || (c >= '0' && c <= '9')) {
    ReadNumber();
  } else {
    ReadWord();
  }
}

void JsonDecoder::ReadWord() {
  const auto takes = [this](const char* word) {
    const size_t size = std::strlen(word);
    if (std::strncmp(at_, word, size) != 0) return false;
    at_ += size;
    return true;
  };
  if (takes("true") || takes("false")) {
    token_ = JsonToken::kBoolean;
    boolean_ = *token_start_ == 't';
  } else if (takes("null")) {
    token_ = JsonToken::kNull;
  } else if (options_.decodes_invalid && IsInvalidNumber(at_)) {
    ReadNumber();
  } else {
    SetError("invalid token");
  }
}

void JsonDecoder::ReadNumber() {
  char* end = nullptr;
  const bool is_allowed = options_.decodes_invalid || !IsInvalidNumber(at_);
  if (is_allowed) number_ = std::strtod(at_, &end);
  if (!is_allowed || end == at_) return SetError("invalid number");
  token_ = JsonToken::kNumber;
  at_ = end;
}

void JsonDecoder::ReadString() {
  string_.clear();
  ++at_;
  while (true) {
    const size_t plain = std::strcspn(at_, "\"\\");
    string_.append(at_, plain);
    at_ += plain;
    if (*at_ == '\0') return SetError("unexpected end of string");
    if (*at_ == '"') break;
    constexpr std::string_view kLetters = "\"\\/btnfr";
    constexpr std::string_view kEscaped = "\"\\/\b\t\n\f\r";
    if (at_[1] == 'u') {
      if (!ReadUnicode()) return SetError("invalid unicode escape code");
      continue;
    }
    const size_t letter = at_[1] == '\0' ? std::string_view::npos : kLetters.find(at_[1]);
    if (letter == std::string_view::npos) return SetError("invalid escape code");
    string_ += kEscaped[letter];
    at_ += 2;
  }
  ++at_;
  token_ = JsonToken::kString;
}

// Reads a character that is written as \u and four digits, or as two of these (surrogates).
bool JsonDecoder::ReadUnicode() {
  constexpr size_t kEscapeSize = 6;
  const std::optional<uint32_t> unit = ReadUnit(at_ + 2);
  if (!unit) return false;
  if ((*unit & 0xF800) != 0xD800) {
    AppendUtf8(*unit, &string_);
    at_ += kEscapeSize;
    return true;
  }
  const char* const second = at_ + kEscapeSize;
  if ((*unit & 0x400) != 0 || second[0] != '\\' || second[1] != 'u') return false;
  const std::optional<uint32_t> low = ReadUnit(second + 2);
  if (!low || (*low & 0xFC00) != 0xDC00) return false;
  AppendUtf8(((*unit & 0x3FF) << 10 | (*low & 0x3FF)) + 0x10000, &string_);
  at_ += 2 * kEscapeSize;
  return true;
}

void JsonDecoder::PushValue() {
  guard_.Step();
  switch (token_) {
    case JsonToken::kString:
      return PushText(lua_, string_);
    case JsonToken::kNumber:
      return lua_pushnumber(lua_, number_);
    case JsonToken::kBoolean:
      return lua_pushboolean(lua_, boolean_ ? 1 : 0);
    case JsonToken::kNull:
      return lua_pushlightuserdata(lua_, nullptr);  // cjson.null
    case JsonToken::kObjectBegin:
      return PushObject();
    case JsonToken::kArrayBegin:
      return PushArray();
    default:
      Refuse("value");
  }
}

void JsonDecoder::Descend() {
  constexpr int kSlots = 3;  // A table, a key and a value.
  if (++depth_ <= options_.decode_depth_max && lua_checkstack(lua_, kSlots) != 0) return;
  Raise(lua_, "Found too many nested data structures ({}) at character {}", depth_, at_ - begin_);
}

void JsonDecoder::PushObject() {
  Descend();
  lua_newtable(lua_);
  Next();
  while (token_ != JsonToken::kObjectEnd) {
    if (token_ != JsonToken::kString) Refuse("object key string");
    PushText(lua_, string_);
    Next();
    if (token_ != JsonToken::kColon) Refuse("colon");
    Next();
    PushValue();
    lua_rawset(lua_, -3);
    if (!HasMore(JsonToken::kObjectEnd, "comma or object end")) break;
    if (token_ != JsonToken::kString) Refuse("object key string");
  }
  --depth_;
}

void JsonDecoder::PushArray() {
  Descend();
  lua_newtable(lua_);
  Next();
  for (int i = 1; token_ != JsonToken::kArrayEnd; ++i) {
    PushValue();
    lua_rawseti(lua_, -2, i);
    if (!HasMore(JsonToken::kArrayEnd, "comma or array end")) break;
    if (token_ == JsonToken::kArrayEnd) Refuse("value");
  }
  --depth_;
}

// Returns false at the end of an object or array. Otherwise reads the comma and the next token.
bool JsonDecoder::HasMore(JsonToken end, std::string_view expected) {
  Next();
  if (token_ == end) return false;
  if (token_ != JsonToken::kComma) Refuse(expected);
  Next();
  return true;
}

}  // namespace

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const std::string_view text = TextAt(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0')) {
    Raise(lua, "JSON parser does not support UTF-16 or UTF-32");
  }
  JsonDecoder(lua).PushAll();
  return 1;
}

}  // namespace nokv::script
