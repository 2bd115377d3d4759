#include "ops/health/indicator.h"

#include "ops/text/text.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

namespace nokv::health {

std::string_view LevelName(Level level) {
  switch (level) {
    case Level::kOk:
      return "ok";
    case Level::kWarning:
      return "warning";
    case Level::kProblem:
      return "problem";
    case Level::kOutage:
      return "outage";
  }
  return "problem";
}

std::string RoughTime(uint64_t ms) {
  const uint64_t seconds = ms / 1'000;
  if (seconds < 60) return fmt::format("{} s", seconds);
  if (seconds < 3'600) return fmt::format("{} min", seconds / 60);
  const uint64_t hours = seconds / 3'600;
  return hours < 48 ? fmt::format("{} h", hours) : fmt::format("{} days", hours / 24);
}

void SortWorstFirst(std::vector<Finding>& findings) {
  std::stable_sort(findings.begin(), findings.end(),
                   [](const Finding& a, const Finding& b) { return a.level > b.level; });
}

Indicator HealthOf(const std::vector<Finding>& findings) {
  const Finding* worst = nullptr;
  uint64_t problems = 0;
  uint64_t warnings = 0;
  for (const Finding& finding : findings) {
    if (finding.level == Level::kOk) continue;
    (finding.level == Level::kWarning ? warnings : problems) += 1;
    if (worst == nullptr || finding.level > worst->level) worst = &finding;
  }
  if (worst == nullptr) return {.value = "All is well", .detail = "all parts work", .number = 0};
  Indicator indicator{
      .level = worst->level, .detail = worst->text, .number = static_cast<double>(problems)};
  if (worst->level == Level::kOutage) {
    indicator.value = "Outage";
  } else if (problems > 0) {
    indicator.value = cli::Counted(problems, "problem", "problems");
  } else {
    indicator.value = "Works, " + cli::Counted(warnings, "warning", "warnings");
  }
  return indicator;
}

Indicator DiskIndicator(uint64_t capacity_bytes, uint64_t available_bytes) {
  if (capacity_bytes == 0 || capacity_bytes == UINT64_MAX || available_bytes == UINT64_MAX) {
    return NotKnown("the size of the disk is not known");
  }
  const uint64_t free_bytes = std::min(available_bytes, capacity_bytes);
  const auto used_bytes = static_cast<double>(capacity_bytes - free_bytes);
  const auto capacity = static_cast<double>(capacity_bytes);
  return {.level = free_bytes < capacity_bytes / kNearlyFullPart ? Level::kWarning : Level::kOk,
          // `df` rounds up too.
          .value = fmt::format("{} %", static_cast<int>(std::ceil(100 * used_bytes / capacity))),
          .detail = fmt::format("{} free of {}", cli::HumanBytes(free_bytes),
                                cli::HumanBytes(capacity_bytes)),
          .number = used_bytes / capacity};
}

Indicator BackupIndicator(uint64_t last_backup_ms, uint64_t now_ms) {
  if (last_backup_ms == 0) {
    return {
        .level = Level::kWarning, .value = "Never", .detail = "make one with `nokv backup create`"};
  }
  const uint64_t age_ms = now_ms - std::min(now_ms, last_backup_ms);
  const uint64_t age_seconds = age_ms / 1'000;
  return {.level = age_ms > kOldBackupMs ? Level::kWarning : Level::kOk,
          .value = RoughTime(age_ms) + " ago",
          .detail = absl::FormatTime("%Y-%m-%d %H:%M UTC",
                                     absl::FromUnixMillis(static_cast<int64_t>(last_backup_ms)),
                                     absl::UTCTimeZone()),
          .number = static_cast<double>(age_seconds)};
}

Indicator NotKnown(std::string why) {
  return {.level = Level::kWarning, .value = "Not known", .detail = std::move(why)};
}

nlohmann::ordered_json ToJson(const Indicator& indicator) {
  nlohmann::ordered_json out = {{"level", LevelName(indicator.level)},
                                {"value", indicator.value},
                                {"detail", indicator.detail},
                                {"number", nullptr}};
  if (!indicator.number) return out;
  // A shell compares "1" as a number, but not "1.0".
  const auto whole = static_cast<int64_t>(*indicator.number);
  if (static_cast<double>(whole) == *indicator.number) {
    out["number"] = whole;
  } else {
    out["number"] = *indicator.number;
  }
  return out;
}

nlohmann::ordered_json ToJson(const std::vector<Finding>& findings) {
  nlohmann::ordered_json out = nlohmann::ordered_json::array();
  for (const Finding& finding : findings) {
    out.push_back({{"level", LevelName(finding.level)},
                   {"text", finding.text},
                   {"next_step", finding.next_step}});
  }
  return out;
}

}  // namespace nokv::health
