// Values of this process and its machine for the command INFO and the page.
//
// Thread-safety: safe.
#pragma once

#include "gateway/command/host/process_info.h"

#include <cstdint>
#include <string>

namespace nokv::redis {

command::ProcessFigures ReadProcessFigures();

// Returns the resident memory without the pages of mapped files, or 0 if it is not known.
uint64_t OwnMemoryBytes();

// Returns 40 random hexadecimal digits.
std::string NewRunId();

}  // namespace nokv::redis
