#include "ops/dashboard/cluster/heat_map.h"

#include "gateway/backend/key_encoding.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <utility>

namespace nokv::dashboard {
namespace {

constexpr size_t kSlotsMax = 360;
constexpr size_t kColumnsMax = 120;
constexpr std::array<std::string_view, kMetrics> kMetricNames = {"reads", "writes", "size"};

// A span is hot if its regions have this many times the mean of their profile.
constexpr double kHotFactor = 3;
// If too many spans are hot, those that are hot now, or that have their row already, go first.
constexpr double kPresentBonus = 4;
constexpr double kKeptBonus = 2;
constexpr double kSizeWeight = 0.01;  // Load matters more than size.

constexpr double kPieceRegionsMin = 0.01;

// These limit the size of a reply. Escaping and JSON turn one byte of a key into up to five.
constexpr size_t kKeyJsonBytesMax = 320;
constexpr double kUnitsMax = 1e7;

std::string ShortKeyText(std::string_view key) {
  std::string text;
  size_t json_bytes = 0;
  for (const char& byte : key) {
    const std::string escaped = cli::Escape(std::string_view(&byte, 1));
    json_bytes += escaped.size() +
                  static_cast<size_t>(std::count_if(escaped.begin(), escaped.end(),
                                                    [](char c) { return c == '\\' || c == '"'; }));
    if (json_bytes > kKeyJsonBytesMax) return text + "...";
    text += escaped;
  }
  return text;
}

// Each gateway reads and renews the records of gateways, less than once a second. This is no load
// of clients, and would light the map of an idle cluster.
pd::v1::KeyProfile LoadOfClients(const pd::v1::OverviewResponse& overview) {
  const std::string records = {backend::kSystemByte, backend::kGatewaySpace};
  const auto own_rate = static_cast<uint64_t>(overview.status().gateways_size());
  pd::v1::KeyProfile profile = overview.profile();
  int index = profile.spans_size() - 1;
  while (index > 0 && profile.spans(index).start_key() > records) --index;
  pd::v1::KeySpan& span = *profile.mutable_spans(index);
  span.set_reads_per_second(std::max(span.reads_per_second(), own_rate) - own_rate);
  span.set_writes_per_second(std::max(span.writes_per_second(), own_rate) - own_rate);
  return profile;
}

// Rounds so that the sum stays the same.
std::vector<uint64_t> WholeNumbers(const std::vector<double>& values, double divisor) {
  std::vector<uint64_t> numbers;
  numbers.reserve(values.size());
  double rest = 0;
  for (const double value : values) {
    const double exact = value / divisor + rest;
    const double whole = value > 0 ? std::max(0.0, std::round(exact)) : 0;
    rest = exact - whole;
    numbers.push_back(static_cast<uint64_t>(whole));
  }
  return numbers;
}

// Returns the lowest power of 1024 with which no value has more than kUnitsMax units.
double UnitOf(const std::vector<std::vector<double>>& columns) {
  double unit = 1;
  for (const std::vector<double>& column : columns) {
    for (const double value : column) {
      while (value > unit * kUnitsMax) unit *= 1024;
    }
  }
  return unit;
}

// Returns the mean of each metric for one region.
std::array<double, kMetrics> MeansOf(const Profile& profile) {
  std::array<double, kMetrics> means = {};
  double regions = 0;
  for (const Span& span : profile.spans()) {
    regions += static_cast<double>(span.regions);
    for (size_t m = 0; m < kMetrics; ++m) means[m] += static_cast<double>(span.values[m]);
  }
  for (double& mean : means) mean /= regions;
  return means;
}

// Returns the highest value of each metric that a region has had.
std::array<double, kMetrics> PeaksOf(const std::vector<const Profile*>& profiles) {
  std::array<double, kMetrics> peaks = {};
  for (const Profile* profile : profiles) {
    for (const Span& span : profile->spans()) {
      const auto regions = static_cast<double>(span.regions);
      for (size_t m = 0; m < kMetrics; ++m) {
        peaks[m] = std::max(peaks[m], static_cast<double>(span.values[m]) / regions);
      }
    }
  }
  return peaks;
}

// Returns 0 to 1, and 0 if the span is not hot.
double HeatOf(const Span& span, const std::array<double, kMetrics>& means,
              const std::array<double, kMetrics>& peaks) {
  double heat = 0;
  for (size_t m = 0; m < kMetrics; ++m) {
    const double value = static_cast<double>(span.values[m]) / static_cast<double>(span.regions);
    if (value <= kHotFactor * means[m]) continue;
    const double weight = static_cast<Metric>(m) == Metric::kSize ? kSizeWeight : 1;
    heat = std::max(heat, weight * value / peaks[m]);
  }
  return heat;
}

}  // namespace

std::optional<Metric> MetricNamed(std::string_view name) {
  for (size_t m = 0; m < kMetrics; ++m) {
    if (kMetricNames[m] == name) return static_cast<Metric>(m);
  }
  return std::nullopt;
}

void HeatMap::Advance(uint64_t now_ms) {
  const uint64_t slot = now_ms / kSlotMs;
  if (!slots_.empty() && slot <= newest_slot_) return;
  const uint64_t passed = slots_.empty() ? 1 : std::min<uint64_t>(slot - newest_slot_, kSlotsMax);
  slots_.resize(slots_.size() + passed);
  newest_slot_ = slot;
  while (slots_.size() > kSlotsMax) slots_.pop_front();
  are_rows_current_ = false;
}

void HeatMap::Observe(uint64_t now_ms, const pd::v1::OverviewResponse& overview) {
  Advance(now_ms);
  if (overview.profile().spans_size() > 0) {
    profile_ = std::make_shared<const Profile>(LoadOfClients(overview), boundaries_);
    profile_id_ = overview.profile().id();
  } else if (overview.pd_process() != pd_process_) {
    profile_ = nullptr;
    profile_id_ = 0;
    are_rows_current_ = false;
  }
  pd_process_ = overview.pd_process();
  if (profile_ == nullptr || slots_.back() == profile_) return;
  slots_.back() = profile_;
  are_rows_current_ = false;
}

std::vector<const Profile*> HeatMap::NewestFirst() const {
  std::vector<const Profile*> profiles;
  for (auto slot = slots_.rbegin(); slot != slots_.rend(); ++slot) {
    if (*slot == nullptr || (!profiles.empty() && profiles.back() == slot->get())) continue;
    profiles.push_back(slot->get());
  }
  return profiles;
}

// A span that is exactly one piece tells the number of its regions. The other pieces of a span of
// the newest profile share the rest.
std::vector<double> HeatMap::Positions(const std::vector<const Profile*>& profiles) const {
  std::vector<double> regions(boundaries_.size());
  for (const Profile* profile : profiles) {
    for (size_t i = 0; i < profile->spans().size(); ++i) {
      double& known = regions[profile->FirstPiece(i)];
      if (known > 0 || profile->EndPiece(i) != profile->FirstPiece(i) + 1) continue;
      known = static_cast<double>(profile->spans()[i].regions);
    }
  }
  const Profile& newest = *profiles.front();
  for (size_t i = 0; i < newest.spans().size(); ++i) {
    double* const begin = regions.data() + newest.FirstPiece(i);
    double* const end = regions.data() + newest.EndPiece(i);
    const auto unknown = static_cast<double>(std::count(begin, end, 0.0));
    if (unknown == 0) continue;
    const double rest =
        static_cast<double>(newest.spans()[i].regions) - std::accumulate(begin, end, 0.0);
    std::replace(begin, end, 0.0, std::max(rest / unknown, kPieceRegionsMin));
  }
  std::vector<double> positions(regions.size() + 1);
  std::partial_sum(regions.begin(), regions.end(), positions.begin() + 1);
  return positions;
}

// Returns the hottest first.
std::vector<Pieces> HeatMap::HotRanges(const std::vector<const Profile*>& profiles,
                                       const std::vector<size_t>& previous) const {
  const std::array<double, kMetrics> peaks = PeaksOf(profiles);
  std::vector<bool> is_kept(boundaries_.size() + 1);
  for (const size_t boundary : previous) is_kept[boundary] = true;
  is_kept.back() = true;
  // Only the hottest range that starts at a piece counts.
  std::vector<std::pair<double, Pieces>> ranges(boundaries_.size());
  for (const Profile* profile : profiles) {
    const std::array<double, kMetrics> means = MeansOf(*profile);
    for (size_t i = 0; i < profile->spans().size(); ++i) {
      double heat = HeatOf(profile->spans()[i], means, peaks);
      if (heat == 0) continue;
      const Pieces range = {.begin = profile->FirstPiece(i), .end = profile->EndPiece(i)};
      if (profile == profiles.front()) heat *= kPresentBonus;
      if (is_kept[range.begin] && is_kept[range.end]) heat *= kKeptBonus;
      if (heat > ranges[range.begin].first) ranges[range.begin] = {heat, range};
    }
  }
  std::erase_if(ranges, [](const auto& range) { return range.first == 0; });
  std::sort(ranges.begin(), ranges.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first > b.first : a.second.begin < b.second.begin;
  });
  std::vector<Pieces> hot;
  for (size_t i = 0; i < std::min(ranges.size(), kRowsMax); ++i) hot.push_back(ranges[i].second);
  return hot;
}

void HeatMap::UpdateRows() {
  if (std::exchange(are_rows_current_, true)) return;
  const std::vector<const Profile*> profiles = NewestFirst();
  if (profiles.empty()) return row_keys_.clear();

  std::vector<const std::string*> keys;
  keys.reserve(boundaries_.size());
  for (auto& [key, boundary] : boundaries_) {
    boundary.piece = static_cast<uint32_t>(keys.size());
    keys.push_back(&key);
  }
  std::vector<size_t> previous;
  for (const std::string& key : row_keys_) {
    const auto found = boundaries_.find(key);
    if (found != boundaries_.end()) previous.push_back(found->second.piece);
  }
  positions_ = Positions(profiles);
  row_boundaries_ = ChooseRows(positions_, HotRanges(profiles, previous), previous);
  row_keys_.clear();
  row_of_piece_.clear();
  for (size_t row = 0; row + 1 < row_boundaries_.size(); ++row) {
    row_keys_.push_back(*keys[row_boundaries_[row]]);
    row_of_piece_.resize(row_boundaries_[row + 1], static_cast<uint8_t>(row));
  }
}

template <typename ValueOf>
void HeatMap::Spread(const Profile& profile, ValueOf value_of, std::vector<double>& rows) const {
  for (size_t i = 0; i < profile.spans().size(); ++i) {
    const auto value = static_cast<double>(value_of(profile.spans()[i]));
    if (value == 0) continue;
    const size_t begin = profile.FirstPiece(i);
    const size_t end = profile.EndPiece(i);
    const double width = positions_[end] - positions_[begin];
    for (size_t row = row_of_piece_[begin]; row <= row_of_piece_[end - 1]; ++row) {
      const double inside = positions_[std::min(end, row_boundaries_[row + 1])] -
                            positions_[std::max(begin, row_boundaries_[row])];
      rows[row] += value * (inside / width);
    }
  }
}

nlohmann::ordered_json HeatMap::RowsJson() const {
  using Json = nlohmann::ordered_json;
  Json rows = Json::array();
  if (row_keys_.empty()) return rows;
  const std::vector<const Profile*> profiles = NewestFirst();
  std::vector<double> shares(row_keys_.size());
  const auto regions_of = [](const Span& span) { return span.regions; };
  Spread(*profiles.front(), regions_of, shares);
  const std::vector<uint64_t> regions = WholeNumbers(shares, 1);

  // A span that reaches beyond a row may name a region outside of it. Then an older span is asked.
  std::vector<const Span*> busiest(row_keys_.size());
  for (const Profile* profile : profiles) {
    if (std::count(busiest.begin(), busiest.end(), nullptr) == 0) break;
    const std::vector<const Span*> newer = busiest;
    for (size_t i = 0; i < profile->spans().size(); ++i) {
      const Span& span = profile->spans()[i];
      const size_t first = row_of_piece_[profile->FirstPiece(i)];
      const size_t last = row_of_piece_[profile->EndPiece(i) - 1];
      if (first != last && span.regions > 1) continue;
      for (size_t row = first; row <= last; ++row) {
        if (newer[row] != nullptr) continue;
        if (busiest[row] == nullptr || span.IsBusierThan(*busiest[row])) busiest[row] = &span;
      }
    }
  }
  const Span unknown;
  for (size_t row = 0; row < row_keys_.size(); ++row) {
    const Span& span = busiest[row] == nullptr ? unknown : *busiest[row];
    rows.push_back(
        {{"start", ShortKeyText(row_keys_[row])},
         {"regions", std::max<uint64_t>(regions[row], 1)},
         {"region_id", span.region_id == 0 ? Json() : Json(span.region_id)},
         {"leader_store_id", span.leader_store_id == 0 ? Json() : Json(span.leader_store_id)},
         {"store_ids", span.store_ids}});
  }
  return rows;
}

std::vector<double> HeatMap::Column(Metric metric, size_t first_slot, size_t end_slot) const {
  const auto value_of = [metric](const Span& span) {
    return span.values[static_cast<size_t>(metric)];
  };
  std::vector<double> sums(row_keys_.size());
  int profiles = 0;
  for (size_t slot = first_slot; slot < end_slot; ++slot) {
    if (slots_[slot] == nullptr) continue;
    Spread(*slots_[slot], value_of, sums);
    ++profiles;
  }
  if (profiles == 0) return {};
  for (double& sum : sums) sum /= profiles;
  return sums;
}

nlohmann::ordered_json HeatMap::ToJson(Metric metric, int minutes, int64_t shift_ms) {
  using Json = nlohmann::ordered_json;
  UpdateRows();
  // A young process has less than the wanted time, and shows it in shorter columns.
  const size_t slots = std::min(static_cast<size_t>(minutes) * 60'000 / kSlotMs, slots_.size());
  const size_t column_slots = std::max<size_t>(1, (slots + kColumnsMax - 1) / kColumnsMax);
  const size_t columns = (slots + column_slots - 1) / column_slots;
  Json times = Json::array();
  std::vector<std::vector<double>> means;
  for (size_t column = 0; column < columns; ++column) {
    const size_t age_slots = (columns - 1 - column) * column_slots;
    const size_t end_slot = slots_.size() - age_slots;
    times.push_back((newest_slot_ + 1 - age_slots) * kSlotMs + static_cast<uint64_t>(shift_ms));
    means.push_back(Column(metric, end_slot - std::min(end_slot, column_slots), end_slot));
  }
  const double unit = UnitOf(means);
  Json values = Json::array();
  for (const std::vector<double>& column : means) {
    values.push_back(column.empty() ? Json() : Json(WholeNumbers(column, unit)));
  }
  Json json = Json::object();
  json["metric"] = kMetricNames[static_cast<size_t>(metric)];
  json["at_ms"] = std::move(times);
  json["step_ms"] = column_slots * kSlotMs;
  json["rows"] = RowsJson();
  json["unit"] = static_cast<uint64_t>(unit);
  json["values"] = std::move(values);
  return json;
}

}  // namespace nokv::dashboard
