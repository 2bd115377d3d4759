// Compiles Lua code, but never accepts compiled code: that could crash the process.
//
// Thread-safety: none.
#pragma once

#include <lua.hpp>
#include <string_view>

namespace nokv::script {

// As lua_load(): pushes the function and returns 0, or pushes an error message. `name` says in
// error messages where the code is from. Checks the time: see CheckTime().
int LoadText(lua_State* lua, std::string_view text, const char* name);

// As LoadText(), for code that the function at index 1 returns in pieces. Index 3 must be free for
// use.
int LoadPieces(lua_State* lua, const char* name);

}  // namespace nokv::script
