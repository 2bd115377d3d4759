#include "gateway/script/context.h"

#include "engine/base/check.h"

#include <utility>

namespace nokv::script {
namespace {

// Setting the hook restarts its counter. So it is set only to lower the count. Otherwise a script
// could put off the check for ever.
void CheckOftenEnough(lua_State* lua) {
  const int instructions = InstructionsPerCheck(ContextOf(lua));
  if (lua_gethookcount(lua) > instructions) {
    lua_sethook(lua, CheckScript, LUA_MASKCOUNT, instructions);
  }
}

}  // namespace

// The interpreter passes its context to Lua's allocator.
Context& ContextOf(lua_State* lua) {
  void* context = nullptr;
  lua_getallocf(lua, &context);
  return *static_cast<Context*>(context);
}

void RaiseValue(lua_State* lua) {
  lua_error(lua);
  CheckFailed(__FILE__, __LINE__, "lua_error() does not return");
}

void RaiseText(lua_State* lua, const std::string& message) {
  luaL_where(lua, 1);
  lua_pushlstring(lua, message.data(), message.size());
  lua_concat(lua, 2);
  RaiseValue(lua);
}

void Stop(lua_State* lua, absl::Status why) {
  ContextOf(lua).stop = std::move(why);
  // From now on each instruction of the script raises the error again, so pcall() can't hold it up.
  // A coroutine's caller has a counter of its own and goes on until its next check.
  lua_sethook(lua, CheckScript, LUA_MASKCOUNT, 1);
  Raise(lua, "the script was stopped");
}

void CheckTime(lua_State* lua) {
  Context& context = ContextOf(lua);
  if (!context.stop.ok()) Stop(lua, context.stop);
  if (context.clock.MonotonicNanos() < context.end_nanos) return;
  Stop(lua, absl::DeadlineExceededError("the script took too long and was stopped"));
}

void CheckScript(lua_State* lua, lua_Debug*) {
  CheckTime(lua);
  CheckOftenEnough(lua);  // Each coroutine has a counter of its own.
}

void AddLargeValue(Context& context) {
  ++context.large_values;
  if (context.lua != nullptr) CheckOftenEnough(context.lua);
}

}  // namespace nokv::script
