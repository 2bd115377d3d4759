#include "ops/daemon/flags.h"

#include "ops/daemon/suggestion.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>

#include <charconv>
#include <cstdio>

namespace nokv::daemon {

std::optional<int> Parse(CLI::App& app, int argc, char** argv) {
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {  // Also thrown for --help, with code 0.
    const std::string suggestion = error.get_exit_code() == 0 ? "" : SuggestionFor(app);
    if (suggestion.empty()) return app.exit(error) == 0 ? kExitOk : kExitUsage;
    // If a word is unknown, CLI11 often complains about a missing flag instead, which hides the
    // mistake.
    const std::string text =
        fmt::format("{}: {}\nRun with --help for more information.\n", app.get_name(), suggestion);
    std::fputs(text.c_str(), stderr);  // fmt::print() would throw if the terminal was closed.
    return kExitUsage;
  }
  return std::nullopt;
}

absl::StatusOr<uint64_t> ParseBytes(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string suffix(end, text.data() + text.size());
  for (char& c : suffix) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c + 32);
  }
  constexpr std::string_view kUnits = "kmgt";
  const size_t unit = suffix.empty() ? std::string_view::npos : kUnits.find(suffix[0]);
  if (unit != std::string_view::npos) suffix.erase(0, 1);
  const bool has_unit = unit != std::string_view::npos;
  const bool is_known = suffix.empty() || suffix == "b" || (has_unit && suffix == "ib");
  const size_t shift = has_unit ? 10 * (unit + 1) : 0;
  if (error != std::errc() || !is_known || number > UINT64_MAX >> shift) {
    return InvalidArgumentError("\"{}\" is not a size such as 512MiB or 2g", text);
  }
  return number << shift;
}

void AddExpectClusterFlag(CLI::App& app, std::string& text) {
  app.add_option(kExpectClusterFlag, text,
                 "Refuse any other cluster than this one, also a new one. `nokv "
                 "status` shows the ID")
      ->type_name("HEX");
}

absl::StatusOr<uint64_t> ParseClusterId(std::string_view flag, std::string_view text) {
  if (text.empty()) return 0;
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, id, 16);
  if (error == std::errc() && stop == end && id != 0) return id;
  return InvalidArgumentError("{} {} is not 1 to 16 hex digits, and not 0", flag, text);
}

}  // namespace nokv::daemon
