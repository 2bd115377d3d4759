// CRC32C checksums (Castagnoli polynomial, RFC 3720 appendix B.4), hardware-accelerated.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace nokv {

// Returns the checksum of A followed by `bytes`, where `crc` is the checksum of A (0 for nothing).
uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes);

inline uint32_t Crc32c(std::string_view bytes) { return ExtendCrc32c(0, bytes); }

// Like ExtendCrc32c(), but without the processor's CRC instruction: for processors that have none,
// and as the reference in tests.
uint32_t ExtendCrc32cPortable(uint32_t crc, std::string_view bytes);

// The same as ExtendCrc32c() for the bytes of a number, in little-endian order. Faster than storing
// the number first.
uint32_t ExtendCrc32cWith32(uint32_t crc, uint32_t number);
uint32_t ExtendCrc32cWith64(uint32_t crc, uint64_t number);

}  // namespace nokv
