#include "gateway/script/interpreter.h"

#include "engine/base/check.h"
#include "gateway/script/chunk.h"
#include "gateway/script/context.h"
#include "gateway/script/libraries.h"
#include "gateway/script/memory.h"
#include "gateway/script/reply.h"
#include "gateway/script/sandbox.h"
#include "gateway/script/string_table.h"

#include <algorithm>
#include <utility>

namespace nokv::script {
namespace {

// After a script, all garbage is collected if there may be more than this part of its limit.
constexpr size_t kGarbageDivisor = 8;

constexpr size_t kSpareRunsMax = 16;

int DieOfError(lua_State*) {
  CheckFailed(__FILE__, __LINE__, "errors in Lua end in Protect()");
  return 0;
}

void PushTexts(lua_State* lua, std::span<const std::string_view> texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  int index = 0;
  for (const std::string_view text : texts) {
    PushText(lua, text);
    lua_rawseti(lua, -2, ++index);
  }
}

// Frees the values of the globals KEYS and ARGV. The fields stay, so that ShowArguments() needs no
// memory.
void HideArguments(lua_State* lua) {
  PushGlobals(lua);
  for (const char* const name : {"KEYS", "ARGV"}) {
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, name);
  }
  lua_pop(lua, 1);
  ContextOf(lua).shown_run = nullptr;
}

// Returns a reference in the registry that can be changed without allocating memory.
int NewReference(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return luaL_ref(lua, LUA_REGISTRYINDEX);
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
    RunOf(lua).error_position = fmt::format("{}:{}", where.source, where.currentline);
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
std::string OriginOf(const RunState& run) {
  if (run.error_position.empty()) return "";
  return fmt::format(" script: {}, on {}.", run.name, run.error_position);
}

void RunFunction(lua_State* lua, Purpose purpose, const Invocation& invocation,
                 resp::Writer& reply) {
  RunState& run = RunOf(lua);
  lua_pushcfunction(lua, NoteError);
  // This comes first, because the function may be released as soon as the run is suspended.
  lua_rawgeti(lua, LUA_REGISTRYINDEX, invocation.function);
  PushTexts(lua, invocation.keys);
  PushTexts(lua, invocation.arguments);
  if (purpose == Purpose::kScripts) {
    lua_rawseti(lua, LUA_REGISTRYINDEX, run.arguments);
    lua_rawseti(lua, LUA_REGISTRYINDEX, run.keys);
  }
  ShowArguments(ContextOf(lua));
  const int failure = lua_pcall(lua, purpose == Purpose::kFunctions ? 2 : 0, 1, 1);
  if (!run.stop.ok()) return;
  // Otherwise another function could change a table of its library after its size was written.
  run.may_yield = false;
  if (failure == 0) return WriteValue(lua, reply);
  if (failure == LUA_ERRMEM) RaiseValue(lua);
  reply.Error(TextOfError(lua) + OriginOf(run));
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
  return "Error registering functions: " +
         (RunOf(lua).is_late ? "ERR FUNCTION LOAD timeout" : TextOfError(lua));
}

}  // namespace

Interpreter::Interpreter(Clock& clock, size_t script_bytes_max, Purpose purpose)
    : purpose_(purpose),
      context_(std::make_unique<Context>(clock, script_bytes_max)),
      lua_(lua_newstate(AllocateForLua, context_.get())) {
  NOKV_CHECK(lua_ != nullptr);
  lua_atpanic(lua_, DieOfError);
  context_->lua = lua_;
  NOKV_CHECK(Protect(lua_, [this](lua_State* lua) {
               OpenSandbox(lua, purpose_);
               if (purpose_ == Purpose::kScripts) HideArguments(lua);
               NOKV_CHECK(HashesWholeStrings(lua));
             }) == 0);
  live_bytes_ = context_->memory_bytes;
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

std::unique_ptr<RunState> Interpreter::NewRunState() {
  auto run = std::make_unique<RunState>();
  context_->memory_bytes_max = SIZE_MAX;
  NOKV_CHECK(Protect(lua_, [&](lua_State* lua) {
               run->lua = lua_newthread(lua);
               run->thread = luaL_ref(lua, LUA_REGISTRYINDEX);
               if (purpose_ == Purpose::kFunctions) return;
               run->keys = NewReference(lua);
               run->arguments = NewReference(lua);
             }) == 0);
  return run;
}

std::unique_ptr<RunState> Interpreter::Begin(const Invocation& invocation) {
  Context& context = *context_;
  NOKV_CHECK(context.run == nullptr);
  if (spare_runs_.empty()) spare_runs_.push_back(NewRunState());
  std::unique_ptr<RunState> run = std::move(spare_runs_.back());
  spare_runs_.pop_back();
  if (runs_++ == 0) context.idle_bytes = context.memory_bytes;
  run->commands = &invocation.commands;
  run->name = invocation.name;
  run->registry = nullptr;
  run->end_nanos = invocation.end_nanos;
  run->waited_before_nanos = invocation.commands.waited_nanos();
  run->may_yield = true;
  run->memory_bytes_max = LimitOfRun(context, context.memory_bytes + context.script_bytes_max);
  run->protocol = resp::Protocol::kResp2;
  run->random = invocation.seed & ((uint64_t{1} << 48) - 1);
  run->json = {};
  run->stop = absl::OkStatus();
  run->is_late = false;
  run->error_position.clear();
  context.run = run.get();
  context.memory_bytes_max = run->memory_bytes_max;
  lua_sethook(run->lua, CheckScript, LUA_MASKCOUNT, InstructionsPerCheck(context));
  return run;
}

void Interpreter::End(std::unique_ptr<RunState> run) {
  Context& context = *context_;
  context.run = nullptr;
  context.shown_run = nullptr;
  context.memory_bytes_max = SIZE_MAX;
  lua_settop(run->lua, 0);
  if (spare_runs_.size() == kSpareRunsMax) {
    for (const int reference : {run->thread, run->keys, run->arguments}) Release(reference);
  } else {
    for (const int reference : {run->keys, run->arguments}) {
      if (reference == LUA_NOREF) continue;
      lua_pushboolean(lua_, 0);
      lua_rawseti(lua_, LUA_REGISTRYINDEX, reference);
    }
    run->ClearReply();
    spare_runs_.push_back(std::move(run));
  }
  if (--runs_ > 0) return;  // The data of other runs would look like garbage.
  live_bytes_ = std::min(live_bytes_, context.memory_bytes);
  if (context.memory_bytes - live_bytes_ >= context.script_bytes_max / kGarbageDivisor) {
    CollectAllGarbage();
  }
}

absl::Status Interpreter::Run(const Invocation& invocation, resp::Writer& reply) {
  std::unique_ptr<RunState> run = Begin(invocation);
  const size_t reply_start = reply.output_bytes();
  const int failure =
      Protect(run->lua, [&](lua_State* lua) { RunFunction(lua, purpose_, invocation, reply); });
  absl::Status status = run->stop;
  if (failure != 0 || !status.ok()) reply.Undo(reply_start);
  if (run->is_late && !invocation.fails_when_late) {
    reply.Error(fmt::format("ERR NoKV: {}{}", StdView(status.message()), OriginOf(*run)));
    status = absl::OkStatus();
  } else if (status.ok() && failure != 0) {
    reply.Error(fmt::format("OOM NoKV: the script {} needs more than {} MiB of memory", run->name,
                            context_->script_bytes_max >> 20));
  }
  End(std::move(run));
  return status;
}

absl::StatusOr<std::vector<RegisteredFunction>> Interpreter::Load(std::string_view code,
                                                                  CommandRunner& commands,
                                                                  uint64_t end_nanos) {
  NOKV_CHECK(purpose_ == Purpose::kFunctions);
  std::unique_ptr<RunState> run = Begin({.end_nanos = end_nanos, .commands = commands});
  FunctionRegistry registry;
  run->registry = &registry;
  run->may_yield = false;  // Other runs would see the globals for loading.
  std::string error;
  const int failure = Protect(run->lua, [&](lua_State* lua) {
    ShowGlobals(lua, Visible::kForLoading);
    error = RunLibrary(lua, code);
  });
  End(std::move(run));
  NOKV_CHECK(Protect(lua_, [](lua_State* lua) { ShowGlobals(lua, Visible::kAll); }) == 0);
  if (failure != 0) error = "NoKV: the library needs too much memory";
  if (error.empty()) return registry.functions();
  for (const RegisteredFunction& function : registry.functions()) Release(function.function);
  return InvalidArgumentError("{}", error);
}

void Interpreter::CollectAllGarbage() {
  context_->memory_bytes_max = SIZE_MAX;
  NOKV_CHECK(Protect(lua_, [this](lua_State* lua) {
               if (purpose_ == Purpose::kScripts) HideArguments(lua);
               lua_gc(lua, LUA_GCCOLLECT, 0);
             }) == 0);
  live_bytes_ = context_->memory_bytes;
}

}  // namespace nokv::script
