// The libraries that scripts have. Each function adds one library, or replaces functions of Lua's
// own libraries, in the global table of the interpreter.
//
// Thread-safety: none.
#pragma once

#include <lua.hpp>

namespace nokv::script {

void AddBaseFunctions(lua_State* lua);    // base_library.cc
void AddStringFunctions(lua_State* lua);  // string_library.cc
void AddRandomFunctions(lua_State* lua);  // random_library.cc
void AddRedis(lua_State* lua);            // redis_library.cc
void AddBit(lua_State* lua);              // bit_library.cc
void AddJson(lua_State* lua);             // json_library.cc
void AddMessagePack(lua_State* lua);      // message_pack_library.cc
void AddStruct(lua_State* lua);           // struct_library.cc

// Pushes the library `redis` for code that registers functions.
void PushLoadingRedis(lua_State* lua);  // redis_library.cc

// Compares two values for table.sort(), and checks the time. It uses the function in its upvalue,
// or `<` if that is nil.
int CompareInTime(lua_State* lua);  // base_library.cc

// redis.register_function().
int RegisterFunction(lua_State* lua);  // function_registry.cc

}  // namespace nokv::script
