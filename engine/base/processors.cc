#include "engine/base/processors.h"

#include <cstdint>

namespace nokv {

bool HasProcessorQuota(const ControlGroups& groups) {
  return groups.Limit({.version1_controller = "cpu",
                       .version1_name = "cpu.cfs_quota_us",
                       .version2_name = "cpu.max"}) != UINT64_MAX;
}

}  // namespace nokv
