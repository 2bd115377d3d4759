// Visits all regions page by page, and makes a profile of their load and size.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none. A finished profile never changes.
#pragma once

#include "pd/model/cluster.h"
#include "pd/monitor/span_folder.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kSweepPageRegions = 4'096;
inline constexpr size_t kSweepPagesPerTickMax = 8;
inline constexpr uint64_t kProfileIntervalMs = 10'000;
inline constexpr uint64_t kRatesExpireMs = 15'000;  // A region that is awake reports every 10 s.

struct KeyProfile {
  uint64_t id = 0;
  std::vector<KeySpan> spans = {};
};

class KeySweep {
 public:
  // `last_id` must be random, so that the profiles of two leaders have different IDs.
  explicit KeySweep(uint64_t last_id, size_t page_regions = kSweepPageRegions)
      : page_regions_(page_regions), last_id_(last_id) {}

  // Visits one page. Call this about once a second, and again while is_under_way().
  void Continue(const Cluster& cluster, uint64_t now_ms);

  bool is_under_way() const { return folder_.has_value(); }

  // Returns null before the end of the first sweep.
  const std::shared_ptr<const KeyProfile>& latest() const { return profile_; }

 private:
  bool IsDue(const Cluster& cluster, uint64_t now_ms) const;
  void Begin(const Cluster& cluster, uint64_t now_ms);
  void End();

  const size_t page_regions_;
  uint64_t last_id_;
  std::optional<uint64_t> first_region_ms_;  // When PD first knew a region.
  uint64_t begun_ms_ = 0;
  bool lacks_reports_ = false;        // Some regions had no statistics when the last sweep began.
  std::optional<SpanFolder> folder_;  // Set during a sweep.
  std::string next_key_;
  std::vector<std::string> grid_;
  std::shared_ptr<const KeyProfile> profile_;
};

}  // namespace nokv::pd
