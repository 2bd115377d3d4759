// Values of this process and its machine for the command INFO and the page.
//
// Thread-safety: safe.
#pragma once

#include "gateway/command/host/process_info.h"

#include <cstdint>
#include <string>

namespace nokv::redis {

command::ProcessFigures ReadProcessFigures();

// Returns 40 random hexadecimal digits.
std::string NewRunId();

}  // namespace nokv::redis
