#include "ops/daemon/memory_limit.h"

#include "ops/daemon/flags.h"

#include <algorithm>

namespace nokv::daemon {

absl::StatusOr<uint64_t> MemoryOf(const MemoryFlag& flag, uint64_t limit_bytes) {
  if (flag.text.empty()) {
    return std::max(flag.min_bytes, std::min(flag.default_bytes, limit_bytes / 2));
  }
  const absl::StatusOr<uint64_t> bytes = ParseBytes(flag.text);
  if (!bytes.ok()) return InvalidArgumentError("--memory {}", StdView(bytes.status().message()));
  if (*bytes < flag.min_bytes || *bytes > limit_bytes) {
    return InvalidArgumentError(
        "--memory {} is out of range: the smallest value is {} bytes, and this machine or "
        "container has {} bytes",
        flag.text, flag.min_bytes, limit_bytes);
  }
  return bytes;
}

}  // namespace nokv::daemon
