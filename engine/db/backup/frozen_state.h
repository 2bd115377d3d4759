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

struct FrozenState {
  std::shared_ptr<const lsm::Version> version;
  uint32_t segments_end = 0;  // The log consists of sealed segments with numbers below this one.

  // The tables, value files and segments that a copy needs, sorted by name.
  std::vector<std::string> FileNames() const;
};

}  // namespace nokv
