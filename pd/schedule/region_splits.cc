#include "pd/schedule/region_splits.h"

#include "pd/schedule/load.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

constexpr size_t kLoadSplitsKept = 256;
constexpr uint64_t kLoadSplitWaitMsMax = 60 * 60'000;

// Both halves would get the learner of a running copy, and would have to begin it again. So a split
// waits for the copy, unless it is urgent.
bool MaySplit(const Agenda& agenda, const KnownRegion& known, bool is_urgent) {
  const Cluster& cluster = agenda.cluster();
  if (cluster.FindMove(known.region.id) != nullptr || !agenda.IsFree(known)) return false;
  return is_urgent || !cluster.regions_with_changes().contains(known.region.id);
}

// A region with many boundaries is split at the middle one. Then both halves continue at the same
// time.
void SplitAtBoundaries(Agenda& agenda) {
  const Cluster& cluster = agenda.cluster();
  std::map<RegionId, std::vector<const std::string*>> boundaries;
  size_t examined = 0;
  for (const std::string& key : cluster.boundaries().unmet()) {
    if (examined++ == kUnmetBoundariesMax) break;
    const KnownRegion* const known = cluster.regions().FindByKey(key);
    if (known != nullptr) boundaries[known->region.id].push_back(&key);
  }
  for (const auto& [id, keys] : boundaries) {
    const KnownRegion& known = *cluster.regions().Find(id);
    if (!MaySplit(agenda, known, /*is_urgent=*/true)) continue;
    agenda.Order(known, SplitRegion{.goal = SplitGoal::kKey, .key = *keys[keys.size() / 2]});
  }
}

}  // namespace

bool IsOverdue(const KnownRegion& known, const GrowthOptions& options) {
  return known.has_stats && !known.stats.has_one_key &&
         known.stats.size_bytes > options.region_bytes + options.region_bytes / 2;
}

void RegionSplits::Plan(Agenda& agenda) {
  SplitAtBoundaries(agenda);
  SplitLarge(agenda);
  SplitBusy(agenda);
}

// Begins with the largest region. If there are too many, the next call continues, so regions that
// can't be split don't keep the others waiting.
void RegionSplits::SplitLarge(Agenda& agenda) {
  const GrowthOptions& options = agenda.options();
  const RegionRanking& ranking = agenda.cluster().index().by_size();
  auto next = last_large_.has_value() ? ranking.lower_bound(*last_large_) : ranking.end();
  for (size_t i = 0; i < options.examined_max; ++i) {
    if (next == ranking.begin() || (--next)->first <= options.region_bytes) {
      last_large_.reset();
      return;
    }
    last_large_ = *next;
    const KnownRegion& known = *agenda.cluster().regions().Find(next->second);
    if (known.stats.has_one_key || !MaySplit(agenda, known, IsOverdue(known, options))) continue;
    agenda.Order(known, SplitRegion{.goal = SplitGoal::kSize});
  }
}

// Returns the last split of these keys by load, if this region still has most of its requests.
const RegionSplits::LoadSplit* RegionSplits::FindUselessSplit(const KnownRegion& known,
                                                              uint64_t now_ms) const {
  for (const LoadSplit& split : load_splits_) {
    if (now_ms - split.at_ms > 2 * kLoadSplitWaitMsMax) break;
    if (!split.region.Contains(known.region.start_key)) continue;
    return known.stats.requests() > split.requests - split.requests / 4 ? &split : nullptr;
  }
  return nullptr;
}

void RegionSplits::SplitBusy(Agenda& agenda) {
  const std::map<RegionId, uint64_t> before = std::exchange(busy_since_ms_, {});
  if (agenda.settings().is_paused) return;
  const uint64_t now_ms = agenda.now_ms();
  const uint64_t after_ms = agenda.options().load.split_after_ms;
  for (const KnownRegion* const known : BusiestRegions(agenda.cluster(), kBusyRegionsMax)) {
    const RegionStats& stats = known->stats;
    if (stats.requests() <= agenda.SplitRequests()) return;
    if (!known->has_stats || stats.has_one_key || stats.has_one_hot_key) continue;
    const auto found = before.find(known->region.id);
    const uint64_t since_ms = found == before.end() ? now_ms : found->second;
    busy_since_ms_[known->region.id] = since_ms;
    if (now_ms < std::max(since_ms, known->split_ms) + after_ms) continue;
    uint64_t wait_ms = after_ms;
    if (const LoadSplit* const useless = FindUselessSplit(*known, now_ms); useless != nullptr) {
      wait_ms = std::min(2 * useless->waited_ms, kLoadSplitWaitMsMax);
      if (now_ms < useless->at_ms + wait_ms) continue;
    }
    if (!MaySplit(agenda, *known, /*is_urgent=*/false)) continue;
    if (!agenda.Order(*known, SplitRegion{.goal = SplitGoal::kLoad})) continue;
    load_splits_.push_front({.region = known->region,
                             .requests = stats.requests(),
                             .at_ms = now_ms,
                             .waited_ms = wait_ms});
    if (load_splits_.size() > kLoadSplitsKept) load_splits_.pop_back();
  }
}

}  // namespace nokv::pd
