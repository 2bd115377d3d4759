#include "ops/daemon/allocator.h"

#include <fmt/format.h>
#include <jemalloc/jemalloc.h>

#include <algorithm>
#include <cstdio>
#include <sys/types.h>
#include <unistd.h>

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

ResidentMemory ReadResidentMemory() {
  std::FILE* const file = std::fopen("/proc/self/statm", "re");
  if (file == nullptr) return {};
  unsigned long pages = 0;
  unsigned long file_pages = 0;
  const int fields = std::fscanf(file, "%*s %lu %lu", &pages, &file_pages);
  std::fclose(file);
  if (fields != 2 || file_pages > pages) return {};
  const auto page_bytes = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return {.bytes = pages * page_bytes, .file_bytes = file_pages * page_bytes};
}

uint64_t OwnMemoryBytes() {
  const ResidentMemory memory = ReadResidentMemory();
  return memory.bytes - memory.file_bytes;
}

void RetainedMemory::Check() {
  const uint64_t bytes = OwnMemoryBytes();
  least_bytes_ = std::min(least_bytes_, bytes);
  if (bytes < budget_bytes_ / 2 || bytes < least_bytes_ + budget_bytes_ / 16) return;
  PurgeMemory();
  least_bytes_ = OwnMemoryBytes();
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
