// Replaces functions of Lua that could change sealed tables, load compiled code, run for too long,
// or crash.
#include "gateway/script/chunk.h"
#include "gateway/script/context.h"
#include "gateway/script/libraries.h"
#include "gateway/script/sealed_table.h"

#include <climits>

namespace nokv::script {
namespace {

// Only collects and counts. In Redis scripts can also tune the collector, which affects others.
int CollectGarbage(lua_State* lua) {
  static const char* const options[] = {"collect", "count",    "step",       "stop",
                                        "restart", "setpause", "setstepmul", nullptr};

  enum : int { kCollect, kCount, kStep };

  const int option = luaL_checkoption(lua, 1, "collect", options);
  if (option == kCollect || option == kStep) {
    CheckTime(lua);
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
  if (option == kStep) {
    lua_pushboolean(lua, 1);  // The collection is complete.
  } else {
    constexpr double kKilobyte = 1024;
    const double kilobytes = static_cast<double>(ContextOf(lua).memory_bytes) / kKilobyte;
    lua_pushnumber(lua, option == kCount ? kilobytes : 0);
  }
  return 1;
}

// Returns the results of load() and loadstring(): the function, or nil and the error message.
int ReturnChunk(lua_State* lua, int failure) {
  if (failure == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int LoadFunction(lua_State* lua) {
  const char* const name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 3);
  return ReturnChunk(lua, LoadPieces(lua, name));
}

int LoadString(lua_State* lua) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  return ReturnChunk(lua, LoadText(lua, {text, size}, luaL_optstring(lua, 2, text)));
}

int Next(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  if (PushSealed(lua, 1)) lua_replace(lua, 1);
  if (lua_next(lua, 1) != 0) return 2;
  lua_pushnil(lua);
  return 1;
}

int Pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));  // Next().
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

// pcall(). As in Redis, the error of a failed command is then a text, and not the table that
// redis.pcall() returns.
int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  const bool is_ok = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0;
  if (!is_ok && lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    if (lua_isstring(lua, -1) != 0) {
      lua_replace(lua, -2);
    } else {
      lua_pop(lua, 1);
    }
  }
  luaL_checkstack(lua, 1, "too many results");
  lua_pushboolean(lua, is_ok ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

// Lua calls this with an error that a function under xpcall() has raised. If the script was
// stopped, its own handler must not run, because Lua could not stop the handler.
int HandleError(lua_State* lua) {
  if (!RunOf(lua).stop.ok()) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

int ProtectedCallWithHandler(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_pushcclosure(lua, HandleError, 1);
  lua_insert(lua, 1);
  const bool is_ok = lua_pcall(lua, 0, LUA_MULTRET, 1) == 0;
  lua_pushboolean(lua, is_ok ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

int RawGet(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  if (PushSealed(lua, 1)) lua_replace(lua, 1);
  lua_rawget(lua, 1);
  return 1;
}

int RawSet(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  luaL_checkany(lua, 2);
  luaL_checkany(lua, 3);
  CheckMayChange(lua, 1);
  lua_settop(lua, 3);
  lua_rawset(lua, 1);
  return 1;
}

int SetMetatable(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const bool is_right = lua_isnil(lua, 2) || lua_istable(lua, 2);
  luaL_argcheck(lua, is_right, 2, "nil or table expected");
  CheckMayChange(lua, 1);
  if (luaL_getmetafield(lua, 1, "__metatable") != 0) {
    luaL_error(lua, "cannot change a protected metatable");
  }
  lua_settop(lua, 2);
  lua_setmetatable(lua, 1);
  return 1;
}

// Lua's own unpack() computes the number of elements in 32 bits, which can overflow.
int Unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last =
      lua_isnoneornil(lua, 3) ? static_cast<int>(lua_objlen(lua, 1)) : luaL_checkint(lua, 3);
  if (first > last) return 0;
  const int64_t size = last - first + 1;
  if (size >= INT_MAX || lua_checkstack(lua, static_cast<int>(size)) == 0) {
    luaL_error(lua, "too many results to unpack");
  }
  for (int64_t i = first; i <= last; ++i) lua_rawgeti(lua, 1, static_cast<int>(i));
  return static_cast<int>(size);
}

// With a position far below 1, table.insert() moves two thousand million elements. Unlike Lua's own
// function, this one checks the time.
int TableInsert(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  CheckMayChange(lua, 1);
  const int end = static_cast<int>(lua_objlen(lua, 1)) + 1;
  const int arguments = lua_gettop(lua);
  if (arguments == 2) {
    lua_rawseti(lua, 1, end);
    return 0;
  }
  if (arguments != 3) return luaL_error(lua, "wrong number of arguments to 'insert'");
  const int position = luaL_checkint(lua, 2);
  LoopGuard guard(lua);
  for (int i = end; i > position; --i) {
    guard.Step();
    lua_rawgeti(lua, 1, i - 1);
    lua_rawseti(lua, 1, i);
  }
  lua_rawseti(lua, 1, position);
  return 0;
}

// Lua's own table.sort(), which is the upvalue, checks the time only in comparisons that are
// written in Lua. This one does so in the others too.
int TableSort(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_settop(lua, 2);
  if (lua_isnil(lua, 2) || lua_iscfunction(lua, 2) != 0) lua_pushcclosure(lua, CompareInTime, 1);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

// coroutine.running(). As in Redis, it is nil outside of the script's own coroutines. The thread of
// the run is reused, so scripts must not get it.
int RunningCoroutine(lua_State* lua) {
  if (lua == RunOf(lua).lua) {
    lua_pushnil(lua);
  } else {
    lua_pushthread(lua);
  }
  return 1;
}

constexpr luaL_Reg kBaseFunctions[] = {{"collectgarbage", CollectGarbage},
                                       {"load", LoadFunction},
                                       {"loadstring", LoadString},
                                       {"next", Next},
                                       {"pcall", ProtectedCall},
                                       {"rawget", RawGet},
                                       {"rawset", RawSet},
                                       {"setmetatable", SetMetatable},
                                       {"unpack", Unpack},
                                       {"xpcall", ProtectedCallWithHandler},
                                       {nullptr, nullptr}};

constexpr luaL_Reg kCoroutineFunctions[] = {{"running", RunningCoroutine}, {nullptr, nullptr}};

constexpr luaL_Reg kTableFunctions[] = {{"insert", TableInsert}, {nullptr, nullptr}};

}  // namespace

int CompareInTime(lua_State* lua) {
  CheckTime(lua);
  if (lua_isnil(lua, lua_upvalueindex(1))) {
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 2, 1);
  return 1;
}

void AddBaseFunctions(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  luaL_register(lua, nullptr, kBaseFunctions);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, Pairs, 1);
  lua_setfield(lua, -2, "pairs");
  lua_pop(lua, 1);
  luaL_register(lua, LUA_COLIBNAME, kCoroutineFunctions);
  lua_pop(lua, 1);
  luaL_register(lua, LUA_TABLIBNAME, kTableFunctions);
  lua_getfield(lua, -1, "sort");
  lua_pushcclosure(lua, TableSort, 1);
  lua_setfield(lua, -2, "sort");
  lua_pop(lua, 1);
}

}  // namespace nokv::script
