// Decides which leaders should move next. Each store should lead about the same number of regions,
// and draining stores none. Busy regions leave stores that get much more requests than others. If
// nothing should or can move, returns the reason.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

struct BalanceOptions {
  int64_t difference_min = 2;   // With 1, the two stores would only swap their numbers.
  size_t candidates_max = 128;  // Regions examined for each store in one call.
  size_t examined_max = 8'192;  // For all stores together.
  size_t moves_max = 1;         // In one call.
};

// Whether leaders may move to a store or away from it.
enum class StoreRole : uint8_t {
  kEven,          // Leaders may move in both directions.
  kGivesOnly,     // It is draining or busy, so leaders may only leave it.
  kSilent,        // It sends no heartbeats, so it gets no orders.
  kHasOperators,  // It already has the maximum number of operators.
  kGone,          // It was removed.
};

// Returns a phrase that describes the store, for Explain().
std::string_view ToString(StoreRole role);

struct StoreVerdict {
  StoreId store{};
  StoreState state = StoreState::kUp;
  StoreRole role = StoreRole::kEven;
  size_t leaders = 0;
  int64_t score = 0;  // Number of leaders after all operators are done.
};

enum class BalanceResult : uint8_t {
  kMove,
  kBalanced,
  kNoTarget,   // No store may get a leader.
  kNoSource,   // None of the stores that may lose leaders has one.
  kNoRegion,   // No examined region has a suitable peer on a target.
  kTemporary,  // Running operators must end first.
};

struct BalanceDecision {
  BalanceResult result = BalanceResult::kBalanced;
  std::vector<Operator> moves = {};  // Not empty if the result is kMove.
  std::vector<StoreVerdict> stores = {};
  size_t regions_examined = 0;
  RegionId last_examined{};  // Pass it as `after` to the next call.

  // Returns one line for administrators: the decision and its reason, and the state, number of
  // leaders and score of each store.
  std::string Explain() const;
};

// Examines regions in the order of their IDs, starting after `after`. After the last region it
// continues with the first.
BalanceDecision PlanLeaderBalance(const Cluster& cluster, const OperatorBook& operators,
                                  const BalanceOptions& options, RegionId after, uint64_t now_ms);

}  // namespace nokv::pd
