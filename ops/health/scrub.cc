#include "ops/health/scrub.h"

#include "ops/text/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace nokv::health {
namespace {

// The alerts in deploy/prometheus have the same limits.
constexpr uint64_t kRecentDamageMs = uint64_t{24} * 3'600'000;
constexpr uint64_t kStalledPassMs = 7 * kRecentDamageMs;

constexpr size_t kScrubFindingsMax = 10;

uint64_t AgeMs(uint64_t then_ms, uint64_t now_ms) { return now_ms - std::min(now_ms, then_ms); }

std::string DamageText(const ProcessScrub& scrub) {
  return fmt::format("{} has damage in {}", scrub.name,
                     cli::Counted(scrub.status.damaged_files, "file", "files"));
}

}  // namespace

Indicator ScrubIndicator(const std::vector<ProcessScrub>& scrubs, uint64_t now_ms) {
  if (scrubs.empty()) return NotKnown("no process reports a scrub");
  const ProcessScrub& oldest = *std::ranges::min_element(
      scrubs, {}, [](const ProcessScrub& scrub) { return scrub.status.last_pass_ms; });
  Indicator indicator{.value = "Not yet", .detail = oldest.name + " has not read all its files"};
  if (oldest.status.last_pass_ms != 0) {
    const uint64_t age_ms = AgeMs(oldest.status.last_pass_ms, now_ms);
    const uint64_t age_seconds = age_ms / 1'000;
    indicator = {.value = RoughTime(age_ms) + " ago",
                 .detail = "no damage found",
                 .number = static_cast<double>(age_seconds)};
  }
  const ProcessScrub& worst = *std::ranges::max_element(scrubs, {}, [](const ProcessScrub& scrub) {
    return std::pair(scrub.status.damaged_files, scrub.status.last_damage_ms);
  });
  if (worst.status.damaged_files > 0) {
    indicator.level = Level::kProblem;
    indicator.detail = DamageText(worst);
  } else if (worst.status.last_damage_ms != 0) {
    const uint64_t age_ms = AgeMs(worst.status.last_damage_ms, now_ms);
    if (age_ms < kRecentDamageMs) indicator.level = Level::kWarning;
    indicator.detail = fmt::format("{} found damage {} ago", worst.name, RoughTime(age_ms));
  }
  return indicator;
}

void AddScrubFindings(const std::vector<ProcessScrub>& scrubs, uint64_t now_ms,
                      std::vector<Finding>& out) {
  std::vector<Finding> found;
  for (const ProcessScrub& scrub : scrubs) {
    const ScrubStatus& status = scrub.status;
    const uint64_t pass_ms = status.pass_began_ms == 0 ? 0 : AgeMs(status.pass_began_ms, now_ms);
    if (status.damaged_files > 0) {
      found.push_back({Level::kProblem,
                       DamageText(scrub) + ", last found in " + cli::Escape(status.last_damage),
                       std::string(scrub.repair)});
    } else if (pass_ms > kStalledPassMs) {
      found.push_back(
          {Level::kWarning,
           fmt::format("the scrub of {} has not finished in {}", scrub.name, RoughTime(pass_ms)),
           "read its log, and look for other load on its disk"});
    }
  }
  SortWorstFirst(found);
  found.resize(std::min(found.size(), kScrubFindingsMax));
  out.insert(out.end(), found.begin(), found.end());
}

}  // namespace nokv::health
