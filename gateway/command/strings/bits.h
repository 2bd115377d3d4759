// Reads and changes single bits of strings. Bit 0 is the highest bit of the first byte.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/command/command.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::command {

// The type of an integer in BITFIELD, such as u8 or i64.
struct BitType {
  bool is_signed = false;
  unsigned bits = 1;
};

// Returns nullopt if it has replied with an error. With `type`, "#3" means the fourth integer of
// this type.
std::optional<uint64_t> ReadBitOffset(Call& call, std::string_view text,
                                      const BitType* type = nullptr);

// Returns the `count` bits from `offset` on as a number. Bits after the end of the string are 0.
uint64_t LoadBits(std::string_view text, uint64_t offset, unsigned count);

// The string must already have all bytes that are written.
void StoreBits(std::string& text, uint64_t offset, unsigned count, uint64_t value);

inline size_t BytesForBits(uint64_t bits) { return static_cast<size_t>((bits + 7) / 8); }

// Counts the set bits in [first, last].
uint64_t CountOnes(std::string_view text, uint64_t first, uint64_t last);

// Returns the index of the first bit in [first, last] that equals `bit`.
std::optional<uint64_t> FindBit(std::string_view text, bool bit, uint64_t first, uint64_t last);

}  // namespace nokv::command
