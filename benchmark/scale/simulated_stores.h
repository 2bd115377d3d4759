// Stores without data, which report to a real PD and carry out its orders.
//
// Each region has three replicas. A region that is awake reports every 10 s, and the others only
// after a change. A copy takes the time that its size needs at the copy rate.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "engine/base/status.h"
#include "pd/server/placement_driver.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::scale {

struct ClusterShape {
  uint64_t stores = 1'000;
  uint64_t regions = 1'000'000;
  uint64_t region_bytes = 100'000'000;  // The mean. Sizes differ from it by up to a quarter.
  double awake_part = 0.1;
  uint64_t copy_bytes_per_second = 32 << 20;  // For each store.
  uint64_t seed = 1;
};

// The real time that calls of one kind have taken.
struct CallTimes {
  uint64_t calls = 0;
  uint64_t nanos = 0;
  uint64_t longest_nanos = 0;

  void Add(uint64_t call_nanos);
};

struct HeartbeatTimes {
  CallTimes stores = {};
  CallTimes regions = {};
  uint64_t region_reports = 0;
};

class SimulatedStores {
 public:
  explicit SimulatedStores(const ClusterShape& shape);

  // Returns the first key of a region. The first region has index 0.
  static std::string StartOf(uint64_t index);

  // Lets a second pass: each live store reports, and carries out its orders.
  absl::Status RunSecond(pd::PlacementDriver& driver, HeartbeatTimes& times);

  void AddStores(uint64_t count);

  // The other replicas elect new leaders at once.
  void Kill(StoreId id);

 private:
  struct SimulatedStore {
    bool is_alive = true;
    uint64_t pd_process = 0;
    uint64_t copies_until = 0;  // The second at which it has received its last copy.
  };

  absl::Status ReportStore(pd::PlacementDriver& driver, StoreId id, HeartbeatTimes& times);
  absl::Status ReportRegions(pd::PlacementDriver& driver, HeartbeatTimes& times);
  void CarryOut(const pd::Operator& order);
  void ChangePeers(pd::RegionReport& report, const pd::ChangePeers& change);
  void EndCopies();

  const ClusterShape shape_;
  uint64_t second_ = 0;
  std::map<StoreId, SimulatedStore> stores_;
  std::vector<pd::RegionReport> regions_;  // The region with ID i has index i - 1.
  std::vector<RegionId> awake_;
  std::set<RegionId> changed_;
  std::set<StoreId> reporting_all_;           // They have noticed a start of PD in this second.
  std::multimap<uint64_t, RegionId> copies_;  // By the second at which they end.
};

}  // namespace nokv::scale
