// SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/strings.h"
#include "gateway/command/strings/bits.h"

#include <algorithm>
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

enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot };

std::optional<BitOperation> ReadOperation(std::string_view word) {
  if (IsWord(word, "and")) return BitOperation::kAnd;
  if (IsWord(word, "or")) return BitOperation::kOr;
  if (IsWord(word, "xor")) return BitOperation::kXor;
  if (IsWord(word, "not")) return BitOperation::kNot;
  return std::nullopt;
}

// Combines the strings with the operation. Shorter strings are extended with zero bytes.
std::string Combine(BitOperation operation, const std::vector<std::string_view>& sources) {
  size_t size = 0;
  for (const std::string_view source : sources) size = std::max(size, source.size());
  std::string result(sources[0]);
  result.resize(size);
  if (operation == BitOperation::kNot) {
    for (char& byte : result) byte = static_cast<char>(~byte);
  }
  for (size_t k = 1; k < sources.size(); ++k) {
    const std::string_view source = sources[k];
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
  ASSIGN_OR_RETURN(const FoundString old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  const uint64_t before = LoadBits(old.text(), *offset, 1);
  const size_t bytes = BytesForBits(*offset + 1);
  if (!CheckFitsKeyspace(call, bytes)) return absl::OkStatus();
  if (bytes > old.text().size() || before != static_cast<uint64_t>(*bit)) {
    std::string text(old.text());
    text.resize(std::max(text.size(), bytes));
    StoreBits(text, *offset, 1, static_cast<uint64_t>(*bit));
    RETURN_IF_ERROR(ReplaceString(call, key, old.object, std::move(text)));
  }
  call.reply.Integer(static_cast<int64_t>(before));
  return absl::OkStatus();
}

absl::Status GetBit(Call& call) {
  const std::optional<uint64_t> offset = ReadBitOffset(call, call.arguments[2]);
  if (!offset) return absl::OkStatus();
  ASSIGN_OR_RETURN(const FoundString found, FindString(call, call.arguments[1]));
  if (found.has_other_type) return absl::OkStatus();
  call.reply.Integer(static_cast<int64_t>(LoadBits(found.text(), *offset, 1)));
  return absl::OkStatus();
}

absl::Status BitCount(Call& call) {
  const auto& arguments = call.arguments;
  ASSIGN_OR_RETURN(const FoundString found, FindString(call, arguments[1]));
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
  const BitRange bits = ToBits(range, unit, found.text().size());
  call.reply.Integer(
      bits.is_empty ? 0 : static_cast<int64_t>(CountOnes(found.text(), bits.first, bits.last)));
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
  ASSIGN_OR_RETURN(const FoundString found, FindString(call, arguments[1]));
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
  const BitRange bits = ToBits(range, unit, found.text().size());
  std::optional<uint64_t> place;
  if (!bits.is_empty) place = FindBit(found.text(), *bit == 1, bits.first, bits.last);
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
  std::vector<std::string_view> sources;
  for (const std::string_view key : arguments.subspan(3)) {
    ASSIGN_OR_RETURN(const FoundString source, FindString(call, key));
    if (source.has_other_type) return absl::OkStatus();
    sources.push_back(source.text());
  }
  std::string result = Combine(*operation, sources);
  const size_t size = result.size();
  const std::string_view target = arguments[2];
  if (result.empty()) {
    RETURN_IF_ERROR(call.keyspace.Remove(call.database, target).status());
  } else {
    RETURN_IF_ERROR(ReplaceString(call, target, nullptr, std::move(result)));
  }
  call.reply.Integer(static_cast<int64_t>(size));
  return absl::OkStatus();
}

}  // namespace nokv::command
