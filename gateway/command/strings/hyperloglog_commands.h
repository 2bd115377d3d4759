// Declares the handlers of the commands for HyperLogLogs, for hyperloglog_family.cc.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

namespace nokv::command {

absl::Status PfAdd(Call& call);
absl::Status PfCount(Call& call);
absl::Status PfDebug(Call& call);
absl::Status PfMerge(Call& call);
absl::Status PfSelfTest(Call& call);

}  // namespace nokv::command
