// Long work reports here how far it is. The receiver may slow it down or stop it.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string_view>

namespace nokv::backup {

class Progress {
 public:
  virtual ~Progress() = default;

  // Ends the previous step. `name` is for people, such as "reading the cluster". `total_bytes` is
  // an estimate, or 0 if it is not known. An earlier run has done `done_bytes` of it.
  virtual void BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes = 0) = 0;

  // Call this after about each 256 KiB, and with 0 while waiting. It may sleep to limit the rate.
  // Cancelled if the user wants the work to stop.
  virtual absl::Status Advance(uint64_t bytes) = 0;

  // Tells the user of an event, such as a new connection.
  virtual void Say(std::string_view text) = 0;
};

// Ignores all reports.
Progress& NoProgress();

}  // namespace nokv::backup
