// The amount of memory that this process may use: that of the machine, or less in a container.
//
// Thread-safety: safe. Reads system files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv {

// Returns `machine_bytes`, or less if control groups (version 1 or 2) limit this process. `groups`
// is the text of /proc/self/cgroup. `root` is the directory where the control groups are mounted.
uint64_t MemoryWithinGroups(std::string_view groups, const std::string& root,
                            uint64_t machine_bytes);

uint64_t MemoryLimitBytes();

}  // namespace nokv
