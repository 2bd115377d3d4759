#include "gateway/script/context.h"

#include "engine/base/check.h"
#include "gateway/script/memory.h"
#include "gateway/script/sandbox.h"

#include <utility>

namespace nokv::script {
namespace {

// Each long string may have to be compared with all similar ones, by Lua or in a table.

// Setting the hook restarts its counter. So it is set only to lower the count. Otherwise a script
// could put off the check for ever.
void CheckOftenEnough(lua_State* lua) {
  const int instructions = InstructionsPerCheck(ContextOf(lua));
  if (lua_gethookcount(lua) > instructions) {
    lua_sethook(lua, CheckScript, LUA_MASKCOUNT, instructions);
  }
}

absl::Status YieldToOthers(Context& context) {
  CommandRunner& commands = *context.run->commands;
  const Suspension suspension(context);
  return commands.Yield();
}

bool HasTimeLeft(const RunState& run, uint64_t now_nanos) {
  if (now_nanos < run.end_nanos) return true;
  return now_nanos - run.end_nanos < run.commands->waited_nanos() - run.waited_before_nanos;
}

}  // namespace

// The interpreter passes its context to Lua's allocator.
Context& ContextOf(lua_State* lua) {
  void* context = nullptr;
  lua_getallocf(lua, &context);
  return *static_cast<Context*>(context);
}

// Uses the main thread, because the stack of the run may be full.
void ShowArguments(Context& context) {
  const RunState& run = *context.run;
  context.shown_run = &run;
  if (run.keys == LUA_NOREF) return;
  lua_State* const lua = context.lua;
  PushGlobals(lua);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, run.keys);
  lua_setfield(lua, -2, "KEYS");
  lua_rawgeti(lua, LUA_REGISTRYINDEX, run.arguments);
  lua_setfield(lua, -2, "ARGV");
  lua_pop(lua, 1);
}

Suspension::~Suspension() {
  context_.run = &run_;
  if (context_.memory_bytes > memory_bytes_) {  // Other runs have taken this memory.
    const size_t taken_bytes = context_.memory_bytes - memory_bytes_;
    run_.memory_bytes_max = LimitOfRun(context_, run_.memory_bytes_max + taken_bytes);
  }
  context_.memory_bytes_max = run_.memory_bytes_max;
  if (context_.shown_run != &run_) ShowArguments(context_);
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
  RunOf(lua).stop = std::move(why);
  // From now on each instruction of the script raises the error again, so pcall() can't hold it up.
  // A coroutine's caller has a counter of its own and goes on until its next check.
  lua_sethook(lua, CheckScript, LUA_MASKCOUNT, 1);
  Raise(lua, "the script was stopped");
}

void CheckTime(lua_State* lua) {
  Context& context = ContextOf(lua);
  RunState& run = *context.run;
  if (!run.stop.ok()) Stop(lua, run.stop);
  if (run.may_yield) {
    absl::Status status = YieldToOthers(context);
    if (!status.ok()) Stop(lua, std::move(status));
  }
  if (HasTimeLeft(run, context.clock.MonotonicNanos())) return;
  run.is_late = true;
  Stop(lua, absl::DeadlineExceededError("the script took too long and was stopped"));
}

void CheckScript(lua_State* lua, lua_Debug*) {
  CheckTime(lua);
  CheckLiveMemory(lua);
  CheckOftenEnough(lua);  // Each coroutine has a counter of its own.
}

void AddLargeValue(Context& context) {
  ++context.large_values;
  if (context.run != nullptr) CheckOftenEnough(context.run->lua);
}

}  // namespace nokv::script
