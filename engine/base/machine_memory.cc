#include "engine/base/machine_memory.h"

#include "engine/base/control_groups.h"

#include <algorithm>
#include <unistd.h>

namespace nokv {

uint64_t MemoryWithinGroups(std::string_view groups, const std::string& root,
                            uint64_t machine_bytes) {
  const ControlGroups limits{.memberships = std::string(groups), .root = root};
  return std::min(machine_bytes, limits.Limit({.version1_controller = "memory",
                                               .version1_name = "memory.limit_in_bytes",
                                               .version2_name = "memory.max"}));
}

uint64_t MemoryLimitBytes() {
  const uint64_t machine_bytes =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  const ControlGroups groups = ControlGroups::OfThisProcess();
  return MemoryWithinGroups(groups.memberships, groups.root, machine_bytes);
}

}  // namespace nokv
