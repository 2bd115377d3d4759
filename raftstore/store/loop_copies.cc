// Adds replicas that are copied from other stores, and removes replicas that leave this store.
//
//   a leader's message to a missing peer ─┐
//   a peer that needs truncated entries ──┴─► copy the rows ─► record that the copy is complete
//     ─► sync ─► replace the log and the region's record ─► open the peer
//
// While the rows of an existing peer are replaced, the peer stays open but frozen. So it can still
// vote.
#include "raftstore/store/loop.h"
#include "raftstore/store/runtime/injected_fault.h"
#include "raftstore/store/runtime/shortage.h"
#include "raftstore/store/storage/region_removal.h"
#include "region/region_proto.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kInvitationsMax = 4'096;
constexpr uint64_t kInvitationNanos = 10'000'000'000;

}  // namespace

void Loop::ServeCopy(const raft::v1::CopyRequest& request, CopyReply done) {
  if (request.cluster_id() != shared_.ident.cluster_id) {
    return done(
        FailedPreconditionError("store {} belongs to another cluster", shared_.ident.store_id));
  }
  Peer* const peer = FindPeer(request.region_id());
  switch (request.step_case()) {
    case raft::v1::CopyRequest::kHashReplica:
    case raft::v1::CopyRequest::kQuarantineReplica:
    case raft::v1::CopyRequest::kReportQuarantine:
    case raft::v1::CopyRequest::kCompareReplicas:
      return done(ServeComparison(peer, request));
    default:
      break;
  }
  // A copy of a replica that differs from the others would spread the damage.
  const bool is_right = peer != nullptr && !peer->is_quarantined();
  copy_server_.Serve(is_right ? peer : nullptr, request, std::move(done));
}

// Remembers a leader's message to a peer that this store doesn't have. BeginCopy() then copies the
// region from the leader's store.
void Loop::NoteInvitation(StoreId from, const transport::Envelope& envelope) {
  const raft::Message& message = envelope.message;
  if (message.type != raft::MessageType::kHeartbeat && message.type != raft::MessageType::kAppend) {
    return;
  }
  const auto removed = removed_.find(envelope.region);
  if (removed != removed_.end() && message.to <= removed->second) return;
  if (invitations_.size() >= kInvitationsMax && !invitations_.contains(envelope.region)) return;
  invitations_[envelope.region] = {.from = from, .nanos = shared_.now_nanos};
}

// Call this about every 100 ms, and when a copy has ended. Many regions may be small, so a pause
// between two copies could take most of the time.
void Loop::RunCopies() {
  if (!copier_.can_ask() || !shared_.is_admitted) return;
  FinishCopy();
  // A region that still has to be deleted may have keys in the range of the next copy.
  const bool is_ready =
      copier_.is_free() && !arrival_.has_value() && left_.empty() && !shared_.is_disk_full();
  if (is_ready && shared_.cluster_version >= kRegionCopiesVersion) BeginCopy();
}

// Begins to copy a region. Regions take turns, so that one that can't be copied doesn't block the
// others.
void Loop::BeginCopy() {
  // Drop old messages. If the leader still needs the peer here, it sends heartbeats again.
  std::erase_if(invitations_, [this](const auto& entry) {
    return shared_.now_nanos - entry.second.nanos > kInvitationNanos;
  });
  std::map<RegionId, StoreId> sources;
  for (const auto& [region, invitation] : invitations_) sources[region] = invitation.from;
  for (const auto& [region, peer] : peers_) {
    if (!peer->is_frozen() && !peer->raft().needs_snapshot()) continue;
    const StoreId leader = peer->StoreOf(peer->raft().leader());
    if (leader != 0 && leader != shared_.ident.store_id) sources[region] = leader;
  }
  if (sources.empty()) return;
  auto next = sources.upper_bound(last_copied_);
  if (next == sources.end()) next = sources.begin();
  last_copied_ = next->first;
  const auto begun = copies_.find(last_copied_);
  const Peer* const peer = FindPeer(last_copied_);
  raft::Index index_min = peer == nullptr ? 1 : peer->raft().committed() + 1;
  // A replica in quarantine may have acknowledged entries up to its record's index. An older copy
  // would lack some of them.
  if (begun != copies_.end() && begun->second.is_quarantine) index_min = begun->second.index;
  copier_.Begin(last_copied_, next->second, index_min);
}

// Called when another store has opened a copy for this one. If the region's rows here may be
// replaced, writes a record of the copy and freezes the peer.
bool Loop::MayReplace(const RegionCopy& copy) {
  const RegionId region = copy.region.id;
  const nokv::Peer* const own = copy.region.PeerOn(shared_.ident.store_id);
  const auto removed = removed_.find(region);
  if (own == nullptr || (removed != removed_.end() && own->id <= removed->second)) {
    invitations_.erase(region);
    return false;
  }
  for (const auto& [id, peer] : peers_) {
    if (id != region && Overlap(peer->region(), copy.region)) return false;
  }
  const auto begun = copies_.find(region);
  const bool is_quarantine = begun != copies_.end() && begun->second.is_quarantine;
  if (is_quarantine && copy.index < begun->second.index) return false;
  Peer* const peer = FindPeer(region);
  // This copy may be older than one that was begun: the next leader can know fewer entries as
  // committed than the lost one did.
  if (peer != nullptr && !is_quarantine) {
    const raft::Raft& raft = peer->raft();
    // Don't replace the rows if the log has the copy's last entry after all, or if this peer still
    // has entries to apply.
    const bool is_current =
        copy.index <= raft.committed() || raft.log().Matches(copy.index, copy.term);
    if (is_current || raft.id() != own->id || raft.applied() != raft.committed()) return false;
  }
  RegionCopy record = copy;
  record.is_quarantine = is_quarantine;
  WriteBatch batch;
  batch.Set(CopyKey(region), Encode(record), families_.meta);
  const absl::Status written = dependencies_.db.Write(batch, {.never_wait = true});
  if (!written.ok()) return false;
  copies_[region] = std::move(record);
  if (peer != nullptr) peer->Freeze();
  return true;
}

void Loop::TakeCopy(RegionCopy copy, std::vector<std::string> locks) {
  arrival_ = Arrival{.copy = std::move(copy), .locks = std::move(locks)};
  RunCopies();
}

// Installs a complete copy in two steps. First it records that the copy is complete, and syncs
// this. After a crash, recovery then installs the copy. Only after the sync may this store vote or
// acknowledge entries as a replica.
void Loop::FinishCopy() {
  if (!arrival_.has_value() || !failure_.ok()) return;
  Arrival& arrival = *arrival_;
  if (!arrival.is_recorded) {
    WriteBatch batch;
    batch.Set(CopyKey(arrival.copy.region.id), Encode(arrival.copy), families_.meta);
    const absl::Status written = dependencies_.db.Write(batch, {.never_wait = true});
    if (IsShortage(written)) return;
    if (!written.ok()) return Fail(written);
    arrival.is_recorded = true;
    arrival.is_durable = Injected(Fault::kCopyDoneTooEarly);
    dependencies_.db.SyncLog([this, mailbox = mailbox_, region = arrival.copy.region.id,
                              index = arrival.copy.index](const absl::Status& synced) {
      mailbox->Post([this, region, index, synced] {
        if (!synced.ok()) return Fail(synced);
        const bool is_same = arrival_.has_value() && arrival_->copy.region.id == region &&
                             arrival_->copy.index == index;
        if (is_same) arrival_->is_durable = true;
        RunCopies();
      });
    });
  }
  if (!arrival.is_durable) return;
  const absl::Status installed = Install(arrival.copy);
  if (IsShortage(installed)) return;  // The next RunCopies() tries again.
  if (!installed.ok()) return Fail(installed);
  locks_.DeleteRange(EncodedBound(arrival.copy.region.start_key),
                     EncodedBound(arrival.copy.region.end_key));
  for (const std::string& lock : arrival.locks) locks_.Set(lock);
  ++copies_done_;
  arrival_.reset();
}

// Turns a complete copy into this store's replica. May be repeated after a crash or an error.
absl::Status Loop::Install(const RegionCopy& copy) {
  const RegionMeta& region = copy.region;
  ClosePeer(region.id);
  shared_.readers->gaps().Clear();
  RETURN_IF_ERROR(logs_->Restart(
      region.id,
      {.index = copy.index, .term = copy.term, .configuration = ConfigurationOf(region)}));
  WriteBatch batch;
  batch.Set(RegionKey(region.id), Encode(region, kPeerChangesVersion), families_.meta);
  batch.Delete(CopyKey(region.id), families_.meta);
  const GroupMark mark{region.id, copy.index};
  RETURN_IF_ERROR(
      dependencies_.db.Write(batch, {.marks = std::span(&mark, 1), .never_wait = true}));
  copies_.erase(region.id);
  invitations_.erase(region.id);
  return OpenPeer(region);
}

// Destroys a peer. Must not be called while a function iterates over the peers of the round.
void Loop::ClosePeer(RegionId region) {
  Peer* const peer = FindPeer(region);
  if (peer == nullptr) return;
  const auto is_peer = [peer](const Taken& taken) { return taken.peer == peer; };
  std::erase(touched_, peer);
  std::erase(watched_, peer);
  std::erase_if(taken_, is_peer);
  for (Written& round : written_) std::erase_if(round.readies, is_peer);
  applier_.Forget(*peer);
  peer->Close();
  peers_.erase(region);
}

// Removes the replicas of regions that have no peer on this store any more.
void Loop::RemoveLeftRegions() {
  std::vector<std::pair<RegionMeta, PeerId>> left;
  for (const auto& [id, region] : left_) left.emplace_back(region, region.highest_peer_id);
  for (const auto& [id, peer] : peers_) {
    const PeerId own = peer->raft().id();
    if (peer->region().FindPeer(own) == nullptr) left.emplace_back(peer->region(), own);
  }
  for (const auto& [region, peer] : left) {
    const absl::Status removed = RemoveRegion(region, peer);
    if (removed.ok()) left_.erase(region.id);
    if (!removed.ok() && !IsShortage(removed)) return Fail(removed);
  }
  // Remove logs for which there was no room in the last attempt.
  for (const auto& [region, peer] : removed_) {
    const bool is_left = FindPeer(region) == nullptr && !copies_.contains(region);
    if (!is_left || logs_->Find(region) == nullptr) continue;
    const absl::Status removed = logs_->Remove(region).status();
    if (!removed.ok() && !IsShortage(removed)) return Fail(removed);
  }
}

// Asks PD about a region here that gets no messages from a leader. If a peer was removed while its
// store was away, the other peers no longer send it messages, so it can learn this only from PD.
void Loop::AskAboutSilentRegion() {
  std::map<RegionId, const Region*> silent;
  for (const auto& [region, peer] : peers_) {
    const raft::PeerId leader = peer->raft().leader();
    const bool is_heard = peer->raft().is_leader() || peer->HasHeard(leader);
    if (leader == raft::kNobody || !is_heard) silent[region] = &peer->region();
  }
  for (const auto& [region, copy] : copies_) {
    if (FindPeer(region) == nullptr) silent[region] = &copy.region;
  }
  if (silent.empty() || !shared_.is_admitted) return;
  auto next = silent.upper_bound(last_asked_about_);
  if (next == silent.end()) next = silent.begin();
  last_asked_about_ = next->first;
  pd::v1::ScanRegionsRequest request;
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_start_key(next->second->start_key);
  request.set_limit(1);
  dependencies_.pd.ScanRegions(
      std::move(request), [this, mailbox = mailbox_, region = next->first](
                              absl::StatusOr<pd::v1::ScanRegionsResponse> reply) {
        mailbox->Post([this, region, reply = std::move(reply)] { TakeRegionOf(region, reply); });
      });
}

void Loop::TakeRegionOf(RegionId id, const absl::StatusOr<pd::v1::ScanRegionsResponse>& reply) {
  if (!reply.ok() || reply->routes().empty()) return;
  const Region known = FromProto(reply->routes(0).region());
  if (known.id == id) LeaveIfRemoved(known);
}

// Removes this store's replica if PD knows a newer state of the region without it. That state is
// committed, so the region's group doesn't need this replica any more. If the replica is the only
// one of its group, keeps it and raises an alarm.
void Loop::LeaveIfRemoved(const Region& known) {
  const Peer* const peer = FindPeer(known.id);
  const auto copy = copies_.find(known.id);
  if (peer == nullptr && copy == copies_.end()) return;
  const Region region = peer != nullptr ? Region(peer->region()) : Region(copy->second.region);
  const nokv::Peer* const own = region.PeerOn(shared_.ident.store_id);
  const bool is_unknown = own != nullptr && known.epoch.version == region.epoch.version &&
                          known.epoch.conf_version > region.epoch.conf_version &&
                          known.FindPeer(own->id) == nullptr;
  if (!is_unknown) return;
  if (region.peers.size() == 1) return RaiseRecoveredTwice(region);
  const absl::Status removed = RemoveRegion(region, own->id);
  if (!removed.ok() && !IsShortage(removed)) Fail(removed);
}

// No group can remove its only peer without the vote of that peer. So PD knows another group: the
// region was recovered here and on another store. Only this store may have some of its writes.
void Loop::RaiseRecoveredTwice(const Region& region) {
  const AlarmTopic topic{.kind = AlarmTopic::Kind::kRecoveredTwice, .region = region.id};
  shared_.alarms.Raise(topic, shared_.now_nanos, [&] {
    return fmt::format(
        "region {} was recovered on store {} and on another store, whose data the cluster uses. "
        "The data here may have other writes, and is kept. Stop this store, save what you need "
        "with `nokv checkpoint`, and replace the store by one with a new ID and an empty directory",
        region.id, shared_.ident.store_id);
  });
}

// Deletes all data of a region on this store, and records that the removed peer must not be created
// again. Returns Unavailable if this is not possible now, for example because a copy is still
// writing rows.
absl::Status Loop::RemoveRegion(const Region& region, PeerId peer) {
  if (copier_.region() == region.id) copier_.Stop();
  if (copier_.is_working()) return UnavailableError("rows are still being written");
  WriteBatch batch;
  AddRemoval(region, peer, families_, batch);
  RETURN_IF_ERROR(dependencies_.db.Write(batch, {.never_wait = true}));
  removed_[region.id] = peer;
  if (arrival_.has_value() && arrival_->copy.region.id == region.id) arrival_.reset();
  copies_.erase(region.id);
  invitations_.erase(region.id);
  ClosePeer(region.id);
  const RowBounds bounds = BoundsOf(region);
  locks_.DeleteRange(bounds.start, bounds.end);
  return logs_->Find(region.id) == nullptr ? absl::OkStatus() : logs_->Remove(region.id).status();
}

}  // namespace nokv::store
