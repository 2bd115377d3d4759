#include "pd/monitor/key_sweep.h"

#include <utility>

namespace nokv::pd {
namespace {

// After PD's start, a profile that lacks reports is replaced sooner.
constexpr uint64_t kEarlyProfileIntervalMs = 2'000;
constexpr uint64_t kEarlyMs = 12'000;
// Without this, a tick that is a millisecond early would delay the profile by a second.
constexpr uint64_t kHalfTickMs = 500;

bool HaveAllReported(const Cluster& cluster) {
  return cluster.index().by_size().size() == cluster.regions().size();
}

SpanLoad PresentLoad(const KnownRegion& known, uint64_t now_ms) {
  if (known.is_asleep || now_ms >= known.reported_ms + kRatesExpireMs) {
    return {.size_bytes = known.stats.size_bytes};
  }
  return {.reads_per_second = known.stats.reads_per_second,
          .writes_per_second = known.stats.writes_per_second,
          .size_bytes = known.stats.size_bytes};
}

}  // namespace

// The first sweep waits for one tick if reports are missing. Otherwise each new leader of PD would
// show all keys as empty.
bool KeySweep::IsDue(const Cluster& cluster, uint64_t now_ms) const {
  const uint64_t age_ms = now_ms - *first_region_ms_;
  if (profile_ == nullptr) return age_ms >= kHalfTickMs || HaveAllReported(cluster);
  const bool is_early = lacks_reports_ && age_ms < kEarlyMs;
  return now_ms + kHalfTickMs >=
         begun_ms_ + (is_early ? kEarlyProfileIntervalMs : kProfileIntervalMs);
}

void KeySweep::Begin(const Cluster& cluster, uint64_t now_ms) {
  begun_ms_ = now_ms;
  lacks_reports_ = !HaveAllReported(cluster);
  next_key_.clear();
  folder_.emplace(SpanFolder::Totals{.regions = cluster.regions().size(),
                                     .requests = cluster.index().requests(),
                                     .size_bytes = cluster.index().bytes()},
                  std::exchange(grid_, {}));
}

void KeySweep::End() {
  if (++last_id_ == 0) ++last_id_;
  profile_ =
      std::make_shared<const KeyProfile>(KeyProfile{.id = last_id_, .spans = folder_->Finish()});
  grid_ = folder_->grid();
  folder_.reset();
}

void KeySweep::Continue(const Cluster& cluster, uint64_t now_ms) {
  if (!first_region_ms_.has_value()) {
    if (cluster.regions().size() == 0) return;
    first_region_ms_ = now_ms;
  }
  if (!folder_.has_value()) {
    if (!IsDue(cluster, now_ms)) return;
    Begin(cluster, now_ms);
  }
  const std::vector<const KnownRegion*> page =
      cluster.regions().Scan(next_key_, "", page_regions_ + 1);
  for (size_t i = 0; i < page.size() && i < page_regions_; ++i) {
    // Since the last page, a region that was counted may have taken over its right neighbour.
    if (i == 0 && page[i]->region.start_key < next_key_) continue;
    folder_->Add(*page[i], PresentLoad(*page[i], now_ms));
  }
  if (page.size() <= page_regions_) return End();
  next_key_ = page.back()->region.start_key;
}

}  // namespace nokv::pd
