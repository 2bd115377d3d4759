// PFADD, PFCOUNT, PFMERGE, PFDEBUG, PFSELFTEST.
#include "gateway/command/strings/hyperloglog_commands.h"

#include "engine/base/codec.h"
#include "gateway/command/arguments.h"
#include "gateway/command/host.h"
#include "gateway/command/strings.h"
#include "gateway/resp/integer.h"
#include "gateway/types/hyperloglog.h"

#include <cmath>
#include <optional>
#include <string>
#include <utility>

namespace nokv::command {
namespace {

using types::HyperLogLog;

constexpr std::string_view kDamaged = "INVALIDOBJ Corrupted HLL object detected";

struct FoundHyperLogLog {
  const backend::Object* object = nullptr;  // Null if the key is absent.
  HyperLogLog value = {};
};

// Returns nullopt if the value is no HyperLogLog. Then it has replied with an error.
absl::StatusOr<std::optional<FoundHyperLogLog>> FindHyperLogLog(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindString(call, key));
  if (found.has_other_type) return std::optional<FoundHyperLogLog>();
  if (found.object == nullptr) return std::optional(FoundHyperLogLog());
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view text, ReadString(call, found.object, &buffer));
  std::optional<HyperLogLog> value = HyperLogLog::Open(std::string(text));
  if (value) return std::optional(FoundHyperLogLog{found.object, *std::move(value)});
  call.reply.Error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  return std::optional<FoundHyperLogLog>();
}

absl::Status Store(Call& call, std::string_view key, FoundHyperLogLog changed) {
  return ReplaceString(call, key, changed.object, std::move(changed.value).Take());
}

size_t SparseBytesMax(const Call& call) {
  const std::string& setting = call.host.config.settings.find("hll-sparse-max-bytes")->second;
  return static_cast<size_t>(resp::ParseInteger(setting).value_or(0));
}

// Merges the values of the keys into `registers`. Returns false if it has replied with an error.
// Sets `has_dense` if one of the values is dense.
absl::StatusOr<bool> MergeKeys(Call& call, HyperLogLog::Registers* registers, bool* has_dense) {
  for (const std::string_view key : call.arguments.subspan(1)) {
    ASSIGN_OR_RETURN(const std::optional<FoundHyperLogLog> found, FindHyperLogLog(call, key));
    if (!found) return false;
    if (found->object == nullptr) continue;
    *has_dense |= found->value.is_dense();
    if (found->value.MergeInto(registers)) continue;
    call.reply.Error(kDamaged);
    return false;
  }
  return true;
}

// Checks the estimates while it adds 100,000 elements. Returns a description of the first fault, or
// an empty string.
std::string FindFault() {
  constexpr uint64_t kElements = 100'000;
  constexpr size_t kSparseBytesMax = 3000;
  constexpr double kErrorMax = 0.05;  // Six times the standard error.
  HyperLogLog value;
  HyperLogLog dense;
  if (!dense.MakeDense()) return "an empty value can't become dense";
  uint64_t next_check = 1;
  for (uint64_t i = 1; i <= kElements; ++i) {
    char element[sizeof(i)];
    StoreFixed(element, i);
    const std::string_view bytes(element, sizeof(element));
    if (value.Add(bytes, kSparseBytesMax) != dense.Add(bytes, kSparseBytesMax)) {
      return fmt::format("element {} has changed only one encoding", i);
    }
    if (i != next_check) continue;
    next_check *= 10;
    HyperLogLog::Registers registers{};
    HyperLogLog::Registers same{};
    if (!value.MergeInto(&registers) || !dense.MergeInto(&same) || registers != same) {
      return fmt::format("the encodings differ after {} elements", i);
    }
    const auto count = static_cast<double>(types::EstimateCount(registers));
    if (std::abs(count - static_cast<double>(i)) > kErrorMax * static_cast<double>(i)) {
      return fmt::format("{} elements are counted as {}", i, count);
    }
  }
  return {};
}

}  // namespace

absl::Status PfAdd(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(std::optional<FoundHyperLogLog> found, FindHyperLogLog(call, key));
  if (!found) return absl::OkStatus();
  const size_t sparse_bytes_max = SparseBytesMax(call);
  bool is_changed = found->object == nullptr;
  for (const std::string_view element : call.arguments.subspan(2)) {
    const std::optional<bool> has_changed = found->value.Add(element, sparse_bytes_max);
    if (!has_changed) {
      call.reply.Error(kDamaged);
      return absl::OkStatus();
    }
    is_changed |= *has_changed;
  }
  if (is_changed) {
    found->value.MarkCountOutdated();
    RETURN_IF_ERROR(Store(call, key, *std::move(found)));
  }
  call.reply.Integer(is_changed ? 1 : 0);
  return absl::OkStatus();
}

// The estimate for a single key is stored in its value, so the next call is fast.
absl::Status PfCount(Call& call) {
  HyperLogLog::Registers registers{};
  if (call.arguments.size() > 2) {
    bool has_dense = false;
    ASSIGN_OR_RETURN(const bool is_merged, MergeKeys(call, &registers, &has_dense));
    if (is_merged) call.reply.Integer(static_cast<int64_t>(types::EstimateCount(registers)));
    return absl::OkStatus();
  }
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(std::optional<FoundHyperLogLog> found, FindHyperLogLog(call, key));
  if (!found) return absl::OkStatus();
  std::optional<uint64_t> count = found->object == nullptr ? 0 : found->value.count();
  if (!count) {
    if (!found->value.MergeInto(&registers)) {
      call.reply.Error(kDamaged);
      return absl::OkStatus();
    }
    count = types::EstimateCount(registers);
    found->value.set_count(*count);
    RETURN_IF_ERROR(Store(call, key, *std::move(found)));
  }
  call.reply.Integer(static_cast<int64_t>(*count));
  return absl::OkStatus();
}

absl::Status PfMerge(Call& call) {
  HyperLogLog::Registers registers{};
  bool has_dense = false;
  ASSIGN_OR_RETURN(const bool is_merged, MergeKeys(call, &registers, &has_dense));
  if (!is_merged) return absl::OkStatus();
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(std::optional<FoundHyperLogLog> target, FindHyperLogLog(call, key));
  if (!target) return absl::OkStatus();
  const size_t sparse_bytes_max = SparseBytesMax(call);
  bool is_whole = !has_dense || target->value.MakeDense();
  for (size_t i = 0; i < registers.size() && is_whole; ++i) {
    if (registers[i] == 0) continue;
    is_whole = target->value.Raise(i, registers[i], sparse_bytes_max).has_value();
  }
  if (!is_whole) {
    call.reply.Error(kDamaged);
    return absl::OkStatus();
  }
  target->value.MarkCountOutdated();
  RETURN_IF_ERROR(Store(call, key, *std::move(target)));
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status PfDebug(Call& call) {
  const std::string_view name = call.arguments[1];
  const std::string_view key = call.arguments[2];
  ASSIGN_OR_RETURN(std::optional<FoundHyperLogLog> found, FindHyperLogLog(call, key));
  if (!found) return absl::OkStatus();
  const bool was_dense = found->value.is_dense();
  const bool makes_dense = IsWord(name, "getreg") || IsWord(name, "todense");
  if (found->object == nullptr) {
    call.reply.Error("ERR The specified key does not exist");
  } else if (IsWord(name, "encoding")) {
    call.reply.Simple(was_dense ? "dense" : "sparse");
  } else if (IsWord(name, "decode") && was_dense) {
    call.reply.Error("ERR HLL encoding is not sparse");
  } else if (IsWord(name, "decode")) {
    call.reply.Bulk(found->value.DescribeRuns());
  } else if (!makes_dense) {
    call.reply.Error(fmt::format("ERR Unknown PFDEBUG subcommand '{}'", name));
  } else if (!found->value.MakeDense()) {
    call.reply.Error(kDamaged);
  } else {
    if (IsWord(name, "todense")) {
      call.reply.Integer(was_dense ? 0 : 1);
    } else {
      HyperLogLog::Registers registers{};
      found->value.MergeInto(&registers);
      call.reply.Array(registers.size());
      for (const uint8_t number : registers) call.reply.Integer(number);
    }
    if (!was_dense) return Store(call, key, *std::move(found));
  }
  return absl::OkStatus();
}

absl::Status PfSelfTest(Call& call) {
  const std::string fault = FindFault();
  fault.empty() ? call.reply.Ok() : call.reply.Error("TESTFAILED " + fault);
  return absl::OkStatus();
}

}  // namespace nokv::command
