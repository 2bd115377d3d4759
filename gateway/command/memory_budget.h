// Limits the memory that a MULTI block, a script or a long command adds to its batch.
//
// The values and messages of earlier commands in the batch don't count. Otherwise a small script
// could fail because of its place in a pipeline.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstddef>
#include <string_view>

namespace nokv::command {

class MemoryBudget {
 public:
  // `subject` begins the error message, as in "the values of a script". It must outlive the budget.
  MemoryBudget(const Call& call, std::string_view subject);

  // Returns ResourceExhausted if the values and messages that were added since the constructor,
  // together with `other_bytes`, exceed MemoryLimits::command_bytes_max.
  absl::Status Check(size_t other_bytes) const;

 private:
  const Call& call_;
  const std::string_view subject_;
  const size_t kept_before_bytes_;
  const size_t messages_before_bytes_;
};

}  // namespace nokv::command
