// The state that the functions of the Lua libraries share while a script runs.
//
// Lua is linked as it is compiled for C++ (liblua5.1-c++): an error in Lua unwinds the stack like
// an exception, so the objects of the functions that it leaves are destroyed. Errors must never
// leave Lua. For this, everything that calls Lua from outside does so through Protect().
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "gateway/resp/writer.h"
#include "gateway/script/command_runner.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <lua.hpp>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace nokv::script {

// The settings of cjson. Each script, and each result of cjson.new(), begins with the defaults.
struct JsonOptions {
  enum class InvalidNumbers : uint8_t { kRefuse = 0, kWrite = 1, kWriteNull = 2 };

  bool converts_sparse = false;  // Writes very sparse arrays as objects. False: refuses them.
  int sparse_ratio = 2;
  int sparse_safe = 10;
  int encode_depth_max = 1000;
  int decode_depth_max = 1000;
  int digits = 14;
  InvalidNumbers encode_invalid = InvalidNumbers::kRefuse;
  bool decodes_invalid = true;
  bool keeps_buffer = true;  // Has no effect.
};

class FunctionRegistry;

// The state of one run of a script or function. Several runs can be in progress, and all but one of
// them are suspended (command_runner.h). An interpreter reuses these objects.
struct RunState {
  // Empties `reply`, and frees its memory if it was large.
  void ClearReply() {
    constexpr size_t kBytesKept = 1 << 20;
    reply.clear();
    if (reply.capacity() > kBytesKept) reply.shrink_to_fit();
  }

  lua_State* lua = nullptr;  // The run's own thread.
  // References in Lua's registry: to the thread, and for scripts to KEYS and ARGV.
  int thread = LUA_NOREF;
  int keys = LUA_NOREF;
  int arguments = LUA_NOREF;

  CommandRunner* commands = nullptr;
  std::string name;                      // A copy, because the script may be forgotten meanwhile.
  FunctionRegistry* registry = nullptr;  // Set while a library of functions is loaded.

  uint64_t end_nanos = UINT64_MAX;     // Monotonic time at which the run ends if it never waits.
  uint64_t waited_before_nanos = 0;    // CommandRunner::waited_nanos() at the start.
  bool may_yield = true;               // Whether CheckTime() may suspend the run.
  size_t memory_bytes_max = SIZE_MAX;  // For all memory of the interpreter.
  size_t output_bytes = 0;  // Size of the texts that library functions are writing (output.h).

  resp::Protocol protocol = resp::Protocol::kResp2;  // Of the replies that the script gets.
  uint64_t random = 0;                               // The 48 bits of math.random's state.
  JsonOptions json;
  absl::Status stop;           // Not OK once the script has been stopped.
  bool is_late = false;        // It was stopped because its time was over.
  std::string error_position;  // File and line of the script's last uncaught error.

  // Reused by each redis.call().
  std::vector<std::string_view> words;
  std::string reply;
};

// The state of an interpreter that all its runs share.
struct Context {
  Context(Clock& script_clock, size_t bytes_max)
      : clock(script_clock), script_bytes_max(bytes_max) {}

  Clock& clock;
  const size_t script_bytes_max;  // Memory limit of a script: see Interpreter.
  lua_State* lua = nullptr;       // The main thread. No script runs on it.

  RunState* run = nullptr;              // Null while no run is in progress, or all are suspended.
  const RunState* shown_run = nullptr;  // The run whose KEYS and ARGV the global table has.

  // See memory.h.
  size_t memory_bytes = 0;             // All memory of the interpreter.
  size_t memory_bytes_max = SIZE_MAX;  // The limit that applies now.
  size_t least_bytes = 0;              // The least memory since the limit last caused a collection.
  size_t idle_bytes = 0;               // The memory when no run was in progress for the last time.
  size_t large_values = 0;             // Blocks of memory with at least kLargeValueBytes.
};

Context& ContextOf(lua_State* lua);

// The run that has called a library function.
inline RunState& RunOf(lua_State* lua) { return *ContextOf(lua).run; }

// Sets the globals KEYS and ARGV to those of the current run. Allocates no memory.
void ShowArguments(Context& context);

// Lets other runs use the interpreter until this object is destroyed. Every call that may suspend
// the current run needs one. The run must not call Lua meanwhile.
class Suspension {
 public:
  explicit Suspension(Context& context)
      : context_(context), run_(*context.run), memory_bytes_(context.memory_bytes) {
    context.run = nullptr;
  }

  ~Suspension();

  Suspension(const Suspension&) = delete;
  Suspension& operator=(const Suspension&) = delete;

 private:
  Context& context_;
  RunState& run_;
  const size_t memory_bytes_;
};

// Returns the text of the argument at `index`. Raises an error unless it is a string or a number.
inline std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* const text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

inline void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

// Raises the value at the top of the stack as an error.
[[noreturn]] void RaiseValue(lua_State* lua);

// Raises an error in Lua. The message begins with the line of the script, as with luaL_error().
[[noreturn]] void RaiseText(lua_State* lua, const std::string& message);

template <typename... Args>
[[noreturn]] void Raise(lua_State* lua, fmt::format_string<Args...> format, Args&&... args) {
  RaiseText(lua, fmt::format(format, std::forward<Args>(args)...));
}

// Ends the script, even if it catches errors. Interpreter::Run() then returns `why`.
[[noreturn]] void Stop(lua_State* lua, absl::Status why);

// Calls CommandRunner::Yield(), and stops the script if that fails or if its time is over. May
// suspend the run, so never call this in a catch block, a destructor or Lua's allocator.
void CheckTime(lua_State* lua);

// Lua calls this after each InstructionsPerCheck() instructions of a script.
void CheckScript(lua_State* lua, lua_Debug* where);

// One instruction can compare or copy a whole string or table. So the time is checked more often
// while there are large values.
inline int InstructionsPerCheck(const Context& context) {
  return context.large_values > 0 ? 20 : 1000;
}

inline constexpr size_t kLargeValueBytes = 1 << 20;

// May be called at any point of a script, also by Lua's allocator.
void AddLargeValue(Context& context);

// Checks the time in a loop of a library function, where Lua can't.
class LoopGuard {
 public:
  explicit LoopGuard(lua_State* lua) : lua_(lua) {}

  // Call this in each pass of the library function's loop. Stops the script if its time is over.
  void Step(uint64_t steps = 1) {
    steps_ += steps;
    if (steps_ < kStepsPerCheck) return;
    steps_ = 0;
    CheckTime(lua_);
  }

  // As lua_next(), for the table below the key at the top of the stack. Counts as many steps,
  // because Lua searches the key among all similar ones.
  bool NextField() {
    Step(kStepsPerField);
    return lua_next(lua_, -2) != 0;
  }

 private:
  static constexpr uint64_t kStepsPerCheck = 1 << 16;
  static constexpr uint64_t kStepsPerField = 64;

  lua_State* const lua_;
  uint64_t steps_ = 0;
};

// Calls `body(lua)` so that no error leaves Lua. Returns 0, or the code of the error, whose object
// is then at the top of the stack.
template <typename Body>
int Protect(lua_State* lua, Body&& body) {
  const auto call = [](lua_State* inner) {
    auto* const function = static_cast<std::remove_reference_t<Body>*>(lua_touserdata(inner, 1));
    lua_settop(inner, 0);
    (*function)(inner);
    return 0;
  };
  return lua_cpcall(lua, call, &body);
}

}  // namespace nokv::script
