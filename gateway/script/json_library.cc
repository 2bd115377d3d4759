// The library `cjson`. Debian has lua-cjson, but that can't keep a script within its limits: it
// takes memory outside of Lua, doesn't free it when a script has too little, and ends the process
// when there is none.
#include "gateway/script/context.h"
#include "gateway/script/json.h"
#include "gateway/script/libraries.h"

#include <climits>
#include <memory>

namespace nokv::script {
namespace {

// Returns the settings after checking the number of arguments.
JsonOptions& OptionsFor(lua_State* lua, int arguments_max) {
  luaL_argcheck(lua, lua_gettop(lua) <= arguments_max, arguments_max + 1,
                "found too many arguments");
  return JsonOptionsOf(lua);
}

// The functions below set an option if there is an argument at `index`, and push its value.
void UseInteger(lua_State* lua, int index, int lowest, int highest, int* option) {
  if (!lua_isnoneornil(lua, index)) {
    const int value = luaL_checkint(lua, index);
    const std::string range = fmt::format("expected integer between {} and {}", lowest, highest);
    luaL_argcheck(lua, lowest <= value && value <= highest, 1, range.c_str());
    *option = value;
  }
  lua_pushinteger(lua, *option);
}

void UseBoolean(lua_State* lua, int index, bool* option) {
  static const char* const words[] = {"off", "on", nullptr};
  if (lua_isboolean(lua, index)) {
    *option = lua_toboolean(lua, index) != 0;
  } else if (!lua_isnoneornil(lua, index)) {
    *option = luaL_checkoption(lua, index, nullptr, words) != 0;
  }
  lua_pushboolean(lua, *option ? 1 : 0);
}

int EncodeSparseArray(lua_State* lua) {
  JsonOptions& options = OptionsFor(lua, 3);
  lua_settop(lua, 3);
  UseBoolean(lua, 1, &options.converts_sparse);
  UseInteger(lua, 2, 0, INT_MAX, &options.sparse_ratio);
  UseInteger(lua, 3, 0, INT_MAX, &options.sparse_safe);
  return 3;
}

int EncodeMaxDepth(lua_State* lua) {
  UseInteger(lua, 1, 1, INT_MAX, &OptionsFor(lua, 1).encode_depth_max);
  return 1;
}

int DecodeMaxDepth(lua_State* lua) {
  UseInteger(lua, 1, 1, INT_MAX, &OptionsFor(lua, 1).decode_depth_max);
  return 1;
}

int EncodeNumberPrecision(lua_State* lua) {
  UseInteger(lua, 1, 1, 14, &OptionsFor(lua, 1).digits);
  return 1;
}

int EncodeKeepBuffer(lua_State* lua) {
  UseBoolean(lua, 1, &OptionsFor(lua, 1).keeps_buffer);
  return 1;
}

int EncodeInvalidNumbers(lua_State* lua) {
  using enum JsonOptions::InvalidNumbers;
  static const char* const words[] = {"off", "on", "null", nullptr};
  JsonOptions::InvalidNumbers& option = OptionsFor(lua, 1).encode_invalid;
  if (lua_isboolean(lua, 1)) {
    option = lua_toboolean(lua, 1) != 0 ? kWrite : kRefuse;
  } else if (!lua_isnoneornil(lua, 1)) {
    option = static_cast<JsonOptions::InvalidNumbers>(luaL_checkoption(lua, 1, nullptr, words));
  }
  if (option == kWriteNull) {
    lua_pushliteral(lua, "null");
  } else {
    lua_pushboolean(lua, option == kWrite ? 1 : 0);
  }
  return 1;
}

int DecodeInvalidNumbers(lua_State* lua) {
  UseBoolean(lua, 1, &OptionsFor(lua, 1).decodes_invalid);
  return 1;
}

int NewJson(lua_State* lua);

constexpr luaL_Reg kJsonFunctions[] = {{"decode", DecodeJson},
                                       {"decode_invalid_numbers", DecodeInvalidNumbers},
                                       {"decode_max_depth", DecodeMaxDepth},
                                       {"encode", EncodeJson},
                                       {"encode_invalid_numbers", EncodeInvalidNumbers},
                                       {"encode_keep_buffer", EncodeKeepBuffer},
                                       {"encode_max_depth", EncodeMaxDepth},
                                       {"encode_number_precision", EncodeNumberPrecision},
                                       {"encode_sparse_array", EncodeSparseArray},
                                       {"new", NewJson}};

// Replaces the value at the top of the stack by a table with the library. The value becomes the
// upvalue of all functions: see JsonOptionsOf().
void MakeJsonLibrary(lua_State* lua) {
  lua_newtable(lua);
  for (const luaL_Reg& function : kJsonFunctions) {
    lua_pushvalue(lua, -2);
    lua_pushcclosure(lua, function.func, 1);
    lua_setfield(lua, -2, function.name);
  }
  lua_remove(lua, -2);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
}

int NewJson(lua_State* lua) {
  std::construct_at(static_cast<JsonOptions*>(lua_newuserdata(lua, sizeof(JsonOptions))));
  MakeJsonLibrary(lua);
  return 1;
}

}  // namespace

JsonOptions& JsonOptionsOf(lua_State* lua) {
  void* const own = lua_touserdata(lua, lua_upvalueindex(1));
  return own == nullptr ? RunOf(lua).json : *static_cast<JsonOptions*>(own);
}

void AddJson(lua_State* lua) {
  lua_pushnil(lua);
  MakeJsonLibrary(lua);
  lua_setglobal(lua, "cjson");
}

}  // namespace nokv::script
