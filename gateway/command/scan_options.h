// Parses the cursor and the options of SCAN, HSCAN, SSCAN and ZSCAN.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::command {

// Parses a cursor as Redis does: like strtoul(), but without leading blanks. Returns nullopt if it
// has replied with an error.
std::optional<uint64_t> ReadCursor(Call& call, std::string_view text);

struct ScanOptions {
  size_t elements_max = 10;
  std::string_view pattern = "*";
  std::optional<std::string_view> type;  // Only for SCAN.
  bool only_names = false;               // NOVALUES of HSCAN.
};

// Reads the options from arguments[first] on. Returns nullopt if it has replied with an error.
std::optional<ScanOptions> ReadScanOptions(Call& call, size_t first);

}  // namespace nokv::command
