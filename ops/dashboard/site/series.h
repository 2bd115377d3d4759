// Keeps the points of some graphs for one hour, and returns them as /api/v1/history has them.
//
// Thread-safety: none.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace nokv::site {

class Series {
 public:
  static constexpr uint64_t kStepMs = 5'000;
  static constexpr size_t kPointsMax = 720;

  // A value for each name. A value that is not known is a gap.
  using Point = std::vector<std::optional<double>>;

  explicit Series(std::vector<std::string> names) : names_(std::move(names)) {}

  // Call this every kStepMs. Missed steps become gaps. The times of all points follow from the
  // newest one, so they stay in order if the clock goes back.
  void Add(uint64_t at_ms, Point point);

  // Returns the points of the `minutes` before `now_ms`. `shift_ms` is added to each time in the
  // result, so that the other times may be those of a monotonic clock.
  nlohmann::ordered_json ToJson(uint64_t now_ms, int minutes, int64_t shift_ms = 0) const;

 private:
  std::vector<std::string> names_;
  std::deque<Point> points_;  // The oldest first. A missed step has an empty point.
  uint64_t newest_ms_ = 0;
};

// Returns `value` with 4 significant digits, which keeps a reply short. Returns null if it is
// missing or not finite.
nlohmann::ordered_json Rounded(std::optional<double> value);

// Estimates the value below which `fraction` of a histogram's values are. counts[i] values are
// above limits[i - 1], and up to limits[i]. One more count may follow, for larger values; these
// count as the last limit. Returns nullopt if the histogram is empty.
std::optional<double> Percentile(std::span<const double> limits, std::span<const uint64_t> counts,
                                 double fraction);

}  // namespace nokv::site
