#include "ops/daemon/problems.h"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace nokv::daemon {
namespace {

// Maximum number of lines that are logged at once, and of lines in ToText().
constexpr size_t kLinesMax = 20;
constexpr absl::Duration kPatience = absl::Seconds(3);

std::string TimeText(uint64_t wall_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(static_cast<int64_t>(wall_ms)),
                          absl::UTCTimeZone());
}

// Logs up to kLinesMax lines, and the number of the others.
void LogLines(const Problems::Log& log, const std::vector<std::string>& lines) {
  for (size_t i = 0; i < std::min(lines.size(), kLinesMax); ++i) log(lines[i]);
  if (lines.size() > kLinesMax) log(fmt::format("and {} more", lines.size() - kLinesMax));
}

}  // namespace

void Problems::Observe(const std::vector<Problem>& problems) {
  const auto now_nanos = static_cast<int64_t>(clock_.MonotonicNanos());
  const uint64_t now_ms = clock_.WallMillis();
  MutexLock lock(mutex_);
  std::map<std::string, Known> before = std::exchange(known_, {});
  for (const Problem& problem : problems) {
    if (auto old = before.extract(problem.text); !old.empty()) {
      known_.insert(std::move(old));
      continue;
    }
    const auto age_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(problem.age));
    known_[problem.text] = {.since_ms = now_ms - std::min(age_ms, now_ms),
                            .since_nanos = now_nanos - absl::ToInt64Nanoseconds(problem.age)};
  }
  std::vector<std::string> over;
  for (const auto& [text, known] : before) {
    if (known.is_logged) over.push_back(fmt::format("solved: {}", text));
  }
  LogLines(log_, over);
  LogNewLocked(now_nanos);
}

void Problems::LogNewLocked(int64_t now_nanos) {
  std::vector<std::string> lines;
  for (auto& [text, known] : known_) {
    if (known.is_logged || absl::Nanoseconds(now_nanos - known.since_nanos) < kPatience) continue;
    known.is_logged = true;
    lines.push_back(fmt::format("{}, since {}", text, TimeText(known.since_ms)));
  }
  LogLines(log_, lines);
}

std::vector<Problem> Problems::Current() const {
  const auto now_nanos = static_cast<int64_t>(clock_.MonotonicNanos());
  std::vector<Problem> problems;
  MutexLock lock(mutex_);
  for (const auto& [text, known] : known_) {
    problems.push_back({.text = text, .age = absl::Nanoseconds(now_nanos - known.since_nanos)});
  }
  return problems;
}

std::string Problems::ToText() const {
  std::vector<std::pair<uint64_t, std::string>> lines;
  {
    MutexLock lock(mutex_);
    for (const auto& [text, known] : known_) lines.emplace_back(known.since_ms, text);
  }
  std::sort(lines.begin(), lines.end());
  std::string out;
  for (size_t i = 0; i < std::min(lines.size(), kLinesMax); ++i) {
    out += fmt::format("{}, since {}\n", lines[i].second, TimeText(lines[i].first));
  }
  if (lines.size() > kLinesMax) out += fmt::format("and {} more\n", lines.size() - kLinesMax);
  return out;
}

}  // namespace nokv::daemon
