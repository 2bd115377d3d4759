#include "raftstore/store/resolve/resolver.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/watch_fault.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::store {
namespace {

// A span with more hibernated leaders waits for all groups, so that it needn't find its own.
constexpr size_t kGroupedLeadersSeenMax = 64;

bool MayResolve(const Peer& peer) {
  // After its seal, the region that absorbs this one may accept writes at any time.
  return peer.LeadsIn(peer.raft().term()) && !peer.is_frozen() &&
         (!peer.region().is_sealed() || Injected(mvcc::WatchFault::kSealedRegionResolves));
}

// Returns how many other voters form a majority with a hibernated leader.
size_t FollowersNeeded(const Peer& peer) {
  const raft::Configuration& configuration = peer.raft().configuration();
  return configuration.voters.size() / 2 + (configuration.IsVoter(peer.raft().id()) ? 0 : 1);
}

}  // namespace

Resolver::Resolver(const StoreParts& parts, Hibernation& hibernation, AskPd ask_pd)
    : shared_(parts.shared),
      peers_(parts.peers),
      hibernation_(hibernation),
      ask_pd_(std::move(ask_pd)),
      slow_(parts),
      floors_(parts.shared, slow_) {}

bool Resolver::Update() {
  for (Peer* const peer : peers_.touched()) Refresh(*peer);
  const Hibernation::News news = hibernation_.TakeNews();
  if (news.has_disturbed_leaders) {
    for (const auto& [start, leader] : covered_) {
      if (leader->peer.is_disturbed()) LeaveGroup(*leader);
    }
  }
  if (std::exchange(tick_, shared_.ticks) != shared_.ticks) {
    has_news_ = true;
    unreachable_ts_ = UINT64_MAX;
    slow_.Expire();
  }
  has_news_ |= std::exchange(last_timestamp_, shared_.last_timestamp) != shared_.last_timestamp;
  has_news_ |= slow_.TakeNews() || news.has_answers || floors_.has_work();
  floors_.BeginRound();
  return std::exchange(has_news_, false);
}

// Runs for each peer of each round, also without watches.
void Resolver::Refresh(Peer& peer) {
  if (!MayResolve(peer)) return Forget(peer);
  has_news_ = true;
  const RegionMeta& region = peer.region();
  if (const auto known = leaders_.find(region.id); known != leaders_.end()) {
    Leader& leader = known->second;
    if (leader.term == peer.raft().term() && leader.version == region.epoch.version) {
      leader.writes_ts.reset();
      return LeaveGroup(leader);
    }
    Forget(peer);
  }
  const Leader added{.peer = peer, .term = peer.raft().term(), .version = region.epoch.version};
  covered_[region.start_key] = single_[region.start_key] =
      &leaders_.emplace(region.id, added).first->second;
  ++coverage_version_;
}

void Resolver::Forget(const Peer& peer) {
  const auto known = leaders_.find(peer.region().id);
  if (known == leaders_.end()) return;
  LeaveGroup(known->second);
  covered_.erase(peer.region().start_key);
  single_.erase(peer.region().start_key);
  leaders_.erase(known);
  ++coverage_version_;
  has_news_ = true;
}

// `visit` may remove its leader from `leaders`. It returns false to end the walk.
void Resolver::Walk(const ByStart& leaders, const KeySpan& span,
                    absl::FunctionRef<bool(Leader&)> visit) {
  auto next = leaders.upper_bound(span.start);
  if (next != leaders.begin()) {
    const std::string& end = std::prev(next)->second->peer.region().end_key;
    if (end.empty() || end > span.start) --next;
  }
  while (next != leaders.end() && (span.end.empty() || next->first < span.end)) {
    if (!visit(*(next++)->second)) return;
  }
}

void Resolver::ForEachCovered(const KeySpan& span, absl::FunctionRef<void(Peer&)> visit) const {
  Walk(covered_, span, [visit](Leader& leader) {
    visit(leader.peer);
    return true;
  });
}

Resolution Resolver::Resolve(const KeySpan& span, uint64_t wanted_ts) {
  const uint64_t target_ts = TargetFor(wanted_ts);
  LockFloors::Limit lowest{.ts = shared_.last_timestamp};
  RegionId region = 0;
  const auto lower = [&](RegionId id, LockFloors::Limit limit) {
    if (limit.ts >= lowest.ts) return;
    lowest = limit;
    region = id;
  };
  size_t grouped = 0;
  Walk(covered_, span, [&](Leader& leader) {
    if (!leader.group.has_value()) return !groups_.empty();
    const auto& [followers, needed] = (*leader.group)->first;
    lower(leader.peer.region().id, {.ts = ResolveAsleep(followers, needed, target_ts)});
    if (++grouped < kGroupedLeadersSeenMax) return true;
    for (const auto& [group, regions] : groups_) {
      lower(*regions.begin(), {.ts = ResolveAsleep(group.first, group.second, target_ts)});
    }
    return false;
  });
  Walk(single_, span, [&](Leader& leader) {
    const Peer& peer = leader.peer;
    const RegionId id = peer.region().id;
    if (!peer.is_asleep()) {
      lower(id, ResolveAwake(leader, span, target_ts));
    } else if (peer.is_disturbed()) {
      lower(id, {});
    } else {
      lower(id, {.ts = ResolveAsleep(peer.sleep_signals, FollowersNeeded(peer), target_ts)});
      JoinGroup(leader);
    }
    return true;
  });
  if (lowest.ts >= wanted_ts) return {.ts = lowest.ts};
  Resolution resolution{.ts = lowest.ts, .region = region};
  if (lowest.key.empty()) return resolution;
  resolution.lock_key = mvcc::DecodeUserKey(lowest.key).value_or("");
  resolution.lock_start_ts = lowest.start_ts;
  return resolution;
}

// Returns the timestamp that the leaders should confirm now.
uint64_t Resolver::TargetFor(uint64_t wanted_ts) {
  if (wanted_ts <= shared_.last_timestamp) return wanted_ts;
  if (!shared_.is_admitted) return 0;
  if (wanted_ts < unreachable_ts_ && !std::exchange(is_asking_pd_, true)) {
    ask_pd_([this, wanted_ts] {
      is_asking_pd_ = false;
      has_news_ = true;
      answered_ts_ = shared_.last_timestamp;
      if (shared_.last_timestamp < wanted_ts) unreachable_ts_ = wanted_ts;
    });
  }
  // PD's last answer counts meanwhile, because `wanted_ts` may rise faster than PD answers.
  return answered_ts_;
}

LockFloors::Limit Resolver::ResolveAwake(Leader& leader, const KeySpan& span, uint64_t target_ts) {
  Peer& peer = leader.peer;
  uint64_t ts = peer.confirmed_time().Get();
  if (ts < target_ts && peer.confirmed_time().Want()) peers_.Visit(peer);
  if (!leader.writes_ts.has_value()) leader.writes_ts = peer.writes().LowestFloor() - 1;
  if (!Injected(mvcc::WatchFault::kLatchesIgnored)) ts = std::min(ts, *leader.writes_ts);
  return floors_.Find({.peer = peer, .span = span, .ts = ts, .wanted_ts = target_ts}, leader.sweep);
}

// Returns the highest timestamp after which `needed` of the followers still slept. A hibernated
// leader has neither locks nor writes in progress.
uint64_t Resolver::ResolveAsleep(const SleepSignals& followers, size_t needed, uint64_t target_ts) {
  if (needed == 0 || Injected(mvcc::WatchFault::kSleeperTrustsBeats)) return shared_.last_timestamp;
  if (followers.size() < needed) return 0;
  absl::InlinedVector<uint64_t, 4> times;
  for (const SleepSignal& signal : followers) times.push_back(hibernation_.SleptAfter(signal));
  std::sort(times.rbegin(), times.rend());
  const uint64_t ts = times[needed - 1];
  if (ts >= target_ts) return ts;
  for (const SleepSignal& signal : followers) {
    if (hibernation_.SleptAfter(signal) < target_ts) hibernation_.CallRoll(signal.store);
  }
  return ts;
}

// Once all followers have got their signals, the numbers of these no longer matter.
void Resolver::JoinGroup(Leader& leader) {
  SleepSignals followers = leader.peer.sleep_signals;
  for (SleepSignal& signal : followers) {
    if (hibernation_.SleptAfter(signal) == 0) return;
    signal.number = 0;
  }
  std::sort(followers.begin(), followers.end());
  leader.group = groups_.try_emplace({std::move(followers), FollowersNeeded(leader.peer)}).first;
  (*leader.group)->second.insert(leader.peer.region().id);
  single_.erase(leader.peer.region().start_key);
}

void Resolver::LeaveGroup(Leader& leader) {
  if (!leader.group.has_value()) return;
  std::set<RegionId>& regions = (*leader.group)->second;
  regions.erase(leader.peer.region().id);
  if (regions.empty()) groups_.erase(*leader.group);
  leader.group.reset();
  single_[leader.peer.region().start_key] = &leader;
}

}  // namespace nokv::store
