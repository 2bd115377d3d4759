// Tells a flipped bit from an interrupted write, for the last record of a log or a manifest.
//
// A CRC shows whether changing one bit would make a record valid, and which. An interrupted write
// can also lack just one bit, but then zeros follow up to the end of the sector or record.
//
// Thread-safety: pure function.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string_view>

namespace nokv::log {

struct InvalidRecord {
  uint32_t crc_difference = 0;  // The stored checksum XOR the computed one.
  std::string_view body;        // The end of the record.
  uint64_t body_offset = 0;     // In the file.
  size_t bytes_after = 0;       // The checksum covers so many bytes of the header after the body.
  size_t unstored_bytes = 0;    // And at last so many that are not in the file.
};

inline bool HasFlippedBit(const InvalidRecord& record) {
  constexpr uint32_t kCrcPolynomial = 0x82f63b78;
  constexpr uint64_t kSectorBytes = 512;
  // In longer records, more than one torn write in 8,000 would match some bit by chance.
  constexpr size_t kBodyBytesMax = 64 << 10;
  if (std::has_single_bit(record.crc_difference)) return true;
  if (record.body.size() > kBodyBytesMax) return false;
  uint32_t difference = 1;
  for (size_t bit = 8 * (record.body.size() + record.bytes_after + record.unstored_bytes);
       bit-- > 0;) {
    difference = (difference >> 1) ^ ((difference & 1) != 0 ? kCrcPolynomial : 0);
    if (difference != record.crc_difference) continue;
    const size_t at = bit / 8;
    if (at >= record.body.size()) return at < record.body.size() + record.bytes_after;
    const uint64_t in_sector = (record.body_offset + at) % kSectorBytes;
    const std::string_view rest = record.body.substr(at, kSectorBytes - in_sector);
    if (rest.find_first_not_of('\0') == std::string_view::npos) return false;
    if (in_sector > at) return true;  // The sector has a part of the header, so it was written.
    // In a recycled file, an old sector may resemble a few bytes or small numbers.
    const std::string_view sector = record.body.substr(at - in_sector, kSectorBytes);
    return std::count_if(sector.begin(), sector.end(), [](char byte) { return byte != 0; }) >= 32;
  }
  return false;
}

}  // namespace nokv::log
