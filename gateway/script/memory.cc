#include "gateway/script/memory.h"

#include <algorithm>
#include <cstdlib>

namespace nokv::script {
namespace {

// Decides whether the memory may grow to `bytes`, which is above the limit.
bool MayExceedLimit(Context& context, size_t bytes) {
  if (bytes - context.memory_bytes_max > context.script_bytes_max / 2) return false;
  if (bytes > context.least_bytes + context.script_bytes_max / 16) {
    context.least_bytes = bytes;
    lua_gc(context.lua, LUA_GCRESTART, 0);  // Only lowers the threshold of the collector.
  }
  return true;
}

}  // namespace

void* AllocateForLua(void* data, void* block, size_t old_size, size_t new_size) {
  auto& context = *static_cast<Context*>(data);
  const size_t bytes = context.memory_bytes - old_size + new_size;
  const bool exceeds_limit = new_size > old_size && bytes > context.memory_bytes_max;
  if (exceeds_limit && !MayExceedLimit(context, bytes)) return nullptr;
  void* moved = nullptr;
  if (new_size == 0) {
    std::free(block);
  } else {
    moved = std::realloc(block, new_size);
    if (moved == nullptr) return nullptr;
  }
  context.memory_bytes = bytes;
  context.least_bytes = std::min(context.least_bytes, bytes);
  if (new_size >= kLargeValueBytes) AddLargeValue(context);
  if (old_size >= kLargeValueBytes) --context.large_values;
  return moved;
}

void CheckLiveMemory(lua_State* lua) {
  const Context& context = ContextOf(lua);
  if (context.least_bytes <= context.memory_bytes_max) return;
  lua_gc(lua, LUA_GCCOLLECT, 0);
  if (context.memory_bytes <= context.memory_bytes_max) return;
  // Only a failed allocation raises an error with the code LUA_ERRMEM. This one always fails.
  lua_newuserdata(lua, context.script_bytes_max);
}

size_t LimitOfRun(const Context& context, size_t wanted_bytes) {
  return std::min(wanted_bytes, context.idle_bytes + 2 * context.script_bytes_max);
}

}  // namespace nokv::script
