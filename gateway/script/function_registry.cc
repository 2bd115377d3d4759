#include "gateway/script/function_registry.h"

#include "gateway/script/context.h"
#include "gateway/script/libraries.h"
#include "gateway/script/names.h"
#include "gateway/script/reply.h"
#include "gateway/script/script_flags.h"

#include <algorithm>
#include <utility>

namespace nokv::script {
namespace {

// Raises an error as Redis does: without the line.
[[noreturn]] void Refuse(lua_State* lua, std::string_view why) {
  PushError(lua, fmt::format("ERR {}", why));
  RaiseValue(lua);
}

// The text of the value at `index`. Raises the error if it is neither a string nor a number.
std::string ReadText(lua_State* lua, int index, std::string_view error) {
  if (lua_isstring(lua, index) == 0) Refuse(lua, error);
  return std::string(TextAt(lua, index));
}

void CheckFunction(lua_State* lua, int index, std::string_view error) {
  if (!lua_isfunction(lua, index)) Refuse(lua, error);
}

// Reads the array of flags at the top of the stack.
uint32_t ReadFunctionFlags(lua_State* lua) {
  LoopGuard guard(lua);
  uint32_t flags = 0;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) break;
    guard.Step();
    const std::string flag = LoweredName(ReadText(lua, -1, "unknown flag given"));
    const auto found = std::find(kScriptFlags.begin(), kScriptFlags.end(), flag);
    if (found == kScriptFlags.end()) Refuse(lua, "unknown flag given");
    flags |= 1u << static_cast<unsigned>(found - kScriptFlags.begin());
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return flags;
}

// Reads the named argument whose name and value are at the top of the stack. Copies a callback to
// index 2.
void ReadNamedArgument(lua_State* lua, RegisteredFunction* function, bool* has_name) {
  if (lua_isstring(lua, -2) == 0) {
    Refuse(lua, "named argument key given to redis.register_function is not a string");
  }
  // Reading a number as text would change the key, which lua_next() needs.
  const std::string name = lua_type(lua, -2) == LUA_TSTRING ? LoweredName(TextAt(lua, -2)) : "";
  if (name == "function_name") {
    function->name = ReadText(
        lua, -1, "function_name argument given to redis.register_function must be a string");
    *has_name = true;
  } else if (name == "description") {
    function->description =
        ReadText(lua, -1, "description argument given to redis.register_function must be a string");
  } else if (name == "callback") {
    CheckFunction(lua, -1, "callback argument given to redis.register_function must be a function");
    lua_pushvalue(lua, -1);
    lua_replace(lua, 2);
  } else if (name == "flags") {
    if (!lua_istable(lua, -1)) {
      Refuse(lua,
             "flags argument to redis.register_function must be a table representing function "
             "flags");
    }
    function->flags = ReadFunctionFlags(lua);
  } else {
    Refuse(lua, "unknown argument given to redis.register_function");
  }
}

// Reads the table at index 1. The callback is at index 2 then.
RegisteredFunction ReadNamedArguments(lua_State* lua) {
  if (!lua_istable(lua, 1)) {
    Refuse(lua,
           "calling redis.register_function with a single argument is only applicable to Lua table "
           "(representing named arguments).");
  }
  RegisteredFunction function;
  bool has_name = false;
  lua_pushnil(lua);  // The callback.
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    ReadNamedArgument(lua, &function, &has_name);
    lua_pop(lua, 1);
  }
  if (!has_name) Refuse(lua, "redis.register_function must get a function name argument");
  if (lua_isnil(lua, 2)) Refuse(lua, "redis.register_function must get a callback argument");
  return function;
}

RegisteredFunction ReadArguments(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 1) return ReadNamedArguments(lua);
  if (count != 2) Refuse(lua, "wrong number of arguments to redis.register_function");
  RegisteredFunction function{
      .name = ReadText(lua, 1, "first argument to redis.register_function must be a string")};
  CheckFunction(lua, 2, "second argument to redis.register_function must be a function");
  return function;
}

}  // namespace

int RegisterFunction(lua_State* lua) {
  FunctionRegistry* const registry = RunOf(lua).registry;
  if (registry == nullptr) {
    Refuse(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  }
  RegisteredFunction function = ReadArguments(lua);
  if (!IsName(function.name)) Refuse(lua, kNameRule);
  if (!registry->HasRoomFor(function)) {
    Refuse(lua, fmt::format("NoKV: the names and descriptions of a library's functions need more "
                            "than {} bytes",
                            FunctionRegistry::kBytesMax));
  }
  lua_settop(lua, 2);
  function.function = luaL_ref(lua, LUA_REGISTRYINDEX);
  const int reference = function.function;
  if (!registry->Add(std::move(function))) {
    luaL_unref(lua, LUA_REGISTRYINDEX, reference);
    Refuse(lua, "Function already exists in the library");
  }
  return 0;
}

bool FunctionRegistry::HasRoomFor(const RegisteredFunction& function) const {
  return function.size_bytes() <= kBytesMax - bytes_;
}

bool FunctionRegistry::Add(RegisteredFunction function) {
  if (!names_.insert(LoweredName(function.name)).second) return false;
  bytes_ += function.size_bytes();
  functions_.push_back(std::move(function));
  return true;
}

}  // namespace nokv::script
