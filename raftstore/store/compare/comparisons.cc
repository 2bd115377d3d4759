#include "raftstore/store/compare/comparisons.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint64_t kSecond = 1'000'000'000;
constexpr uint64_t kLookNanos = kSecond;
constexpr size_t kCandidatesMax = 64;  // Due regions that one look chooses from.
// After this time an operator's request is dropped. Operators repeat their requests.
constexpr uint64_t kRequestNanos = 10 * kSecond;
constexpr uint64_t kResultNanos = 60 * kSecond;
constexpr uint64_t kPauseNanosMin = kSecond / 10;
constexpr uint64_t kPauseNanosMax = 5 * kSecond;
// A store that was silent for this long is down and gives no hash.
constexpr uint64_t kDownNanos = 15 * kSecond;
// If replicas that differ can't be put in quarantine within this time, the comparison ends, and the
// region is compared again later.
constexpr uint64_t kReplacingNanos = 60 * kSecond;
// Maximum duration of a comparison, because its snapshots keep old data on disk.
constexpr uint64_t kTimeMaxNanos = 6 * 3'600 * kSecond;

}  // namespace

std::optional<std::vector<size_t>> FindDifferent(std::span<const RegionHash> replicas) {
  for (const RegionHash& candidate : replicas) {
    const auto equal = std::count(replicas.begin(), replicas.end(), candidate);
    if (2 * static_cast<size_t>(equal) <= replicas.size()) continue;
    std::vector<size_t> different;
    for (size_t i = 0; i < replicas.size(); ++i) {
      if (replicas[i] != candidate) different.push_back(i);
    }
    return different;
  }
  return std::nullopt;
}

Peer* Comparisons::Run(const PeerTable& peers) {
  if (ask_ == nullptr) return nullptr;
  if (current_.region == 0) return Begin(peers);
  Peer* const peer = peers.Find(current_.region);
  const bool must_wait = !requests_.empty() && !requests_.contains(current_.region);
  if (peer == nullptr || !peer->LeadsIn(current_.term) || peer->region().epoch != current_.epoch) {
    End(peer, UnavailableError("the leader or the replicas have changed meanwhile"));
  } else if (!current_.failure.ok()) {
    End(peer, current_.failure);
  } else if (current_.judged_nanos != 0) {
    ReplaceDifferent(*peer);
  } else if (must_wait || shared_.now_nanos - current_.begun_nanos > kTimeMaxNanos) {
    End(peer, absl::DeadlineExceededError("it took too long"));
  } else {
    Collect(*peer);
  }
  return peer;
}

Peer* Comparisons::Begin(const PeerTable& peers) {
  const uint64_t now = shared_.now_nanos;
  std::erase_if(requests_,
                [now](const auto& entry) { return now - entry.second.nanos > kRequestNanos; });
  if (requests_.empty() && now - looked_nanos_ < kLookNanos) return nullptr;
  looked_nanos_ = now;
  std::erase_if(results_,
                [now](const auto& entry) { return now - entry.second.nanos > kResultNanos; });
  RepeatAlarms(peers);
  const auto rank_of = [this](const Peer& peer) {
    return std::pair(!requests_.contains(peer.region().id), peer.compared.due_nanos);
  };
  std::vector<Peer*> due = peers.In(WorkList::kComparison, last_due_, kCandidatesMax);
  if (!due.empty()) last_due_ = due.back()->region().id;
  std::erase_if(due, [](const Peer* peer) { return !peer->IsComparisonDue(); });
  for (const auto& [region, request] : requests_) due.push_back(peers.Find(region));
  Peer* next = nullptr;
  for (Peer* const peer : due) {
    if (peer == nullptr || !peer->raft().is_leader() || !WhyNot(*peer).empty()) continue;
    if (next == nullptr || rank_of(*peer) < rank_of(*next)) next = peer;
  }
  if (next == nullptr) return nullptr;
  const std::optional<raft::Index> index = next->ProposeComparison();
  if (!index.has_value()) return nullptr;
  current_ = {.region = next->region().id,
              .term = next->raft().term(),
              .epoch = next->region().epoch,
              .index = *index,
              .begun_nanos = now};
  for (const nokv::Peer& peer : next->region().peers) {
    current_.members.push_back(
        {.peer = peer, .pause_nanos = kPauseNanosMin, .answered_nanos = now});
  }
  std::stable_partition(
      current_.members.begin(), current_.members.end(),
      [next](const Member& member) { return member.peer.id != next->raft().id(); });
  return next;
}

// Returns the reason why the region can't be compared now, as a text for operators. Empty if it
// can.
std::string Comparisons::WhyNot(const Peer& peer) const {
  if (shared_.cluster_version < kComparisonsVersion) {
    return fmt::format("the cluster has version {}, and comparisons begin at version {}",
                       shared_.cluster_version, kComparisonsVersion);
  }
  if (!peer.raft().may_evaluate()) return "its leader has just been elected";
  if (peer.is_quarantined()) return "its leader differs from the other replicas, and hands over";
  if (shared_.is_disk_full()) {
    return fmt::format("the disk of store {} is full", shared_.ident.store_id);
  }
  for (const nokv::Peer& member : peer.region().peers) {
    if (member.role != PeerRole::kVoter && member.role != PeerRole::kLearner) {
      return "its replicas are being changed";
    }
    if (member.id != peer.raft().id() && !peer.HasCaughtUp(member.id)) {
      return fmt::format("its replica on store {} is silent, or has not caught up", member.store);
    }
  }
  return {};
}

void Comparisons::RepeatAlarms(const PeerTable& peers) {
  std::erase_if(undecided_, [&peers](const auto& entry) {
    const Peer* const peer = peers.Find(entry.first);
    return peer == nullptr || !peer->raft().is_leader();
  });
  for (const auto& entry : undecided_) {
    const std::string& text = entry.second;
    shared_.alarms.Raise({.kind = AlarmTopic::Kind::kUndecided, .region = entry.first},
                         shared_.now_nanos, [&text] { return text; });
  }
}

void Comparisons::Collect(Peer& peer) {
  if (peer.raft().applied() < current_.index) return;
  bool is_complete = true;
  for (size_t i = 0; i < current_.members.size(); ++i) {
    Member& member = current_.members[i];
    if (member.hash.has_value()) continue;
    if (member.peer.id == peer.raft().id()) {
      absl::StatusOr<std::optional<RegionHash>> own = hashes_.Get(current_.region, current_.index);
      if (!own.ok()) return End(&peer, own.status());
      member.hash = *own;
    } else if (shared_.now_nanos - member.answered_nanos > kDownNanos &&
               !peer.HasHeard(member.peer.id)) {
      return End(&peer, UnavailableError("store {} is silent", member.peer.store));
    } else if (!member.is_asked && shared_.now_nanos >= member.next_nanos) {
      raft::v1::CopyRequest request;
      request.mutable_hash_replica()->set_index(current_.index);
      Send(i, std::move(request));
    }
    is_complete &= member.hash.has_value();
  }
  if (is_complete) Judge();
}

void Comparisons::Send(size_t member, raft::v1::CopyRequest request) {
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_region_id(current_.region);
  request.set_store_id(shared_.ident.store_id);
  current_.members[member].is_asked = true;
  ask_(
      current_.members[member].peer.store, std::move(request),
      [this, mailbox = mailbox_, run = run_, member](absl::StatusOr<raft::v1::CopyResponse> reply) {
        mailbox->Post([this, run, member, reply = std::move(reply)] {
          if (run == run_) Take(current_.members[member], reply);
        });
      });
}

void Comparisons::Take(Member& member, const absl::StatusOr<raft::v1::CopyResponse>& reply) {
  const uint64_t now = shared_.now_nanos;
  member.is_asked = false;
  member.next_nanos = now + kSecond;
  if (!reply.ok()) {
    if (now - member.answered_nanos > kDownNanos) current_.failure = reply.status();
    return;
  }
  member.answered_nanos = now;
  if (reply->has_quarantine_noted()) {
    member.is_quarantined = true;
  } else if (reply->replica_hash().is_done()) {
    member.next_nanos = now;
    member.hash = {.hash = reply->replica_hash().hash(),
                   .size_bytes = reply->replica_hash().size_bytes()};
  } else if (reply->has_replica_hash()) {
    member.next_nanos = now + member.pause_nanos;
    member.pause_nanos = std::min(2 * member.pause_nanos, kPauseNanosMax);
  } else if (current_.judged_nanos == 0) {
    current_.failure = UnavailableError("{}", reply->refusal().message());
  }
}

void Comparisons::Judge() {
  current_.judged_nanos = shared_.now_nanos;
  ++shared_.statistics.comparisons;
  undecided_.erase(current_.region);
  std::vector<RegionHash> hashes;
  std::vector<StoreId> stores;
  for (const Member& member : current_.members) {
    hashes.push_back(*member.hash);
    stores.push_back(member.peer.store);
  }
  const std::optional<std::vector<size_t>> different = FindDifferent(hashes);
  if (!different.has_value()) {
    ++shared_.statistics.comparisons_undecided;
    undecided_[current_.region] = fmt::format(
        "the replicas of region {} on the stores {} differ at entry {} of its log, and no majority "
        "of them is equal. Nothing was changed, because nobody can know which one is right. Find "
        "out, and remove the wrong ones with `nokv region remove-peer`",
        current_.region, fmt::join(stores, ", "), current_.index);
    return;
  }
  for (const size_t i : *different) {
    Member& member = current_.members[i];
    member.is_different = true;
    ++shared_.statistics.replicas_different;
    shared_.alarms.Raise(
        {.kind = AlarmTopic::Kind::kDifferent,
         .region = current_.region,
         .store = member.peer.store},
        shared_.now_nanos, [&] {
          return fmt::format(
              "the replica of region {} on store {} differs from the others at entry {} of the "
              "region's log. The store copies the region again as soon as the other replicas can "
              "do without it",
              current_.region, member.peer.store, current_.index);
        });
  }
}

// Puts the replicas that differ in quarantine, one after the other, as long as a majority can do
// without them. The replica on this store is the last, because another store must lead afterwards.
void Comparisons::ReplaceDifferent(Peer& peer) {
  for (size_t i = 0; i < current_.members.size(); ++i) {
    Member& member = current_.members[i];
    if (member.is_quarantined) peer.NoteQuarantined(member.peer.id);
    if (!member.is_different || member.is_quarantined) continue;
    if (shared_.now_nanos - current_.judged_nanos > kReplacingNanos) break;
    if (member.is_asked || shared_.now_nanos < member.next_nanos) return;
    if (!peer.CanSpare(member.peer.id)) return;
    if (member.peer.id != peer.raft().id()) {
      raft::v1::CopyRequest request;
      request.mutable_quarantine_replica()->set_term(current_.term);
      return Send(i, std::move(request));
    }
    member.is_quarantined = true;
    quarantine_(peer);
  }
  End(&peer, absl::OkStatus());
}

void Comparisons::End(Peer* peer, const absl::Status& status) {
  raft::v1::ComparisonResult result;
  result.set_index(current_.index);
  result.set_failure(std::string(StdView(status.message())));
  // If no majority is equal, an operator has to repair the region. The alarm ends only after a new
  // comparison.
  bool is_settled = status.ok() && !undecided_.contains(current_.region);
  for (const Member& member : current_.members) {
    if (!status.ok()) break;
    raft::v1::ComparedReplica& replica = *result.add_replicas();
    replica.set_store_id(member.peer.store);
    replica.set_hash(member.hash->hash);
    replica.set_size_bytes(member.hash->size_bytes);
    replica.set_is_different(member.is_different);
    replica.set_is_quarantined(member.is_quarantined);
    is_settled &= !member.is_different;
  }
  if (peer != nullptr && !is_settled) peer->CompareAgain();
  const auto request = requests_.find(current_.region);
  if (request != requests_.end() && current_.index >= request->second.index_min) {
    results_[current_.region] = {.result = std::move(result), .nanos = shared_.now_nanos};
    requests_.erase(request);
  }
  ++run_;
  current_ = {};
}

std::optional<raft::v1::Comparison> Comparisons::Serve(const Peer& peer,
                                                       const raft::v1::CompareReplicas& request) {
  const RegionId region = peer.region().id;
  const raft::Index index_min =
      request.index_min() == 0 ? peer.raft().last_index() + 1 : request.index_min();
  raft::v1::Comparison comparison;
  comparison.set_index_min(index_min);
  const auto known = results_.find(region);
  if (known != results_.end() && known->second.result.index() >= index_min) {
    *comparison.mutable_result() = known->second.result;
    return comparison;
  }
  if (!peer.raft().is_leader()) return std::nullopt;
  requests_[region] = {.index_min = index_min, .nanos = shared_.now_nanos};
  if (current_.region == region) return comparison;
  comparison.set_waits_for(current_.region == 0
                               ? WhyNot(peer)
                               : fmt::format("region {} is being compared", current_.region));
  return comparison;
}

}  // namespace nokv::store
