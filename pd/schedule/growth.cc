#include "pd/schedule/growth.h"

#include "pd/schedule/store_weights.h"

namespace nokv::pd {
namespace {

// The balance waits while the sizes of more than one in so many regions are unknown.
constexpr size_t kRegionsPerUnknownSize = 20;

std::string ExplainBalance(const GrowthStatus& status) {
  switch (status.wait) {
    case BalanceWait::kOff:
      return "PD does not balance replicas";
    case BalanceWait::kPaused:
      return "the balance is paused; `nokv region resume` continues it";
    case BalanceWait::kRepairs:
      return "the balance waits for repairs";
    case BalanceWait::kSizes:
      return "the balance waits until the regions have reported their sizes";
    case BalanceWait::kNone:
      break;
  }
  if (status.running_moves > 0) return "PD balances replicas";
  if (status.uneven_stores == 0) return "replicas are balanced";
  return fmt::format(
      "stores that hold more or less than the others: {}; no replica can move at present without "
      "making the balance, the spread or the free space worse",
      status.uneven_stores);
}

}  // namespace

std::string GrowthStatus::Explain() const {
  std::string text = ExplainBalance(*this);
  if (running_moves > 0) {
    text += fmt::format("; replicas that move: {}, MiB to move: {}", running_moves,
                        bytes_to_move >> 20);
  }
  if (unmet_boundaries > 0)
    text += fmt::format("; boundaries that wait for a split: {}", unmet_boundaries);
  if (regions_to_merge > 0) text += fmt::format("; regions that merge: {}", regions_to_merge);
  return text;
}

GrowthDecision Growth::Plan(Cluster& cluster, OperatorBook& operators,
                            const SchedulingSettings& settings, bool is_repairing,
                            uint64_t now_ms) {
  Agenda agenda(cluster, operators, options_, settings, now_ms);
  ContinueMoves(agenda, status_.completed);
  splits_.Plan(agenda);
  merges_.Plan(agenda, /*may_copy=*/!is_repairing);
  StoreWeights weights(agenda);
  status_.wait = WaitOf(agenda, is_repairing);
  if (status_.wait != BalanceWait::kSizes) balance_.Observe(weights);
  if (status_.wait == BalanceWait::kNone) {
    spread_.Plan(agenda, weights, merges_.reserved());
    balance_.Plan(agenda, weights, merges_.reserved());
  }
  UpdateStatus(cluster, weights);
  return agenda.decision();
}

// A few regions always lack their sizes while others split. PD has estimates for them.
BalanceWait Growth::WaitOf(const Agenda& agenda, bool is_repairing) const {
  if (!options_.balances_replicas) return BalanceWait::kOff;
  if (agenda.settings().is_paused) return BalanceWait::kPaused;
  if (is_repairing) return BalanceWait::kRepairs;
  const size_t regions = agenda.cluster().regions().size();
  const size_t unknown = regions - agenda.cluster().index().by_size().size();
  return unknown > regions / kRegionsPerUnknownSize ? BalanceWait::kSizes : BalanceWait::kNone;
}

// If stores are uneven but no move is possible, nothing is left to move.
void Growth::UpdateStatus(const Cluster& cluster, const StoreWeights& weights) {
  status_.running_moves = cluster.moves().size();
  status_.uneven_stores = balance_.uneven().size();
  status_.unmet_boundaries = cluster.boundaries().unmet().size();
  status_.regions_to_merge = merges_.reserved().size();
  const bool is_delayed = status_.wait != BalanceWait::kNone && status_.wait != BalanceWait::kOff;
  const bool has_more = status_.uneven_stores > 0 && (is_delayed || status_.running_moves > 0);
  status_.bytes_to_move = has_more ? weights.BytesToEven() : 0;
  for (const auto& [id, move] : cluster.moves()) {
    status_.bytes_to_move += cluster.regions().Find(id)->stats.size_bytes;
  }
}

}  // namespace nokv::pd
