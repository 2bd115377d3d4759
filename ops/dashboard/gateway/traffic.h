// Turns the gateway's counters into the rates and lists of its dashboard.
//
// Thread-safety: any thread may call these functions, also while the event loop counts.
#pragma once

#include "gateway/clients/slow_log.h"
#include "gateway/clients/statistics.h"
#include "lib/hot/hot_keys.h"

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace nokv::redis {

inline constexpr size_t kCommandsShown = 20;
inline constexpr size_t kHottestShown = 10;

// A copy of the counters at one time.
struct Counts {
  uint64_t at_ms = 0;  // Monotonic.
  uint64_t commands = 0;
  uint64_t errors = 0;
  std::vector<uint64_t> replies = {};  // For each bucket of Statistics::reply_nanos.
  std::vector<uint64_t> calls = {};    // In the order of AllCommands().
};

// The traffic between two Counts.
struct Traffic {
  std::optional<double> commands_per_second = {};
  std::optional<double> errors_per_second = {};
  std::optional<double> p50_seconds = {};  // Not set if no command was answered.
  std::optional<double> p99_seconds = {};
  std::vector<double> calls_per_second = {};  // Empty if the rates are not known.
};

Counts CountsOf(const command::Statistics& statistics, uint64_t at_ms);

// `before` and `after` must be counts of `statistics`.
Traffic TrafficBetween(const command::Statistics& statistics, const Counts& before,
                       const Counts& after);

// These return "commands", "slow_commands" and "hot_keys" of /api/v1/gateway.
nlohmann::ordered_json CommandsJson(const command::Statistics& statistics, const Traffic& traffic);
nlohmann::ordered_json SlowCommandsJson(const std::vector<command::SlowCommand>& commands);
nlohmann::ordered_json HottestJson(const hot::Hottest& hottest);

}  // namespace nokv::redis
