#include "gateway/command/scan_options.h"

#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <string>

namespace nokv::command {
namespace {

constexpr int64_t kCountMax = 100'000;  // Limits the memory and the time of one command.

}  // namespace

std::optional<uint64_t> ReadCursor(Call& call, std::string_view text) {
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const uint64_t cursor = std::strtoull(copy.c_str(), &end, 10);
  if (std::isspace(static_cast<unsigned char>(copy[0])) == 0 && *end == '\0' && errno != ERANGE) {
    return cursor;
  }
  call.reply.Error("ERR invalid cursor");
  return std::nullopt;
}

std::optional<ScanOptions> ReadScanOptions(Call& call, size_t first) {
  const auto& arguments = call.arguments;
  ScanOptions options;
  for (size_t i = first; i < arguments.size(); i += 2) {
    const bool has_value = i + 1 < arguments.size();
    if (IsWord(arguments[i], "count") && has_value) {
      const std::optional<int64_t> count = ReadInteger(call, arguments[i + 1]);
      if (!count) return std::nullopt;
      if (*count >= 1) {
        options.elements_max = static_cast<size_t>(std::min(*count, kCountMax));
        continue;
      }
    } else if (IsWord(arguments[i], "match") && has_value) {
      options.pattern = arguments[i + 1];
      continue;
    } else if (IsWord(arguments[i], "type") && has_value && call.command->handler == Scan) {
      options.type = arguments[i + 1];
      continue;
    } else if (IsWord(arguments[i], "novalues") && call.command->group == Group::kHash) {
      options.only_names = true;
      --i;  // It has no value.
      continue;
    }
    call.reply.Error(kSyntaxError);
    return std::nullopt;
  }
  return options;
}

}  // namespace nokv::command
