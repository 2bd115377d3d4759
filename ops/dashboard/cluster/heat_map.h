// Keeps the key profiles of one hour, and puts them on one axis of keys.
//
// All metrics and all lengths of time have the same rows. They are computed only when somebody asks
// after a profile has come or gone. README.md says how.
//
// Thread-safety: none.
#pragma once

#include "ops/dashboard/cluster/heat_rows.h"
#include "ops/dashboard/cluster/profile.h"
#include "proto/pd.pb.h"

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::dashboard {

// Accepts "reads", "writes" and "size".
std::optional<Metric> MetricNamed(std::string_view name);

class HeatMap {
 public:
  static constexpr uint64_t kSlotMs = 10'000;

  HeatMap() = default;
  HeatMap(const HeatMap&) = delete;
  HeatMap& operator=(const HeatMap&) = delete;

  // Lets time pass. `now_ms` is monotonic. A slot of time without an overview is a gap.
  void Advance(uint64_t now_ms);

  // An overview without a profile repeats the last profile of the same leader.
  void Observe(uint64_t now_ms, const pd::v1::OverviewResponse& overview);

  uint64_t known_profile_id() const { return profile_id_; }

  // Returns /api/v1/heatmap. `shift_ms` turns monotonic times into Unix times.
  nlohmann::ordered_json ToJson(Metric metric, int minutes, int64_t shift_ms);

 private:
  std::vector<const Profile*> NewestFirst() const;
  void UpdateRows();
  std::vector<double> Positions(const std::vector<const Profile*>& profiles) const;
  std::vector<Pieces> HotRanges(const std::vector<const Profile*>& profiles,
                                const std::vector<size_t>& previous) const;

  // Adds `value_of(span)` to `rows` for each span. A span that covers several rows is divided.
  template <typename ValueOf>
  void Spread(const Profile& profile, ValueOf value_of, std::vector<double>& rows) const;

  nlohmann::ordered_json RowsJson() const;

  // Returns the mean of each row, or nothing for a gap.
  std::vector<double> Column(Metric metric, size_t first_slot, size_t end_slot) const;

  Boundaries boundaries_;                             // It must outlive the profiles.
  std::deque<std::shared_ptr<const Profile>> slots_;  // The oldest first. Null for a gap.
  uint64_t newest_slot_ = 0;                          // In units of kSlotMs.
  std::shared_ptr<const Profile> profile_;            // The newest one of `pd_process_`.
  uint64_t profile_id_ = 0;
  uint64_t pd_process_ = 0;

  bool are_rows_current_ = false;
  std::vector<double> positions_;       // As for ChooseRows().
  std::vector<size_t> row_boundaries_;  // The result of ChooseRows().
  std::vector<uint8_t> row_of_piece_;
  std::vector<std::string> row_keys_;  // The start of each row.
};

}  // namespace nokv::dashboard
