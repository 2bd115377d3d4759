// One state of the database whose files no longer change, for checkpoints and backups.
//
// Thread-safety: immutable.
#pragma once

#include "engine/lsm/version.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv {

class DB;

struct FrozenState {
  std::shared_ptr<const lsm::Version> version;
  uint32_t segments_end = 0;  // The log consists of sealed segments with numbers below this one.

  // Only for a read-only database, which can't seal its log: the manifest, the segments from
  // `segments_end` on, and at last CURRENT. A copy needs them as they are, and recovers like the
  // original. They must not be linked, because a later writer changes them.
  std::vector<std::string> unsealed = {};

  // The tables, value files and segments that a copy needs, sorted by name.
  std::vector<std::string> FileNames() const;
};

// For tools that copy the files themselves. `db` is from DB::Open(), and read-only.
absl::StatusOr<FrozenState> StateOfReadOnly(DB& db);

}  // namespace nokv
