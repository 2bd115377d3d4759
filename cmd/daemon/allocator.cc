#include "cmd/daemon/allocator.h"

#include <fmt/format.h>
#include <jemalloc/jemalloc.h>

#include <sys/types.h>

// These are null in a program that is not linked with jemalloc, such as one with a sanitizer.
#pragma weak mallctl
#pragma weak malloc_stats_print

namespace nokv::daemon {

void FitAllocatorTo(uint64_t memory_limit_bytes) {
  constexpr uint64_t kAmpleBytes = uint64_t{1} << 30;
  if (mallctl == nullptr || memory_limit_bytes >= kAmpleBytes) return;
  ssize_t delay_ms = 0;
  // The first name is for the arenas of later threads, the second for that of this thread.
  for (const char* const name : {"arenas.dirty_decay_ms", "arena.0.dirty_decay_ms"}) {
    mallctl(name, nullptr, nullptr, &delay_ms, sizeof(delay_ms));
  }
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
