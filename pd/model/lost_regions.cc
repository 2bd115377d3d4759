#include "pd/model/lost_regions.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace nokv::pd {
namespace {

// An epoch rises by this much, because the lost stores may know later ones than PD does.
constexpr uint64_t kEpochJump = 1'000;

// A recovery waits at least this long, so that PD hears the stores that were started with it.
constexpr uint64_t kGatheringMs = 5'000;

// Ordered, so that the fate of a majority is the median of its stores.
enum class Fate : uint8_t { kAlive, kUnknown, kLost };

Fate FateOfStore(const Cluster& cluster, StoreId id, const RequestTime& time) {
  const Store* const store = cluster.FindStore(id);
  const auto asked = time.asked_ms.find(id);
  const bool has_asked = asked != time.asked_ms.end();
  // A call from before the request may have been the store's last one.
  const uint64_t fresh_ms = std::min(time.waited_ms, kTakeoverMs);
  if (has_asked && asked->second + fresh_ms > time.now_ms) return Fate::kAlive;
  if (store == nullptr) return has_asked ? Fate::kUnknown : Fate::kLost;
  if (store->record.intent == StoreIntent::kTombstone) return Fate::kLost;
  if (HasReported(*store) && store->heard_ms + fresh_ms > time.now_ms) return Fate::kAlive;
  const uint64_t heard_ms =
      std::max({store->last_report_ms, store->witnessed_ms, has_asked ? asked->second : 0});
  return time.now_ms >= heard_ms + kLostAfterMs ? Fate::kLost : Fate::kUnknown;
}

// The store that wants to recover a region. Its vote counts as `fate`.
struct Claimant {
  StoreId store{};
  Fate fate = Fate::kLost;
};

// Only stores count, so it doesn't matter whether the region sleeps or has reported to this PD.
Fate FateOfMajority(const Cluster& cluster, const Region& region, const Claimant& claimant,
                    const RequestTime& time) {
  Fate worst = Fate::kAlive;
  for (const PeerRole half : {PeerRole::kIncomingVoter, PeerRole::kDemotingVoter}) {
    std::vector<Fate> fates;
    for (const Peer& peer : region.peers) {
      if (peer.role != PeerRole::kVoter && peer.role != half) continue;
      fates.push_back(peer.store == claimant.store ? claimant.fate
                                                   : FateOfStore(cluster, peer.store, time));
    }
    std::sort(fates.begin(), fates.end());
    worst = std::max(worst, fates[fates.size() / 2]);
  }
  return worst;
}

// Returns the region's most alive store, and its fate.
std::pair<Fate, StoreId> BestHostOf(const Cluster& cluster, const Region& region,
                                    const RequestTime& time) {
  std::pair<Fate, StoreId> best(Fate::kLost, StoreId{});
  for (const Peer& peer : region.peers) {
    const Fate fate = FateOfStore(cluster, peer.store, time);
    if (fate < best.first) best = {fate, peer.store};
  }
  return best;
}

std::string AwaitedSilence(std::string_view whose) {
  return fmt::format("PD waits for a report from {}, or for {} s of silence", whose,
                     kLostAfterMs / 1'000);
}

bool EndsEarlier(const Region& region, const Region& other) {
  return !region.end_key.empty() && (other.end_key.empty() || region.end_key < other.end_key);
}

Region Clipped(Region region, const Region& bounds) {
  region.start_key = std::max(region.start_key, bounds.start_key);
  if (EndsEarlier(bounds, region)) region.end_key = bounds.end_key;
  return region;
}

// Returns the parts of `whole` outside of `taken`, which overlap it and are in order of keys.
std::vector<Region> PartsOutside(Region whole, const std::vector<Region>& taken) {
  std::vector<Region> parts;
  for (const Region& region : taken) {
    if (whole.start_key < region.start_key) parts.emplace_back(whole).end_key = region.start_key;
    if (!EndsEarlier(region, whole)) return parts;
    whole.start_key = region.end_key;
  }
  parts.push_back(std::move(whole));
  return parts;
}

class RecoveryPlanner {
 public:
  RecoveryPlanner(const Cluster& cluster, const RecoveryRequest& request, const RequestTime& time)
      : cluster_(cluster), request_(request), time_(time) {}

  ReplacementPlan Plan() {
    if (time_.uptime_ms < kLostAfterMs || time_.waited_ms < kGatheringMs) {
      plan_.awaited = "PD waits for stores that may be starting";
    }
    JudgeDirectory();
    for (const SurvivingReplica& replica : request_.replicas) PlanReplica(replica);
    std::sort(plan_.replacements.begin(), plan_.replacements.end(),
              [](const auto& a, const auto& b) { return a.region.start_key < b.region.start_key; });
    AddLostRests();
    const bool is_all_alive = plan_.replacements.empty() && !has_doubt_;
    if (!plan_.refusal.empty() || is_all_alive) plan_.awaited.clear();
    if (!plan_.refusal.empty() || !plan_.awaited.empty()) plan_.replacements.clear();
    return std::move(plan_);
  }

 private:
  void Refuse(std::string why) {
    if (plan_.refusal.empty()) plan_.refusal = std::move(why);
  }

  void JudgeDirectory() {
    const StoreId id = request_.store;
    plan_.is_old_directory = request_.is_old_directory;
    const Store* const store = cluster_.FindStore(id);
    if (store == nullptr) return;
    const StoreRecord& known = store->record;
    if (known.intent == StoreIntent::kTombstone) Refuse(fmt::format("store {} was removed", id));
    if (IsOnlyHost(*store)) return;
    if (known.identity != request_.identity) {
      return Refuse(fmt::format("store {} has another directory, at {}", id, known.address));
    }
    const Fate fate = FateOfStore(cluster_, id, time_);
    if (fate == Fate::kAlive) Refuse(fmt::format("store {} runs at {}", id, known.address));
    if (request_.incarnation < known.incarnation && !request_.is_old_directory) {
      plan_.is_old_directory = true;
      Refuse(fmt::format("the directory is an old copy of the one that store {} has used at {}", id,
                         known.address));
    }
    const uint64_t heard_ms = std::max(store->last_report_ms, store->witnessed_ms);
    if (plan_.is_old_directory ? fate != Fate::kLost : time_.now_ms < heard_ms + kTakeoverMs) {
      plan_.awaited = AwaitedSilence(fmt::format("another process of store {}", id));
    }
  }

  // PD's regions speak for their keys, unless the replica is newer.
  void PlanReplica(const SurvivingReplica& replica) {
    const Region& own = replica.region;
    std::vector<Region> current;
    size_t wanted = 0;
    for (const KnownRegion* known : cluster_.regions().Scan(own.start_key, own.end_key, SIZE_MAX)) {
      const Region& region = known->region;
      wanted = std::max(wanted, known->replicas_wanted);
      if (region.epoch != own.epoch && !IsOlder(own.epoch, region.epoch)) continue;
      current.push_back(region);
      if (IsEarlierAnswer(*known, replica)) {
        plan_.replacements.push_back({region, known->replicas_wanted});
      } else if (IsLost(region)) {
        const bool was_removed = region.FindPeer(own.PeerOn(request_.store)->id) == nullptr;
        if (was_removed || region.epoch.version > own.epoch.version) RefuseIfHosted(region);
        plan_.replacements.push_back({Recovered(replica, region), known->replicas_wanted});
        taken_[region.id].push_back(own);
      }
    }
    if (wanted == 0) wanted = cluster_.replicas() != 0 ? cluster_.replicas() : CountVoters(own);
    for (const Region& part : PartsOutside(own, current)) {
      if (IsLost(part)) plan_.replacements.push_back({Recovered(replica, part), wanted});
    }
  }

  bool IsEarlierAnswer(const KnownRegion& known, const SurvivingReplica& replica) const {
    const Region& region = known.region;
    const Region& own = replica.region;
    if (known.leader != kNoPeer || !IsRecovered(region)) return false;
    if (region.id == own.id)
      return KeepsGroup(replica, region) && region.epoch != own.epoch &&
             region.peers[0].id == own.PeerOn(request_.store)->id;
    return region.peers[0].store == request_.store && Clipped(region, own) == region;
  }

  // An old copy has no vote, and any live replica is better than its own.
  bool IsLost(const Region& region) {
    const bool is_old = plan_.is_old_directory;
    const Fate fate = is_old
                          ? BestHostOf(cluster_, region, time_).first
                          : FateOfMajority(cluster_, region, {request_.store, Fate::kAlive}, time_);
    if (fate == Fate::kUnknown) {
      has_doubt_ = true;
      plan_.awaited = AwaitedSilence(fmt::format("the stores of region {}", region.id));
    } else if (fate == Fate::kAlive) {
      plan_.alive.push_back(region);
      if (is_old && region.PeerOn(request_.store) != nullptr) RefuseIfHosted(region);
    }
    return fate == Fate::kLost;
  }

  void RefuseIfHosted(const Region& region) {
    const auto [fate, host] = BestHostOf(cluster_, region, time_);
    if (fate == Fate::kUnknown) plan_.awaited = AwaitedSilence(fmt::format("store {}", host));
    if (fate != Fate::kAlive) return;
    Refuse(fmt::format("the data here is old, and store {} runs with a replica of region {}", host,
                       region.id));
  }

  // True if the replica can continue with its ID and its log.
  static bool KeepsGroup(const SurvivingReplica& replica, const Region& lost) {
    const Region& own = replica.region;
    return !replica.is_changing && lost.id == own.id && lost.epoch.version == own.epoch.version &&
           lost.start_key == own.start_key && lost.end_key == own.end_key;
  }

  Region Recovered(const SurvivingReplica& replica, const Region& lost) const {
    const Region& own = replica.region;
    Region next = Clipped(lost, own);
    next.epoch.conf_version =
        (std::max(own.epoch.conf_version, lost.epoch.conf_version) / kEpochJump + 2) * kEpochJump;
    next.peers = {{own.PeerOn(request_.store)->id, request_.store}};
    if (KeepsGroup(replica, lost)) return next;
    next.id = 0;
    next.peers[0].id = 0;
    next.epoch.version = std::max(own.epoch.version, lost.epoch.version) + kEpochJump;
    return next;
  }

  // Keeps the other keys of a lost region visible, until they are recovered or given up.
  void AddLostRests() {
    for (const auto& [id, taken] : taken_) {
      const KnownRegion& known = *cluster_.regions().Find(id);
      for (Region& rest : PartsOutside(known.region, taken)) {
        rest.id = 0;
        std::erase_if(rest.peers,
                      [this](const Peer& peer) { return peer.store == request_.store; });
        for (Peer& peer : rest.peers) peer.role = PeerRole::kVoter;
        if (!rest.peers.empty()) plan_.replacements.push_back({rest, known.replicas_wanted, true});
      }
    }
  }

  const Cluster& cluster_;
  const RecoveryRequest& request_;
  const RequestTime time_;
  ReplacementPlan plan_;
  bool has_doubt_ = false;                         // The fate of some region is not known.
  std::map<RegionId, std::vector<Region>> taken_;  // The replicas that have keys of a lost region.
};

// Returns the keys around `key` that are in no known region. Stores that have a replica of any
// unknown region count as its hosts.
Region HoleAround(const Cluster& cluster, const std::string& key) {
  const RegionTree& regions = cluster.regions();
  Region hole;
  if (const KnownRegion* const before = regions.FindBefore(key)) {
    hole.start_key = before->region.end_key;
    hole.epoch = before->region.epoch;
  }
  for (const KnownRegion* const after : regions.Scan(key, "", 1)) {
    hole.end_key = after->region.start_key;
    hole.epoch.version = std::max(hole.epoch.version, after->region.epoch.version);
  }
  const auto is_unknown = [&regions](RegionId id) { return regions.Find(id) == nullptr; };
  for (const auto& [id, store] : cluster.stores()) {
    if (std::any_of(store.leaderless.begin(), store.leaderless.end(), is_unknown)) {
      hole.peers.push_back({kNoPeer, id});
    }
  }
  return hole;
}

// Returns the live store with the fewest regions, or 0.
StoreId HostForEmptyRegion(const Cluster& cluster, const RequestTime& time) {
  StoreId best{};
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent != StoreIntent::kServing || store.stats.is_disk_full) continue;
    if (FateOfStore(cluster, id, time) != Fate::kAlive) continue;
    if (best == 0 || cluster.LoadOf(id).regions.size() < cluster.LoadOf(best).regions.size()) {
      best = id;
    }
  }
  return best;
}

}  // namespace

absl::StatusOr<ReplacementPlan> PlanRecovery(const Cluster& cluster, const RecoveryRequest& request,
                                             const RequestTime& time) {
  if (request.replicas.empty()) return InvalidArgumentError("the request names no replica");
  const Region* last = nullptr;
  std::set<RegionId> ids;
  for (const SurvivingReplica& replica : request.replicas) {
    const Region& region = replica.region;
    RETURN_IF_ERROR(CheckRegion(region));
    const bool follows =
        last == nullptr || (last->start_key < region.start_key && !Overlap(*last, region));
    const KnownRegion* const known = cluster.regions().Find(region.id);
    if (!follows || !ids.insert(region.id).second || region.PeerOn(request.store) == nullptr ||
        std::max(region.epoch.version, region.epoch.conf_version) > kIdMax ||
        (known != nullptr && known->region.start_key != region.start_key)) {
      return InvalidArgumentError("{} can't be the next replica of store {}", ToString(region),
                                  request.store);
    }
    last = &region;
  }
  return RecoveryPlanner(cluster, request, time).Plan();
}

absl::StatusOr<ReplacementPlan> PlanGivingUp(const Cluster& cluster, const GiveUpRequest& request,
                                             const RequestTime& time) {
  const KnownRegion* const known = cluster.regions().FindByKey(request.key);
  const Region lost = known != nullptr ? known->region : HoleAround(cluster, request.key);
  if (lost.id != request.region) {
    return FailedPreconditionError(
        "these keys have another region now; `nokv region list` shows it");
  }
  if (cluster.version() < kSplitsVersion) {
    return FailedPreconditionError(
        "no region can be given up before cluster version {}; upgrade all stores, and "
        "decommission the lost ones",
        kSplitsVersion);
  }
  const auto [fate, holder] = BestHostOf(cluster, lost, time);
  if (fate == Fate::kAlive) {
    return FailedPreconditionError(
        "store {} runs, and has a replica with these keys. If they have no leader, stop this store "
        "and use `nokv region recover`",
        holder);
  }
  const StoreId host = HostForEmptyRegion(cluster, time);
  if (fate == Fate::kUnknown) {
    return ReplacementPlan{.awaited = AwaitedSilence(fmt::format("store {}", holder))};
  }
  if (time.uptime_ms < kLostAfterMs || (host == 0 && time.waited_ms < kLostAfterMs)) {
    return ReplacementPlan{.awaited = AwaitedSilence("all stores")};
  }
  if (host == 0) return FailedPreconditionError("no store can take the empty region; add one");
  const Region empty{.start_key = lost.start_key,
                     .end_key = lost.end_key,
                     .epoch = {.version = lost.epoch.version + kEpochJump, .conf_version = 1},
                     .peers = {{kNoPeer, host}}};
  const size_t usual = cluster.replicas() != 0 ? cluster.replicas() : kReplicasUsual;
  return ReplacementPlan{
      .replacements = {{empty, known != nullptr ? known->replicas_wanted : usual}}};
}

absl::Status CheckReportedRecovery(const Cluster& cluster, const Region& reported,
                                   uint64_t now_ms) {
  // A split keeps the conf version. So this one was made by stores that were taken for lost.
  const KnownRegion* const whole = cluster.regions().FindByKey(reported.start_key);
  if (whole != nullptr && whole->region.start_key != reported.start_key &&
      whole->region.epoch.version < reported.epoch.version &&
      whole->region.epoch.conf_version >= reported.epoch.conf_version + kEpochJump) {
    return FailedPreconditionError("{} is from before the recovery of {}", ToString(reported),
                                   ToString(whole->region));
  }
  if (!IsRecovered(reported)) return absl::OkStatus();
  for (const KnownRegion* const known :
       cluster.regions().Scan(reported.start_key, reported.end_key, SIZE_MAX)) {
    const Region& region = known->region;
    if (region.epoch.conf_version + kEpochJump > reported.epoch.conf_version ||
        region.epoch.version > reported.epoch.version) {
      continue;
    }
    const Claimant claimant{.store = reported.peers[0].store};
    if (FateOfMajority(cluster, region, claimant, {.now_ms = now_ms}) == Fate::kLost) continue;
    return FailedPreconditionError("{} was recovered, but {} may have a live majority",
                                   ToString(reported), ToString(region));
  }
  return absl::OkStatus();
}

bool IsRecovered(const Region& region) {
  return region.peers.size() == 1 && region.epoch.conf_version % kEpochJump == 0;
}

// PD gives a new region and its peer the same ID. No split does that.
bool AwaitsCreation(const KnownRegion& known) {
  const Region& region = known.region;
  return known.leader == kNoPeer && region.epoch.version > kEpochJump &&
         region.epoch.conf_version == 1 && region.peers.size() == 1 &&
         region.peers[0].id.number == region.id.number;
}

}  // namespace nokv::pd
