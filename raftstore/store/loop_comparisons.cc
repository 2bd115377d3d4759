// Serves comparisons of replicas, and replaces the replicas of this store that differ from the
// others.
//
//   quarantine ─► [transfer the leadership] ─► apply all entries ─► record the quarantine
//     ─► freeze the peer ─► copy the region (replicas/incoming_copies.h)
//
// A damaged replica (repair/damage_repair.h) also gives up the leadership, and is reported as
// quarantined so that it gets no new one. But it is not frozen, because its other rows are right.
#include "raftstore/store/loop.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kReportQuarantineNanos = 1'000'000'000;
constexpr int kLeaderWaits = 3;

raft::v1::CopyResponse RefuseComparison(std::string message) {
  raft::v1::CopyResponse response;
  response.mutable_refusal()->set_message(std::move(message));
  return response;
}

}  // namespace

// Call this about every 100 ms.
void Loop::RunComparisons() {
  if (!shared_.is_admitted) return;
  hashes_.Run();
  if (Peer* const peer = comparisons_.Run(peers_)) peers_.Touch(*peer);
  for (const auto& [region, copy] : replicas_.copies()) {
    Peer* const peer = peers_.Find(region);
    // The quarantine began before a restart.
    if (copy.is_quarantine && peer != nullptr) Quarantine(*peer);
  }
  for (const RegionId region : repair_.regions()) quarantined_[region];
  std::erase_if(quarantined_, [this](const auto& entry) {
    const Peer* const peer = peers_.Find(entry.first);
    if (peer != nullptr && peer->is_quarantined()) return false;
    shared_.alarms.Clear({.kind = AlarmTopic::Kind::kQuarantined, .region = entry.first});
    return peer == nullptr || !repair_.regions().contains(entry.first);
  });
  for (auto& [region, quarantine] : quarantined_) {
    Peer& peer = *peers_.Find(region);
    if (peer.is_quarantined() && !peer.is_frozen()) Isolate(peer);
    if (shared_.now_nanos - quarantine.reported_nanos < kReportQuarantineNanos) continue;
    quarantine.reported_nanos = shared_.now_nanos;
    if (peer.is_quarantined()) RaiseQuarantine(region);
    // A new leader first waits for the reports of others, or damaged replicas would take turns.
    quarantine.waits = peer.raft().is_leader() ? std::max(quarantine.waits - 1, 0) : kLeaderWaits;
    if (quarantine.waits == 0) GiveUpLeadership(peer);
    ReportQuarantine(peer, quarantine);
  }
}

// If the entry that was just applied asks to compare the region's rows, keeps a snapshot of them.
void Loop::KeepRowsToCompare() {
  const std::optional<Applier::Comparison>& comparison = applier_.comparison();
  if (!comparison.has_value()) return;
  Peer& peer = *comparison->peer;
  peer.compared.compared_at = comparison->index;
  peer.compared.due_nanos =
      shared_.now_nanos +
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.compare_interval));
  if (comparison->hash_method == RegionHashes::kMethod) hashes_.Keep(peer, comparison->index);
}

void Loop::Quarantine(Peer& peer) {
  if (peer.is_quarantined()) return;
  peers_.Touch(peer);
  peer.Quarantine();
  copy_server_.CloseAll(peer.region().id);
  quarantined_[peer.region().id];
}

// If a peer in quarantine leads, transfers its leadership. Otherwise freezes the peer as soon as it
// has applied all committed entries. Then a copy replaces its rows. The copy must contain all
// entries that this peer may have acknowledged, because its log restarts after the copy.
void Loop::Isolate(Peer& peer) {
  raft::Raft& raft = peer.raft();
  if (raft.is_leader()) return GiveUpLeadership(peer);
  if (raft.applied() != raft.committed()) return;
  const RegionCopy copy{.region = peer.region(),
                        .index = raft.last_index(),
                        .term = raft.log().last_term(),
                        .is_quarantine = true};
  replicas_.RecordCopy(copy).IgnoreError();  // If this fails, the next call tries again.
}

void Loop::GiveUpLeadership(Peer& peer) {
  raft::Raft& raft = peer.raft();
  if (!raft.is_leader() || raft.transferring_to() != raft::kNobody) return;
  const raft::PeerId next = peer.Successor();
  if (next == raft::kNobody) return;
  peers_.Touch(peer);
  static_cast<void>(raft.TransferLeadership(next));  // If this fails, the next call tries again.
}

void Loop::RaiseQuarantine(RegionId region) {
  shared_.alarms.Raise(
      {.kind = AlarmTopic::Kind::kQuarantined, .region = region}, shared_.now_nanos, [&] {
        std::string text = fmt::format(
            "the replica of region {} on store {} differs from the others, and is copied again. "
            "Keep the other stores running until this store is ready",
            region, shared_.ident.store_id);
        if (shared_.copy_failure.empty()) return text;
        return fmt::format("{}. The last attempt failed: {}", text, shared_.copy_failure);
      });
}

// Tells the region's leader about the quarantine, which may have begun under an earlier leader.
void Loop::ReportQuarantine(const Peer& peer, InQuarantine& quarantine) {
  const RegionId region = peer.region().id;
  const StoreId self = shared_.ident.store_id;
  const StoreId leader = peer.StoreOf(peer.raft().leader());
  if (leader == 0 || leader == self || quarantine.is_reporting) return;
  quarantine.is_reporting = true;
  raft::v1::CopyRequest request;
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_region_id(region);
  request.set_store_id(self);
  request.mutable_report_quarantine();
  dependencies_.ask_for_copy(
      leader, std::move(request),
      [this, mailbox = mailbox_, region](const absl::StatusOr<raft::v1::CopyResponse>&) {
        mailbox->Post([this, region] {
          const auto found = quarantined_.find(region);
          if (found != quarantined_.end()) found->second.is_reporting = false;
        });
      });
}

raft::v1::CopyResponse Loop::ServeComparison(Peer* peer, const raft::v1::CopyRequest& request) {
  const StoreId self = shared_.ident.store_id;
  if (peer == nullptr) {
    return RefuseComparison(
        fmt::format("store {} has no replica of region {}", self, request.region_id()));
  }
  const raft::Raft& raft = peer->raft();
  const nokv::Peer* const sender = peer->region().PeerOn(request.store_id());
  raft::v1::CopyResponse response;
  if (request.has_hash_replica()) return ServeHash(*peer, request.hash_replica().index());
  if (request.has_compare_replicas()) {
    std::optional<raft::v1::Comparison> comparison =
        comparisons_.Serve(*peer, request.compare_replicas());
    if (!comparison.has_value()) {
      return RefuseComparison(
          fmt::format("store {} does not lead region {}", self, peer->region().id));
    }
    *response.mutable_comparison() = *std::move(comparison);
    return response;
  }
  if (request.has_report_quarantine()) {
    peers_.Touch(*peer);
    if (sender != nullptr) peer->NoteQuarantined(sender->id);
  } else {
    const bool is_from_leader = sender != nullptr && sender->id == raft.leader() &&
                                raft.term() == request.quarantine_replica().term();
    if (!is_from_leader || raft.is_leader()) {
      return RefuseComparison(fmt::format("store {} is not known to lead region {} in term {}",
                                          request.store_id(), peer->region().id,
                                          request.quarantine_replica().term()));
    }
    Quarantine(*peer);
  }
  response.mutable_quarantine_noted();
  return response;
}

raft::v1::CopyResponse Loop::ServeHash(const Peer& peer, raft::Index index) {
  raft::v1::CopyResponse response;
  raft::v1::ReplicaHash& reply = *response.mutable_replica_hash();
  if (peer.raft().applied() < index && !peer.is_frozen()) return response;
  const absl::StatusOr<std::optional<RegionHash>> known = hashes_.Get(peer.region().id, index);
  if (!known.ok()) return RefuseComparison(std::string(StdView(known.status().message())));
  if (known->has_value()) {
    reply.set_is_done(true);
    reply.set_hash((*known)->hash);
    reply.set_size_bytes((*known)->size_bytes);
  }
  return response;
}

}  // namespace nokv::store
