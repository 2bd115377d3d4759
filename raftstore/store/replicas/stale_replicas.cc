#include "raftstore/store/replicas/stale_replicas.h"

#include "lib/region/region_proto.h"
#include "pd/client/pd_client.h"
#include "raftstore/store/runtime/shortage.h"

#include <algorithm>
#include <map>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kStaleQuestionsMax = 16;  // In a second, for peers and for copies.

}  // namespace

void StaleReplicas::Run() {
  for (const Peer* const peer : parts_.peers.In(WorkList::kRemoved)) {
    Remove(peer->region().id, peer->raft().id());
  }
  if (!parts_.shared.is_admitted) return;
  for (const Peer* const peer :
       parts_.peers.In(WorkList::kSilent, last_peer_, kStaleQuestionsMax)) {
    last_peer_ = peer->region().id;
    AskAbout(peer->region());
  }
  const std::map<RegionId, RegionCopy>& copies = replicas_.copies();
  auto next = copies.upper_bound(last_copy_);
  for (size_t i = 0; i < std::min(copies.size(), kStaleQuestionsMax); ++i, ++next) {
    if (next == copies.end()) next = copies.begin();
    last_copy_ = next->first;
    if (parts_.peers.Find(last_copy_) == nullptr) AskAbout(next->second.region);
  }
}

// A region keeps its start key as long as it exists.
void StaleReplicas::AskAbout(const Region& region) {
  pd::v1::ScanRegionsRequest request;
  request.set_cluster_id(parts_.shared.ident.cluster_id);
  request.set_start_key(region.start_key);
  request.set_limit(1);
  parts_.dependencies.pd.ScanRegions(
      std::move(request),
      [this, mailbox = parts_.mailbox](absl::StatusOr<pd::v1::ScanRegionsResponse> reply) {
        if (!reply.ok() || reply->routes().empty()) return;
        const Region known = FromProto(reply->routes(0).region());
        mailbox->Post([this, known] { LeaveIfRemoved(known); });
      });
}

void StaleReplicas::LeaveIfRemoved(const Region& known) {
  RemoveMerged(known);
  const Region* const region = replicas_.Find(known.id);
  if (region == nullptr) return;
  const nokv::Peer* const own = region->PeerOn(parts_.shared.ident.store_id);
  const bool is_newer = known.epoch.version >= region->epoch.version &&
                        known.epoch.conf_version > region->epoch.conf_version;
  if (own == nullptr || !is_newer || known.FindPeer(own->id) != nullptr) return;
  if (region->peers.size() == 1) return RaiseRecoveredTwice(known.id);
  Remove(known.id, own->id);
}

void StaleReplicas::RemoveMerged(const Region& known) {
  if (parts_.shared.cluster_version < kMergesVersion) return;
  // PD has accepted a recovery of these rows, and it was cancelled here. It can be repeated.
  const bool is_only_here =
      known.peers.size() == 1 && known.peers[0].store == parts_.shared.ident.store_id;
  if (is_only_here && known.epoch.conf_version > 1) return;
  for (const RegionId id : replicas_.MergedInto(known)) {
    const bool is_alone = replicas_.Find(id)->peers.size() == 1;
    is_alone ? RaiseRecoveredTwice(id) : Remove(id, kEveryPeer);
  }
}

// After a shortage, the next Run() finds the replica again.
void StaleReplicas::Remove(RegionId region, PeerId peer) {
  const absl::Status status = replicas_.Remove(region, peer);
  if (!status.ok() && !IsShortage(status)) parts_.fail(status);
}

// No group can remove its only peer without the vote of that peer. So PD knows another group: the
// region was recovered on another store, or given up. Only this store may have some of its writes.
void StaleReplicas::RaiseRecoveredTwice(RegionId region) {
  Shared& shared = parts_.shared;
  // Clients with an old route must not be served.
  if (Peer* const peer = parts_.peers.Find(region)) peer->Quarantine();
  const AlarmTopic topic{.kind = AlarmTopic::Kind::kRecoveredTwice, .region = region};
  shared.alarms.Raise(topic, shared.now_nanos, [&] {
    return fmt::format(
        "region {} on store {} serves nothing: it was given up, or recovered on another store. "
        "The data here may have other writes, and is kept. Stop this store, save what you need "
        "with `nokv checkpoint`, and replace the store by one with a new ID and an empty directory",
        region, shared.ident.store_id);
  });
}

}  // namespace nokv::store
