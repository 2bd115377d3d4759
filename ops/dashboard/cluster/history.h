// All that one member of PD knows for its dashboard: the last overview, and one hour of history.
//
// It keeps monotonic times, and turns them into Unix times only in its replies. So a jump of the
// wall clock moves the whole history, and changes nothing else.
//
// Thread-safety: none.
#pragma once

#include "ops/dashboard/cluster/events.h"
#include "ops/dashboard/cluster/heat_map.h"
#include "ops/dashboard/cluster/progress.h"
#include "ops/dashboard/cluster/traffic.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace nokv::dashboard {

struct Now {
  uint64_t monotonic_ms = 0;
  uint64_t wall_ms = 0;
};

struct Sample {
  uint64_t at_ms = 0;  // When the answer arrived. Monotonic.
  pd::v1::OverviewResponse overview = {};
  bool is_of_older_leader = false;  // Then the overview has only the status.
};

class History {
 public:
  // `url` is that of this member's dashboard.
  History(Now now, std::string url);

  void Observe(Sample sample);

  // Call this at least once a second, also without a leader.
  void Tick(Now now, pd::v1::MembersResponse members);

  uint64_t known_profile_id() const { return heat_map_.known_profile_id(); }

  // These return the paths of docs/reference/http-api.md.
  nlohmann::ordered_json ClusterJson(Now now) const;
  nlohmann::ordered_json SeriesJson(Now now, int minutes) const;
  nlohmann::ordered_json HeatMapJson(Metric metric, int minutes);

 private:
  void FollowWallClock(Now now);
  uint64_t WallMs(uint64_t monotonic_ms) const;
  bool IsStale(Now now) const;
  nlohmann::ordered_json SummaryJson(Now now) const;

  const std::string url_;
  int64_t shift_ms_ = 0;  // The wall clock minus the monotonic one.
  uint64_t point_ = 0;    // The time of the last point, in steps.
  std::optional<Sample> sample_;
  pd::v1::MembersResponse members_;
  std::map<uint64_t, std::string> page_urls_;  // By member.
  Traffic traffic_;
  HeatMap heat_map_;
  Progress progress_;
  Events events_;
};

}  // namespace nokv::dashboard
