// Encodes the value of any key as DUMP does.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <string>
#include <string_view>

namespace nokv::command {

absl::StatusOr<std::string> DumpObject(Call& call, std::string_view key,
                                       const backend::Object& object);

}  // namespace nokv::command
