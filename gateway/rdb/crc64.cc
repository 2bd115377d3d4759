#include "gateway/rdb/crc64.h"

#include "engine/base/codec.h"

#include <array>

namespace nokv::command {
namespace {

// Table `i` has the checksums of each byte with `i` zeros after it.
using Crc64Tables = std::array<std::array<uint64_t, 256>, 8>;

constexpr Crc64Tables MakeCrc64Tables() {
  constexpr uint64_t kReversedPolynomial = 0x95ac9329ac4bc9b5;
  Crc64Tables tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ ((crc & 1) * kReversedPolynomial);
      table[byte] = crc;
    }
  }
  return tables;
}

constexpr Crc64Tables kCrc64Tables = MakeCrc64Tables();

}  // namespace

uint64_t Crc64(std::string_view bytes, uint64_t crc) {
  const Crc64Tables& t = kCrc64Tables;
  for (; bytes.size() >= sizeof(crc); bytes.remove_prefix(sizeof(crc))) {
    crc ^= LoadFixed<uint64_t>(bytes.data());
    crc = t[7][crc & 0xff] ^ t[6][crc >> 8 & 0xff] ^ t[5][crc >> 16 & 0xff] ^
          t[4][crc >> 24 & 0xff] ^ t[3][crc >> 32 & 0xff] ^ t[2][crc >> 40 & 0xff] ^
          t[1][crc >> 48 & 0xff] ^ t[0][crc >> 56];
  }
  for (const char c : bytes) crc = t[0][(crc ^ static_cast<uint8_t>(c)) & 0xff] ^ crc >> 8;
  return crc;
}

}  // namespace nokv::command
