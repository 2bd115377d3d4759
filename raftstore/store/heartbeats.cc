#include "raftstore/store/heartbeats.h"

#include "engine/base/cluster_version.h"
#include "lib/region/region_proto.h"
#include "raftstore/store/split/load_boundary.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::store {
namespace {

// Maximum number of region reports in one call, as in pd.proto.
constexpr size_t kReportsMax = 4'096;
// Maximum number of leaderless regions in one store heartbeat, as in pd.proto.
constexpr int kLeaderlessMax = 4'096;
// Maximum number of copies to this store at a time, as in pd.proto.
constexpr size_t kIncomingCopiesMax = 16;

// A peer that lacks more entries than this is reported as unable to lead.
constexpr raft::Index kPendingEntries = 1'024;

// After a restart, PD refuses the store until it is sure that the previous process has ended. Raise
// an alarm only if this takes longer than this time.
constexpr uint64_t kRestartNanosMax = 5'000'000'000;

uint64_t IntervalNanos(absl::Duration duration) {
  return static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
}

pd::v1::StoreLocation ToProto(const StoreLocation& location) {
  pd::v1::StoreLocation proto;
  proto.set_zone(location.zone);
  proto.set_rack(location.rack);
  proto.set_host(location.host);
  return proto;
}

// The size must be known.
pd::v1::RegionStats TakeStats(Peer& peer) {
  pd::v1::RegionStats stats;
  stats.set_size_bytes(*peer.size.bytes());
  stats.set_has_one_key(peer.size.has_one_key());
  stats.set_reads_per_second(peer.load.reads_per_second());
  stats.set_writes_per_second(peer.load.writes_per_second());
  stats.set_has_one_hot_key(
      BoundaryByLoad(peer.region(), peer.load.sampled_keys()).has_one_hot_key);
  peer.size.NoteReported();
  peer.load.NoteReported();
  return stats;
}

pd::v1::RegionReport ReportOf(Peer& peer) {
  pd::v1::RegionReport report;
  if (peer.size.bytes().has_value()) *report.mutable_stats() = TakeStats(peer);
  *report.mutable_region() = ToProto(peer.region());
  for (const Region& child : peer.UnreportedChildren()) {
    *report.add_children() = nokv::ToProto(child);
  }
  report.set_leader_peer_id(peer.raft().id());
  report.set_term(peer.raft().term());
  report.set_is_merging(peer.region().merge.has_value());
  report.set_is_asleep(peer.IsSoundAsleep());
  report.set_gc_limit_ts(peer.GcDoneUpTo());
  for (const raft::Progress& progress : peer.raft().progress()) {
    if (progress.id != peer.raft().id() && !peer.HasHeard(progress.id)) {
      report.add_down_peer_ids(progress.id);
    }
    const nokv::Peer* const member = peer.region().FindPeer(progress.id);
    const bool is_new =
        member != nullptr && member->role == PeerRole::kLearner && !peer.HasCaughtUp(progress.id);
    if (is_new || (progress.id != peer.raft().id() &&
                   progress.match + kPendingEntries < peer.raft().last_index())) {
      report.add_pending_peer_ids(progress.id);
    }
    const bool is_quarantined = peer.IsInQuarantine(progress.id);
    if (is_quarantined) report.add_quarantined_peer_ids(progress.id);
    if (is_quarantined || peer.raft().NeedsSnapshot(progress)) {
      report.add_left_behind_peer_ids(progress.id);
    }
  }
  return report;
}

// Returns true if PD may accept the store later. If its address belongs to another store, the
// address becomes free when that store moves or is silent for long enough. A wrong cluster ID may
// be temporary if PD has already accepted this directory at this address, because a wrong host name
// can lead to another cluster's PD for a while. If PD has not accepted it yet, the store probably
// has the wrong directory.
bool MayPass(const pd::v1::StoreRefusal& refusal, bool is_pd_address_right) {
  return refusal.has_address_taken() || (refusal.has_cluster_id_mismatch() && is_pd_address_right);
}

}  // namespace

void Heartbeats::Run() {
  // A new leader of PD knows neither this store's state nor the leaders of its regions.
  if (const uint64_t term = pd_.LeaderTerm(); std::exchange(pd_term_, term) != term) {
    store_due_nanos_ = 0;
  }
  if (shared_.now_nanos >= store_due_nanos_ && !is_store_call_under_way_) ReportStore();
  if (shared_.now_nanos >= regions_due_nanos_) {
    regions_due_nanos_ =
        shared_.now_nanos + IntervalNanos(shared_.options.region_heartbeat_interval);
    const std::set<RegionId>& leading = peers_.IdsIn(
        std::exchange(must_report_sleepers_, false) ? WorkList::kLeading : WorkList::kLeadingAwake);
    soon_.insert(leading.begin(), leading.end());
  }
  if (!(soon_.empty() && urgent_.empty()) && !is_regions_call_under_way_) ReportRegions();
}

void Heartbeats::SendUrgent() {
  if (!urgent_.empty() && !is_regions_call_under_way_ && !has_regions_call_failed_) ReportRegions();
}

void Heartbeats::AddHotKeys(pd::v1::StoreStats& stats) {
  const hot::Hottest hottest = shared_.traffic->List();
  std::set<std::string_view> added;
  for (const std::vector<hot::KeyRates>* const keys : {&hottest.most_read, &hottest.most_written}) {
    for (const hot::KeyRates& rates : *keys) {
      if (!added.insert(rates.key).second) continue;
      pd::v1::HotKey& key = *stats.add_hot_keys();
      key.set_key(rates.key);
      key.set_reads_per_second(rates.reads_per_second);
      key.set_writes_per_second(rates.writes_per_second);
      key.set_region_id(orders_.region_of(rates.key));
    }
  }
}

pd::v1::StoreStats Heartbeats::MakeStats() {
  pd::v1::StoreStats stats;
  stats.set_capacity_bytes(shared_.disk.capacity_bytes);
  stats.set_available_bytes(shared_.disk.available_bytes);
  stats.set_disk_bytes(shared_.disk.disk_bytes);
  stats.set_txn_service_version(shared_.cluster_version >= kWatchVersion ? 2 : 1);
  stats.set_is_busy(shared_.has_disk_stalled() || shared_.health.RefusesWork() ||
                    shared_.is_leaving);
  stats.set_is_disk_full(shared_.is_disk_full());
  stats.set_disk_reserve_bytes(shared_.options.disk_reserve_bytes);
  stats.set_sync_ms(shared_.disk_pace.sync_ms());
  stats.set_is_disk_slow(shared_.disk_pace.is_slow());
  stats.set_copied_bytes(shared_.statistics.copied_in_bytes);
  stats.set_clock_ms(shared_.clock.WallMillis());
  if (orders_.security != nullptr) *stats.mutable_security() = orders_.security();
  AddHotKeys(stats);
  orders_.add_stats(stats);
  if (commits_.has_value()) {
    const mvcc::Timestamp now(shared_.last_timestamp);
    stats.set_oldest_commit_ts(commits_->Continue(shared_.snapshot, now).bits());
  }
  return stats;
}

void Heartbeats::ReportStore() {
  store_due_nanos_ = shared_.now_nanos + IntervalNanos(shared_.options.store_heartbeat_interval);
  is_store_call_under_way_ = true;
  pd::v1::StoreHeartbeatRequest request;
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_store_id(shared_.ident.store_id);
  request.set_identity(shared_.ident.identity);
  request.set_incarnation(shared_.lineage);
  request.set_process(shared_.process);
  if (accepted_nanos_.has_value()) {
    request.set_accepted_for_ms((shared_.now_nanos - *accepted_nanos_) / 1'000'000 + 1);
  }
  request.set_is_leaving(shared_.is_leaving);
  request.set_has_regions(orders_.has_regions());
  request.set_highest_region_id(orders_.highest_region());
  request.set_address(shared_.options.address);
  *request.mutable_location() = ToProto(shared_.options.location);
  request.set_cluster_version_max(kClusterVersionMax);
  request.set_supports_restores(true);
  request.set_restore_id(shared_.fence.confirmed().id);
  request.set_restore_ts(shared_.fence.confirmed().ts);
  *request.mutable_stats() = MakeStats();
  for (const StoreId store : std::exchange(heard_, {})) request.add_heard_store_ids(store);
  for (const RegionId region : peers_.IdsIn(WorkList::kLeaderless)) {
    if (request.leaderless_region_ids_size() == kLeaderlessMax) break;
    request.add_leaderless_region_ids(region);
  }
  orders_.health.Complete(request);
  const Told told{
      .is_leaving = shared_.is_leaving, .lineage = shared_.lineage, .nanos = shared_.now_nanos};
  pd_.StoreHeartbeat(std::move(request), [this, told, mailbox = mailbox_](
                                             absl::StatusOr<pd::v1::StoreHeartbeatResponse> reply) {
    mailbox->Post([this, told, reply = std::move(reply)] { TakeStoreReply(told, reply); });
  });
}

void Heartbeats::TakeStoreReply(const Told& told,
                                const absl::StatusOr<pd::v1::StoreHeartbeatResponse>& reply) {
  is_store_call_under_way_ = false;
  // The PD that answered belongs to another cluster.
  if (absl::IsFailedPrecondition(reply.status())) {
    return is_pd_address_right_ ? RaiseNotAdmitted(StdView(reply.status().message()))
                                : orders_.on_refusal(reply.status());
  }
  if (!reply.ok()) {  // The next heartbeat reports everything again.
    has_missed_driver_ = true;
    return;
  }
  answered_nanos_ = shared_.now_nanos;
  if (reply->has_refusal()) return TakeRefusal(reply->refusal());
  if (!accepted_nanos_.has_value()) accepted_nanos_ = shared_.now_nanos;
  is_pd_address_right_ = true;
  held_since_nanos_.reset();
  if (told.is_leaving) told_end_lineage_ = told.lineage;
  // PD may have restarted. Then it doesn't know the leaders, so report all regions at once.
  const bool is_new_process =
      std::exchange(pd_process_, reply->pd_process()) != reply->pd_process();
  if (std::exchange(has_missed_driver_, false) || is_new_process) regions_due_nanos_ = 0;
  must_report_sleepers_ |= is_new_process;
  shared_.alarms.Clear({.kind = AlarmTopic::Kind::kNotAdmitted});
  orders_.on_restore({.id = reply->restore_id(), .ts = reply->restore_ts()}, told.nanos);
  orders_.on_redundancy(reply->missing_redundancy());
  orders_.on_admission(reply->cluster_version());
  TakeSettings(*reply);
  orders_.health.Take(*reply);
  if (!reply->wants_oldest_commit()) {
    commits_.reset();
  } else if (!commits_.has_value()) {
    commits_.emplace();
  }
  if (reply->gc_limit_ts() != 0) {
    orders_.on_gc_limits(reply->gc_limit_ts(), reply->gc_delete_ts());
  }
  for (const pd::v1::Order& order : reply->orders()) orders_.on_order(order);
}

void Heartbeats::TakeSettings(const pd::v1::StoreHeartbeatResponse& reply) {
  shared_.split_bytes = reply.region_bytes();
  shared_.copies_max = std::clamp<size_t>(reply.copies_max(), 1, kIncomingCopiesMax);
  shared_.copy_bytes_per_second = reply.copy_bytes_per_second() != 0
                                      ? reply.copy_bytes_per_second()
                                      : shared_.options.copy_bytes_per_second;
  for (const auto& region : reply.empty_regions()) orders_.on_empty_region(FromProto(region));
  if (reply.first_regions().empty()) return;
  std::vector<Region> regions;
  for (const meta::v1::Region& region : reply.first_regions()) regions.push_back(FromProto(region));
  orders_.on_first_regions(regions);
}

void Heartbeats::TakeRefusal(const pd::v1::StoreRefusal& refusal) {
  if (refusal.has_old_directory()) return orders_.on_old_directory(refusal.message());
  if (refusal.has_directory_copied()) {
    RaiseNotAdmitted(refusal.message());
    return orders_.on_directory_copied(refusal.directory_copied().known_incarnation());
  }
  if (refusal.has_already_runs()) {
    if (!held_since_nanos_.has_value()) held_since_nanos_ = shared_.now_nanos;
    if (shared_.now_nanos - *held_since_nanos_ < kRestartNanosMax) return;
    return RaiseNotAdmitted(refusal.message());
  }
  if (MayPass(refusal, is_pd_address_right_)) return RaiseNotAdmitted(refusal.message());
  const char* const advice =
      refusal.has_cluster_id_mismatch()
          ? "\ncheck --pd-addr and --workdir; for a copy of a cluster, see `nokv clone --help`"
          : "";
  orders_.on_refusal(FailedPreconditionError("PD does not admit store {}: {}{}",
                                             shared_.ident.store_id, refusal.message(), advice));
}

// Raises an alarm. The store keeps running, and asks PD again with the next heartbeat.
void Heartbeats::RaiseNotAdmitted(std::string_view why) {
  shared_.alarms.Raise({.kind = AlarmTopic::Kind::kNotAdmitted}, shared_.now_nanos, [&] {
    return fmt::format("PD refuses store {}, which will ask again: {}", shared_.ident.store_id,
                       why);
  });
}

void Heartbeats::ReportRegions() {
  pd::v1::RegionHeartbeatRequest request;
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_store_id(shared_.ident.store_id);
  std::vector<ToldRegion> told;
  while (!(soon_.empty() && urgent_.empty()) && told.size() < kReportsMax) {
    const RegionId region = urgent_.empty() ? *soon_.begin() : *urgent_.begin();
    urgent_.erase(region);
    soon_.erase(region);
    Peer* const peer = peers_.Find(region);
    if (peer == nullptr || !peer->raft().is_leader()) continue;
    pd::v1::RegionReport& report = *request.add_reports();
    report = ReportOf(*peer);
    report.set_sequence(++last_sequence_);
    if (report.is_asleep()) peer->ForbidLocks();
    told.push_back({.id = region,
                    .version = peer->region().epoch.version,
                    .term = report.term(),
                    .is_asleep = report.is_asleep()});
  }
  if (told.empty()) return;
  is_regions_call_under_way_ = true;
  pd_.RegionHeartbeat(
      std::move(request), [this, mailbox = mailbox_, told = std::move(told)](
                              absl::StatusOr<pd::v1::RegionHeartbeatResponse> reply) {
        mailbox->Post([this, told, reply = std::move(reply)] { TakeRegionsReply(told, reply); });
      });
}

// Only one call is in progress, so the peer has sent no later report than this one.
void Heartbeats::TakeOutcome(const ToldRegion& told, const pd::v1::RegionOutcome& outcome) {
  Peer* const peer = peers_.Find(told.id);
  if (peer == nullptr) return;
  if (!outcome.has_applied()) {
    if (peer->is_asleep()) peers_.Touch(*peer);  // It may be deposed, and must report again.
    return;
  }
  peer->NoteReported(told.version);
  if (told.is_asleep) return;
  peer->PermitLocks(told.term, outcome.applied().gc_limit_ts());
  if (peer->has_waiting()) peers_.Touch(*peer);
}

// PD may refuse some reports, or call them stale. They are repeated only at the normal interval,
// because nothing has changed.
void Heartbeats::TakeRegionsReply(const std::vector<ToldRegion>& told,
                                  const absl::StatusOr<pd::v1::RegionHeartbeatResponse>& reply) {
  is_regions_call_under_way_ = false;
  has_regions_call_failed_ = !reply.ok();
  if (!reply.ok()) {
    for (const ToldRegion& region : told) soon_.insert(region.id);
    return;
  }
  for (size_t i = 0; i < told.size() && i < static_cast<size_t>(reply->outcomes_size()); ++i) {
    const pd::v1::RegionOutcome& outcome = reply->outcomes(static_cast<int>(i));
    for (const meta::v1::Region& newer : outcome.stale().current_regions()) {
      orders_.on_newer_region(FromProto(newer));
    }
    TakeOutcome(told[i], outcome);
    const AlarmTopic topic{.kind = AlarmTopic::Kind::kRefused, .region = told[i].id};
    if (!outcome.has_refused()) {
      shared_.alarms.Clear(topic);
      continue;
    }
    shared_.alarms.Raise(topic, shared_.now_nanos, [&] {
      return fmt::format(
          "PD refuses region {}, which is led by store {}: {}. This store and PD began with "
          "different topology files, and PD sends no clients here",
          told[i].id, shared_.ident.store_id, outcome.refused().message());
    });
  }
}

}  // namespace nokv::store
