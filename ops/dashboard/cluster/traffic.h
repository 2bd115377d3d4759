// Turns the cumulative counts of the stores into the graphs of the last hour.
//
// A store's rate is the growth of its counts between two of its reports, divided by the time
// between them. So a restart, a silence or a time without a leader makes no peak.
//
// Thread-safety: none.
#pragma once

#include "ops/dashboard/site/series.h"
#include "proto/pd.pb.h"

#include <cstdint>
#include <map>
#include <optional>

namespace nokv::dashboard {

struct Rates {
  double reads = 0;  // All are per second.
  double writes = 0;
  double conflicts = 0;
};

class Traffic {
 public:
  Traffic();

  // Adds the point of `at_ms`. `status` arrived at `sampled_ms`. Both are monotonic times.
  void AddPoint(uint64_t at_ms, const pd::v1::StatusResponse& status, uint64_t sampled_ms);
  void AddGap(uint64_t at_ms);

  // The store's part of the last point that was no gap.
  std::optional<Rates> RatesOf(uint64_t store_id) const;

  const site::Series& series() const { return series_; }

 private:
  class MergedDurations;
  struct Sums;

  // The report of a store with which the next one is compared.
  struct Baseline {
    pd::v1::StoreTraffic counts = {};
    int64_t reported_ms = 0;
    uint64_t store_clock_ms = 0;
    uint64_t capacity_bytes = 0;
    uint64_t used_bytes = 0;
    std::optional<Rates> rates = {};
  };

  static void Advance(Baseline& baseline, const pd::v1::StoreStatus& store, uint64_t sampled_ms,
                      Sums& sums);

  site::Series series_;
  std::map<uint64_t, Baseline> baselines_;
};

}  // namespace nokv::dashboard
