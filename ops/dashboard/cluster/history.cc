#include "ops/dashboard/cluster/history.h"

#include "ops/dashboard/cluster/state_json.h"
#include "ops/health/summary.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace nokv::dashboard {
namespace {

constexpr uint64_t kStaleMs = 5'000;
constexpr int64_t kClockJumpMs = 250;  // Smaller differences would only make times flicker.

}  // namespace

History::History(Now now, std::string url)
    : url_(std::move(url)),
      point_(now.monotonic_ms / site::Series::kStepMs),
      events_(now.monotonic_ms) {
  FollowWallClock(now);
}

void History::Observe(Sample sample) {
  const pd::v1::OverviewResponse& overview = sample.overview;
  heat_map_.Observe(sample.at_ms, overview);
  progress_.Observe(sample.at_ms, overview);
  events_.Observe(sample.at_ms, overview.status(), progress_);
  for (const pd::v1::MemberPage& page : overview.pages()) {
    // The dashboard makes a link of it.
    const bool is_web = page.url().starts_with("http://") || page.url().starts_with("https://");
    if (is_web) page_urls_[page.member_id()] = page.url();
  }
  sample.overview.clear_profile();  // The heat map has it in its own form.
  sample_ = std::move(sample);
}

void History::Tick(Now now, pd::v1::MembersResponse members) {
  FollowWallClock(now);
  members_ = std::move(members);
  events_.ObserveMembers(now.monotonic_ms, members_);
  page_urls_[members_.member_id()] = url_;
  std::erase_if(page_urls_, [this](const auto& page) {
    return std::none_of(members_.members().begin(), members_.members().end(),
                        [&page](const auto& row) { return row.member().id() == page.first; });
  });
  // The next overview normally opens the next slot. This delay keeps it from showing as a gap.
  heat_map_.Advance(now.monotonic_ms - std::min(now.monotonic_ms, kStaleMs));

  const uint64_t point = now.monotonic_ms / site::Series::kStepMs;
  if (point == std::exchange(point_, point)) return;
  const uint64_t at_ms = point * site::Series::kStepMs;
  if (!sample_ || sample_->at_ms + site::Series::kStepMs / 2 < at_ms) return traffic_.AddGap(at_ms);
  traffic_.AddPoint(at_ms, sample_->overview.status(), sample_->at_ms);
}

void History::FollowWallClock(Now now) {
  const auto shift_ms = static_cast<int64_t>(now.wall_ms - now.monotonic_ms);
  if (std::abs(shift_ms - shift_ms_) > kClockJumpMs) shift_ms_ = shift_ms;
}

uint64_t History::WallMs(uint64_t monotonic_ms) const {
  return monotonic_ms + static_cast<uint64_t>(shift_ms_);
}

bool History::IsStale(Now now) const {
  return !sample_ || now.monotonic_ms > sample_->at_ms + kStaleMs;
}

nlohmann::ordered_json History::SummaryJson(Now now) const {
  if (!sample_ && members_.leader_id() != 0) {
    return health::ToJson(health::JudgeBeforeFirstStatus());
  }
  if (!sample_ || IsStale(now)) return health::ToJson(health::JudgeWithoutLeader(members_));
  health::Summary judged = health::Judge(sample_->overview.status(), members_, now.wall_ms);
  if (sample_->is_of_older_leader) {
    judged.findings.push_back(
        {.level = health::Level::kWarning,
         .text =
             "PD's leader runs an older version, so this dashboard lacks load, tasks and hot keys",
         .next_step = "upgrade all members of PD"});
    health::SortWorstFirst(judged.findings);
    judged.health = health::HealthOf(judged.findings);
  }
  return health::ToJson(judged);
}

nlohmann::ordered_json History::ClusterJson(Now now) const {
  using Json = nlohmann::ordered_json;
  const pd::v1::OverviewResponse& overview =
      sample_ ? sample_->overview : pd::v1::OverviewResponse::default_instance();
  const pd::v1::StatusResponse& status = overview.status();
  Json json = Json::object();
  json["now_ms"] = WallMs(now.monotonic_ms);
  json["sampled_ms"] = sample_ ? Json(WallMs(sample_->at_ms)) : Json();
  json["is_stale"] = IsStale(now);
  json["cluster_id"] = ClusterIdJson(members_.cluster_id());
  json["version"] = NOKV_VERSION;
  json["regions"] = sample_ ? Json(status.regions()) : Json();
  json["answers"] = SummaryJson(now);
  json["stores"] = StoresJson(status, progress_, traffic_);
  json["members"] = MembersJson(members_, page_urls_);
  json["gateways"] = GatewaysJson(status);
  json["regions_without_leader"] = RegionsWithoutLeaderJson(status);
  json["tasks"] = TasksJson(overview, progress_, now.monotonic_ms);
  json["hot_keys"] = HotKeysJson(overview.hot());
  Json& events = json["events"] = Json::array();
  for (const Event& event : events_.list().newest_first()) {
    events.push_back({{"id", event.id},
                      {"at_ms", WallMs(event.at_ms)},
                      {"level", health::LevelName(event.level)},
                      {"text", event.text}});
  }
  return json;
}

nlohmann::ordered_json History::SeriesJson(Now now, int minutes) const {
  return traffic_.series().ToJson(now.monotonic_ms, minutes, shift_ms_);
}

nlohmann::ordered_json History::HeatMapJson(Metric metric, int minutes) {
  return heat_map_.ToJson(metric, minutes, shift_ms_);
}

}  // namespace nokv::dashboard
