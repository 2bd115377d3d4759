#include "gateway/command/arguments.h"

#include "gateway/resp/integer.h"

#include <algorithm>

namespace nokv::command {

void AnswerWrongCount(Call& call) {
  call.reply.Error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  call.arguments[1].substr(0, 128), Uppered(call.arguments[0])));
}

std::optional<int64_t> ReadInteger(Call& call, std::string_view text, std::string_view error) {
  const std::optional<int64_t> value = resp::ParseInteger(text);
  if (!value) call.reply.Error(error);
  return value;
}

std::optional<int64_t> ReadCount(Call& call, std::string_view text, const CountLimits& limits) {
  const std::optional<int64_t> value = resp::ParseInteger(text);
  if (value && *value >= limits.least) return value;
  call.reply.Error(limits.error);
  return std::nullopt;
}

std::optional<int> ReadDatabase(Call& call, std::string_view text) {
  const std::optional<int64_t> database = ReadInteger(call, text);
  if (!database) return std::nullopt;
  if (*database < INT32_MIN || *database > INT32_MAX) {
    call.reply.Error("ERR value is out of range, value must between -2147483648 and 2147483647");
    return std::nullopt;
  }
  if (*database < 0 || *database >= backend::kDatabases) {
    call.reply.Error("ERR DB index is out of range");
    return std::nullopt;
  }
  return static_cast<int>(*database);
}

IndexRange ToIndexes(const IndexRange& range, int64_t size) {
  const auto [first, last] = range;
  if (size == 0) return {};
  const auto from_start = [size](int64_t index) {
    return index < 0 ? std::max<int64_t>(index + size, 0) : index;
  };
  return {.first = from_start(first), .last = std::min(from_start(last), size - 1)};
}

}  // namespace nokv::command
