#include "ops/backup/cluster/region_plan.h"

#include "gateway/backend/key_encoding.h"
#include "ops/backup/cluster/restore_state.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kLanesPerStore = 3;
constexpr size_t kLanesMax = 256;

// Splits take seconds. A region for less data than this would not win that time back.
constexpr uint64_t kWorthwhileRegionBytes = 64 << 20;

// Returns a short key at or before `start`, and after `previous` if possible. In Redis data this is
// the start of a slot, so that an object and its records stay in one region.
std::string BoundaryNear(const std::string& start, std::string_view previous) {
  const bool is_redis =
      start.size() > 1 && start[0] == backend::kSystemByte && start[1] == backend::kObjectSpace;
  std::string slot = start.substr(0, backend::kRecordMarkOffset);
  if (is_redis && slot > previous) return slot;
  return start.substr(0, RestoreState::kKeyBytesMax);
}

}  // namespace

RegionPlan PlanRegions(const std::vector<Span>& spans, const ClusterShape& shape) {
  uint64_t total_bytes = 0;
  for (const Span& span : spans) total_bytes += span.size_bytes;
  const size_t lanes_wanted = std::clamp<size_t>(kLanesPerStore * shape.stores, 1, kLanesMax);
  uint64_t target_bytes = std::max(total_bytes / lanes_wanted, kWorthwhileRegionBytes);
  if (shape.region_bytes != 0) target_bytes = std::min(target_bytes, shape.region_bytes / 2);
  target_bytes = std::max(target_bytes, total_bytes / RestoreState::kBoundariesMax + 1);

  RegionPlan plan;
  uint64_t before_bytes = 0;  // The size of all spans before this one.
  uint64_t region_bytes = 0;  // The size of those since the last boundary.
  for (const Span& span : spans) {
    const bool is_full =
        region_bytes >= target_bytes ||
        (region_bytes >= target_bytes / 2 && region_bytes + span.size_bytes > target_bytes * 4 / 3);
    const bool is_rest_small = total_bytes - before_bytes < target_bytes / 3;
    if (is_full && !is_rest_small && plan.boundaries.size() < RestoreState::kBoundariesMax) {
      const std::string_view previous =
          plan.boundaries.empty() ? std::string_view() : std::string_view(plan.boundaries.back());
      if (std::string boundary = BoundaryNear(span.start, previous); boundary > previous) {
        plan.boundaries.push_back(std::move(boundary));
        region_bytes = 0;
      }
    }
    before_bytes += span.size_bytes;
    region_bytes += span.size_bytes;
  }

  const size_t regions = plan.boundaries.size() + 1;
  const size_t lanes = std::min(regions, lanes_wanted);
  for (size_t lane = 1; lane < lanes; ++lane) {
    plan.lane_boundaries.push_back(plan.boundaries[lane * regions / lanes - 1]);
  }
  return plan;
}

}  // namespace nokv::backup
