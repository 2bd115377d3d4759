// The parts of a health summary: indicators, and findings with their next steps. A cluster and a
// gateway share them.
//
// All texts are printable ASCII: callers escape the bytes of users and hosts.
//
// Thread-safety: pure functions.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::health {

// The metric nokv_pd_health_level has these values as numbers.
enum class Level : uint8_t {
  kOk,
  kWarning,  // The system works, but somebody should look. The exit code stays 0.
  kProblem,  // A part has failed, or will soon.
  kOutage,   // Some keys can't be read or written now.
};

struct Finding {
  Level level = Level::kProblem;
  std::string text = {};       // "store 3 has a full disk"
  std::string next_step = {};  // Never empty. Commands stand in backquotes.
};

struct Indicator {
  Level level = Level::kOk;
  std::string value = {};   // At most 24 characters: "All is well", "1", "63 %", "2 h ago".
  std::string detail = {};  // One short line: "store 2 has 41.0 GiB free".
  // The value for programs: findings above kWarning, stores, a fraction of 1, or seconds.
  std::optional<double> number = {};
};

// A backup is old after this time. The alert for backups in deploy/prometheus has the same limit.
inline constexpr uint64_t kOldBackupMs = uint64_t{26} * 3'600'000;

// A disk is nearly full if less than one tenth of it is free.
inline constexpr uint64_t kNearlyFullPart = 10;

// Returns "ok", "warning", "problem" or "outage".
std::string_view LevelName(Level level);

// Returns a rough time for a quick look: "40 s", "5 min", "26 h" or "3 days".
std::string RoughTime(uint64_t ms);

// Puts the worst findings first, and keeps the order within a level.
void SortWorstFirst(std::vector<Finding>& findings);

// Answers "Is all well?". The detail is the text of the worst finding.
Indicator HealthOf(const std::vector<Finding>& findings);

// Answers "How full is the disk?". A nearly full disk is a warning. A capacity of 0 means that it
// is not known.
Indicator DiskIndicator(uint64_t capacity_bytes, uint64_t available_bytes);

// Answers "When was the last backup?". `last_backup_ms` is 0 if there was none. That is a warning,
// and so is an old backup.
Indicator BackupIndicator(uint64_t last_backup_ms, uint64_t now_ms);

// An indicator whose facts are missing. `why` becomes the detail.
Indicator NotKnown(std::string why);

// These return an indicator and the array "findings" of docs/reference/http-api.md.
nlohmann::ordered_json ToJson(const Indicator& indicator);
nlohmann::ordered_json ToJson(const std::vector<Finding>& findings);

}  // namespace nokv::health
