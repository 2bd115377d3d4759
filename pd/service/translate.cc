#include "pd/service/translate.h"

#include "lib/region/region_proto.h"
#include "pd/health_report.h"
#include "pd/scrub_report.h"
#include "pd/service/translate_monitoring.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <variant>

namespace nokv::pd {
namespace {

// Approximate size of the numbers of a peer and its store in a route.
constexpr size_t kFixedBytesOfPeer = 64;

// With these limits, the sums of all regions don't overflow.
constexpr double kRateMax = 1e9;
constexpr uint64_t kReportedBytesMax = uint64_t{1} << 48;

// Also returns 0 for a value that is not a number.
double RateFrom(double rate) { return rate > 0 ? std::min(rate, kRateMax) : 0; }

RegionStats StatsFrom(const v1::RegionStats& proto) {
  const auto whole = [](double rate) { return static_cast<uint64_t>(std::round(RateFrom(rate))); };
  return {.size_bytes = std::min<uint64_t>(proto.size_bytes(), kReportedBytesMax),
          .key_count = proto.key_count(),
          .written_bytes = proto.written_bytes(),
          .read_bytes = proto.read_bytes(),
          .reads_per_second = whole(proto.reads_per_second()),
          .writes_per_second = whole(proto.writes_per_second()),
          .has_one_key = proto.has_one_key(),
          .has_one_hot_key = proto.has_one_hot_key()};
}

std::vector<HotKey> HotKeysFrom(const v1::StoreHeartbeatRequest& proto) {
  std::vector<HotKey> keys;
  for (const v1::HotKey& key : proto.stats().hot_keys()) {
    if (keys.size() == kHotKeysMax) break;
    keys.push_back({.key = key.key().substr(0, kHotKeyBytesMax),
                    .reads_per_second = RateFrom(key.reads_per_second()),
                    .writes_per_second = RateFrom(key.writes_per_second()),
                    .region = RegionId{key.region_id()},
                    .store = StoreId{proto.store_id()}});
  }
  return keys;
}

// A mode that this program doesn't know must not count as a safe one.
std::optional<StoreSecurity> SecurityFrom(const v1::StoreStats& stats) {
  if (!stats.has_security()) return std::nullopt;
  const meta::v1::ProcessSecurity& proto = stats.security();
  const bool is_known = meta::v1::TlsMode_IsValid(proto.tls_mode());
  return StoreSecurity{.tls = is_known ? static_cast<StoreSecurity::Tls>(proto.tls_mode())
                                       : StoreSecurity::Tls::kOff,
                       .listens_beyond_loopback = proto.listens_beyond_loopback(),
                       .certificate_expiry_ms = proto.certificate_expiry_ms(),
                       .users_version = proto.users_version(),
                       .certificate_start_ms = proto.certificate_start_ms()};
}

std::optional<ScrubStatus> ScrubFrom(const v1::StoreStats& stats) {
  return stats.has_scrub() ? std::optional(ScrubStatusOf(stats.scrub())) : std::nullopt;
}

void Fill(const StoreSecurity& security, meta::v1::ProcessSecurity* proto) {
  proto->set_tls_mode(static_cast<meta::v1::TlsMode>(security.tls));
  proto->set_listens_beyond_loopback(security.listens_beyond_loopback);
  proto->set_certificate_expiry_ms(security.certificate_expiry_ms);
  proto->set_users_version(security.users_version);
  proto->set_certificate_start_ms(security.certificate_start_ms);
}

std::vector<Region> ChildrenFrom(const v1::RegionReport& proto) {
  std::vector<Region> children;
  for (const meta::v1::Region& child : proto.children()) children.push_back(FromProto(child));
  return children;
}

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

void Fill(const SplitRegion& split, v1::SplitRegion* proto) {
  proto->set_new_region_id(split.new_region);
  if (split.goal == SplitGoal::kKey) {
    proto->set_key(split.key);
  } else {
    proto->set_goal(split.goal == SplitGoal::kSize ? v1::SPLIT_GOAL_SIZE : v1::SPLIT_GOAL_LOAD);
  }
}

uint64_t AgeMs(const Operator& op, uint64_t now_ms) {
  return now_ms > op.created_ms ? now_ms - op.created_ms : 0;
}

}  // namespace

StoreReport StoreReportFrom(const v1::StoreHeartbeatRequest& proto) {
  StoreReport report{.id = StoreId{proto.store_id()},
                     .identity = proto.identity(),
                     .address = proto.address(),
                     .stats = {.capacity_bytes = proto.stats().capacity_bytes(),
                               .available_bytes = proto.stats().available_bytes(),
                               .disk_bytes = proto.stats().disk_bytes(),
                               .txn_service_version = proto.stats().txn_service_version(),
                               .is_busy = proto.stats().is_busy(),
                               .is_disk_full = proto.stats().is_disk_full(),
                               .disk_reserve_bytes = proto.stats().disk_reserve_bytes(),
                               .sync_ms = proto.stats().sync_ms(),
                               .is_disk_slow = proto.stats().is_disk_slow(),
                               .clock_ms = proto.stats().clock_ms(),
                               .oldest_commit_ts = proto.stats().oldest_commit_ts(),
                               .copied_bytes = proto.stats().copied_bytes(),
                               .security = SecurityFrom(proto.stats()),
                               .scrub = ScrubFrom(proto.stats())},
                     .cluster_version_max = proto.cluster_version_max(),
                     .leaderless = IdsFrom<RegionId>(proto.leaderless_region_ids()),
                     .location = {.zone = proto.location().zone(),
                                  .rack = proto.location().rack(),
                                  .host = proto.location().host()},
                     .incarnation = proto.incarnation(),
                     .process = proto.process(),
                     .accepted_for_ms = proto.accepted_for_ms(),
                     .is_leaving = proto.is_leaving(),
                     .has_regions = proto.has_regions(),
                     .hot_keys = HotKeysFrom(proto)};
  TakeActivity(proto.stats(), report.stats);
  report.heard = IdsFrom<StoreId>(proto.heard_store_ids());
  for (const v1::RelayedHealth& other : proto.relayed_health()) {
    report.relayed[other.store_id()] = HealthFaultsOf(other.health());
  }
  return report;
}

RegionReport RegionReportFrom(const v1::RegionReport& proto) {
  return {.region = FromProto(proto.region()),
          .leader = PeerId{proto.leader_peer_id()},
          .term = proto.term(),
          .stats = StatsFrom(proto.stats()),
          .has_stats = proto.has_stats(),
          .pending_peers = IdsFrom<PeerId>(proto.pending_peer_ids()),
          .down_peers = IdsFrom<PeerId>(proto.down_peer_ids()),
          .gc_limit_ts = proto.gc_limit_ts(),
          .left_behind_peers = IdsFrom<PeerId>(proto.left_behind_peer_ids()),
          .quarantined_peers = IdsFrom<PeerId>(proto.quarantined_peer_ids()),
          .children = ChildrenFrom(proto),
          .is_merging = proto.is_merging(),
          .is_asleep = proto.is_asleep(),
          .sequence = proto.sequence()};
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

SchedulingChange SchedulingChangeFrom(const v1::SetSchedulingRequest& proto) {
  SchedulingChange change;
  if (proto.has_is_paused()) change.is_paused = proto.is_paused();
  if (proto.has_copy_bytes_per_second()) {
    change.copy_bytes_per_second = proto.copy_bytes_per_second();
  }
  if (proto.has_copies_max()) change.copies_max = proto.copies_max();
  if (proto.has_replicas()) change.replicas = proto.replicas();
  return change;
}

RestoreChange RestoreChangeFrom(const v1::SetRestoreRequest& proto) {
  using Kind = RestoreChange::Kind;
  if (proto.has_end_id()) return {.kind = Kind::kEnd, .restore = {.id = proto.end_id()}};
  if (proto.has_update()) {
    return {.kind = Kind::kUpdate,
            .restore = {.id = proto.update().id(), .progress = proto.update().progress()},
            .begins_writing = proto.begins_writing()};
  }
  if (!proto.has_begin()) return {};
  return {.kind = proto.starts_over() ? Kind::kStartOver : Kind::kBegin,
          .restore = {.id = proto.begin().id(),
                      .source = proto.begin().source(),
                      .description = proto.begin().description(),
                      .progress = proto.begin().progress()}};
}

BackupNote BackupNoteFrom(const v1::BackupNote& proto) {
  return {.snapshot_ts = proto.snapshot_ts(),
          .size_bytes = proto.size_bytes(),
          .duration_ms = proto.duration_ms()};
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
  proto->set_is_start_kept(route.is_start_kept);
  proto->set_reads_per_second(static_cast<double>(route.reads_per_second));
  proto->set_writes_per_second(static_cast<double>(route.writes_per_second));
}

void Fill(const Operator& op, v1::Order* proto) {
  proto->set_id(op.id);
  proto->set_region_id(op.region);
  *proto->mutable_epoch() = ToProto(op.epoch);
  if (const auto* const change = std::get_if<ChangePeers>(&op.step)) {
    Fill(*change, proto->mutable_change_peers());
    return;
  }
  if (const auto* const split = std::get_if<SplitRegion>(&op.step)) {
    Fill(*split, proto->mutable_split());
    return;
  }
  if (const auto* const merge = std::get_if<MergeRegions>(&op.step)) {
    *proto->mutable_merge()->mutable_right() = ToProto(merge->right);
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
  proto->set_is_cut_off(reply.is_cut_off);
  for (const StoreId store : reply.watched) proto->add_watched_store_ids(store);
  proto->set_wants_oldest_commit(reply.wants_oldest_commit);
  for (const Operator& order : reply.orders) Fill(order, proto->add_orders());
  proto->set_region_bytes(reply.region_bytes);
  proto->set_copy_bytes_per_second(reply.scheduling.copy_bytes_per_second);
  proto->set_copies_max(reply.scheduling.copies_max);
  for (const Region& region : reply.first_regions) *proto->add_first_regions() = ToProto(region);
  for (const Region& region : reply.empty_regions) *proto->add_empty_regions() = ToProto(region);
  proto->set_pd_process(reply.process);
  proto->set_missing_redundancy(reply.missing_redundancy);
  proto->set_restore_id(reply.restore.id);
  proto->set_restore_ts(reply.restore.ts);
}

void Fill(RegionId id, const RegionOutcome& outcome, v1::RegionOutcome* proto) {
  proto->set_region_id(id);
  if (const auto* stale = std::get_if<Stale>(&outcome)) {
    v1::RegionStale* const answer = proto->mutable_stale();
    for (const Region& region : stale->current) *answer->add_current_regions() = ToProto(region);
  } else if (const auto* refused = std::get_if<Refused>(&outcome)) {
    proto->mutable_refused()->set_message(std::string(StdView(refused->reason.message())));
  } else {
    proto->mutable_applied()->set_gc_limit_ts(std::get<Applied>(outcome).gc_limit_ts);
  }
}

void Fill(const GcHold& hold, v1::GcHold* proto) {
  proto->set_name(hold.name);
  proto->set_start_ts(hold.start_ts);
  proto->set_ttl_ms(hold.ttl_ms);
}

void Fill(const Diagnosis& diagnosis, v1::DiagnoseResponse* proto) {
  proto->set_is_paused(diagnosis.is_paused);
  proto->set_explanation(diagnosis.balance.Explain());
  proto->set_repair_explanation(diagnosis.repair);
  proto->set_balance_explanation(diagnosis.growth);
  proto->set_cluster_version(diagnosis.version.version);
  proto->set_cluster_version_explanation(diagnosis.version.Explain());
  proto->set_gc_limit_ts(diagnosis.gc.limits.limit_ts);
  proto->set_gc_delete_ts(diagnosis.gc.limits.delete_ts);
  proto->set_gc_explanation(diagnosis.gc.Explain());
  for (const GcHold& hold : diagnosis.gc_holds) Fill(hold, proto->add_gc_holds());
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
    status->set_is_heard_by_stores(store.is_heard_by_stores);
    status->set_replaced_by_store_id(store.replaced_by);
    status->set_silent_ms(store.silent_ms);
    status->set_leaders(store.leaders);
    status->set_peers(store.peers);
    status->set_region_bytes(store.region_bytes);
    Fill(store.location, status->mutable_location());
    if (!store.has_reported) continue;
    v1::StoreStats* const stats = status->mutable_stats();
    stats->set_capacity_bytes(store.stats.capacity_bytes);
    stats->set_available_bytes(store.stats.available_bytes);
    stats->set_disk_bytes(store.stats.disk_bytes);
    stats->set_txn_service_version(store.stats.txn_service_version);
    stats->set_is_busy(store.stats.is_busy);
    stats->set_is_disk_full(store.stats.is_disk_full);
    stats->set_disk_reserve_bytes(store.stats.disk_reserve_bytes);
    stats->set_sync_ms(store.stats.sync_ms);
    stats->set_is_disk_slow(store.stats.is_disk_slow);
    stats->set_copied_bytes(store.stats.copied_bytes);
    stats->set_clock_ms(store.stats.clock_ms);  // It says when the store has read its counts.
    FillActivity(store.stats, stats);
    if (store.stats.security.has_value()) Fill(*store.stats.security, stats->mutable_security());
    if (store.stats.scrub.has_value()) *stats->mutable_scrub() = ScrubReportOf(*store.stats.scrub);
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

void Fill(const SchedulingStatus& scheduling, v1::Scheduling* proto) {
  proto->set_is_paused(scheduling.settings.is_paused);
  proto->set_copy_bytes_per_second(scheduling.settings.copy_bytes_per_second);
  proto->set_copies_max(scheduling.settings.copies_max);
  proto->set_replicas(scheduling.settings.replicas);
  proto->set_regions_with_too_few(scheduling.regions_with_too_few);
  proto->set_regions_with_too_many(scheduling.regions_with_too_many);
  proto->set_region_bytes(scheduling.region_bytes);
  if (scheduling.merge_after_ms.has_value()) {  // In the message, 0 means never.
    proto->set_merge_after_ms(std::max<uint64_t>(*scheduling.merge_after_ms, 1));
  }
}

void Fill(const PlacementStats& stats, v1::BalanceStatus* proto) {
  Fill(stats.scheduling, proto->mutable_scheduling());
  proto->set_running_moves(stats.growth.running_moves);
  proto->set_bytes_to_move(stats.growth.bytes_to_move);
  proto->set_moved_bytes(stats.growth.completed.bytes);
  proto->set_moves(stats.growth.completed.moves);
  proto->set_leader_transfers(stats.done.leader_transfers);
  proto->set_splits(stats.done.splits);
  proto->set_merges(stats.done.merges);
}

void Fill(const HotKey& key, v1::HotKey* proto) {
  proto->set_key(key.key);
  proto->set_reads_per_second(key.reads_per_second);
  proto->set_writes_per_second(key.writes_per_second);
  proto->set_region_id(key.region);
  proto->set_store_id(key.store);
}

void Fill(const Restore& restore, v1::Restore* proto) {
  proto->set_id(restore.id);
  proto->set_source(restore.source);
  proto->set_description(restore.description);
  proto->set_progress(restore.progress);
  proto->set_began_ms(restore.began_ms);
}

void Fill(const BackupNote& backup, v1::BackupNote* proto) {
  proto->set_snapshot_ts(backup.snapshot_ts);
  proto->set_size_bytes(backup.size_bytes);
  proto->set_duration_ms(backup.duration_ms);
}

size_t SizeOf(const Route& route) {
  size_t bytes = kFixedBytesOfPeer + route.region.start_key.size() + route.region.end_key.size();
  for (const PeerAddress& peer : route.peers) bytes += kFixedBytesOfPeer + peer.address.size();
  return bytes;
}

}  // namespace nokv::pd
