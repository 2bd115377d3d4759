#include "tests/simulation/cluster/reshaper.h"

#include "lib/region/region_proto.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::simulation {
namespace {

constexpr size_t kVotersWanted = 3;
constexpr absl::Duration kLookPauseMax = absl::Seconds(2);

}  // namespace

Reshaper::Reshaper(Cluster& cluster, const Harm& harm)
    : cluster_(cluster),
      harm_(harm),
      pd_(cluster.world().calls, cluster.world().services, kAdministratorHost) {}

void Reshaper::Begin(absl::Duration time) {
  pause_max_ = time / 4;
  for (const Region& region : cluster_.regions()) {
    if (!region.start_key.empty()) boundaries_.push_back(region.start_key);
  }
  if (harm_.splits || harm_.merges || harm_.moves) ActLater();
  if (harm_.moves) LookLater();
}

void Reshaper::ActLater() {
  queue().After(kWorld, queue().Between(absl::ZeroDuration(), pause_max_), [this] {
    if (is_over_) return;
    if (harm_.merges) ReleaseBoundary();
    if (harm_.splits) Split();
    wants_move_ = true;
    ActLater();
  });
}

// The boundary is a key of the clients, or lies between two of them. PD refuses one that it has.
void Reshaper::Split() {
  Random& random = queue().random();
  const WorkloadOptions& workload = cluster_.options().workload;
  std::vector<std::string> keys = workload.registers;
  keys.insert(keys.end(), workload.counters.begin(), workload.counters.end());
  std::string key = keys[random.Uniform(keys.size())];
  if (random.OneIn(3)) key.push_back('+');
  pd::v1::SetBorderRequest request;
  request.set_cluster_id(cluster_.pd().cluster_id());
  request.set_key(key);
  pd_.SetBorder(std::move(request), [](const auto&) {});
  if (std::find(boundaries_.begin(), boundaries_.end(), key) == boundaries_.end())
    boundaries_.push_back(key);
}

void Reshaper::ReleaseBoundary() {
  if (boundaries_.empty()) return;
  std::swap(boundaries_[queue().random().Uniform(boundaries_.size())], boundaries_.back());
  pd::v1::SetBorderRequest request;
  request.set_cluster_id(cluster_.pd().cluster_id());
  request.set_key(boundaries_.back());
  request.set_is_released(true);
  boundaries_.pop_back();
  pd_.SetBorder(std::move(request), [](const auto&) {});
}

void Reshaper::LookLater() {
  queue().After(kWorld, queue().Between(absl::ZeroDuration(), kLookPauseMax), [this] {
    pd::v1::ScanRegionsRequest request;
    request.set_cluster_id(cluster_.pd().cluster_id());
    pd_.ScanRegions(std::move(request),
                    [this](const absl::StatusOr<pd::v1::ScanRegionsResponse>& reply) {
                      if (reply.ok()) TakeRoutes(*reply);
                      LookLater();
                    });
  });
}

void Reshaper::TakeRoutes(const pd::v1::ScanRegionsResponse& known) {
  std::vector<Region> settled;
  for (const pd::v1::Route& route : known.routes()) {
    const Region region = FromProto(route.region());
    const bool all_vote =
        std::all_of(region.peers.begin(), region.peers.end(),
                    [](const Peer& peer) { return peer.role == PeerRole::kVoter; });
    if (!all_vote) continue;  // PD is at work.
    if (region.peers.size() > kVotersWanted) {
      RemoveOldestFollower(region, route.leader_peer_id());
    } else if (region.peers.size() < kVotersWanted) {
      AddReplica(region);
    } else {
      settled.push_back(region);
    }
  }
  if (is_over_ || settled.empty() || !std::exchange(wants_move_, false)) return;
  AddReplica(settled[queue().random().Uniform(settled.size())]);
}

void Reshaper::AddReplica(const Region& region) {
  const uint64_t stores = cluster_.stores();
  for (uint64_t i = 0; i < stores; ++i) {
    const uint64_t id =
        cluster_.store(1 + (region.id + region.epoch.conf_version + i) % stores).id();
    if (region.PeerOn(id) != nullptr) continue;
    pd::v1::ChangeRegionRequest request;
    request.set_cluster_id(cluster_.pd().cluster_id());
    request.set_region_id(region.id);
    request.set_add_peer_to_store_id(id);
    return pd_.ChangeRegion(std::move(request), [](const auto&) {});
  }
}

void Reshaper::RemoveOldestFollower(const Region& region, PeerId leader) {
  pd::v1::ChangeRegionRequest request;
  request.set_cluster_id(cluster_.pd().cluster_id());
  request.set_region_id(region.id);
  request.set_remove_peer_from_store_id(region.peers[region.peers[0].id == leader ? 1 : 0].store);
  request.set_is_for_good(true);
  pd_.ChangeRegion(std::move(request), [this](const auto& reply) { moves_ += reply.ok() ? 1 : 0; });
}

}  // namespace nokv::simulation
