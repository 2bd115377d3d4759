#include "ops/dashboard/site/series.h"

#include "engine/base/check.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <numeric>

namespace nokv::site {

void Series::Add(uint64_t at_ms, Point point) {
  NOKV_CHECK(point.size() == names_.size());
  if (!points_.empty() && at_ms > newest_ms_) {
    const uint64_t steps = (at_ms - newest_ms_ + kStepMs / 2) / kStepMs;
    points_.resize(points_.size() + std::clamp<uint64_t>(steps, 1, kPointsMax) - 1);
  }
  points_.push_back(std::move(point));
  newest_ms_ = at_ms;
  while (points_.size() > kPointsMax) points_.pop_front();
}

nlohmann::ordered_json Series::ToJson(uint64_t now_ms, int minutes, int64_t shift_ms) const {
  using Json = nlohmann::ordered_json;
  // A point that is less than a step late is no gap yet.
  const uint64_t late_steps = now_ms > newest_ms_ ? (now_ms - newest_ms_) / kStepMs : 0;
  const size_t missed = points_.empty() || late_steps == 0 ? 0 : late_steps - 1;
  const size_t end = points_.size() + missed;
  const size_t wanted = std::min(static_cast<size_t>(minutes) * 60'000 / kStepMs, kPointsMax);
  const size_t begin = end - std::min(end, wanted);

  Json times = Json::array();
  const uint64_t end_ms = newest_ms_ + missed * kStepMs + static_cast<uint64_t>(shift_ms);
  for (size_t i = begin; i < end; ++i) times.push_back(end_ms - (end - 1 - i) * kStepMs);
  Json series = Json::object();
  for (size_t name = 0; name < names_.size(); ++name) {
    Json& values = series[names_[name]] = Json::array();
    for (size_t i = begin; i < end; ++i) {
      const bool is_known = i < points_.size() && !points_[i].empty();
      values.push_back(is_known ? Rounded(points_[i][name]) : Json());
    }
  }
  Json json = Json::object();
  json["at_ms"] = std::move(times);
  json["series"] = std::move(series);
  return json;
}

nlohmann::ordered_json Rounded(std::optional<double> value) {
  constexpr int kDigits = 4;
  constexpr double kSmallest = 1e-12;
  constexpr double kLargestWhole = 1e18;
  if (!value || !std::isfinite(*value)) return nullptr;
  if (std::abs(*value) < kSmallest) return 0;
  const int decimals = kDigits - 1 - static_cast<int>(std::floor(std::log10(std::abs(*value))));
  // Positive powers of ten are exact, so the result is the double that prints with these digits.
  const double scale = std::pow(10.0, std::abs(decimals));
  const double rounded =
      decimals > 0 ? std::round(*value * scale) / scale : std::round(*value / scale) * scale;
  if (rounded != std::trunc(rounded) || std::abs(rounded) > kLargestWhole) return rounded;
  return static_cast<int64_t>(rounded);
}

std::optional<double> Percentile(std::span<const double> limits, std::span<const uint64_t> counts,
                                 double fraction) {
  const uint64_t total = std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  if (total == 0 || limits.empty()) return std::nullopt;
  double rank = fraction * static_cast<double>(total);
  for (size_t i = 0; i < std::min(limits.size(), counts.size()); ++i) {
    const auto count = static_cast<double>(counts[i]);
    if (counts[i] > 0 && rank <= count) {
      const double lower = i == 0 ? 0 : limits[i - 1];
      return lower + (limits[i] - lower) * rank / count;
    }
    rank -= count;
  }
  return limits.back();
}

}  // namespace nokv::site
