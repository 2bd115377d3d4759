// BITFIELD and BITFIELD_RO: treat a string as an array of integers of any width.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/strings.h"
#include "gateway/command/strings/bits.h"
#include "gateway/resp/integer.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using Wide = __int128;  // Has room for the sum of any two integers.

enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

struct FieldStep {
  enum class Kind : uint8_t { kGet, kSet, kAdd };

  Kind kind = Kind::kGet;
  BitType type;
  uint64_t offset = 0;
  int64_t operand = 0;
  Overflow overflow = Overflow::kWrap;
};

std::optional<BitType> ReadBitType(Call& call, std::string_view text) {
  const bool is_signed = text.starts_with('i');
  if (is_signed || text.starts_with('u')) {
    const std::optional<int64_t> bits = resp::ParseInteger(text.substr(1));
    if (bits && *bits >= 1 && *bits <= (is_signed ? 64 : 63)) {
      return BitType{.is_signed = is_signed, .bits = static_cast<unsigned>(*bits)};
    }
  }
  call.reply.Error(
      "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
      "i64 is.");
  return std::nullopt;
}

std::optional<Overflow> ReadOverflow(Call& call, std::string_view word) {
  if (IsWord(word, "wrap")) return Overflow::kWrap;
  if (IsWord(word, "sat")) return Overflow::kSaturate;
  if (IsWord(word, "fail")) return Overflow::kFail;
  call.reply.Error("ERR Invalid OVERFLOW type specified");
  return std::nullopt;
}

// Reads the step at arguments[*index] and advances the index past it. Returns nullopt if it has
// replied with an error.
std::optional<FieldStep> ReadStep(Call& call, size_t* index) {
  const auto words = call.arguments.subspan(*index);
  FieldStep step;
  if (IsWord(words[0], "get") && words.size() >= 3) {
    step.kind = FieldStep::Kind::kGet;
  } else if (IsWord(words[0], "set") && words.size() >= 4) {
    step.kind = FieldStep::Kind::kSet;
  } else if (IsWord(words[0], "incrby") && words.size() >= 4) {
    step.kind = FieldStep::Kind::kAdd;
  } else {
    call.reply.Error(kSyntaxError);
    return std::nullopt;
  }
  const std::optional<BitType> type = ReadBitType(call, words[1]);
  if (!type) return std::nullopt;
  const std::optional<uint64_t> offset = ReadBitOffset(call, words[2], &*type);
  if (!offset) return std::nullopt;
  step.type = *type;
  step.offset = *offset;
  *index += 3;
  if (step.kind == FieldStep::Kind::kGet) return step;
  const std::optional<int64_t> operand = ReadInteger(call, words[3]);
  if (!operand) return std::nullopt;
  step.operand = *operand;
  ++*index;
  return step;
}

// Returns nullopt if it has replied with an error.
std::optional<std::vector<FieldStep>> ReadSteps(Call& call) {
  std::vector<FieldStep> steps;
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 2; i < call.arguments.size();) {
    if (IsWord(call.arguments[i], "overflow") && i + 1 < call.arguments.size()) {
      const std::optional<Overflow> named = ReadOverflow(call, call.arguments[i + 1]);
      if (!named) return std::nullopt;
      overflow = *named;
      i += 2;
      continue;
    }
    std::optional<FieldStep> step = ReadStep(call, &i);
    if (!step) return std::nullopt;
    step->overflow = overflow;
    steps.push_back(*step);
  }
  return steps;
}

Wide ValueOf(const BitType& type, uint64_t bits) {
  const bool is_negative = type.is_signed && (bits >> (type.bits - 1) & 1) != 0;
  return static_cast<Wide>(bits) - (is_negative ? static_cast<Wide>(1) << type.bits : 0);
}

// Returns the value to store, or nullopt if the value doesn't fit and OVERFLOW is FAIL.
std::optional<Wide> FitValue(const FieldStep& step, Wide value) {
  const Wide one = 1;
  const Wide max = (one << (step.type.is_signed ? step.type.bits - 1 : step.type.bits)) - 1;
  const Wide min = step.type.is_signed ? -max - 1 : 0;
  if (value >= min && value <= max) return value;
  if (step.overflow == Overflow::kFail) return std::nullopt;
  if (step.overflow == Overflow::kSaturate) return value > max ? max : min;
  const uint64_t mask = step.type.bits == 64 ? UINT64_MAX : (uint64_t{1} << step.type.bits) - 1;
  return ValueOf(step.type, static_cast<uint64_t>(value) & mask);
}

bool OnlyReads(const std::vector<FieldStep>& steps) {
  return std::all_of(steps.begin(), steps.end(),
                     [](const FieldStep& step) { return step.kind == FieldStep::Kind::kGet; });
}

// Runs the step on `text` and replies with its result. Returns true if it has changed the text.
bool RunStep(const FieldStep& step, std::string& text, resp::Writer& reply) {
  const Wide old = ValueOf(step.type, LoadBits(text, step.offset, step.type.bits));
  if (step.kind == FieldStep::Kind::kGet) {
    reply.Integer(static_cast<int64_t>(old));
    return false;
  }
  const bool is_set = step.kind == FieldStep::Kind::kSet;
  // For unsigned fields, SET treats the operand as unsigned. So -1 is above all values.
  const Wide operand = is_set && !step.type.is_signed
                           ? static_cast<Wide>(static_cast<uint64_t>(step.operand))
                           : static_cast<Wide>(step.operand);
  const std::optional<Wide> value = FitValue(step, is_set ? operand : old + operand);
  if (!value) {
    reply.Null();
    return false;
  }
  StoreBits(text, step.offset, step.type.bits, static_cast<uint64_t>(*value));
  reply.Integer(static_cast<int64_t>(is_set ? old : *value));
  return *value != old;
}

// Returns the ranges of bytes that the steps use: in order, and without overlaps.
std::vector<types::ByteRange> BytesOfSteps(const std::vector<FieldStep>& steps) {
  std::vector<types::ByteRange> all;
  all.reserve(steps.size());
  for (const FieldStep& step : steps) {
    all.push_back({.start = step.offset / 8, .end = BytesForBits(step.offset + step.type.bits)});
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.start < b.start; });
  std::vector<types::ByteRange> merged;
  for (const types::ByteRange& range : all) {
    if (merged.empty() || range.start > merged.back().end) merged.push_back(range);
    merged.back().end = std::max(merged.back().end, range.end);
  }
  return merged;
}

absl::Status RunSteps(Call& call, const std::vector<FieldStep>& steps) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  types::String text = OpenString(call, key, old.object);
  uint64_t size = text.size();
  for (const FieldStep& step : steps) {
    if (step.kind == FieldStep::Kind::kGet) continue;
    size = std::max<uint64_t>(size, BytesForBits(step.offset + step.type.bits));
  }
  if (!OnlyReads(steps) && !CheckFitsKeyspace(call, size)) return absl::OkStatus();
  const std::vector<types::ByteRange> ranges = BytesOfSteps(steps);
  ASSIGN_OR_RETURN(std::vector<std::string> bytes, text.ReadPadded(ranges));
  std::vector<bool> is_changed(ranges.size());
  call.reply.Array(steps.size());
  for (FieldStep step : steps) {
    const auto is_before = [&](const types::ByteRange& range) {
      return range.end <= step.offset / 8;
    };
    const auto i = static_cast<size_t>(
        std::partition_point(ranges.begin(), ranges.end(), is_before) - ranges.begin());
    // As in Redis, a step that may write extends the string, even if its value stays the same.
    const bool extends = step.kind != FieldStep::Kind::kGet &&
                         BytesForBits(step.offset + step.type.bits) > text.size();
    step.offset -= 8 * ranges[i].start;
    if (RunStep(step, bytes[i], call.reply) || extends) is_changed[i] = true;
  }
  std::vector<types::StringPart> parts;
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (!is_changed[i]) continue;
    const uint64_t start = ranges[i].start;  // GET may have read bytes after the end.
    parts.push_back({.offset = start, .bytes = std::string_view(bytes[i]).substr(0, size - start)});
  }
  return parts.empty() ? absl::OkStatus() : ChangeString(text, parts);
}

}  // namespace

absl::Status BitField(Call& call) {
  const std::optional<std::vector<FieldStep>> steps = ReadSteps(call);
  return steps ? RunSteps(call, *steps) : absl::OkStatus();
}

absl::Status BitFieldRo(Call& call) {
  const std::optional<std::vector<FieldStep>> steps = ReadSteps(call);
  if (!steps) return absl::OkStatus();
  if (OnlyReads(*steps)) return RunSteps(call, *steps);
  call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  return absl::OkStatus();
}

}  // namespace nokv::command
