#include "gateway/script/reply.h"

#include "gateway/resp/integer.h"
#include "gateway/script/context.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace nokv::script {
namespace {

// Removes the first line from the text and returns it without its end.
std::string_view TakeLine(std::string_view* text) {
  const size_t end = text->find('\r');
  const std::string_view line = text->substr(0, end);
  text->remove_prefix(end + 2);
  return line;
}

void SetText(lua_State* lua, const char* field, std::string_view text) {
  PushText(lua, text);
  lua_setfield(lua, -2, field);
}

// Pushes {name = text}.
void PushNamedText(lua_State* lua, const char* name, std::string_view text) {
  lua_createtable(lua, 0, 1);
  SetText(lua, name, text);
}

void PushVerbatim(lua_State* lua, std::string_view text) {
  constexpr size_t kFormatSize = 3;
  lua_createtable(lua, 0, 1);
  lua_createtable(lua, 0, 2);
  SetText(lua, "string", text.substr(kFormatSize + 1));
  SetText(lua, "format", text.substr(0, kFormatSize));
  lua_setfield(lua, -2, "verbatim_string");
}

void PushString(lua_State* lua, char kind, int64_t size, std::string_view* text) {
  if (size < 0) return lua_pushboolean(lua, 0);
  const std::string_view bytes = text->substr(0, static_cast<size_t>(size));
  text->remove_prefix(bytes.size() + 2);
  if (kind == '=') return PushVerbatim(lua, bytes);
  PushText(lua, bytes);
}

void PushNextReply(lua_State* lua, std::string_view* text, LoopGuard& guard);

void PushArray(lua_State* lua, int64_t size, std::string_view* text, LoopGuard& guard) {
  if (size < 0) return lua_pushboolean(lua, 0);
  lua_createtable(lua, static_cast<int>(size), 0);
  for (int64_t i = 1; i <= size; ++i) {
    PushNextReply(lua, text, guard);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
}

// Pushes a RESP3 map or set: a table whose field `map` or `set` contains the elements.
void PushNamedTable(lua_State* lua, char kind, int64_t size, std::string_view* text,
                    LoopGuard& guard) {
  lua_createtable(lua, 0, 1);
  lua_createtable(lua, 0, static_cast<int>(size));
  for (int64_t i = 0; i < size; ++i) {
    PushNextReply(lua, text, guard);
    if (kind == '%') {
      PushNextReply(lua, text, guard);
    } else {
      lua_pushboolean(lua, 1);
    }
    lua_rawset(lua, -3);
  }
  lua_setfield(lua, -2, kind == '%' ? "map" : "set");
}

void PushDouble(lua_State* lua, std::string_view text) {
  double number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  lua_createtable(lua, 0, 1);
  lua_pushnumber(lua, number);
  lua_setfield(lua, -2, "double");
}

void PushNextReply(lua_State* lua, std::string_view* text, LoopGuard& guard) {
  constexpr int kSlots = 5;
  guard.Step();
  luaL_checkstack(lua, kSlots, "the reply is nested too deeply");
  const char kind = text->front();
  text->remove_prefix(1);
  const std::string_view line = TakeLine(text);
  switch (kind) {
    case '+':
      return PushNamedText(lua, "ok", line);
    case '-':
      PushError(lua, line);
      lua_pushboolean(lua, 1);
      return lua_setfield(lua, -2, "ignore_error_stats_update");
    case '_':
      return lua_pushnil(lua);
    case '#':
      return lua_pushboolean(lua, line == "t" ? 1 : 0);
    case ',':
      return PushDouble(lua, line);
    case '(':
      return PushNamedText(lua, "big_number", line);
    default:
      break;
  }
  const int64_t number = resp::ParseInteger(line).value_or(0);
  switch (kind) {
    case ':':
      return lua_pushnumber(lua, static_cast<double>(number));
    case '$':
    case '=':
      return PushString(lua, kind, number, text);
    case '%':
    case '~':
      return PushNamedTable(lua, kind, number, text, guard);
    default:
      return PushArray(lua, number, text, guard);
  }
}

// A number as an integer, as x86 processors convert it: without the fraction, and the smallest
// integer if it doesn't fit.
int64_t ToInteger(double number) {
  const double limit = std::ldexp(1.0, 63);
  return number >= -limit && number < limit ? static_cast<int64_t>(number) : INT64_MIN;
}

// A text without line ends, which would end the reply.
std::string OnOneLine(std::string text) {
  std::replace_if(
      text.begin(), text.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return text;
}

// Writes the value of a script. Uses the stack of Lua like Redis, so that the same depth of nested
// tables is too much.
class ValueWriter {
 public:
  ValueWriter(lua_State* lua, resp::Writer& reply)
      : lua_(lua),
        guard_(lua),
        reply_(reply),
        output_bytes_max_(reply.output_bytes() + ContextOf(lua).script_bytes_max) {}

  // Writes the value at the top of the stack and pops it.
  void Write();

 private:
  // Pushes a field of the table at the top of the stack. Returns false, and pushes nothing, if it
  // has another type.
  bool PushField(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  // These functions have texts on the stack. They are not inlined, because up to 8,000 nested
  // tables need a stack frame each, and those of a sanitized build would be too large.
  [[gnu::noinline]] void CheckLimits();
  [[gnu::noinline]] bool WriteText();
  [[gnu::noinline]] bool WriteVerbatim();
  [[gnu::noinline]] void WriteBigNumber();

  void WriteTable();
  void WriteMap();
  void WriteSet();
  void WriteArray();
  size_t CountFields();

  lua_State* const lua_;
  LoopGuard guard_;
  resp::Writer& reply_;
  const size_t output_bytes_max_;
};

void ValueWriter::CheckLimits() {
  guard_.Step();
  if (reply_.output_bytes() <= output_bytes_max_) return;
  Stop(lua_, ResourceExhaustedError("the reply of the script needs more than {} MiB",
                                    ContextOf(lua_).script_bytes_max >> 20));
}

void ValueWriter::Write() {
  constexpr int kSlots = 4;
  CheckLimits();
  if (lua_checkstack(lua_, kSlots) == 0) {
    reply_.Error("ERR reached lua stack limit");
    return lua_pop(lua_, 1);
  }
  switch (lua_type(lua_, -1)) {
    case LUA_TSTRING:
      reply_.Bulk(TextAt(lua_, -1));
      break;
    case LUA_TBOOLEAN: {
      const bool value = lua_toboolean(lua_, -1) != 0;
      if (RunOf(lua_).protocol == resp::Protocol::kResp3) {
        reply_.Boolean(value);
      } else if (value) {
        reply_.Integer(1);
      } else {
        reply_.Null();
      }
      break;
    }
    case LUA_TNUMBER:
      reply_.Integer(ToInteger(lua_tonumber(lua_, -1)));
      break;
    case LUA_TTABLE:
      WriteTable();
      break;
    default:
      reply_.Null();
  }
  lua_pop(lua_, 1);
}

void ValueWriter::WriteTable() {
  if (WriteText()) return;
  if (PushField("double", LUA_TNUMBER)) {
    reply_.Double(lua_tonumber(lua_, -1));
  } else if (PushField("big_number", LUA_TSTRING)) {
    WriteBigNumber();
  } else if (WriteVerbatim()) {
    return;
  } else if (PushField("map", LUA_TTABLE)) {
    WriteMap();
  } else if (PushField("set", LUA_TTABLE)) {
    WriteSet();
  } else {
    return WriteArray();
  }
  lua_pop(lua_, 1);
}

// Writes an error or a simple string. Their texts end at the first zero byte.
bool ValueWriter::WriteText() {
  if (PushField("err", LUA_TSTRING)) {
    std::string_view text = lua_tostring(lua_, -1);
    const size_t end = text.find_last_not_of("\r\n");
    text = text.substr(0, end == std::string_view::npos ? 0 : end + 1);
    reply_.Error(text.substr(std::min(text.find_first_not_of("\r\n"), text.size())));
  } else if (PushField("ok", LUA_TSTRING)) {
    reply_.Simple(OnOneLine(lua_tostring(lua_, -1)));
  } else {
    return false;
  }
  lua_pop(lua_, 1);
  return true;
}

bool ValueWriter::WriteVerbatim() {
  if (!PushField("verbatim_string", LUA_TTABLE)) return false;
  if (PushField("format", LUA_TSTRING)) {
    std::string format = OnOneLine(lua_tostring(lua_, -1));
    format.resize(3, ' ');
    lua_pop(lua_, 1);
    if (PushField("string", LUA_TSTRING)) {
      reply_.Verbatim(TextAt(lua_, -1), format);
      lua_pop(lua_, 2);
      return true;
    }
  }
  lua_pop(lua_, 1);
  return false;
}

void ValueWriter::WriteBigNumber() { reply_.BigNumber(OnOneLine(std::string(TextAt(lua_, -1)))); }

size_t ValueWriter::CountFields() {
  size_t count = 0;
  lua_pushnil(lua_);
  for (; guard_.NextField(); ++count) lua_pop(lua_, 1);
  return count;
}

void ValueWriter::WriteMap() {
  reply_.Map(CountFields());
  lua_pushnil(lua_);
  while (guard_.NextField()) {
    lua_pushvalue(lua_, -2);
    Write();  // The key.
    Write();
  }
}

void ValueWriter::WriteSet() {
  reply_.Set(CountFields());
  lua_pushnil(lua_);
  while (guard_.NextField()) {
    lua_pop(lua_, 1);
    lua_pushvalue(lua_, -1);
    Write();
  }
}

// Writes the elements before the first nil.
void ValueWriter::WriteArray() {
  int size = 0;
  while (true) {
    lua_rawgeti(lua_, -1, size + 1);
    const bool is_end = lua_isnil(lua_, -1);
    lua_pop(lua_, 1);
    if (is_end) break;
    ++size;
  }
  reply_.Array(static_cast<size_t>(size));
  for (int i = 1; i <= size; ++i) {
    lua_rawgeti(lua_, -1, i);
    Write();
  }
}

}  // namespace

void PushReply(lua_State* lua, std::string_view* text) {
  LoopGuard guard(lua);
  PushNextReply(lua, text, guard);
}

void PushError(lua_State* lua, std::string_view message) {
  const bool has_code = message.find(' ') != std::string_view::npos;
  PushNamedText(lua, "err", has_code ? std::string(message) : fmt::format("ERR {}", message));
}

void WriteValue(lua_State* lua, resp::Writer& reply) { ValueWriter(lua, reply).Write(); }

}  // namespace nokv::script
