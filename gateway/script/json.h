// Converts between Lua values and JSON, as lua-cjson 2.1.0 does in Redis.
//
// Thread-safety: none.
#pragma once

#include <lua.hpp>

namespace nokv::script {

struct JsonOptions;

// The settings of the running function of cjson: those of its cjson.new(), or else of the run.
JsonOptions& JsonOptionsOf(lua_State* lua);

// cjson.encode() and cjson.decode().
int EncodeJson(lua_State* lua);
int DecodeJson(lua_State* lua);

}  // namespace nokv::script
