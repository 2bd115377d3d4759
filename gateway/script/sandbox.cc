#include "gateway/script/sandbox.h"

#include "gateway/script/context.h"
#include "gateway/script/interpreter.h"
#include "gateway/script/libraries.h"
#include "gateway/script/sealed_table.h"

#include <initializer_list>

namespace nokv::script {
namespace {

constexpr char kScriptChunk[] = "@user_script";
constexpr char kFunctionChunk[] = "@user_function";

// Keys of the registry: the addresses of these bytes.
char globals_key;          // The real global table.
char loading_globals_key;  // The global table of function libraries while they are loaded.
char name_key;             // ChunkName(), which must stay in memory: see chunk.cc.

void OpenLibrary(lua_State* lua, lua_CFunction open, const char* name) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

int RefuseGlobal(lua_State* lua) {
  const char* const name = lua_tostring(lua, 2);
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                    name == nullptr ? luaL_typename(lua, 2) : name);
}

// Makes it an error to read a missing field of the table at the top of the stack.
void RefuseMissingFields(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, RefuseGlobal);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

// Makes the table in the field `name` read-only for scripts (sealed_table.h). The field belongs to
// the table at the top of the stack.
void SealField(lua_State* lua, const char* name) {
  lua_getfield(lua, -1, name);
  Seal(lua);
  lua_setfield(lua, -2, name);
}

void RemoveFields(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
}

// Scripts reach the real string table through strings, so the metatable of strings needs a seal,
// too.
void SealStringMetatable(lua_State* lua) {
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_getglobal(lua, LUA_STRLIBNAME);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

// Stores the value at the top of the stack in the registry, and removes it from the stack.
void Register(lua_State* lua, char* key) {
  lua_pushlightuserdata(lua, key);
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

void PushRegistered(lua_State* lua, char* key) {
  lua_pushlightuserdata(lua, key);
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

// os.clock(), the only function of `os`. Only differences between its results have a meaning.
int ReadSeconds(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(ContextOf(lua).clock.MonotonicNanos()) / 1e9);
  return 1;
}

void AddOs(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  lua_pushcfunction(lua, ReadSeconds);
  lua_setfield(lua, -2, "clock");
  lua_setglobal(lua, "os");
}

// Adds `server`, Valkey's name for `redis`, to the table at the top of the stack.
void AddServerAlias(lua_State* lua) {
  lua_getfield(lua, -1, "redis");
  lua_setfield(lua, -2, "server");
}

void SealEverything(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  RemoveFields(lua, {"dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"});
  for (const char* const name : {"bit", "cjson", "cmsgpack", LUA_COLIBNAME, LUA_MATHLIBNAME, "os",
                                 "redis", LUA_STRLIBNAME, "struct", LUA_TABLIBNAME}) {
    SealField(lua, name);
  }
  AddServerAlias(lua);
  SealStringMetatable(lua);
  RefuseMissingFields(lua);
  lua_pushvalue(lua, -1);
  Register(lua, &globals_key);

  lua_pushvalue(lua, -1);
  Seal(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_pop(lua, 1);
}

// The globals of a function library while it is loaded: only `redis`, with a few fields.
void AddLoadingGlobals(lua_State* lua) {
  lua_createtable(lua, 0, 1);
  PushLoadingRedis(lua);
  RefuseMissingFields(lua);
  Seal(lua);
  lua_setfield(lua, -2, "redis");
  AddServerAlias(lua);
  RefuseMissingFields(lua);
  Register(lua, &loading_globals_key);
}

}  // namespace

const char* ChunkName(Purpose purpose) {
  return purpose == Purpose::kScripts ? kScriptChunk : kFunctionChunk;
}

void OpenSandbox(lua_State* lua, Purpose purpose) {
  lua_pushstring(lua, ChunkName(purpose));
  Register(lua, &name_key);

  OpenLibrary(lua, luaopen_base, "");
  OpenLibrary(lua, luaopen_table, LUA_TABLIBNAME);
  OpenLibrary(lua, luaopen_string, LUA_STRLIBNAME);
  OpenLibrary(lua, luaopen_math, LUA_MATHLIBNAME);
  AddBaseFunctions(lua);
  AddStringFunctions(lua);
  AddRandomFunctions(lua);
  AddRedis(lua);
  AddOs(lua);
  AddBit(lua);
  AddJson(lua);
  AddMessagePack(lua);
  AddStruct(lua);
  if (purpose == Purpose::kFunctions) {
    lua_getglobal(lua, "redis");
    RemoveFields(lua, {"breakpoint", "debug", "replicate_commands"});
    lua_pop(lua, 1);
    AddLoadingGlobals(lua);
  }
  SealEverything(lua);
  // Collects all garbage whenever the memory in use has doubled. Small steps could fall behind a
  // script that makes large strings, and it would be stopped although it needs little memory.
  lua_gc(lua, LUA_GCSETSTEPMUL, 0);
}

void PushGlobals(lua_State* lua) { PushRegistered(lua, &globals_key); }

// Code finds its globals through the metatable of the sealed global table.
void ShowGlobals(lua_State* lua, Visible visible) {
  lua_getmetatable(lua, LUA_GLOBALSINDEX);
  PushRegistered(lua, visible == Visible::kAll ? &globals_key : &loading_globals_key);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);
}

}  // namespace nokv::script
