#include "engine/base/processors.h"

#include <algorithm>
#include <sched.h>
#include <unistd.h>

namespace nokv {

uint32_t ProcessorCount() {
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof(allowed), &allowed) == 0) {
    return static_cast<uint32_t>(CPU_COUNT(&allowed));
  }
  return static_cast<uint32_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
}

bool HasProcessorQuota(const ControlGroups& groups) {
  return groups.Limit({.version1_controller = "cpu",
                       .version1_name = "cpu.cfs_quota_us",
                       .version2_name = "cpu.max"}) != UINT64_MAX;
}

}  // namespace nokv
