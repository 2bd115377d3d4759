// What a store does without an input: it ends late commands, truncates logs, raises GC limits,
// watches the members and the load of its regions, and gives the other parts of the store their
// turns.
//
// Tasks visit only the peers on their work lists (peer/peer_table.h).
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/peer/shared.h"

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace nokv::store {

class PeriodicTasks {
 public:
  // The tasks of other parts.
  struct Others {
    std::function<void()> every_100_ms;
    std::function<void()> every_second;
  };

  PeriodicTasks(Shared& shared, PeerTable& peers, Others others)
      : shared_(shared), peers_(peers), others_(std::move(others)) {}

  // Runs the tasks that are due. Call it in each round.
  void Run();

  // Call with each reply of PD that has GC limits. Leaders write them into their logs.
  void RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts);

  // See Report::left_behind.
  const std::map<StoreId, std::vector<RegionId>>& left_behind() const { return left_behind_; }

 private:
  void RunEverySecond();
  void CompactUnderPressure();
  void FindLeftBehind();
  void RaiseLeftBehind(StoreId store, const std::vector<RegionId>& regions, bool has_changed);

  Shared& shared_;
  PeerTable& peers_;
  const Others others_;

  uint64_t due_nanos_ = 0;  // 0: run at once, to be admitted soon.
  uint64_t second_began_nanos_ = 0;
  uint64_t seconds_ = 0;
  std::map<StoreId, std::vector<RegionId>> left_behind_;
};

}  // namespace nokv::store
