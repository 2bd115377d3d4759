// A condition under which a batch is written: see DBImpl::WriteIf().
//
// Thread-safety: none; it belongs to one write.
#pragma once

#include "engine/base/status.h"
#include "engine/db/state/read_state.h"

namespace nokv {

class WriteCondition {
 public:
  // Called under the lock of WriteBuffer, just before the batch is appended, so that no other write
  // comes in between. If it returns an error, the batch is not written. It must be quick and search
  // only the memtables of `state`, which is the current state.
  virtual absl::Status Check(const ReadState& state) = 0;

 protected:
  ~WriteCondition() = default;
};

}  // namespace nokv
