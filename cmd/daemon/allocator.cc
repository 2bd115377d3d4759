#include "cmd/daemon/allocator.h"

#include <fmt/format.h>
#include <jemalloc/jemalloc.h>

#include <sys/types.h>

// These are null in a program that is not linked with jemalloc, such as one with a sanitizer.
#pragma weak mallctl
#pragma weak malloc_stats_print

namespace nokv::daemon {

void FitAllocatorTo(uint64_t memory_limit_bytes) {
  constexpr uint64_t kAmpleBytes = 512 << 20;
  if (mallctl == nullptr || memory_limit_bytes >= kAmpleBytes) return;
  const auto set_delay = [](const char* name, ssize_t delay_ms) {
    mallctl(name, nullptr, nullptr, &delay_ms, sizeof(delay_ms));
  };
  set_delay("arenas.dirty_decay_ms", 0);  // For the arenas of later threads.
  set_delay("arena.0.dirty_decay_ms", 100);
}

void PurgeMemory() {
  if (mallctl == nullptr) return;
  const std::string name = fmt::format("arena.{}.purge", MALLCTL_ARENAS_ALL);
  mallctl(name.c_str(), nullptr, nullptr, nullptr, 0);
}

std::string AllocatorReport() {
  if (malloc_stats_print == nullptr) return "Stats not supported for the current allocator";
  std::string report;
  malloc_stats_print(
      [](void* out, const char* text) { static_cast<std::string*>(out)->append(text); }, &report,
      nullptr);
  return report;
}

}  // namespace nokv::daemon
