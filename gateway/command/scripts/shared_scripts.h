// The scripts of EVAL and SCRIPT LOAD. A gateway runs those that it has compiled without asking
// anybody. On a cluster it also stores new ones (backend/script_store.h), and looks there for
// those that it doesn't know.
//
// A returned script is valid until the next of these calls, or until the command is suspended.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/script/scripts.h"

#include <string_view>

namespace nokv::command {

// Returns null if no gateway has loaded the script.
absl::StatusOr<const script::Script*> FindScript(Call& call, std::string_view sha);

// For EVAL. Returns null after replying with an error.
absl::StatusOr<const script::Script*> LoadScript(Call& call, std::string_view source);

// For SCRIPT LOAD. Writes the reply.
absl::Status KeepScript(Call& call, std::string_view source);

// Returns when all gateways have forgotten their scripts, or after kPeersWaitMs.
absl::Status FlushScripts(Call& call);

}  // namespace nokv::command
