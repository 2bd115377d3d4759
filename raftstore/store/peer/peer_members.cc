// Changes of a region's peers, and messages from peers with another state of the region.
#include "raftstore/store/peer/peer.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kStrangersMax = 16;
constexpr uint64_t kKeptNanos = 60'000'000'000;

// Before a learner becomes a voter, it must lack fewer entries than this.
constexpr raft::Index kPromotionLag = 1'024;

constexpr uint64_t kLeftBehindBits = 0x2222'2222'2222'2222;  // See PeerStates().

bool IsVoter(const nokv::Peer& peer) { return peer.role == PeerRole::kVoter; }

}  // namespace

// True if the sender has the same region, perhaps in another state. A change of the range keeps the
// hash, and each change of the peers raises the conf version. A region that was defined by another
// topology file has another origin, or other peers with the same conf version.
bool Peer::IsSameRegion(const transport::Envelope& envelope) const {
  const uint64_t hash = envelope.region_hash;
  if (hash == region_hash_ || hash == HashOf(core_.region)) return true;
  return envelope.epoch.conf_version != core_.region.epoch.conf_version &&
         HaveSameOrigin(hash, region_hash_);
}

// Decides whether to accept a message. A peer that is behind doesn't know the newest members yet.
// It must still vote for them and accept their entries, because these tell it about the new
// members. Removed peers know only older states of the region. Their messages are dropped, because
// their votes could elect a second leader.
bool Peer::MayComeFrom(StoreId from, const transport::Envelope& envelope) {
  const raft::PeerId peer = envelope.message.from;
  const nokv::Peer* const member = core_.region.FindPeer(peer);
  if (member != nullptr) return member->store == from;
  const bool is_newer = envelope.epoch.conf_version > core_.region.epoch.conf_version;
  if (!is_newer && !Injected(Fault::kRemovedPeersVote)) return false;
  if (strangers_.size() >= kStrangersMax) strangers_.clear();
  strangers_[peer] = from;
  return true;
}

void Peer::RaiseOtherRegion(StoreId from, const transport::Envelope& envelope) {
  const AlarmTopic topic{
      .kind = AlarmTopic::Kind::kOtherRegion, .region = core_.region.id, .store = from};
  shared_.alarms.Raise(topic, shared_.now_nanos, [&] {
    return fmt::format(
        "store {} has another region {} than store {}: its epoch is {}/{} and its hash {:016x}, "
        "and here is {}, with the hash {:016x}. One of the two began with a topology file that "
        "differs from the rest of the cluster. They don't replicate this region together; compare "
        "the files, and remove the wrong store",
        from, core_.region.id, shared_.ident.store_id, envelope.epoch.version,
        envelope.epoch.conf_version, envelope.region_hash, Describe(core_.region), region_hash());
  });
}

StoreId Peer::StoreOf(raft::PeerId peer) const {
  if (const nokv::Peer* const member = core_.region.FindPeer(peer)) return member->store;
  const auto stranger = strangers_.find(peer);
  return stranger == strangers_.end() ? StoreId(0) : stranger->second;
}

void Peer::SetRegion(const RegionMeta& region) {
  core_.region = region;
  region_hash_ = PartedHashOf(region);
  strangers_.clear();
  if (leading_ != 0) is_report_due_ = true;
}

// Proposes a change of the region's peers. One change adds or removes learners, makes learners
// voters, or swaps a voter for another.
//
// A voter that leaves first becomes a learner, which the leader removes afterwards. If it was
// removed at once, it would count in the quorum for its own removal. Then it would delete entries
// that only it and the leader have.
void Peer::ProposePeers(const pd::v1::ChangePeers& order) {
  if (shared_.cluster_version < kPeerChangesVersion || !core_.raft->may_evaluate()) return;
  raft::ConfigChange change;
  std::vector<nokv::Peer> new_peers;
  std::vector<nokv::Peer> after = core_.region.peers;
  const auto find = [&after](PeerId id) {
    return std::find_if(after.begin(), after.end(),
                        [id](const nokv::Peer& peer) { return peer.id == id; });
  };
  for (const meta::v1::Peer& added : order.add()) {
    const auto known = find(added.id());
    const bool votes = added.role() == meta::v1::PEER_ROLE_VOTER;
    if (!votes) {
      if (known != after.end()) return;
      new_peers.push_back({added.id(), added.store_id(), PeerRole::kLearner});
      after.push_back(new_peers.back());
      change.steps.push_back({raft::ConfigChange::Op::kAddLearner, added.id()});
      continue;
    }
    if (known == after.end() || IsVoter(*known) || added.id() == core_.region.leaving_peer) return;
    if (!HasCaughtUp(added.id())) return;
    known->role = PeerRole::kVoter;
    change.steps.push_back({raft::ConfigChange::Op::kAddVoter, added.id()});
  }
  for (const uint64_t removed : order.remove_peer_ids()) {
    const auto known = find(removed);
    if (known == after.end()) return;
    if (const raft::PeerId next = Successor();
        removed == core_.raft->id() && next != raft::kNobody) {
      static_cast<void>(core_.raft->TransferLeadership(next));
      return;  // The next leader carries out the order.
    }
    const bool votes = IsVoter(*known);
    change.steps.push_back(
        {votes ? raft::ConfigChange::Op::kAddLearner : raft::ConfigChange::Op::kRemove, removed});
    after.erase(known);
  }
  if (change.steps.empty() || !HasQuorum(after)) return;
  change.context = EncodeNewPeers(new_peers);
  if (!WithChange(core_.region, change).ok()) return;
  // Raft refuses this if another change is in progress. PD repeats its order.
  static_cast<void>(core_.raft->ProposeConfigChange(change, core_.raft->term()));
}

bool Peer::WatchPeers() {
  if (leading_ == 0 || !core_.raft->may_evaluate()) return false;
  const nokv::Peer* const old = core_.region.FindPeer(core_.region.leaving_peer);
  const bool must_leave = old != nullptr && old->role == PeerRole::kLearner;
  if (must_leave) {
    // If this fails, the next call tries again.
    static_cast<void>(core_.raft->ProposeConfigChange(
        {.steps = {{raft::ConfigChange::Op::kRemove, old->id}}}, core_.raft->term()));
  }
  peer_states_ = PeerStates();
  const bool is_new = std::exchange(watched_states_, peer_states_) != peer_states_;
  is_report_due_ |= is_new;
  return must_leave || is_new;
}

bool Peer::HasMemberNews() const {
  return peer_states_ != watched_states_ || core_.region.leaving_peer != 0;
}

bool Peer::HasMembersLeftBehind() const { return (peer_states_ & kLeftBehindBits) != 0; }

// Returns the states of the region's peers, with four bits for each: the peer was heard recently,
// it lacks truncated entries, it is a learner that has caught up, it is in quarantine. A change
// must be reported to PD soon.
uint64_t Peer::PeerStates() const {
  uint64_t states = 0;
  for (const raft::Progress& progress : core_.raft->progress()) {
    const nokv::Peer* const member = core_.region.FindPeer(progress.id);
    const bool is_learner = member != nullptr && member->role == PeerRole::kLearner;
    states = states << 4 | (HasHeard(progress.id) ? 1 : 0) |
             (core_.raft->NeedsSnapshot(progress) ? 2 : 0) |
             (is_learner && HasCaughtUp(progress.id) ? 4 : 0) |
             (IsInQuarantine(progress.id) ? 8 : 0);
  }
  return states;
}

bool Peer::HasCaughtUp(raft::PeerId learner) const {
  const std::vector<raft::Progress>& all = core_.raft->progress();
  return CanTakeOver(learner) &&
         std::any_of(all.begin(), all.end(), [&](const raft::Progress& progress) {
           return progress.id == learner && !core_.raft->NeedsSnapshot(progress) &&
                  progress.match + kPromotionLag >= core_.raft->last_index();
         });
}

// True if a majority of the voters among `peers` is alive and has caught up.
bool Peer::HasQuorum(const std::vector<nokv::Peer>& peers) const {
  const auto is_there = [this](const nokv::Peer& peer) {
    return IsVoter(peer) && (peer.id == core_.raft->id() || HasCaughtUp(peer.id));
  };
  const auto voters = std::count_if(peers.begin(), peers.end(), IsVoter);
  return std::count_if(peers.begin(), peers.end(), is_there) * 2 > voters;
}

void Peer::KeepLogAfter(raft::Index index) {
  kept_after_ = index;
  kept_until_nanos_ = shared_.now_nanos + kKeptNanos;
}

// Only a leader knows what the others need. A follower keeps the entries after `old`, so that it
// can send them if it becomes the leader.
void Peer::TruncateAlone(raft::Index old, bool must_free) {
  raft::Index index = core_.raft->applied();
  if (!must_free && !shared_.is_disk_full()) {
    index = std::min(index, old);
    if (shared_.now_nanos < kept_until_nanos_) index = std::min(index, kept_after_);
    for (const raft::Progress& member : core_.raft->progress()) {
      // A replica in quarantine answers but accepts no entries. It gets a copy of the region.
      const bool is_catching_up =
          HasHeard(member.id) && !IsInQuarantine(member.id) && !core_.raft->NeedsSnapshot(member);
      if (is_catching_up) index = std::min(index, member.match);
    }
  }
  set_compact_index(index);
}

void Peer::Close() {
  if (leading_ != 0) LoseLeadership();
  for (const std::unique_ptr<Pending>& pending : early_) core_.Dismiss(*pending);
  writes_.Close();
}

}  // namespace nokv::store
