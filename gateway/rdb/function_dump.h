// The format of FUNCTION DUMP and FUNCTION RESTORE: libraries as in an RDB file.
//
//   dump    = library... version:u16 crc64:u64     as in dump_format.h
//   library = F5 string                            the source, with its first line
//           | F6 string string 00 string           name, engine, and source without its first line
//           | F6 string string 01 string string    the same with a description before the source
//
// Only release candidates of Redis 7.0 wrote libraries with F6.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "gateway/rdb/rdb_input.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::command {

// The key in backend::kSystemDatabase whose string is the dump of all libraries.
inline constexpr std::string_view kFunctionsKey = "{functions}";

std::string DumpLibraries(const std::vector<std::string_view>& sources);

// Reads a library after its first byte, which is `opcode`.
std::string ReadLibrarySource(RdbInput& input, uint8_t opcode);

// Returns the sources. InvalidArgument with Redis's message if the dump is damaged.
absl::StatusOr<std::vector<std::string>> LoadLibraryDump(std::string_view dump);

}  // namespace nokv::command
