#include "pd/monitor/store_stop.h"

#include "pd/model/spare_voters.h"
#include "pd/schedule/region_state.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kStoresNamedMax = 8;

template <typename Id>
bool Names(const std::vector<Id>& ids, Id id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

bool IsUpToDate(const KnownRegion& known, PeerId peer) {
  return IsCaughtUp(known, peer) && !Names(known.quarantined_peers, peer);
}

// An older program doesn't say whether it has caught up. Its leaders do, but only after they have
// had the time to report since its start.
bool HasCaughtUp(const Store& store, const StoreStopCheck::Times& times) {
  if (store.stats.replicas_behind.has_value()) return *store.stats.replicas_behind == 0;
  return times.now_ms - store.process.accepted_ms >= times.limits.unheard_after_ms;
}

// Returns "store 2 is", or "stores 2, 3 are".
std::string StoresAre(const std::set<StoreId>& stores) {
  const size_t named = std::min(stores.size(), kStoresNamedMax);
  const std::vector<uint64_t> ids(stores.begin(),
                                  std::next(stores.begin(), static_cast<std::ptrdiff_t>(named)));
  if (stores.size() == 1) return fmt::format("store {} is", ids.front());
  const std::string more =
      named == stores.size() ? "" : fmt::format(" and {} more", stores.size() - named);
  return fmt::format("stores {}{} are", fmt::join(ids, ", "), more);
}

std::string RegionCount(uint64_t regions) {
  return fmt::format("{} region{}", regions, regions == 1 ? "" : "s");
}

}  // namespace

StoreStopCheck::StoreStopCheck(const Cluster& cluster, StoreId store, const Times& times)
    : store_(store) {
  for (const auto& [id, other] : cluster.stores()) {
    if (IsReplaced(other)) replaced_stores_.insert(id);
    if (!HasReported(other) || other.process.is_leaving) continue;
    if (other.record.intent == StoreIntent::kTombstone) continue;
    if (times.now_ms - other.heard_ms > kFreshReportMs) continue;
    readiness_[id] = HasCaughtUp(other, times) ? Readiness::kReady : Readiness::kBehind;
  }
  if (const Store* const own = cluster.FindStore(store); own != nullptr) {
    const uint64_t limit_ms =
        HasReported(*own) ? times.limits.silent_after_ms : times.limits.unheard_after_ms;
    is_silent_ = times.now_ms - own->last_report_ms >= limit_ms;
    is_leaving_ = own->process.is_leaving;
  }
  // A saved region may lack the last change of its peers, so the store may vote in any region.
  const bool is_new_pd = times.now_ms - times.pd_started_ms < times.limits.unheard_after_ms;
  if (cluster.regions().size() == 0 || cluster.MayLackRegions()) {
    ignorance_ = "PD doesn't know all regions yet; start all stores, and wait until they report";
  } else if (is_new_pd && !cluster.regions_without_leader().empty()) {
    ignorance_ =
        fmt::format("PD has just started, and has no report of {} yet; try again in a few seconds",
                    RegionCount(cluster.regions_without_leader().size()));
  }
}

StoreStopCheck::Readiness StoreStopCheck::ReadinessOf(StoreId store) const {
  const auto found = readiness_.find(store);
  return found == readiness_.end() ? Readiness::kSilent : found->second;
}

// Without such a leader, the region's lists of peers may be out of date.
bool StoreStopCheck::HasLiveLeader(const Cluster& cluster, const KnownRegion& known) const {
  const Peer* const leader = known.region.FindPeer(known.leader);
  if (leader == nullptr || ReadinessOf(leader->store) == Readiness::kSilent) return false;
  return !Names(cluster.FindStore(leader->store)->leaderless, known.region.id);
}

bool StoreStopCheck::Continue(const Cluster& cluster, size_t limit) {
  const std::set<RegionId>& ids = cluster.LoadOf(store_).regions;
  auto id = ids.upper_bound(last_visited_);
  for (; id != ids.end() && limit > 0; ++id, --limit) {
    Visit(cluster, *cluster.regions().Find(*id));
    last_visited_ = *id;
  }
  return id == ids.end();
}

void StoreStopCheck::Visit(const Cluster& cluster, const KnownRegion& known) {
  const Peer& own = *known.region.PeerOn(store_);
  if (own.role == PeerRole::kLearner) return;
  ++found_.regions;
  if (HasLiveLeader(cluster, known)) {
    (Names(known.down_peers, own.id) ? is_missed_by_leader_ : is_heard_by_leader_) = true;
  } else if (regions_without_leader_++ == 0) {
    first_without_leader_ = known.region.id;
  }
  const int spare = SpareVotersOf(known.region, [&](const Peer& peer) {
    return peer.store != store_ && ReadinessOf(peer.store) == Readiness::kReady &&
           IsUpToDate(known, peer.id);
  });
  if (spare < 0) NoteRisk(known);
}

void StoreStopCheck::NoteRisk(const KnownRegion& known) {
  RegionAtRisk risk{.id = known.region.id};
  for (const Peer& peer : known.region.peers) {
    if (peer.role == PeerRole::kLearner) continue;
    ++risk.voters;
    if (peer.store == store_) continue;
    const Readiness readiness = ReadinessOf(peer.store);
    if (readiness == Readiness::kSilent) {
      risk.silent_stores.push_back(peer.store);
      silent_stores_.insert(peer.store);
    } else if (readiness == Readiness::kBehind || !IsUpToDate(known, peer.id)) {
      risk.behind_stores.push_back(peer.store);
      behind_stores_.insert(peer.store);
    }
  }
  if (risk.voters < kReplicasUsual && first_too_small_.id == RegionId{}) first_too_small_ = risk;
  ++found_.regions_at_risk;
  if (found_.at_risk.size() < kRisksShownMax) found_.at_risk.push_back(std::move(risk));
}

std::string StoreStopCheck::ExplainRisks() const {
  const std::string loss = fmt::format("without store {}, {} would have no majority", store_,
                                       RegionCount(found_.regions_at_risk));
  if (first_too_small_.id != RegionId{}) {
    return fmt::format(
        "{}: region {} has only {}, and needs three to lose one; run at least three stores, and "
        "wait until `nokv region list` shows three voters, or add them with `nokv region "
        "add-peer`; or stop the store anyway, and these keys are unavailable until it is back",
        loss, first_too_small_.id, first_too_small_.voters == 1 ? "one voter" : "two voters");
  }
  if (silent_stores_.size() == 1 && replaced_stores_.contains(*silent_stores_.begin())) {
    return fmt::format("{}: store {} was replaced; wait until PD has restored its replicas", loss,
                       *silent_stores_.begin());
  }
  if (!silent_stores_.empty()) {
    return fmt::format(
        "{}: {} stopped or unreachable; start what is stopped, and wait until it has caught up",
        loss, StoresAre(silent_stores_));
  }
  if (!behind_stores_.empty()) {
    return fmt::format("{}: {} still catching up; wait, and try again", loss,
                       StoresAre(behind_stores_));
  }
  return loss + " while replicas change; try again in a few seconds";
}

StoreStop StoreStopCheck::Finish() const {
  const auto safe = [this](std::string_view why) {
    return StoreStop{.is_safe = true,
                     .explanation = fmt::format("store {} {}", store_, why),
                     .regions = found_.regions};
  };
  // A store that is cut off only from PD still votes, also if it has ended and started again.
  const bool votes_unseen = is_silent_ && is_heard_by_leader_;
  if (is_leaving_ && !votes_unseen) {
    return safe("has already stopped or is stopping, so stopping it adds no risk");
  }
  // Silence alone proves nothing: PD may be cut off from all stores, or the store may lead.
  if (is_silent_ && is_missed_by_leader_ && !votes_unseen) {
    return safe("is unreachable and seems to have stopped already, so stopping it adds no risk");
  }
  StoreStop stop = found_;
  if (!ignorance_.empty()) {
    stop.explanation = ignorance_;
  } else if (found_.regions_at_risk > 0) {
    stop.explanation = ExplainRisks();
  } else if (is_silent_) {
    return safe("is unreachable, and its regions have their majorities without it");
  } else if (regions_without_leader_ > 0) {
    stop.explanation = fmt::format(
        "PD hears no leader of {} on store {} (the first is region {}); wait for the election, and "
        "try again",
        RegionCount(regions_without_leader_), store_, first_without_leader_);
  } else if (found_.regions == 0) {
    return safe("votes in no region");
  } else {
    return safe(fmt::format("votes in {}, and each keeps an up-to-date majority without it",
                            RegionCount(found_.regions)));
  }
  return stop;
}

}  // namespace nokv::pd
