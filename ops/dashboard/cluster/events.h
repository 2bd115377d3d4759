// Finds events by comparing each overview, and each view of PD's members, with the one before.
//
// The first overview is only the baseline. A new leader of PD knows little at first, and this is no
// event: a silent store is not back before it has reported.
//
// Thread-safety: none.
#pragma once

#include "ops/dashboard/cluster/event_list.h"
#include "ops/dashboard/cluster/progress.h"
#include "proto/pd.pb.h"
#include "proto/pd_group.pb.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace nokv::dashboard {

// All times are monotonic.
class Events {
 public:
  explicit Events(uint64_t now_ms);

  void ObserveMembers(uint64_t now_ms, const pd::v1::MembersResponse& view);

  // `progress` must have seen the same overview.
  void Observe(uint64_t now_ms, const pd::v1::StatusResponse& status, const Progress& progress);

  const EventList& list() const { return list_; }

 private:
  struct Store {
    bool is_silent = false;
    bool is_down = false;
    bool is_draining = false;
    bool is_full = false;
    uint64_t process = 0;  // 0 if it is not known.
  };

  struct Gateway {
    uint64_t process = 0;
    bool is_silent = false;
  };

  struct Cluster {
    uint32_t version = 0;
    uint64_t backup_ts = 0;
    bool is_restoring = false;
    bool is_paused = false;
    bool is_repairing = false;
    bool is_balancing = false;
  };

  // The splits and merges of up to an hour are one event, which is replaced as they go on.
  struct Reshaping {
    uint64_t began_ms = 0;
    uint64_t told_ms = 0;
    uint64_t event_id = 0;
    Work work = {};
    bool is_told = true;
  };

  static Store Compare(const Store& before, const pd::v1::StoreStatus& row, Changes& changes);

  void CompareLeader(uint64_t now_ms, const pd::v1::MembersResponse& view);
  void CompareStores(uint64_t now_ms, const pd::v1::StatusResponse& status);
  void CompareGateways(uint64_t now_ms, const pd::v1::StatusResponse& status);
  void CompareRegions(uint64_t now_ms, const pd::v1::StatusResponse& status);
  void CompareCluster(uint64_t now_ms, const pd::v1::StatusResponse& status,
                      const Progress& progress);
  void CountReshaping(uint64_t now_ms, const Work& work);

  EventList list_;
  std::map<uint64_t, bool> is_member_silent_;
  uint64_t leader_id_ = 0;  // The last known one.
  uint64_t led_ms_ = 0;     // When a leader was last known.
  bool is_leader_missed_ = false;

  bool has_baseline_ = false;
  std::map<uint64_t, Store> stores_;
  std::map<std::pair<std::string, std::string>, Gateway> gateways_;  // By address and host.
  bool lacks_region_leaders_ = false;
  Cluster cluster_;
  std::optional<Reshaping> reshaping_;
};

}  // namespace nokv::dashboard
