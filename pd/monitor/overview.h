// The values of PD's overview, which `Monitor` in pd/server prepares in each tick.
//
// Thread-safety: these are values.
#pragma once

#include "pd/monitor/crowded_places.h"
#include "pd/monitor/dashboard_urls.h"
#include "pd/monitor/key_sweep.h"
#include "pd/monitor/task_list.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::pd {

// The parts of StatusResponse in proto/pd.proto that come from the overview.
struct Concerns {
  std::vector<CrowdedPlace> crowded_places = {};
  std::vector<RegionTask> stalled_tasks = {};
  std::string repairs_wait_for = {};
};

// See OverviewResponse in proto/pd.proto. The status and the hot keys have calls of their own.
struct Overview {
  uint64_t process = 0;
  RegionTasks tasks = {};
  uint64_t replicas_to_replace = 0;
  uint64_t replicas_replaced = 0;
  std::string repair_explanation = {};
  std::string balance_explanation = {};
  std::shared_ptr<const KeyProfile> profile = {};  // Null if there is none yet.
  std::vector<MemberPage> pages = {};
};

}  // namespace nokv::pd
