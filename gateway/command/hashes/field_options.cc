#include "gateway/command/hashes/field_options.h"

#include "gateway/command/arguments.h"
#include "gateway/resp/integer.h"

#include <initializer_list>
#include <string>

namespace nokv::command {
namespace {

constexpr uint64_t kRedisFieldExpiryMsMax = (uint64_t{1} << 46) - 1;

std::nullopt_t RefuseFields(Call& call, std::string_view why) {
  // Redis cuts a quoted word at a zero byte.
  call.reply.Error(fmt::format("ERR {}", why.substr(0, why.find('\0'))));
  return std::nullopt;
}

// Returns the option that equals the word, or an empty text.
std::string_view OptionAmong(std::string_view word, std::initializer_list<std::string_view> all) {
  for (const std::string_view option : all) {
    if (IsWord(word, option)) return option;
  }
  return {};
}

// `unit` is a word such as "px", "exat" or "pexpireat".
std::optional<uint64_t> ReadFieldTime(Call& call, std::string_view unit, size_t index) {
  if (index == call.arguments.size()) return RefuseFields(call, "missing expire time");
  const std::optional<int64_t> number = ReadInteger(call, call.arguments[index]);
  if (!number) return std::nullopt;
  if (*number < 0) return RefuseFields(call, "invalid expire time, must be >= 0");
  const uint64_t unit_ms = unit.starts_with('p') ? 1 : 1000;
  const uint64_t base_ms = unit.ends_with("at") ? 0 : call.keyspace.now_ms();
  if (static_cast<uint64_t>(*number) > (kRedisFieldExpiryMsMax - base_ms) / unit_ms) {
    return RefuseFields(call,
                        fmt::format("invalid expire time in '{}' command", call.command->name));
  }
  return static_cast<uint64_t>(*number) * unit_ms + base_ms;
}

// Reads the fields after the word FIELDS at `index`, and returns the index of their last word.
std::optional<size_t> ReadFieldsAt(Call& call, size_t index, FieldOptions* options) {
  const std::string_view name = call.command->name;
  const bool is_expire = !name.ends_with("etex");
  const auto rest = call.arguments.subspan(index + 1);
  if (!options->words.empty()) return RefuseFields(call, "FIELDS keyword specified multiple times");
  if (is_expire && rest.size() < 2) {
    return RefuseFields(call, "FIELDS requires at least numfields and one field argument");
  }
  if (rest.empty()) {
    return RefuseFields(call, fmt::format("wrong number of arguments for '{}' command", name));
  }
  const int64_t count = resp::ParseInteger(rest[0]).value_or(0);
  if (count < 1 || count > INT32_MAX) {
    return RefuseFields(call, is_expire ? "Parameter `numFields` should be greater than 0"
                                        : "invalid number of fields");
  }
  const size_t words = static_cast<size_t>(count) * (name == "hsetex" ? 2 : 1);
  if (words >= rest.size()) return RefuseFields(call, "wrong number of arguments");
  options->words = rest.subspan(1, words);
  return index + 1 + words;
}

}  // namespace

std::optional<FieldOptions> ReadFieldNames(Call& call) {
  if (!IsWord(call.arguments[2], "fields")) {
    return RefuseFields(call, "Mandatory argument FIELDS is missing or not at the right position");
  }
  const int64_t count = resp::ParseInteger(call.arguments[3]).value_or(0);
  if (count < 1) return RefuseFields(call, "Number of fields must be a positive integer");
  if (static_cast<size_t>(count) != call.arguments.size() - 4) {
    return RefuseFields(call, "The `numfields` parameter must match the number of arguments");
  }
  return FieldOptions{.words = call.arguments.subspan(4)};
}

std::optional<FieldOptions> ReadExpireOptions(Call& call) {
  FieldOptions options{.expiry_ms = ReadFieldTime(call, call.command->name.substr(1), 2)};
  if (!options.expiry_ms) return std::nullopt;
  bool has_several = false;
  for (size_t i = 3; i < call.arguments.size(); ++i) {
    const std::string_view word = call.arguments[i];
    if (IsWord(word, "fields")) {
      const std::optional<size_t> last = ReadFieldsAt(call, i, &options);
      if (!last) return std::nullopt;
      i = *last;
      continue;
    }
    const std::string_view condition = OptionAmong(word, {"nx", "xx", "gt", "lt"});
    if (condition.empty()) return RefuseFields(call, fmt::format("unknown argument: {}", word));
    has_several |= !options.condition.empty() && options.condition != condition;
    options.condition = condition;
  }
  if (options.words.empty()) return RefuseFields(call, "missing FIELDS argument");
  if (has_several) return RefuseFields(call, "Multiple condition flags specified");
  return options;
}

std::optional<FieldOptions> ReadExOptions(Call& call) {
  const bool sets = call.command->name == "hsetex";
  const std::string_view ttl_word = sets ? "keepttl" : "persist";
  FieldOptions options;
  for (size_t i = 2; i < call.arguments.size(); ++i) {
    const std::string_view word = call.arguments[i];
    const std::string_view condition = OptionAmong(word, {"fnx", "fxx"});
    const std::string_view unit = OptionAmong(word, {"ex", "px", "exat", "pxat", ttl_word});
    if (IsWord(word, "fields")) {
      const std::optional<size_t> last = ReadFieldsAt(call, i, &options);
      if (!last) return std::nullopt;
      i = *last;
    } else if (sets && !condition.empty()) {
      if (!options.condition.empty()) {
        return RefuseFields(call, "Only one of FXX or FNX arguments can be specified");
      }
      options.condition = condition;
    } else if (unit.empty()) {
      return RefuseFields(call, fmt::format("unknown argument: {}", word));
    } else if (options.expiry_ms || options.has_ttl_word) {
      return RefuseFields(
          call, fmt::format("Only one of EX, PX, EXAT, PXAT or {} arguments can be specified",
                            Uppered(ttl_word)));
    } else if (unit == ttl_word) {
      options.has_ttl_word = true;
    } else {
      options.expiry_ms = ReadFieldTime(call, unit, ++i);
      if (!options.expiry_ms) return std::nullopt;
    }
  }
  if (options.words.empty()) return RefuseFields(call, "missing FIELDS argument");
  return options;
}

}  // namespace nokv::command
