#include "gateway/command/strings/bits.h"

#include "gateway/command/strings.h"
#include "gateway/resp/integer.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace nokv::command {
namespace {

// Returns the byte at `index`, without the bits outside of [first, last].
unsigned MaskedByte(std::string_view text, size_t index, uint64_t first, uint64_t last) {
  unsigned byte = static_cast<unsigned char>(text[index]);
  if (index == first / 8) byte &= 0xffu >> first % 8;
  if (index == last / 8) byte &= 0xff00u >> (last % 8 + 1);
  return byte;
}

uint64_t LoadWord(std::string_view text, size_t index) {
  uint64_t word = 0;
  std::memcpy(&word, text.data() + index, sizeof(word));
  return word;
}

}  // namespace

std::optional<uint64_t> ReadBitOffset(Call& call, std::string_view text, const BitType* type) {
  const bool counts_integers = type != nullptr && text.starts_with('#');
  if (counts_integers) text.remove_prefix(1);
  const std::optional<int64_t> number = resp::ParseInteger(text);
  int64_t offset = number.value_or(-1);
  if (counts_integers && __builtin_mul_overflow(offset, type->bits, &offset)) offset = -1;
  if (offset >= 0 && static_cast<uint64_t>(offset) / 8 < kStringBytesMax) {
    return static_cast<uint64_t>(offset);
  }
  call.reply.Error("ERR bit offset is not an integer or out of range");
  return std::nullopt;
}

uint64_t LoadBits(std::string_view text, uint64_t offset, unsigned count) {
  uint64_t value = 0;
  for (uint64_t i = offset; i < offset + count; ++i) {
    const size_t index = i / 8;
    const unsigned byte = index < text.size() ? static_cast<unsigned char>(text[index]) : 0;
    value = value << 1 | (byte >> (7 - i % 8) & 1);
  }
  return value;
}

void StoreBits(std::string& text, uint64_t offset, unsigned count, uint64_t value) {
  for (unsigned i = 0; i < count; ++i) {
    const uint64_t at = offset + i;
    const auto mask = static_cast<unsigned char>(0x80u >> at % 8);
    const bool bit = (value >> (count - 1 - i) & 1) != 0;
    char& byte = text[at / 8];
    const auto before = static_cast<unsigned char>(byte);
    byte = static_cast<char>(bit ? before | mask : before & ~mask);
  }
}

uint64_t CountOnes(std::string_view text, uint64_t first, uint64_t last) {
  uint64_t ones = 0;
  const size_t end = last / 8;
  for (size_t i = first / 8; i <= end;) {
    const bool is_whole_word = i > first / 8 && i + sizeof(uint64_t) <= end;
    ones += static_cast<uint64_t>(is_whole_word ? std::popcount(LoadWord(text, i))
                                                : std::popcount(MaskedByte(text, i, first, last)));
    i += is_whole_word ? sizeof(uint64_t) : 1;
  }
  return ones;
}

std::optional<uint64_t> FindBit(std::string_view text, bool bit, uint64_t first, uint64_t last) {
  const uint64_t nothing = bit ? 0 : UINT64_MAX;
  for (uint64_t i = first; i <= last;) {
    const size_t index = i / 8;
    if (i % 8 == 0 && index + sizeof(uint64_t) <= text.size() && LoadWord(text, index) == nothing) {
      i += 64;
      continue;
    }
    if ((LoadBits(text, i, 1) != 0) == bit) return i;
    ++i;
  }
  return std::nullopt;
}

}  // namespace nokv::command
