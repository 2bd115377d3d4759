#include "ops/backup/cluster/restore_regions.h"

#include "engine/base/call_results.h"
#include "engine/base/crc32c.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kBoundaryCallsMax = 64;  // At a time. PD saves them with one sync.

// PD plans once a second, and a store gets its orders once a second.
constexpr absl::Duration kSplitSilenceMax = absl::Seconds(20);
constexpr absl::Duration kIdleBalanceMax = absl::Seconds(5);
constexpr absl::Duration kStuckMovesMax = absl::Seconds(30);
constexpr absl::Duration kSpreadTimeMax = absl::Minutes(10);

enum class BoundaryChange : uint8_t { kKeep, kRelease };

bool TakesReplicas(const pd::v1::StoreStatus& store) {
  return store.store().state() == meta::v1::STORE_STATE_UP;
}

// Sends a request for each key. PD's FailedPrecondition means that there is nothing to do, or that
// it can't split at all.
absl::Status ChangeBoundaries(const ClusterCalls& calls, std::deque<std::string> keys,
                              BoundaryChange change) {
  using Answer = std::pair<std::string, absl::Status>;
  const CallResults<Answer> answers;
  Stopwatch silence(calls.access().clock);
  absl::Status failure;
  for (size_t in_flight = 0; !keys.empty() || in_flight > 0;) {
    for (; !keys.empty() && in_flight < kBoundaryCallsMax; keys.pop_front(), ++in_flight) {
      pd::v1::SetBorderRequest request;
      request.set_key(keys.front());
      request.set_is_released(change == BoundaryChange::kRelease);
      calls.access().pd.SetBorder(
          std::move(request),
          [answers, key = keys.front()](const absl::StatusOr<pd::v1::SetBorderResponse>& response) {
            answers.Put({key, response.status()});
          });
    }
    bool must_pause = false;
    for (auto& [key, status] : calls.Poll(answers)) {
      --in_flight;
      if (status.ok() || absl::IsFailedPrecondition(status)) {
        silence.Restart();
        continue;
      }
      if (!IsPassing(status) && !absl::IsResourceExhausted(status)) return status;
      failure = status;
      must_pause = true;
      keys.push_back(std::move(key));
    }
    if (!must_pause) continue;
    // Too many boundaries wait for splits that don't happen. AwaitSplits() tells the user.
    if (absl::IsResourceExhausted(failure) && silence.time() >= kSplitSilenceMax) break;
    if (silence.time() >= kTroubleTimeMax) return LastingFailure(failure, silence.time());
    RETURN_IF_ERROR(calls.Pause());
  }
  return absl::OkStatus();
}

// Returns false if PD has stopped splitting before all keys are boundaries.
absl::StatusOr<bool> AwaitSplits(const ClusterCalls& calls, const std::deque<std::string>& keys) {
  std::set<std::string> missing(keys.begin(), keys.end());
  Stopwatch silence(calls.access().clock);
  while (!missing.empty()) {
    if (silence.time() >= kSplitSilenceMax) return false;
    // A list of many regions is expensive, and they take longer anyway.
    for (size_t i = 0; i <= keys.size() / 256; ++i) RETURN_IF_ERROR(calls.Pause());
    ASSIGN_OR_RETURN(const std::vector<pd::v1::Route> routes, calls.ListRoutes());
    for (const pd::v1::Route& route : routes) {
      if (missing.erase(route.region().start_key()) > 0) silence.Restart();
    }
  }
  return true;
}

// True if no store has clearly more replicas than another one.
bool HasEvenReplicas(const pd::v1::StatusResponse& status) {
  uint64_t fewest = UINT64_MAX;
  uint64_t most = 0;
  for (const pd::v1::StoreStatus& store : status.stores()) {
    if (!TakesReplicas(store)) continue;
    fewest = std::min(fewest, store.peers());
    most = std::max(most, store.peers());
  }
  return most == 0 || most - fewest <= std::max<uint64_t>(1, most / 4);
}

// Doesn't wait for leaders: their transfers copy no data, so PD can balance them during the writes.
absl::Status AwaitSpread(const ClusterCalls& calls) {
  const Stopwatch waiting(calls.access().clock);
  Stopwatch silence(calls.access().clock);
  std::pair<uint64_t, uint64_t> moves_before;
  while (waiting.time() < kSpreadTimeMax) {
    ASSIGN_OR_RETURN(const pd::v1::StatusResponse status,
                     calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest()));
    const pd::v1::BalanceStatus& balance = status.balance();
    const bool is_moving = balance.running_moves() > 0;
    if (!is_moving && HasEvenReplicas(status)) return absl::OkStatus();
    const std::pair moves(balance.moves(), balance.running_moves());
    if (std::exchange(moves_before, moves) != moves) silence.Restart();
    if (balance.scheduling().is_paused()) break;
    if (silence.time() >= (is_moving ? kStuckMovesMax : kIdleBalanceMax)) break;
    RETURN_IF_ERROR(calls.Pause());
  }
  calls.progress().Say("the stores have different numbers of regions; PD balances them later");
  return absl::OkStatus();
}

// Returns false if PD doesn't split.
absl::StatusOr<bool> SplitAt(const ClusterCalls& calls, const std::deque<std::string>& keys) {
  RETURN_IF_ERROR(ChangeBoundaries(calls, keys, BoundaryChange::kKeep));
  ASSIGN_OR_RETURN(const bool has_split, AwaitSplits(calls, keys));
  if (!has_split) calls.progress().Say("PD has not created all regions; it splits them later");
  return has_split;
}

}  // namespace

absl::StatusOr<ClusterShape> ReadClusterShape(const ClusterCalls& calls) {
  ASSIGN_OR_RETURN(const pd::v1::StatusResponse status,
                   calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest()));
  const auto stores = std::count_if(status.stores().begin(), status.stores().end(), TakesReplicas);
  return ClusterShape{.stores = static_cast<size_t>(stores),
                      .region_bytes = status.balance().scheduling().region_bytes()};
}

absl::Status CreateRegions(const ClusterCalls& calls, const RestoreFence& fence,
                           const RegionPlan& plan, RestoreState& state) {
  if (plan.boundaries.empty()) return absl::OkStatus();
  calls.progress().BeginStep("creating regions", 0);
  ASSIGN_OR_RETURN(const std::vector<pd::v1::Route> routes, calls.ListRoutes());
  std::set<std::string> kept;
  bool is_on_all_stores = true;
  ASSIGN_OR_RETURN(const ClusterShape shape, ReadClusterShape(calls));
  for (const pd::v1::Route& route : routes) {
    if (route.is_start_kept()) kept.insert(route.region().start_key());
    is_on_all_stores &= static_cast<size_t>(route.region().peers_size()) >= shape.stores;
  }
  std::deque<std::string> of_lanes;
  std::deque<std::string> others;
  for (const std::string& key : plan.boundaries) {
    const uint32_t hash = Crc32c(key);
    const bool fits = state.boundaries.size() < RestoreState::kBoundariesMax;
    if (kept.contains(key) || (!fits && !state.boundaries.contains(hash))) continue;
    state.boundaries.insert(hash);
    const bool is_of_lane =
        std::binary_search(plan.lane_boundaries.begin(), plan.lane_boundaries.end(), key);
    (is_of_lane && !is_on_all_stores ? of_lanes : others).push_back(key);
  }
  RETURN_IF_ERROR(fence.Save(state));
  if (!is_on_all_stores) {
    ASSIGN_OR_RETURN(const bool has_split, SplitAt(calls, of_lanes));
    if (!has_split) return absl::OkStatus();
    calls.progress().BeginStep("spreading regions", 0);
    RETURN_IF_ERROR(AwaitSpread(calls));
    if (!others.empty()) calls.progress().BeginStep("creating more regions", 0);
  }
  return SplitAt(calls, others).status();
}

absl::Status ReleaseBoundaries(const ClusterCalls& calls, const RestoreState& state,
                               const std::vector<std::string>& planned) {
  if (state.boundaries.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<pd::v1::Route> routes, calls.ListRoutes());
  std::set<std::string> candidates(planned.begin(), planned.end());
  for (const pd::v1::Route& route : routes) {
    if (route.is_start_kept()) candidates.insert(route.region().start_key());
  }
  std::deque<std::string> own;
  for (const std::string& key : candidates) {
    if (!key.empty() && state.boundaries.contains(Crc32c(key))) own.push_back(key);
  }
  return ChangeBoundaries(calls, std::move(own), BoundaryChange::kRelease);
}

}  // namespace nokv::backup
