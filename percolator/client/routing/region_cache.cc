#include "percolator/client/routing/region_cache.h"

#include "engine/base/check.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::client {
namespace {

using meta::v1::Peer;
using meta::v1::Region;

constexpr size_t kStoresMax = 16 << 10;

bool IsVoter(const Peer& peer) { return peer.role() != meta::v1::PEER_ROLE_LEARNER; }

int Voters(const Region& region) {
  int voters = 0;
  for (const Peer& peer : region.peers()) voters += IsVoter(peer) ? 1 : 0;
  return voters;
}

// Returns the index of the first voter at or after `place`, with wrap-around, or `place` if there
// is no voter.
int VoterFrom(const Region& region, int place) {
  const int peers = region.peers_size();
  for (int i = 0; i < peers; ++i) {
    const int candidate = (place + i) % peers;
    if (IsVoter(region.peers(candidate))) return candidate;
  }
  return place % peers;
}

// Returns the index of the peer, or nullopt if it is not a voter of the region.
std::optional<int> FindVoter(const Region& region, uint64_t peer_id) {
  for (int i = 0; i < region.peers_size(); ++i) {
    if (region.peers(i).id() == peer_id && IsVoter(region.peers(i))) return i;
  }
  return std::nullopt;
}

bool EndsAtOrBefore(const Region& region, std::string_view key) {
  return !region.end_key().empty() && std::string_view(region.end_key()) <= key;
}

using EpochValue = std::pair<uint64_t, uint64_t>;

EpochValue EpochOf(const Region& region) {
  return {region.epoch().version(), region.epoch().conf_version()};
}

// PD hides borders from users. So the borders of one epoch change with the user's permissions.
bool IsSameRoute(const Region& a, const Region& b) {
  return EpochOf(a) == EpochOf(b) && a.start_key() == b.start_key() && a.end_key() == b.end_key();
}

// Returns true if `known` is newer than `offered`. The regions must have the same ID or overlap.
bool IsNewer(const Region& known, const Region& offered) {
  if (known.id() == offered.id()) return EpochOf(known) > EpochOf(offered);
  return known.epoch().version() > offered.epoch().version();
}

size_t WeightOf(const Region& region) {
  constexpr size_t kBoundBytesPerWeight = 512;
  return 1 + (region.start_key().size() + region.end_key().size()) / kBoundBytesPerWeight;
}

// Returns a key shortly before `end`. From there, KeyToLoadBefore() finds the region before `end`
// in a few steps.
std::string RoughlyBefore(std::string_view end) {
  constexpr size_t kTail = 8;
  if (end.empty()) return std::string(kTail, '\xff');
  std::string key(end.substr(0, end.size() - 1));
  const auto last = static_cast<unsigned char>(end.back());
  if (last == 0) return key;
  key.push_back(static_cast<char>(last - 1));
  key.append(kTail, '\xff');
  return key;
}

}  // namespace

bool Contains(const Region& region, std::string_view key) {
  return std::string_view(region.start_key()) <= key && !EndsAtOrBefore(region, key);
}

bool IsUsable(const Region& region) {
  return region.id() != 0 && region.peers_size() > 0 &&
         (region.end_key().empty() || region.start_key() < region.end_key());
}

RegionCache::ByStart::iterator RegionCache::FindEntry(std::string_view key) {
  auto found = by_start_.upper_bound(key);
  if (found == by_start_.begin()) return by_start_.end();
  --found;
  return EndsAtOrBefore(*found->second.region, key) ? by_start_.end() : found;
}

RegionCache::ByStart::iterator RegionCache::FindEntryBefore(std::string_view end) {
  auto found = end.empty() ? by_start_.end() : by_start_.lower_bound(end);
  if (found == by_start_.begin()) return by_start_.end();
  --found;
  const std::string_view region_end = found->second.region->end_key();
  const bool reaches = region_end.empty() || (!end.empty() && region_end >= end);
  return reaches ? found : by_start_.end();
}

std::optional<Target> RegionCache::Find(std::string_view key) { return TargetOf(FindEntry(key)); }

std::optional<Target> RegionCache::FindBefore(std::string_view end) {
  return TargetOf(FindEntryBefore(end));
}

std::optional<Target> RegionCache::TargetOf(ByStart::iterator found) {
  if (found == by_start_.end()) return std::nullopt;
  Entry& entry = found->second;
  entry.is_used = true;
  const Region& region = *entry.region;
  TurnFromSilence(entry);
  for (int i = 0; i < region.peers_size(); ++i) {
    const Peer& peer = region.peers(entry.target);
    const auto address = addresses_.find(peer.store_id());
    if (address != addresses_.end()) {
      return Target{.region = entry.region,
                    .peer = peer,
                    .address = address->second,
                    .is_guess = !entry.is_leader_known || entry.strikes > 0,
                    .is_doubtful = entry.is_doubtful,
                    .is_failing = entry.is_failing};
    }
    Turn(entry);
  }
  return std::nullopt;
}

void RegionCache::TurnFromSilence(Entry& entry) const {
  if (silent_stores_.empty() || entry.is_hinted) return;
  const int first = entry.target;
  while (silent_stores_.contains(entry.region->peers(entry.target).store_id())) {
    Turn(entry);
    if (entry.target == first) return;  // All stores are silent, so keep the first target.
  }
}

void RegionCache::Turn(Entry& entry) {
  entry.target = VoterFrom(*entry.region, entry.target + 1);
  entry.is_leader_known = false;
  entry.is_failing = true;
  entry.is_hinted = false;
}

std::string RegionCache::KeyToLoadBefore(std::string_view end) const {
  return std::max(RoughlyBefore(end), std::string(CachedEndBefore(end)));
}

std::string_view RegionCache::CachedEndBefore(std::string_view end) const {
  const auto found = end.empty() ? by_start_.end() : by_start_.lower_bound(end);
  if (found == by_start_.begin()) return {};
  return std::prev(found)->second.region->end_key();
}

bool RegionCache::Has(const Region& region) const {
  const auto found = by_id_.find(region.id());
  return found != by_id_.end() && IsSameRoute(*found->second->second.region, region);
}

RegionCache::News RegionCache::Insert(const Region& region, uint64_t leader_peer_id) {
  if (const auto same = by_id_.find(region.id()); same != by_id_.end()) {
    Entry& entry = same->second->second;
    if (IsNewer(*entry.region, region)) return News::kOlder;
    if (IsSameRoute(*entry.region, region)) {
      const std::optional<int> leader = FindVoter(*entry.region, leader_peer_id);
      if (leader) entry.target = *leader;
      entry.is_leader_known |= leader.has_value();
      entry.strikes = 0;
      entry.is_doubtful = false;
      return News::kKnown;
    }
  }
  for (auto other = FirstOverlap(region); other != by_start_.end(); ++other) {
    const bool is_behind = !region.end_key().empty() && other->first >= region.end_key();
    if (is_behind) break;
    if (IsNewer(*other->second.region, region)) return News::kOlder;
  }
  Replace(region, leader_peer_id);
  return News::kNew;
}

void RegionCache::Replace(const Region& region, uint64_t leader_peer_id) {
  NOKV_CHECK(region.peers_size() > 0);
  if (const auto same = by_id_.find(region.id()); same != by_id_.end()) Erase(same->second);
  for (auto other = FirstOverlap(region); other != by_start_.end();) {
    if (!region.end_key().empty() && other->first >= region.end_key()) break;
    Erase(other++);
  }
  MakeRoom(WeightOf(region));
  weight_ += WeightOf(region);
  const std::optional<int> leader = FindVoter(region, leader_peer_id);
  const auto [added, is_new] =
      by_start_.emplace(region.start_key(), Entry{.region = std::make_shared<const Region>(region),
                                                  .target = leader ? *leader : VoterFrom(region, 0),
                                                  .is_leader_known = leader.has_value()});
  NOKV_CHECK(is_new);
  by_id_[region.id()] = added;
}

// Returns the first entry that ends after the region's start.
RegionCache::ByStart::iterator RegionCache::FirstOverlap(const Region& region) {
  auto found = by_start_.upper_bound(region.start_key());
  if (found != by_start_.begin()) {
    const auto before = std::prev(found);
    if (!EndsAtOrBefore(*before->second.region, region.start_key())) found = before;
  }
  return found;
}

void RegionCache::SetAddress(uint64_t store_id, const std::string& address) {
  // Only a corrupt reply of PD contains so many stores. The client loads the addresses again when
  // it needs them.
  if (addresses_.size() >= kStoresMax) addresses_.clear();
  addresses_[store_id] = address;
}

std::optional<std::string> RegionCache::AddressOf(uint64_t store_id) const {
  const auto found = addresses_.find(store_id);
  if (found == addresses_.end()) return std::nullopt;
  return found->second;
}

void RegionCache::Confirm(uint64_t region_id) {
  const auto found = by_id_.find(region_id);
  if (found == by_id_.end()) return;
  Entry& entry = found->second->second;
  entry.strikes = 0;
  entry.is_leader_known = true;
  entry.is_doubtful = false;
  entry.is_failing = false;
}

bool RegionCache::SetLeader(uint64_t region_id, uint64_t peer_id) {
  const auto found = by_id_.find(region_id);
  if (found == by_id_.end()) return false;
  Entry& entry = found->second->second;
  const std::optional<int> leader = FindVoter(*entry.region, peer_id);
  const bool is_reachable = leader && addresses_.contains(entry.region->peers(*leader).store_id());
  if (!is_reachable || ++entry.strikes > 2 * Voters(*entry.region)) {
    Doubt(entry);
    return false;
  }
  entry.target = *leader;
  entry.is_hinted = true;
  return true;
}

void RegionCache::TryNext(uint64_t region_id, uint64_t peer_id) {
  const auto found = by_id_.find(region_id);
  if (found == by_id_.end()) return;
  Entry& entry = found->second->second;
  const Region& region = *entry.region;
  // Another operation may have switched the target already.
  if (region.peers(entry.target).id() != peer_id) return;
  ++entry.strikes;
  Turn(entry);
  if (entry.strikes >= Voters(region)) Doubt(entry);
}

void RegionCache::Doubt(uint64_t region_id) {
  const auto found = by_id_.find(region_id);
  if (found != by_id_.end()) Doubt(found->second->second);
}

void RegionCache::Doubt(Entry& entry) {
  entry.is_doubtful = true;
  entry.strikes = 0;
}

void RegionCache::Erase(ByStart::iterator entry) {
  weight_ -= WeightOf(*entry->second.region);
  by_id_.erase(entry->second.region->id());
  by_start_.erase(entry);
}

void RegionCache::MakeRoom(size_t weight) {
  while (!by_start_.empty() && weight_ + weight > regions_max_) {
    auto entry = by_start_.lower_bound(hand_);
    if (entry == by_start_.end()) entry = by_start_.begin();
    const auto next = std::next(entry);
    hand_ = next == by_start_.end() ? std::string() : next->first;
    if (std::exchange(entry->second.is_used, false)) continue;
    Erase(entry);
  }
}

}  // namespace nokv::client
