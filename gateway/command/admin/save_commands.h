// The handlers of the commands that write RDB files (gateway/command/host/saves.h).
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstdint>

namespace nokv::command {

absl::Status BgSave(Call& call);
absl::Status PSync(Call& call);
absl::Status ReplConf(Call& call);
absl::Status Save(Call& call);
absl::Status Sync(Call& call);

// The Unix time for LASTSAVE.
uint64_t LastSaveSeconds(Host& host);

}  // namespace nokv::command
