#include "cmd/nokv/doctor/report.h"

#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace nokv::doctor {
namespace {

std::string LevelName(Level level) {
  constexpr std::array kNames = {"ok", "skipped", "warning", "problem"};
  return kNames[static_cast<size_t>(level)];
}

uint64_t CountLevel(const Lines& lines, Level level) {
  return static_cast<uint64_t>(std::count_if(lines.begin(), lines.end(), [level](const Line& line) {
    return line.finding.level == level;
  }));
}

}  // namespace

std::string LineText(const Line& line) {
  constexpr std::string_view kColumns = "{:<7}  {:<13}  {}\n";
  const Level level = line.finding.level;
  std::string text = fmt::format(kColumns, level == Level::kProblem ? "PROBLEM" : LevelName(level),
                                 line.check, cli::Escape(line.text));
  if (!line.next_step.empty()) {
    text += fmt::format(kColumns, "", "", "-> " + cli::Escape(line.next_step));
  }
  return text;
}

std::string SummaryText(const Lines& lines) {
  return fmt::format("{}, {}",
                     cli::Counted(CountLevel(lines, Level::kProblem), "problem", "problems"),
                     cli::Counted(CountLevel(lines, Level::kWarning), "warning", "warnings"));
}

bool HasProblem(const Lines& lines) { return CountLevel(lines, Level::kProblem) > 0; }

std::string ReportJson(const Lines& lines) {
  using Json = nlohmann::ordered_json;
  const auto or_null = [](std::string_view text) {
    return text.empty() ? Json() : Json(cli::Escape(text));
  };
  Json checks = Json::array();
  for (const Line& line : lines) {
    checks.push_back({{"check", line.check},
                      {"result", LevelName(line.finding.level)},
                      {"finding", or_null(line.finding.name)},
                      {"text", cli::Escape(line.text)},
                      {"next_step", or_null(line.next_step)}});
  }
  const Json report = {{"problems", CountLevel(lines, Level::kProblem)},
                       {"warnings", CountLevel(lines, Level::kWarning)},
                       {"checks", checks}};
  return report.dump(2);
}

}  // namespace nokv::doctor
