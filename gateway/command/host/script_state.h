// The loaded Lua scripts and functions, and their limits.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::script {
class LoadedFunctions;
class Scripts;
}  // namespace nokv::script

namespace nokv::command {

// The time limit for all scripts of one command batch together.
inline constexpr uint64_t kScriptNanosMax = 5'000'000'000;

struct ScriptState {
  std::shared_ptr<script::Scripts> scripts;  // Null until a client loads or runs a script.
  std::shared_ptr<script::LoadedFunctions> functions;  // See function_store.h.
  uint64_t end_nanos = UINT64_MAX;  // Monotonic time at which running scripts are stopped.
  size_t bytes_max = 256 << 20;     // Memory of one script. Set it before the first runs.

  // For shared_scripts.h.
  uint64_t epoch = 0;        // The one that `scripts` belong to.
  uint64_t offers_day = 0;   // Counted by Host::now_ms().
  size_t offered_bytes = 0;  // On that day.

  // Writes what scripts log.
  std::function<void(const std::string& line)> log = [](const std::string&) {};
};

}  // namespace nokv::command
