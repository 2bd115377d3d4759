// SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/memory_budget.h"
#include "gateway/command/strings.h"
#include "gateway/command/strings/bits.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// The bits in which BITCOUNT and BITPOS search.
struct BitRange {
  uint64_t first = 0;
  uint64_t last = 0;
  bool is_empty = false;
};

enum class RangeUnit : uint8_t { kByte, kBit };

std::optional<RangeUnit> ReadRangeUnit(Call& call, std::string_view text) {
  if (IsWord(text, "bit")) return RangeUnit::kBit;
  if (IsWord(text, "byte")) return RangeUnit::kByte;
  call.reply.Error(kSyntaxError);
  return std::nullopt;
}

BitRange ToBits(const IndexRange& range, RangeUnit unit, size_t bytes) {
  const auto size = static_cast<int64_t>(unit == RangeUnit::kBit ? 8 * bytes : bytes);
  const IndexRange indexes = ToIndexes(range, size);
  if (indexes.is_empty()) return {.is_empty = true};
  const auto first = static_cast<uint64_t>(indexes.first);
  const auto last = static_cast<uint64_t>(indexes.last);
  if (unit == RangeUnit::kBit) return {.first = first, .last = last};
  return {.first = 8 * first, .last = 8 * last + 7};
}

types::ByteRange BytesWith(const BitRange& bits) {
  return {.start = bits.first / 8, .end = bits.last / 8 + 1};
}

// Returns those of the bits that are in the part, counted from its start. There must be some.
BitRange BitsInPart(const BitRange& bits, const types::StringPart& part) {
  const uint64_t start = 8 * part.offset;
  return {.first = std::max(bits.first, start) - start,
          .last = std::min(bits.last, 8 * part.end() - 1) - start};
}

absl::StatusOr<uint64_t> CountOnesIn(const types::String& text, const BitRange& bits) {
  uint64_t ones = 0;
  if (bits.is_empty) return ones;
  const auto count = [&](const types::StringPart& part) {
    const BitRange own = BitsInPart(bits, part);
    ones += CountOnes(part.bytes, own.first, own.last);
    return true;
  };
  RETURN_IF_ERROR(text.VisitStored(BytesWith(bits), count));
  return ones;
}

absl::StatusOr<std::optional<uint64_t>> FindBitIn(const types::String& text, bool bit,
                                                  const BitRange& bits) {
  std::optional<uint64_t> place;
  if (bits.is_empty) return place;
  uint64_t next = bits.first;  // The first bit that was not searched yet.
  const auto search = [&](const types::StringPart& part) {
    if (!bit && next < 8 * part.offset) return false;  // Zeros are before the part.
    const BitRange own = BitsInPart(bits, part);
    place = FindBit(part.bytes, bit, own.first, own.last);
    if (place) *place += 8 * part.offset;
    next = 8 * part.end();
    return !place.has_value();
  };
  RETURN_IF_ERROR(text.VisitStored(BytesWith(bits), search));
  if (!place && !bit && next <= bits.last) place = next;
  return place;
}

// Returns the byte that has this bit. It is 0 after the end of the string.
absl::StatusOr<std::string> ReadByteWith(const types::String& text, uint64_t bit) {
  std::string buffer;
  const types::ByteRange range = BytesWith({.first = bit, .last = bit});
  ASSIGN_OR_RETURN(const std::string_view byte, text.Read(range, &buffer));
  return std::string(1, byte.empty() ? '\0' : byte[0]);
}

enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot };

std::optional<BitOperation> ReadOperation(std::string_view word) {
  if (IsWord(word, "and")) return BitOperation::kAnd;
  if (IsWord(word, "or")) return BitOperation::kOr;
  if (IsWord(word, "xor")) return BitOperation::kXor;
  if (IsWord(word, "not")) return BitOperation::kNot;
  return std::nullopt;
}

// Combines this range of the strings with the operation. Shorter strings are extended with zeros.
absl::StatusOr<std::string> Combine(BitOperation operation, std::span<const types::String> sources,
                                    const types::ByteRange& range) {
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view first, sources[0].Read(range, &buffer));
  std::string result(first);
  result.resize(range.end - range.start);
  if (operation == BitOperation::kNot) {
    for (char& byte : result) byte = static_cast<char>(~byte);
  }
  for (const types::String& text : sources.subspan(1)) {
    ASSIGN_OR_RETURN(const std::string_view source, text.Read(range, &buffer));
    for (size_t i = 0; i < source.size(); ++i) {
      char& byte = result[i];
      if (operation == BitOperation::kAnd) byte = static_cast<char>(byte & source[i]);
      if (operation == BitOperation::kOr) byte = static_cast<char>(byte | source[i]);
      if (operation == BitOperation::kXor) byte = static_cast<char>(byte ^ source[i]);
    }
    if (operation == BitOperation::kAnd) {
      std::fill(result.begin() + static_cast<ptrdiff_t>(source.size()), result.end(), '\0');
    }
  }
  return result;
}

// Stores the result of BITOP, which has `size` bytes. Computes a long one in steps, so that sparse
// bitmaps need little memory.
absl::Status StoreBitResult(Call& call, BitOperation operation,
                            std::span<const types::String> sources, uint64_t size) {
  constexpr uint64_t kStepBytes = 4 << 20;
  const std::string_view key = call.arguments[2];
  if (size == 0) return call.keyspace.Remove(call.database, key).status();
  if (size <= kStepBytes) {
    ASSIGN_OR_RETURN(std::string whole, Combine(operation, sources, {.end = size}));
    return ReplaceString(call, key, nullptr, std::move(whole));
  }
  const MemoryBudget budget(call, "the values of BITOP");
  types::String target = OpenString(call, key, nullptr);
  for (uint64_t start = 0; start < size; start += kStepBytes) {
    const types::ByteRange range{.start = start, .end = std::min(start + kStepBytes, size)};
    ASSIGN_OR_RETURN(const std::string bytes, Combine(operation, sources, range));
    const types::StringPart part{.offset = start, .bytes = bytes};
    RETURN_IF_ERROR(target.Write({&part, 1}));
    RETURN_IF_ERROR(budget.Check(0));
    RETURN_IF_ERROR(call.keyspace.Yield());
  }
  return target.Store();
}

}  // namespace

absl::Status SetBit(Call& call) {
  constexpr std::string_view kNotABit = "ERR bit is not an integer or out of range";
  const std::string_view key = call.arguments[1];
  const std::optional<uint64_t> offset = ReadBitOffset(call, call.arguments[2]);
  if (!offset) return absl::OkStatus();
  const std::optional<int64_t> bit = ReadInteger(call, call.arguments[3], kNotABit);
  if (!bit) return absl::OkStatus();
  if (*bit != 0 && *bit != 1) {
    call.reply.Error(kNotABit);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  const size_t bytes = BytesForBits(*offset + 1);
  if (!CheckFitsKeyspace(call, bytes)) return absl::OkStatus();
  types::String text = OpenString(call, key, old.object);
  ASSIGN_OR_RETURN(std::string byte, ReadByteWith(text, *offset));
  const uint64_t before = LoadBits(byte, *offset % 8, 1);
  if (bytes > text.size() || before != static_cast<uint64_t>(*bit)) {
    StoreBits(byte, *offset % 8, 1, static_cast<uint64_t>(*bit));
    const types::StringPart part{.offset = *offset / 8, .bytes = byte};
    RETURN_IF_ERROR(ChangeString(text, {&part, 1}));
  }
  call.reply.Integer(static_cast<int64_t>(before));
  return absl::OkStatus();
}

absl::Status GetBit(Call& call) {
  const std::optional<uint64_t> offset = ReadBitOffset(call, call.arguments[2]);
  if (!offset) return absl::OkStatus();
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, call.arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  const types::String text = OpenString(call, call.arguments[1], found.object);
  ASSIGN_OR_RETURN(const std::string byte, ReadByteWith(text, *offset));
  call.reply.Integer(static_cast<int64_t>(LoadBits(byte, *offset % 8, 1)));
  return absl::OkStatus();
}

absl::Status BitCount(Call& call) {
  const auto& arguments = call.arguments;
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  if (found.object == nullptr) {  // For an absent key, Redis ignores the other arguments.
    call.reply.Integer(0);
    return absl::OkStatus();
  }
  IndexRange range{.first = 0, .last = -1};
  RangeUnit unit = RangeUnit::kByte;
  if (arguments.size() == 4 || arguments.size() == 5) {
    const std::optional<int64_t> first = ReadInteger(call, arguments[2]);
    if (!first) return absl::OkStatus();
    const std::optional<int64_t> last = ReadInteger(call, arguments[3]);
    if (!last) return absl::OkStatus();
    range = {.first = *first, .last = *last};
    if (range.is_backward()) {
      call.reply.Integer(0);
      return absl::OkStatus();
    }
    if (arguments.size() == 5) {
      const std::optional<RangeUnit> named = ReadRangeUnit(call, arguments[4]);
      if (!named) return absl::OkStatus();
      unit = *named;
    }
  } else if (arguments.size() != 2) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  const types::String text = OpenString(call, arguments[1], found.object);
  ASSIGN_OR_RETURN(const uint64_t ones, CountOnesIn(text, ToBits(range, unit, text.size())));
  call.reply.Integer(static_cast<int64_t>(ones));
  return absl::OkStatus();
}

absl::Status BitPos(Call& call) {
  const auto& arguments = call.arguments;
  const std::optional<int64_t> bit = ReadInteger(call, arguments[2]);
  if (!bit) return absl::OkStatus();
  if (*bit != 0 && *bit != 1) {
    call.reply.Error("ERR The bit argument must be 1 or 0.");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  if (found.object == nullptr) {  // For BITPOS, an absent key has zeros without an end.
    call.reply.Integer(*bit == 1 ? -1 : 0);
    return absl::OkStatus();
  }
  IndexRange range{.first = 0, .last = -1};
  RangeUnit unit = RangeUnit::kByte;
  if (arguments.size() > 6) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (arguments.size() >= 4) {
    const std::optional<int64_t> first = ReadInteger(call, arguments[3]);
    if (!first) return absl::OkStatus();
    range.first = *first;
  }
  if (arguments.size() == 6) {
    const std::optional<RangeUnit> named = ReadRangeUnit(call, arguments[5]);
    if (!named) return absl::OkStatus();
    unit = *named;
  }
  const bool has_end = arguments.size() >= 5;
  if (has_end) {
    const std::optional<int64_t> last = ReadInteger(call, arguments[4]);
    if (!last) return absl::OkStatus();
    range.last = *last;
  }
  const types::String text = OpenString(call, arguments[1], found.object);
  const BitRange bits = ToBits(range, unit, text.size());
  ASSIGN_OR_RETURN(std::optional<uint64_t> place, FindBitIn(text, *bit == 1, bits));
  if (!place && !bits.is_empty && *bit == 0 && !has_end) {
    place = bits.last + 1;  // If BITPOS names no end, zeros follow the string.
  }
  call.reply.Integer(place ? static_cast<int64_t>(*place) : -1);
  return absl::OkStatus();
}

absl::Status BitOp(Call& call) {
  const auto& arguments = call.arguments;
  const std::optional<BitOperation> operation = ReadOperation(arguments[1]);
  if (!operation) {
    call.reply.Error(kSyntaxError);
    return absl::OkStatus();
  }
  if (*operation == BitOperation::kNot && arguments.size() != 4) {
    call.reply.Error("ERR BITOP NOT must be called with a single source key.");
    return absl::OkStatus();
  }
  std::vector<types::String> sources;
  uint64_t size = 0;
  for (const std::string_view key : arguments.subspan(3)) {
    ASSIGN_OR_RETURN(const FoundObject source, FindString(call, key));
    if (source.has_other_type) return absl::OkStatus();
    sources.push_back(OpenString(call, key, source.object));
    size = std::max(size, sources.back().size());
  }
  if (!CheckFitsKeyspace(call, size)) return absl::OkStatus();
  RETURN_IF_ERROR(StoreBitResult(call, *operation, sources, size));
  call.reply.Integer(static_cast<int64_t>(size));
  return absl::OkStatus();
}

}  // namespace nokv::command
