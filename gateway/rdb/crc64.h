// The checksum of dumps and RDB files: CRC-64/Jones.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace nokv::command {

// `crc` is the checksum of the bytes before these.
uint64_t Crc64(std::string_view bytes, uint64_t crc = 0);

}  // namespace nokv::command
