// Decides which backups of one cluster or database are deleted after a new one.
//
// Thread-safety: values and pure functions.
#pragma once

#include <absl/time/time.h>

#include <cstdint>
#include <span>
#include <vector>

namespace nokv::backup {

// A backup stays if `count` or `time` keeps it. If both are zero, all backups stay.
struct Retention {
  // Keeps this many planned backups, and all that lie between them.
  uint64_t count = 0;
  // The time between planned backups. Backups that are closer together count as one.
  absl::Duration period = {};
  // Keeps the backups of this time, and the last one before it, from which its start is restored.
  absl::Duration time = {};

  bool keeps_all() const { return count == 0 && time == absl::ZeroDuration(); }
};

struct DatedBackup {
  uint32_t id = 0;
  uint64_t time_ms = 0;
  bool is_planned = true;
};

// Returns the IDs to delete. The oldest of `backups` comes first, and the new one last.
std::vector<uint32_t> ExpiredBackups(std::span<const DatedBackup> backups,
                                     const Retention& retention);

}  // namespace nokv::backup
