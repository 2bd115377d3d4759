// Keeps the memory of an interpreter within Context::memory_bytes_max.
//
// Only live data should count, but Lua 5.1 can't collect garbage inside an allocation. So:
//
// 1. The allocator lets the memory exceed the limit, and makes Lua collect at its next chance.
// 2. If the memory stays above the limit, the next check of the script raises an error.
// 3. If the memory would exceed the limit by half of Context::script_bytes_max, the allocator
//    fails.
//
// Two collections of step 1 are a sixteenth of Context::script_bytes_max apart. Otherwise a script
// just below its limit would do nothing else. So a script can keep that much more.
//
// Thread-safety: none.
#pragma once

#include "gateway/script/context.h"

#include <cstddef>

namespace nokv::script {

// Lua's allocator. `data` is the Context. A null result raises an error in Lua.
void* AllocateForLua(void* data, void* block, size_t old_size, size_t new_size);

// Raises Lua's error for a lack of memory if the live data exceeds the limit.
void CheckLiveMemory(lua_State* lua);

// Returns `wanted_bytes`, or less: runs that overlap get twice the memory of one script together.
size_t LimitOfRun(const Context& context, size_t wanted_bytes);

}  // namespace nokv::script
