// The size and the free space of a file system, as `df` counts them.
//
// Thread-safety: safe. The call may hang with the disk.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>

namespace nokv::daemon {

struct DiskUsage {
  uint64_t size_bytes = 0;  // Used and available. The blocks that only root may use don't count.
  uint64_t available_bytes = 0;
};

// Describes the file system that holds `path`.
absl::StatusOr<DiskUsage> ReadDiskUsage(const std::string& path);

}  // namespace nokv::daemon
