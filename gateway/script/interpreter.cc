#include "gateway/script/interpreter.h"

#include "engine/base/check.h"
#include "gateway/script/chunk.h"
#include "gateway/script/context.h"
#include "gateway/script/libraries.h"
#include "gateway/script/reply.h"
#include "gateway/script/sandbox.h"

#include <cstdlib>
#include <utility>

namespace nokv::script {
namespace {

// After a script, all garbage is collected if there may be more than this.
constexpr size_t kGarbageBytesMax = 32 << 20;

// Lua's allocator. If there is no memory, or if the script would exceed its limit, it returns null:
// that raises an error in Lua.
void* Allocate(void* data, void* block, size_t old_size, size_t new_size) {
  auto& context = *static_cast<Context*>(data);
  const size_t bytes = context.memory_bytes - old_size + new_size;
  if (new_size > old_size && bytes > context.memory_bytes_max) return nullptr;
  void* moved = nullptr;
  if (new_size == 0) {
    std::free(block);
  } else {
    moved = std::realloc(block, new_size);
    if (moved == nullptr) return nullptr;
  }
  context.memory_bytes = bytes;
  if (new_size >= kLargeValueBytes) AddLargeValue(context);
  if (old_size >= kLargeValueBytes) --context.large_values;
  return moved;
}

int DieOfError(lua_State*) {
  CheckFailed(__FILE__, __LINE__, "errors in Lua end in Protect()");
  return 0;
}

void PushTexts(lua_State* lua, std::span<const std::string_view> texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  int index = 0;
  for (const std::string_view text : texts) {
    lua_pushlstring(lua, text.data(), text.size());
    lua_rawseti(lua, -2, ++index);
  }
}

void SetGlobalArray(lua_State* lua, const char* name, std::span<const std::string_view> texts) {
  PushGlobals(lua);
  PushTexts(lua, texts);
  lua_setfield(lua, -2, name);
  lua_pop(lua, 1);
}

// Lua calls this where an error begins that the script doesn't catch. Notes the line, which may be
// that of the caller if a library function has raised the error.
int NoteError(lua_State* lua) {
  bool is_innermost = true;
  for (int level = 1;; ++level) {
    lua_Debug where{};
    if (lua_getstack(lua, level, &where) == 0 || lua_getinfo(lua, "Slf", &where) == 0) return 1;
    const lua_CFunction function = lua_tocfunction(lua, -1);
    lua_pop(lua, 1);
    if (function == CompareInTime) continue;  // Redis has no such call.
    if (std::exchange(is_innermost, false) && function != nullptr) continue;
    ContextOf(lua).error_position = fmt::format("{}:{}", where.source, where.currentline);
    return 1;
  }
}

// The text of the error at the top of the stack, as Redis sends it.
std::string TextOfError(lua_State* lua) {
  switch (lua_type(lua, -1)) {
    case LUA_TNUMBER:
    case LUA_TSTRING:
      return fmt::format("ERR {}", lua_tostring(lua, -1));
    case LUA_TNIL:
      return "ERR nil";
    case LUA_TBOOLEAN:
      return lua_toboolean(lua, -1) != 0 ? "ERR true" : "ERR false";
    case LUA_TTABLE:
      lua_pushliteral(lua, "err");
      lua_rawget(lua, -2);
      if (lua_type(lua, -1) == LUA_TSTRING) return lua_tostring(lua, -1);
      break;
    default:
      break;
  }
  return "ERR unknown error";
}

// Redis adds the script and the line to each error that a script doesn't catch.
std::string OriginOf(const Context& context, std::string_view name) {
  if (context.error_position.empty()) return "";
  return fmt::format(" script: {}, on {}.", name, context.error_position);
}

void RunFunction(lua_State* lua, Purpose purpose, const Invocation& invocation,
                 resp::Writer& reply) {
  Context& context = ContextOf(lua);
  lua_pushcfunction(lua, NoteError);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, invocation.function);
  int parameters = 0;
  if (purpose == Purpose::kFunctions) {
    PushTexts(lua, invocation.keys);
    PushTexts(lua, invocation.arguments);
    parameters = 2;
  } else {
    SetGlobalArray(lua, "KEYS", invocation.keys);
    SetGlobalArray(lua, "ARGV", invocation.arguments);
  }
  const int failure = lua_pcall(lua, parameters, 1, 1);
  if (!context.stop.ok()) return;
  if (failure == 0) return WriteValue(lua, reply);
  if (failure == LUA_ERRMEM) RaiseValue(lua);
  reply.Error(TextOfError(lua) + OriginOf(context, invocation.name));
}

// Runs the code of a library. Returns Redis's message without an error code if it fails, or an
// empty text.
std::string RunLibrary(lua_State* lua, std::string_view code) {
  if (LoadText(lua, code, ChunkName(Purpose::kFunctions)) != 0) {
    return fmt::format("Error compiling function: {}", lua_tostring(lua, -1));
  }
  const int failure = lua_pcall(lua, 0, 0, 0);
  if (failure == LUA_ERRMEM) RaiseValue(lua);
  if (failure == 0) return "";
  const bool is_late = !ContextOf(lua).stop.ok();
  return "Error registering functions: " +
         (is_late ? "ERR FUNCTION LOAD timeout" : TextOfError(lua));
}

}  // namespace

Interpreter::Interpreter(Clock& clock, size_t script_bytes_max, Purpose purpose)
    : purpose_(purpose),
      context_(std::make_unique<Context>(clock, script_bytes_max)),
      lua_(lua_newstate(Allocate, context_.get())) {
  NOKV_CHECK(lua_ != nullptr);
  lua_atpanic(lua_, DieOfError);
  NOKV_CHECK(Protect(lua_, [purpose](lua_State* lua) { OpenSandbox(lua, purpose); }) == 0);
}

Interpreter::~Interpreter() { lua_close(lua_); }

size_t Interpreter::memory_bytes() const { return context_->memory_bytes; }

absl::StatusOr<int> Interpreter::Compile(std::string_view code) {
  context_->memory_bytes_max = context_->memory_bytes + context_->script_bytes_max;
  int function = 0;
  const int failure = Protect(lua_, [&](lua_State* lua) {
    if (LoadText(lua, code, ChunkName(purpose_)) != 0) RaiseValue(lua);
    function = luaL_ref(lua, LUA_REGISTRYINDEX);
  });
  if (failure == 0) return function;
  absl::Status status = InvalidArgumentError("{}", lua_tostring(lua_, -1));
  lua_settop(lua_, 0);
  return status;
}

void Interpreter::Release(int function) {
  context_->memory_bytes_max = SIZE_MAX;
  NOKV_CHECK(Protect(lua_, [function](lua_State* lua) {
               luaL_unref(lua, LUA_REGISTRYINDEX, function);
             }) == 0);
}

void Interpreter::Begin(const Invocation& invocation) {
  Context& context = *context_;
  context.memory_bytes_max = context.memory_bytes + context.script_bytes_max;
  context.commands = &invocation.commands;
  context.end_nanos = invocation.end_nanos;
  context.protocol = resp::Protocol::kResp2;
  context.random = invocation.seed & ((uint64_t{1} << 48) - 1);
  context.json = {};
  context.stop = absl::OkStatus();
  context.error_position.clear();
  context.lua = lua_;
  lua_sethook(lua_, CheckScript, LUA_MASKCOUNT, InstructionsPerCheck(context));
}

absl::Status Interpreter::Run(const Invocation& invocation, resp::Writer& reply) {
  Begin(invocation);
  const size_t reply_start = reply.output_bytes();
  const int failure =
      Protect(lua_, [&](lua_State* lua) { RunFunction(lua, purpose_, invocation, reply); });
  lua_settop(lua_, 0);
  CollectGarbage();
  const absl::Status& stop = context_->stop;
  if (failure != 0 || !stop.ok()) reply.Undo(reply_start);
  if (absl::IsDeadlineExceeded(stop) && !invocation.fails_when_late) {
    reply.Error(fmt::format("ERR NoKV: {}{}", StdView(stop.message()),
                            OriginOf(*context_, invocation.name)));
    return absl::OkStatus();
  }
  if (stop.ok() && failure != 0) {
    reply.Error(fmt::format("OOM NoKV: the script {} needs more than {} MiB of memory",
                            invocation.name, context_->script_bytes_max >> 20));
  }
  return stop;
}

absl::StatusOr<std::vector<RegisteredFunction>> Interpreter::Load(std::string_view code,
                                                                  CommandRunner& commands,
                                                                  uint64_t end_nanos) {
  NOKV_CHECK(purpose_ == Purpose::kFunctions);
  Begin({.end_nanos = end_nanos, .commands = commands});
  FunctionRegistry registry;
  context_->registry = &registry;
  std::string error;
  const int failure = Protect(lua_, [&](lua_State* lua) {
    ShowGlobals(lua, Visible::kForLoading);
    error = RunLibrary(lua, code);
  });
  lua_settop(lua_, 0);
  context_->registry = nullptr;
  context_->memory_bytes_max = SIZE_MAX;
  NOKV_CHECK(Protect(lua_, [](lua_State* lua) { ShowGlobals(lua, Visible::kAll); }) == 0);
  if (failure != 0) error = "NoKV: the library needs too much memory";
  if (error.empty()) return registry.functions();
  for (const RegisteredFunction& function : registry.functions()) Release(function.function);
  return InvalidArgumentError("{}", error);
}

void Interpreter::CollectGarbage() {
  if (context_->memory_bytes >= live_bytes_ + kGarbageBytesMax) CollectAllGarbage();
}

void Interpreter::CollectAllGarbage() {
  context_->memory_bytes_max = SIZE_MAX;
  NOKV_CHECK(Protect(lua_, [this](lua_State* lua) {
               if (purpose_ == Purpose::kScripts) {
                 SetGlobalArray(lua, "KEYS", {});
                 SetGlobalArray(lua, "ARGV", {});
               }
               lua_gc(lua, LUA_GCCOLLECT, 0);
             }) == 0);
  live_bytes_ = context_->memory_bytes;
}

}  // namespace nokv::script
