// How much memory one command may use. With little memory, the program lowers these limits.
//
// Thread-safety: a value.
#pragma once

#include "gateway/text/words.h"

#include <cstddef>

namespace nokv::command {

struct MemoryLimits {
  // The bytes of a string that a command may read at once, and the table of LCS. A string in chunks
  // can still grow to kStringBytesMax, because its changes need little memory.
  size_t read_string_bytes_max = kStringBytesMax;

  // The computed values, messages and replies of one command, MULTI block or script.
  size_t command_bytes_max = size_t{1} << 30;
};

}  // namespace nokv::command
