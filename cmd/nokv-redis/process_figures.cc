#include "cmd/nokv-redis/process_figures.h"

#include "engine/base/random.h"
#include "ops/daemon/metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <sys/resource.h>
#include <unistd.h>

namespace nokv::redis {
namespace {

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
}

}  // namespace

command::ProcessFigures ReadProcessFigures() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  rusage thread{};
  getrusage(RUSAGE_THREAD, &thread);
  const uint64_t memory_bytes = daemon::ProcessMemoryBytes();
  return {.memory_bytes = memory_bytes,
          .memory_peak_bytes = std::max(memory_bytes, static_cast<uint64_t>(usage.ru_maxrss) << 10),
          .system_memory_bytes = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                                 static_cast<uint64_t>(sysconf(_SC_PAGESIZE)),
          .cpu_user_seconds = Seconds(usage.ru_utime),
          .cpu_system_seconds = Seconds(usage.ru_stime),
          .thread_user_seconds = Seconds(thread.ru_utime),
          .thread_system_seconds = Seconds(thread.ru_stime)};
}

std::string NewRunId() {
  Random random(EntropySeed());
  return fmt::format("{:016x}{:016x}{:08x}", random.Next(), random.Next(), random.Next() >> 32);
}

}  // namespace nokv::redis
