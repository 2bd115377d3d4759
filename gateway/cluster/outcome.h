// The ways in which a transaction can end. Only `Done` and `Failed` can have changed data.
//
// Thread-safety: these are values.
#pragma once

#include "percolator/client/client.h"

#include <string>
#include <variant>

namespace nokv::cluster {

struct Done {
  mvcc::Timestamp version = {};  // The version of the changed keys.
};

// The scheduler must place the commands again.
enum class Replan : uint8_t {
  kLatecomers,     // More runs want to share the transaction. No command has run.
  kNoTimestamp,    // PD has not answered in time, and single reads don't need it.
  kUnnamedKeys,    // A key that no command has named has another owner, or a failing region.
  kAdmission,      // The command reads so much that it must wait for its turn.
  kClientGone,     // A client has given up while the transaction waited for its turn.
  kNeedsSnapshot,  // The command can't be done on a pinned key (pinned_key.h).
};

// The commands can't share a transaction: one is too large, is too slow, or has met `error`.
struct RunAlone {
  absl::Status error = {};
};

struct Conflict {
  std::string key = {};  // Empty if it is not known.
};

// The clients get this error. Unknown means that the commit may have succeeded.
struct Failed {
  absl::Status error = {};
};

using Outcome = std::variant<Done, Replan, RunAlone, Conflict, Failed>;

}  // namespace nokv::cluster
