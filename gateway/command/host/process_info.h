// Facts about the process, for INFO and MEMORY. The program sets them when it starts.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace nokv::command {

// The Redis version whose commands the gateway has. script/redis_library.cc has it too.
inline constexpr std::string_view kRedisVersion = "7.4.0";

// Process figures for INFO.
struct ProcessFigures {
  uint64_t memory_bytes = 0;
  uint64_t memory_peak_bytes = 0;
  uint64_t system_memory_bytes = 0;
  double cpu_user_seconds = 0;
  double cpu_system_seconds = 0;
  double thread_user_seconds = 0;  // Of the thread that serves the clients.
  double thread_system_seconds = 0;
};

struct ProcessInfo {
  std::string version;  // Version of this program.
  int64_t id = 0;
  uint16_t port = 0;
  std::string run_id = std::string(40, '0');  // New at each start of the process.
  uint64_t started_ms = 0;                    // Monotonic, like the times in Session.
  uint64_t expired_keys_at_reset = 0;         // At the last CONFIG RESETSTAT.
  uint64_t evicted_keys_at_reset = 0;
  uint64_t exceeded_ms_at_reset = 0;
  std::function<ProcessFigures()> figures = [] { return ProcessFigures(); };

  // The allocator's own report, as text, and a function that returns unused memory to the system.
  std::function<std::string()> allocator_report = [] {
    return std::string("Stats not supported for the current allocator");
  };
  std::function<void()> purge_memory = [] {};
};

}  // namespace nokv::command
