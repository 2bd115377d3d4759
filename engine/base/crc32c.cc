#include "engine/base/crc32c.h"

#include "engine/base/codec.h"
#include "engine/base/prefetch.h"

#include <array>

#if defined(__SSE4_2__)
#include <immintrin.h>
#define NOKV_HAS_CRC_INSTRUCTIONS
#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>
#define NOKV_HAS_CRC_INSTRUCTIONS
#endif

namespace nokv {
namespace {

constexpr uint32_t kPolynomial = 0x82f63b78;  // With its bits in reverse order.

constexpr std::array<uint32_t, 256> MakeByteTable() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kPolynomial : 0);
    table[i] = crc;
  }
  return table;
}

constexpr std::array<uint32_t, 256> kByteTable = MakeByteTable();

#if defined(NOKV_HAS_CRC_INSTRUCTIONS)

#if defined(__SSE4_2__)
inline uint64_t Crc64(uint64_t crc, uint64_t word) { return _mm_crc32_u64(crc, word); }

inline uint32_t Crc32(uint32_t crc, uint32_t word) { return _mm_crc32_u32(crc, word); }

inline uint32_t Crc16(uint32_t crc, uint16_t word) { return _mm_crc32_u16(crc, word); }

inline uint32_t Crc8(uint32_t crc, uint8_t word) { return _mm_crc32_u8(crc, word); }
#else
inline uint64_t Crc64(uint64_t crc, uint64_t word) {
  return __crc32cd(static_cast<uint32_t>(crc), word);
}

inline uint32_t Crc32(uint32_t crc, uint32_t word) { return __crc32cw(crc, word); }

inline uint32_t Crc16(uint32_t crc, uint16_t word) { return __crc32ch(crc, word); }

inline uint32_t Crc8(uint32_t crc, uint8_t word) { return __crc32cb(crc, word); }
#endif

// The crc32 instruction takes three cycles, but a new one can start in every cycle. So the
// checksums of three lanes are computed in parallel. To join the checksums of two lanes, the first
// is shifted over the length of the second. The shift is a linear map, stored as four tables of 256
// entries.
constexpr size_t kLane = 256;

// The processor's own prefetching stops at the end of each page. For large inputs that are in no
// cache, prefetching this far ahead about doubles the speed.
constexpr size_t kPrefetchedAhead = 3 << 10;

using ShiftTable = std::array<std::array<uint32_t, 256>, 4>;

constexpr uint32_t ShiftOverZeros(uint32_t crc, size_t byte_count) {
  for (size_t i = 0; i < byte_count; ++i) crc = (crc >> 8) ^ kByteTable[crc & 0xff];
  return crc;
}

ShiftTable MakeShiftTable(size_t byte_count) {
  ShiftTable table{};
  for (size_t lane = 0; lane < 4; ++lane) {
    for (uint32_t byte = 0; byte < 256; ++byte) {
      table[lane][byte] = ShiftOverZeros(byte << (8 * lane), byte_count);
    }
  }
  return table;
}

uint32_t Shift(const ShiftTable& table, uint32_t crc) {
  return table[0][crc & 0xff] ^ table[1][(crc >> 8) & 0xff] ^ table[2][(crc >> 16) & 0xff] ^
         table[3][crc >> 24];
}

const ShiftTable& LaneShift() {
  static const ShiftTable table = MakeShiftTable(kLane);
  return table;
}

const ShiftTable& TwoLaneShift() {
  static const ShiftTable table = MakeShiftTable(2 * kLane);
  return table;
}

#if defined(__SSE4_2__)

// Each read of a value computes a checksum. For a few KiB or less, carry-less multiplication of 64
// bytes at a time needs far fewer instructions (Gopal et al., "Fast CRC computation for generic
// polynomials using PCLMULQDQ instruction", 2009).
constexpr size_t kBlockBytes = 64;
constexpr size_t kFoldedBytesMin = 4 * kBlockBytes;

// x to the power of `exponent`, modulo the polynomial.
constexpr int64_t PowerOfX(size_t exponent) {
  uint32_t power = uint32_t{1} << 31;
  for (; exponent > 0; --exponent) power = (power >> 1) ^ ((power & 1) != 0 ? kPolynomial : 0);
  return power;
}

// Adds `block` to `later`, which is `distance_bytes` after it, so that the checksum stays the same.
template <size_t distance_bytes>
[[gnu::target("avx512f,vpclmulqdq")]] __m512i Fold(__m512i block, __m512i later) {
  constexpr int64_t kLow = PowerOfX(8 * distance_bytes + 31);
  constexpr int64_t kHigh = PowerOfX(8 * distance_bytes - 33);
  constexpr int kXorOfThree = 0x96;
  const __m512i factors = _mm512_set4_epi64(kHigh, kLow, kHigh, kLow);
  return _mm512_ternarylogic_epi64(_mm512_clmulepi64_epi128(block, factors, 0x00),
                                   _mm512_clmulepi64_epi128(block, factors, 0x11), later,
                                   kXorOfThree);
}

// `size` is a multiple of kBlockBytes, and at least two blocks.
[[gnu::target("avx512f,vpclmulqdq")]] uint64_t ExtendByFolding(uint32_t crc, const char* p,
                                                               size_t size) {
  __m512i even =
      _mm512_xor_si512(_mm512_loadu_si512(p), _mm512_maskz_set1_epi32(1, static_cast<int>(crc)));
  __m512i odd = _mm512_loadu_si512(p + kBlockBytes);
  size_t at = 2 * kBlockBytes;
  for (; at + 2 * kBlockBytes <= size; at += 2 * kBlockBytes) {
    even = Fold<2 * kBlockBytes>(even, _mm512_loadu_si512(p + at));
    odd = Fold<2 * kBlockBytes>(odd, _mm512_loadu_si512(p + at + kBlockBytes));
  }
  __m512i last = Fold<kBlockBytes>(even, odd);
  if (at < size) last = Fold<kBlockBytes>(last, _mm512_loadu_si512(p + at));
  alignas(kBlockBytes) std::array<uint64_t, kBlockBytes / 8> words;
  _mm512_store_si512(words.data(), last);
  uint64_t state = 0;
  for (const uint64_t word : words) state = Crc64(state, word);
  return state;
}

#endif

uint32_t ExtendHardware(uint32_t crc, const char* p, size_t size) {
  uint64_t state = crc;
#if defined(__SSE4_2__)
  if (size >= kFoldedBytesMin && size < kPrefetchedAhead && __builtin_cpu_supports("avx512f") &&
      __builtin_cpu_supports("vpclmulqdq")) {
    const size_t folded = size - size % kBlockBytes;
    state = ExtendByFolding(crc, p, folded);
    p += folded;
    size -= folded;
  }
#endif
  while (size >= 3 * kLane) {
    if (size >= kPrefetchedAhead + 3 * kLane) PrefetchBytes(p + kPrefetchedAhead, 3 * kLane);
    uint64_t a = state;
    uint64_t b = 0;
    uint64_t c = 0;
    for (size_t i = 0; i < kLane; i += 8) {
      a = Crc64(a, LoadFixed<uint64_t>(p + i));
      b = Crc64(b, LoadFixed<uint64_t>(p + kLane + i));
      c = Crc64(c, LoadFixed<uint64_t>(p + 2 * kLane + i));
    }
    state = Shift(TwoLaneShift(), static_cast<uint32_t>(a)) ^
            Shift(LaneShift(), static_cast<uint32_t>(b)) ^ c;
    p += 3 * kLane;
    size -= 3 * kLane;
  }
  for (; size >= 8; p += 8, size -= 8) state = Crc64(state, LoadFixed<uint64_t>(p));
  auto tail = static_cast<uint32_t>(state);
  if ((size & 4) != 0) tail = Crc32(tail, LoadFixed<uint32_t>(p));
  if ((size & 2) != 0) tail = Crc16(tail, LoadFixed<uint16_t>(p + (size & 4)));
  if ((size & 1) != 0) tail = Crc8(tail, LoadFixed<uint8_t>(p + size - 1));
  return tail;
}

#endif

}  // namespace

uint32_t ExtendCrc32cPortable(uint32_t crc, std::string_view bytes) {
  crc = ~crc;
  for (const char c : bytes) {
    crc = (crc >> 8) ^ kByteTable[(crc ^ static_cast<unsigned char>(c)) & 0xff];
  }
  return ~crc;
}

uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes) {
#if defined(NOKV_HAS_CRC_INSTRUCTIONS)
  return ~ExtendHardware(~crc, bytes.data(), bytes.size());
#else
  return ExtendCrc32cPortable(crc, bytes);
#endif
}

uint32_t ExtendCrc32cWith32(uint32_t crc, uint32_t number) {
#if defined(NOKV_HAS_CRC_INSTRUCTIONS)
  return ~Crc32(~crc, number);
#else
  return ExtendCrc32cPortable(crc, {reinterpret_cast<const char*>(&number), sizeof(number)});
#endif
}

uint32_t ExtendCrc32cWith64(uint32_t crc, uint64_t number) {
#if defined(NOKV_HAS_CRC_INSTRUCTIONS)
  return ~static_cast<uint32_t>(Crc64(~crc, number));
#else
  return ExtendCrc32cPortable(crc, {reinterpret_cast<const char*>(&number), sizeof(number)});
#endif
}

}  // namespace nokv
