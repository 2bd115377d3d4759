#include "ops/dashboard/cluster/traffic.h"

#include "ops/health/findings.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::dashboard {
namespace {

constexpr size_t kSeriesCount = 11;
constexpr int kLimitsMax = 64;
constexpr int64_t kSpanMinMs = 500;     // Closer reports are the same one, seen with two delays.
constexpr int64_t kSpanMaxMs = 15'000;  // A mean over a longer time says little about this point.
constexpr int64_t kDelayMaxMs = 2'000;  // The leader's answer may have taken this long.
constexpr int64_t kUsualSilenceMs = 1'500;

bool Continues(const pd::v1::StoreTraffic& before, const pd::v1::StoreTraffic& after) {
  return before.process() == after.process() && before.reads() <= after.reads() &&
         before.writes() <= after.writes() && before.conflicts() <= after.conflicts();
}

std::optional<double> KnownIf(bool is_known, double value) {
  return is_known ? std::optional(value) : std::nullopt;
}

}  // namespace

// The sum of histograms, whose limits may differ.
class Traffic::MergedDurations {
 public:
  void AddGrowth(const pd::v1::Durations& before, const pd::v1::Durations& after) {
    const auto& limits = after.limits_us();
    if (limits.empty() || limits.size() > kLimitsMax || after.counts_size() != limits.size() + 1 ||
        before.counts_size() != after.counts_size()) {
      return;
    }
    for (int i = 0; i < after.counts_size(); ++i) {
      const uint64_t growth = after.counts(i) - std::min(before.counts(i), after.counts(i));
      (i < limits.size() ? counts_[limits[i]] : longer_) += growth;
    }
  }

  std::optional<double> Seconds(double fraction) const {
    std::vector<double> limits;
    std::vector<uint64_t> counts;
    for (const auto& [limit_us, count] : counts_) {
      limits.push_back(static_cast<double>(limit_us) / 1e6);
      counts.push_back(count);
    }
    counts.push_back(longer_);
    return site::Percentile(limits, counts, fraction);
  }

 private:
  std::map<uint64_t, uint64_t> counts_;  // By limit.
  uint64_t longer_ = 0;
};

struct Traffic::Sums {
  Rates rates = {};
  bool has_rates = false;
  MergedDurations read_durations = {};
  MergedDurations write_durations = {};
};

Traffic::Traffic()
    : series_({"reads_per_second", "writes_per_second", "conflicts_per_second", "read_p50_seconds",
               "read_p99_seconds", "write_p50_seconds", "write_p99_seconds", "disk_used_bytes",
               "disk_capacity_bytes", "data_bytes", "fullest_disk"}) {}

void Traffic::AddPoint(uint64_t at_ms, const pd::v1::StatusResponse& status, uint64_t sampled_ms) {
  std::map<uint64_t, Baseline> baselines;
  Sums sums;
  bool lacks_reports = false;
  double used = 0;
  double capacity = 0;
  double data = 0;
  double fullest = 0;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    Baseline& baseline = baselines[store.store().id()];
    if (const auto old = baselines_.find(store.store().id()); old != baselines_.end()) {
      baseline = std::move(old->second);
    }
    // A new leader has not heard this store yet. The sum of the others would be a false dip.
    lacks_reports |= !store.has_stats() && !store.is_silent() && baseline.rates.has_value();
    baseline.rates.reset();
    if (store.has_stats()) Advance(baseline, store, sampled_ms, sums);
    const auto own_used = static_cast<double>(baseline.used_bytes);
    const auto own_capacity = static_cast<double>(baseline.capacity_bytes);
    used += own_used;
    capacity += own_capacity;
    data += static_cast<double>(store.region_bytes());
    if (own_capacity > 0) fullest = std::max(fullest, own_used / own_capacity);
  }
  baselines_ = std::move(baselines);
  const bool has_rates = sums.has_rates && !lacks_reports;
  series_.Add(at_ms,
              {KnownIf(has_rates, sums.rates.reads), KnownIf(has_rates, sums.rates.writes),
               KnownIf(has_rates, sums.rates.conflicts), sums.read_durations.Seconds(0.5),
               sums.read_durations.Seconds(0.99), sums.write_durations.Seconds(0.5),
               sums.write_durations.Seconds(0.99), KnownIf(capacity > 0, used),
               KnownIf(capacity > 0, capacity), KnownIf(status.regions_not_heard() == 0, data),
               KnownIf(capacity > 0, fullest)});
}

void Traffic::AddGap(uint64_t at_ms) { series_.Add(at_ms, site::Series::Point(kSeriesCount)); }

void Traffic::Advance(Baseline& baseline, const pd::v1::StoreStatus& store, uint64_t sampled_ms,
                      Sums& sums) {
  const pd::v1::StoreStats& stats = store.stats();
  baseline.capacity_bytes = health::DiskBytes(stats);
  baseline.used_bytes =
      baseline.capacity_bytes - std::min(stats.available_bytes(), baseline.capacity_bytes);
  if (!stats.has_traffic()) return;

  const pd::v1::StoreTraffic& before = baseline.counts;
  const pd::v1::StoreTraffic& after = stats.traffic();
  const auto reported_ms = static_cast<int64_t>(sampled_ms - store.silent_ms());
  int64_t span_ms = reported_ms - baseline.reported_ms;
  // The store's clock is more exact, unless it has jumped.
  const auto own_span_ms = static_cast<int64_t>(stats.clock_ms() - baseline.store_clock_ms);
  if (stats.clock_ms() != 0 && own_span_ms >= span_ms - kDelayMaxMs &&
      own_span_ms <= span_ms + kDelayMaxMs) {
    span_ms = own_span_ms;
  }
  const bool continues = baseline.reported_ms != 0 && Continues(before, after);
  if (continues && span_ms < kSpanMinMs) return;
  if (continues && span_ms <= kSpanMaxMs) {
    // Other stores take over the work of a silent one. Both must not count for the whole time.
    span_ms += std::max<int64_t>(0, static_cast<int64_t>(store.silent_ms()) - kUsualSilenceMs);
    const double seconds = static_cast<double>(span_ms) / 1000;
    const Rates rates = {
        .reads = static_cast<double>(after.reads() - before.reads()) / seconds,
        .writes = static_cast<double>(after.writes() - before.writes()) / seconds,
        .conflicts = static_cast<double>(after.conflicts() - before.conflicts()) / seconds};
    baseline.rates = rates;
    sums.has_rates = true;
    sums.rates.reads += rates.reads;
    sums.rates.writes += rates.writes;
    sums.rates.conflicts += rates.conflicts;
    sums.read_durations.AddGrowth(before.read_durations(), after.read_durations());
    sums.write_durations.AddGrowth(before.write_durations(), after.write_durations());
  }
  baseline.counts = after;
  baseline.reported_ms = reported_ms;
  baseline.store_clock_ms = stats.clock_ms();
}

std::optional<Rates> Traffic::RatesOf(uint64_t store_id) const {
  const auto found = baselines_.find(store_id);
  return found == baselines_.end() ? std::nullopt : found->second.rates;
}

}  // namespace nokv::dashboard
