// Moves replicas that share a zone, rack or host to stores where they don't.
//
// No decision of PD makes the spread of a region worse if it has the choice. So the regions need a
// check only after the stores or their locations have changed. The check takes many ticks, and is
// repeated while regions had to wait.
//
// Thread-safety: none.
#pragma once

#include "pd/schedule/agenda.h"
#include "pd/schedule/store_weights.h"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace nokv::pd {

class ReplicaSpread {
 public:
  // Begins moves. The regions in `reserved` stay where they are.
  void Plan(Agenda& agenda, StoreWeights& weights, const std::set<RegionId>& reserved);

 private:
  void ObserveStores(const StoreWeights& weights);

  std::map<StoreId, StoreLocation> locations_;  // Of the stores that have room.
  std::optional<std::string> next_key_;         // Where the running check continues.
  bool needs_check_ = false;                    // Another check must follow it.
};

}  // namespace nokv::pd
