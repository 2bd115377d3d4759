#include "pd/model/spare_voters.h"

#include <iterator>

namespace nokv::pd {
namespace {

bool IsListed(const std::vector<PeerId>& peers, PeerId peer) {
  return std::find(peers.begin(), peers.end(), peer) != peers.end();
}

bool HasDownVoter(const KnownRegion& known) {
  return std::any_of(known.down_peers.begin(), known.down_peers.end(), [&known](PeerId id) {
    const Peer* const peer = known.region.FindPeer(id);
    return peer != nullptr && peer->role != PeerRole::kLearner;
  });
}

}  // namespace

// After a change of the epoch, the region still has the doubt of its predecessor.
void SpareVoters::Add(KnownRegion& known) {
  const VoterCount& count = known.voter_count;
  if (count.doubted_until_ms != 0) doubts_.emplace(count.doubted_until_ms, known.region.id);
  NoteDownVoters(known);
  Enter(known, Count(known));
}

void SpareVoters::Update(KnownRegion& known) {
  NoteDownVoters(known);
  Regroup(known);
}

void SpareVoters::Remove(const KnownRegion& known) {
  doubts_.erase({known.voter_count.doubted_until_ms, known.region.id});
  Leave(known);
}

// Only the first voter that is down is doubted. A second one must not make the first count again.
void SpareVoters::NoteDownVoters(KnownRegion& known) {
  VoterCount& count = known.voter_count;
  const bool has_down_voter = HasDownVoter(known);
  if (std::exchange(count.has_down_voter, has_down_voter) == has_down_voter) return;
  doubts_.erase({count.doubted_until_ms, known.region.id});
  count.doubted_until_ms = has_down_voter ? known.reported_ms + kDownDoubtedMs : 0;
  if (has_down_voter) doubts_.emplace(count.doubted_until_ms, known.region.id);
}

int SpareVoters::Count(const KnownRegion& known) const {
  const bool is_doubted = known.voter_count.doubted_until_ms != 0;
  return SpareVotersOf(known.region, [&](const Peer& peer) {
    return !absent_.contains(peer.store) && !IsListed(known.left_behind_peers, peer.id) &&
           !IsListed(known.quarantined_peers, peer.id) &&
           (is_doubted || !IsListed(known.down_peers, peer.id));
  });
}

void SpareVoters::Regroup(KnownRegion& known) {
  const int spare = Count(known);
  if (spare == known.voter_count.spare) return;
  Leave(known);
  Enter(known, spare);
}

void SpareVoters::Enter(KnownRegion& known, int spare) {
  std::vector<KnownRegion*>& group = groups_[spare];
  known.voter_count.spare = static_cast<int8_t>(spare);
  known.voter_count.position = static_cast<uint32_t>(group.size());
  group.push_back(&known);
}

void SpareVoters::Leave(const KnownRegion& known) {
  const VoterCount& count = known.voter_count;
  std::vector<KnownRegion*>& group = groups_.at(count.spare);
  group.back()->voter_count.position = count.position;
  group[count.position] = group.back();
  group.pop_back();
  if (group.empty()) groups_.erase(count.spare);
}

void SpareVoters::SetAbsent(std::set<StoreId> stores) {
  std::vector<StoreId> changed;
  std::set_symmetric_difference(stores.begin(), stores.end(), absent_.begin(), absent_.end(),
                                std::back_inserter(changed));
  for (const StoreId store : changed) uncounted_[store] = RegionId{};
  absent_ = std::move(stores);
}

bool SpareVoters::Recount(RegionTree& regions, const std::map<StoreId, StoreLoad>& loads,
                          size_t limit, uint64_t now_ms) {
  const auto has_due_doubt = [&] { return !doubts_.empty() && doubts_.begin()->first <= now_ms; };
  for (size_t left = limit; left > 0 && has_due_doubt(); --left) {
    KnownRegion& known = *regions.Find(doubts_.begin()->second);
    doubts_.erase(doubts_.begin());
    known.voter_count.doubted_until_ms = 0;
    Regroup(known);
  }
  for (size_t left = limit; !uncounted_.empty(); uncounted_.erase(uncounted_.begin())) {
    auto& [store, last] = *uncounted_.begin();
    const auto load = loads.find(store);
    if (load == loads.end()) continue;
    const std::set<RegionId>& ids = load->second.regions;
    for (auto id = ids.upper_bound(last); id != ids.end(); ++id, --left) {
      if (left == 0) return false;
      Regroup(*regions.Find(*id));
      last = *id;
    }
  }
  return !has_due_doubt();
}

std::optional<Tolerance> SpareVoters::Weakest() const {
  if (groups_.empty()) return std::nullopt;
  const auto& [spare, group] = *groups_.begin();
  return Tolerance{.spare_stores = spare,
                   .weakest_regions = group.size(),
                   .weakest_region = group.front()->region.id};
}

}  // namespace nokv::pd
