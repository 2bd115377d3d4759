// Decides how long a script may run on a cluster.
//
// Other clients wait meanwhile, and their commands have a timeout. So a script gets a quarter of
// that. Once a script was stopped, the next ones get less and less until one timeout has passed. So
// many endless scripts delay the others little more than one does, and short scripts still run.
//
// Thread-safety: none.
#pragma once

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>

namespace nokv::cluster {

class ScriptTime {
 public:
  explicit ScriptTime(absl::Duration command_timeout)
      : timeout_nanos_(static_cast<uint64_t>(absl::ToInt64Nanoseconds(command_timeout))) {}

  uint64_t full_nanos() const { return timeout_nanos_ / 4; }

  // The time for a script that begins now.
  uint64_t NanosAt(uint64_t now_nanos) const {
    return now_nanos < short_until_nanos_ ? short_nanos_ : full_nanos();
  }

  void NoteStopped(uint64_t now_nanos) {
    short_nanos_ = std::max(NanosAt(now_nanos) / 8, timeout_nanos_ / 1000);
    if (now_nanos >= short_until_nanos_) short_until_nanos_ = now_nanos + timeout_nanos_;
  }

 private:
  const uint64_t timeout_nanos_;
  uint64_t short_nanos_ = 0;
  uint64_t short_until_nanos_ = 0;
};

}  // namespace nokv::cluster
