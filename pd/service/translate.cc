#include "pd/service/translate.h"

#include "region/region_proto.h"

#include <string>
#include <utility>
#include <variant>

namespace nokv::pd {
namespace {

// Approximate size of the numbers of a peer and its store in a route.
constexpr size_t kFixedBytesOfPeer = 64;

meta::v1::StoreState ProtoOf(StoreState state) {
  switch (state) {
    case StoreState::kUp:
      return meta::v1::STORE_STATE_UP;
    case StoreState::kDisconnected:
      return meta::v1::STORE_STATE_DISCONNECTED;
    case StoreState::kDown:
      return meta::v1::STORE_STATE_DOWN;
    case StoreState::kDraining:
      return meta::v1::STORE_STATE_DRAINING;
    case StoreState::kTombstone:
      return meta::v1::STORE_STATE_TOMBSTONE;
  }
  return meta::v1::STORE_STATE_UNSPECIFIED;
}

template <typename Id>
std::vector<Id> IdsFrom(const google::protobuf::RepeatedField<uint64_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

void Fill(const StoreRefused& refused, v1::StoreRefusal* proto) {
  proto->set_message(refused.message);
  if (const auto* other = std::get_if<StoreRefused::OtherIdentity>(&refused.reason)) {
    proto->mutable_other_identity()->set_known_identity(other->known_identity);
  } else if (const auto* old = std::get_if<StoreRefused::OldDirectory>(&refused.reason)) {
    proto->mutable_old_directory()->set_known_incarnation(old->known_incarnation);
  } else if (const auto* copied = std::get_if<StoreRefused::DirectoryCopied>(&refused.reason)) {
    proto->mutable_directory_copied()->set_known_incarnation(copied->known_incarnation);
  } else if (std::holds_alternative<StoreRefused::AlreadyRuns>(refused.reason)) {
    proto->mutable_already_runs();
  } else if (const auto* taken = std::get_if<StoreRefused::AddressTaken>(&refused.reason)) {
    proto->mutable_address_taken()->set_store_id(taken->by);
  } else if (std::holds_alternative<StoreRefused::Tombstone>(refused.reason)) {
    proto->mutable_tombstone();
  }
  // For ProgramTooOld there is only the message. Such old programs have no field for this reason,
  // and stop at any refusal with a reason that they don't know.
}

void Fill(const StoreLocation& location, v1::StoreLocation* proto) {
  proto->set_zone(location.zone);
  proto->set_rack(location.rack);
  proto->set_host(location.host);
}

void Fill(const ChangePeers& change, v1::ChangePeers* proto) {
  for (const Peer& peer : change.add) *proto->add_add() = ToProto(peer);
  for (const PeerId peer : change.remove) proto->add_remove_peer_ids(peer);
}

uint64_t AgeMs(const Operator& op, uint64_t now_ms) {
  return now_ms > op.created_ms ? now_ms - op.created_ms : 0;
}

}  // namespace

StoreReport StoreReportFrom(const v1::StoreHeartbeatRequest& proto) {
  return {.id = StoreId{proto.store_id()},
          .identity = proto.identity(),
          .address = proto.address(),
          .stats = {.capacity_bytes = proto.stats().capacity_bytes(),
                    .available_bytes = proto.stats().available_bytes(),
                    .is_busy = proto.stats().is_busy(),
                    .is_disk_full = proto.stats().is_disk_full(),
                    .disk_reserve_bytes = proto.stats().disk_reserve_bytes(),
                    .sync_ms = proto.stats().sync_ms(),
                    .is_disk_slow = proto.stats().is_disk_slow(),
                    .clock_ms = proto.stats().clock_ms(),
                    .oldest_commit_ts = proto.stats().oldest_commit_ts()},
          .cluster_version_max = proto.cluster_version_max(),
          .leaderless = IdsFrom<RegionId>(proto.leaderless_region_ids()),
          .location = {.zone = proto.location().zone(),
                       .rack = proto.location().rack(),
                       .host = proto.location().host()},
          .incarnation = proto.incarnation(),
          .process = proto.process(),
          .accepted_for_ms = proto.accepted_for_ms(),
          .is_leaving = proto.is_leaving()};
}

RegionReport RegionReportFrom(const v1::RegionReport& proto) {
  return {.region = FromProto(proto.region()),
          .leader = PeerId{proto.leader_peer_id()},
          .term = proto.term(),
          .stats = {.size_bytes = proto.stats().size_bytes(),
                    .key_count = proto.stats().key_count(),
                    .written_bytes = proto.stats().written_bytes(),
                    .read_bytes = proto.stats().read_bytes()},
          .has_stats = proto.has_stats(),
          .pending_peers = IdsFrom<PeerId>(proto.pending_peer_ids()),
          .down_peers = IdsFrom<PeerId>(proto.down_peer_ids()),
          .gc_limit_ts = proto.gc_limit_ts(),
          .left_behind_peers = IdsFrom<PeerId>(proto.left_behind_peer_ids()),
          .quarantined_peers = IdsFrom<PeerId>(proto.quarantined_peer_ids())};
}

absl::StatusOr<StoreIntent> IntentFrom(v1::StoreIntent proto) {
  switch (proto) {
    case v1::STORE_INTENT_SERVING:
      return StoreIntent::kServing;
    case v1::STORE_INTENT_DRAINING:
      return StoreIntent::kDraining;
    case v1::STORE_INTENT_TOMBSTONE:
      return StoreIntent::kTombstone;
    default:
      return InvalidArgumentError("{} is not a store intent", static_cast<int>(proto));
  }
}

absl::StatusOr<RegionCommand> CommandFrom(const v1::ChangeRegionRequest& proto) {
  using Kind = RegionCommand::Kind;
  const RegionId region{proto.region_id()};
  switch (proto.change_case()) {
    case v1::ChangeRegionRequest::kAddPeerToStoreId:
      return RegionCommand{Kind::kAddPeer, region, StoreId{proto.add_peer_to_store_id()}};
    case v1::ChangeRegionRequest::kRemovePeerFromStoreId:
      return RegionCommand{Kind::kRemovePeer, region, StoreId{proto.remove_peer_from_store_id()},
                           proto.is_for_good()};
    case v1::ChangeRegionRequest::kTransferLeaderToStoreId:
      return RegionCommand{Kind::kTransferLeader, region,
                           StoreId{proto.transfer_leader_to_store_id()}};
    case v1::ChangeRegionRequest::CHANGE_NOT_SET:
      break;
  }
  return InvalidArgumentError("the request says no change of region {}", region);
}

void Fill(const Route& route, v1::Route* proto) {
  *proto->mutable_region() = ToProto(route.region);
  proto->set_leader_peer_id(route.leader);
  for (const PeerAddress& peer : route.peers) {
    meta::v1::Store* const store = proto->add_stores();
    store->set_id(peer.peer.store);
    store->set_address(peer.address);
    store->set_state(peer.address.empty() ? meta::v1::STORE_STATE_UNSPECIFIED
                                          : ProtoOf(peer.state));
  }
  for (const PeerId peer : route.pending_peers) proto->add_pending_peer_ids(peer);
  for (const PeerId peer : route.down_peers) proto->add_down_peer_ids(peer);
  for (const PeerId peer : route.left_behind_peers) proto->add_left_behind_peer_ids(peer);
  for (const PeerId peer : route.quarantined_peers) proto->add_quarantined_peer_ids(peer);
  proto->set_size_bytes(route.size_bytes);
  proto->set_replicas_wanted(static_cast<uint32_t>(route.replicas_wanted));
}

void Fill(const Operator& op, v1::Order* proto) {
  proto->set_id(op.id);
  proto->set_region_id(op.region);
  *proto->mutable_epoch() = ToProto(op.epoch);
  if (const auto* const change = std::get_if<ChangePeers>(&op.step)) {
    Fill(*change, proto->mutable_change_peers());
    return;
  }
  const TransferLeader& transfer = std::get<TransferLeader>(op.step);
  *proto->mutable_transfer_leader()->mutable_to() =
      ToProto(Peer{.id = transfer.to, .store = transfer.to_store});
}

void Fill(const StoreHeartbeatReply& reply, v1::StoreHeartbeatResponse* proto) {
  proto->set_cluster_id(reply.cluster_id);
  if (reply.refusal.has_value()) {
    Fill(*reply.refusal, proto->mutable_refusal());
    return;
  }
  proto->set_state(ProtoOf(reply.state));
  proto->set_cluster_version(reply.cluster_version);
  proto->set_gc_limit_ts(reply.gc_limits.limit_ts);
  proto->set_gc_delete_ts(reply.gc_limits.delete_ts);
  proto->set_is_disk_slow(reply.is_disk_slow);
  proto->set_wants_oldest_commit(reply.wants_oldest_commit);
  for (const Operator& order : reply.orders) Fill(order, proto->add_orders());
}

void Fill(RegionId id, const RegionOutcome& outcome, v1::RegionOutcome* proto) {
  proto->set_region_id(id);
  if (const auto* stale = std::get_if<Stale>(&outcome)) {
    v1::RegionStale* const answer = proto->mutable_stale();
    for (const Region& region : stale->current) *answer->add_current_regions() = ToProto(region);
  } else if (const auto* refused = std::get_if<Refused>(&outcome)) {
    proto->mutable_refused()->set_message(std::string(StdView(refused->reason.message())));
  } else {
    proto->mutable_applied();
  }
}

void Fill(const Diagnosis& diagnosis, v1::DiagnoseResponse* proto) {
  proto->set_is_paused(diagnosis.is_paused);
  proto->set_explanation(diagnosis.balance.Explain());
  proto->set_repair_explanation(diagnosis.repair);
  proto->set_cluster_version(diagnosis.version.version);
  proto->set_cluster_version_explanation(diagnosis.version.Explain());
  proto->set_gc_limit_ts(diagnosis.gc.limits.limit_ts);
  proto->set_gc_delete_ts(diagnosis.gc.limits.delete_ts);
  proto->set_gc_explanation(diagnosis.gc.Explain());
  for (const GcHold& hold : diagnosis.gc_holds) {
    v1::GcHold* const shown = proto->add_gc_holds();
    shown->set_name(hold.name);
    shown->set_start_ts(hold.start_ts);
    shown->set_ttl_ms(hold.ttl_ms);
  }
  for (const StoreVerdict& verdict : diagnosis.balance.stores) {
    v1::StoreDiagnosis* const store = proto->add_stores();
    store->mutable_store()->set_id(verdict.store);
    store->mutable_store()->set_state(ProtoOf(verdict.state));
    const auto address = diagnosis.addresses.find(verdict.store);
    if (address != diagnosis.addresses.end()) store->mutable_store()->set_address(address->second);
    const auto location = diagnosis.locations.find(verdict.store);
    if (location != diagnosis.locations.end()) Fill(location->second, store->mutable_location());
    store->set_leaders(verdict.leaders);
    store->set_score(verdict.score);
    store->set_role(std::string(ToString(verdict.role)));
    const auto version = diagnosis.versions_max.find(verdict.store);
    if (version != diagnosis.versions_max.end()) store->set_cluster_version_max(version->second);
  }
  for (const Operator& op : diagnosis.running) {
    v1::OperatorStatus* const status = proto->add_operators();
    Fill(op, status->mutable_order());
    status->set_age_ms(AgeMs(op, diagnosis.now_ms));
  }
  for (auto ended = diagnosis.ended.rbegin(); ended != diagnosis.ended.rend(); ++ended) {
    v1::OperatorStatus* const status = proto->add_operators();
    Fill(ended->op, status->mutable_order());
    status->set_age_ms(AgeMs(ended->op, diagnosis.now_ms));
    status->set_end(std::string(ToString(ended->end)));
  }
}

void Fill(const Health& health, v1::StatusResponse* proto) {
  proto->set_regions(health.regions);
  proto->set_regions_without_leader(health.regions_without_leader);
  proto->set_regions_not_heard(health.regions_not_heard);
  for (const StoreHealth& store : health.stores) {
    v1::StoreStatus* const status = proto->add_stores();
    status->mutable_store()->set_id(store.record.id);
    status->mutable_store()->set_address(store.record.address);
    status->mutable_store()->set_state(ProtoOf(store.state));
    status->set_is_silent(store.is_silent);
    status->set_silent_ms(store.silent_ms);
    status->set_leaders(store.leaders);
    status->set_peers(store.peers);
    Fill(store.location, status->mutable_location());
    if (!store.has_reported) continue;
    v1::StoreStats* const stats = status->mutable_stats();
    stats->set_capacity_bytes(store.stats.capacity_bytes);
    stats->set_available_bytes(store.stats.available_bytes);
    stats->set_is_busy(store.stats.is_busy);
    stats->set_is_disk_full(store.stats.is_disk_full);
    stats->set_disk_reserve_bytes(store.stats.disk_reserve_bytes);
    stats->set_sync_ms(store.stats.sync_ms);
    stats->set_is_disk_slow(store.stats.is_disk_slow);
  }
  for (const RegionWithoutLeader& region : health.without_leader) {
    v1::RegionWithoutLeader* const shown = proto->add_without_leader();
    shown->set_region_id(region.id);
    shown->set_since_ms(health.at_ms - region.since_ms);
    shown->set_last_store_id(region.last_store);
  }
  for (const ReplicaBehind& replica : health.behind) {
    v1::ReplicaBehind* const shown = proto->add_replicas_behind();
    shown->set_region_id(replica.region);
    shown->set_store_id(replica.store);
    shown->set_is_left_behind(replica.is_left_behind);
  }
}

size_t SizeOf(const Route& route) {
  size_t bytes = kFixedBytesOfPeer + route.region.start_key.size() + route.region.end_key.size();
  for (const PeerAddress& peer : route.peers) bytes += kFixedBytesOfPeer + peer.address.size();
  return bytes;
}

}  // namespace nokv::pd
