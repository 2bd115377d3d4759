// Judges the state of a gateway, for the first screen of its dashboard.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/scrub_status.h"
#include "ops/daemon/problems.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::redis {

// The problems of a cluster's gateway begin with these texts, which choose their next steps.
inline constexpr std::string_view kNoPdText = "PD can't be reached";
inline constexpr std::string_view kRefusedByPdText = "PD refuses";
inline constexpr std::string_view kClosedClusterText = "the cluster is closed";

struct DatabaseState {
  uint64_t data_bytes = 0;
  uint64_t capacity_bytes = 0;  // Of its disk. 0 if that is not known.
  uint64_t available_bytes = 0;
  uint64_t last_backup_ms = 0;  // 0 if there was none.
  bool is_disk_full = false;
  bool is_read_only = false;
  std::string read_only_cause = {};
  ScrubStatus scrub = {};
};

struct GatewayState {
  std::optional<DatabaseState> database = {};  // Not set for a cluster.
  std::vector<daemon::Problem> cluster_problems = {};
  uint64_t memory_bytes = 0;          // Resident, without mapped files.
  uint64_t memory_flag_bytes = 0;     // --memory, which only an embedded database has.
  uint64_t machine_memory_bytes = 1;  // Or the container's limit.
  uint64_t clients = 0;
  uint64_t clients_max = UINT64_MAX;
  bool has_last_save_failed = false;
  bool is_stopping = false;
};

// Returns the object "answers" of /api/v1/gateway. `now_ms` is the wall clock.
nlohmann::ordered_json SummaryJson(const GatewayState& state, uint64_t now_ms);

}  // namespace nokv::redis
