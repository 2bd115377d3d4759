// Runs scripts like Redis's EVAL, or the functions of libraries like FCALL.
//
// Scripts share one Lua interpreter, in which they can't leave anything behind: the global table
// and the libraries are sealed (sealed_table.h), and each run gets its own KEYS, ARGV and settings.
// A script is stopped when it exceeds its time, and when its CommandRunner returns a status other
// than OK. When it exceeds its memory, Lua raises an error.
//
// While the CommandRunner has suspended a run, every function of the interpreter may be called,
// except the destructor. Each run has its own Lua thread and RunState (context.h).
//
// Functions have the same limits and globals, but what their library keeps in local variables stays
// from one call to the next.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "gateway/resp/writer.h"
#include "gateway/script/command_runner.h"
#include "gateway/script/function_registry.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

struct lua_State;

namespace nokv::script {

struct Context;
struct RunState;

// An interpreter runs either scripts or functions. Scripts get their keys and arguments as the
// globals KEYS and ARGV, and functions get them as parameters.
enum class Purpose : uint8_t { kScripts, kFunctions };

struct Invocation {
  int function = 0;            // From Compile() or Load().
  std::string_view name = {};  // For error messages.
  std::span<const std::string_view> keys = {};
  std::span<const std::string_view> arguments = {};
  uint64_t seed = 0;  // For math.random().
  // Monotonic time at which the script is stopped. The time for which it is suspended is added.
  uint64_t end_nanos = UINT64_MAX;
  // If true, Run() returns DeadlineExceeded for a script that is stopped, and writes no reply.
  bool fails_when_late = false;
  CommandRunner& commands;
};

class Interpreter {
 public:
  // `clock` must outlive the interpreter. `script_bytes_max` is the memory that a script may use in
  // addition to that of the loaded scripts. It also limits the results that library functions are
  // writing, and the reply of a script.
  Interpreter(Clock& clock, size_t script_bytes_max, Purpose purpose = Purpose::kScripts);
  ~Interpreter();

  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // InvalidArgument with Lua's message if the code can't be compiled.
  absl::StatusOr<int> Compile(std::string_view code);

  // Runs the code of a library until `end_nanos`, and returns the functions that it registers. Only
  // for Purpose::kFunctions. InvalidArgument with Redis's message if the code fails. Never
  // suspends.
  absl::StatusOr<std::vector<RegisteredFunction>> Load(std::string_view code,
                                                       CommandRunner& commands, uint64_t end_nanos);

  // Frees a function. Its runs in progress go on.
  void Release(int function);

  // Runs a script and writes its reply, which is an error if the script fails or exceeds its time
  // or memory. If the CommandRunner fails or the reply is too large, returns that status and
  // writes nothing.
  absl::Status Run(const Invocation& invocation, resp::Writer& reply);

  size_t memory_bytes() const;

  // True if a run is in progress. Then memory_bytes() includes its data.
  bool is_running() const { return runs_ > 0; }

  void CollectAllGarbage();

 private:
  std::unique_ptr<RunState> NewRunState();
  std::unique_ptr<RunState> Begin(const Invocation& invocation);
  void End(std::unique_ptr<RunState> run);

  const Purpose purpose_;
  const std::unique_ptr<Context> context_;
  lua_State* const lua_;
  size_t live_bytes_ = 0;  // The memory in use after the last full collection.
  size_t runs_ = 0;        // In progress.
  std::vector<std::unique_ptr<RunState>> spare_runs_;
};

}  // namespace nokv::script
