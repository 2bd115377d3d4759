// The flag --memory, within the memory limit of the process.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>

namespace nokv::daemon {

// The flag --memory. The default is `default_bytes`, or half of the memory limit if that is less,
// but at least `min_bytes`. MemoryOf() returns InvalidArgument for a value below `min_bytes` or
// above the memory limit.
struct MemoryFlag {
  std::string text;  // Empty if the flag was not given.
  uint64_t default_bytes = 0;
  uint64_t min_bytes = 0;
};

absl::StatusOr<uint64_t> MemoryOf(const MemoryFlag& flag, uint64_t limit_bytes);

}  // namespace nokv::daemon
