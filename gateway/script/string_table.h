// Makes Lua hash all bytes of a string, as Redis does.
//
// Lua keeps each string only once, in a hash table with chains. It hashes at most 32 bytes, so jobs
// that differ only in an ID share one chain, and each new one is compared with all others. Lua has
// no setting for that. So we link its static library, and the linker replaces the one function that
// creates strings (`--wrap` in CMakeLists.txt). The replacement needs Lua's private structures,
// which are final: 5.1.5 is the last release of Lua 5.1.
//
// Thread-safety: as the interpreter.
#pragma once

#include <lua.hpp>

namespace nokv::script {

// True if the replacement is linked, and Lua's structures are the expected ones.
bool HashesWholeStrings(lua_State* lua);

}  // namespace nokv::script
