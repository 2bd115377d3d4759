// The damage that a process has found in its files. Times are Unix milliseconds.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <string>

namespace nokv {

struct ScrubStatus {
  uint64_t last_pass_ms = 0;     // When the scrub last finished reading all files. 0 for never.
  uint64_t pass_began_ms = 0;    // 0 between two passes.
  uint64_t damaged_files = 0;    // Found by the scrub or by other reads, and not repaired yet.
  uint64_t last_damage_ms = 0;   // When damage was last found. 0 for never.
  std::string last_damage = {};  // The name of its file.

  friend bool operator==(const ScrubStatus&, const ScrubStatus&) = default;
};

}  // namespace nokv
