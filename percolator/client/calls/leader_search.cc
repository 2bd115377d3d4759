#include "percolator/client/calls/leader_search.h"

#include "percolator/client/routing/commands.h"
#include "percolator/client/routing/reactions.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace nokv::client {
namespace {

constexpr absl::Duration kProbeTimeout = absl::Seconds(1);
constexpr absl::Duration kRoutesInterval = absl::Milliseconds(500);

// No version is as old as timestamp 1, so the answer is small.
kv::v1::Command ProbeOf(const Target& target, const std::string& key,
                        const Environment& environment) {
  kv::v1::Command command;
  command.mutable_get()->set_key(key.empty() ? std::string(1, '\0') : key);
  command.mutable_get()->set_read_ts(1);
  kv::v1::Context& context = ContextOf(command);
  context.set_cluster_id(environment.cluster_id);
  context.set_region_id(target.region->id());
  *context.mutable_epoch() = target.region->epoch();
  *context.mutable_peer() = target.peer;
  context.set_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(kProbeTimeout)));
  context.set_may_use_system_keys(key.starts_with('\xff'));
  context.set_restore_id(environment.options.restore_id);
  return command;
}

bool HasVoter(const meta::v1::Region& region, uint64_t peer_id) {
  return std::any_of(region.peers().begin(), region.peers().end(), [peer_id](const auto& peer) {
    return peer.id() == peer_id && peer.role() != meta::v1::PEER_ROLE_LEARNER;
  });
}

}  // namespace

uint64_t LeaderSearch::Begin(const Target& target, std::shared_ptr<Caller> caller) {
  attempts_.emplace_hint(attempts_.end(), ++last_attempt_,
                         Attempt{.late_nanos = environment_.DeadlineAfter(kLateAfter),
                                 .region = target.region,
                                 .store_id = target.peer.store_id(),
                                 .caller = std::move(caller)});
  Arm();
  return last_attempt_;
}

// One timer serves all attempts.
void LeaderSearch::Arm() {
  if (is_armed_ || attempts_.empty()) return;
  is_armed_ = true;
  environment_.After(kInterval, [this] {
    is_armed_ = false;
    ProbeLate();
    Arm();
  });
}

// If many regions are late, they take turns.
void LeaderSearch::ProbeLate() {
  const uint64_t now_nanos = environment_.now_nanos();
  std::map<Suspect, const Attempt*> late;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.late_nanos > now_nanos) break;
    late[attempt.suspect()] = &attempt;
  }
  const bool asks_pd = !late.empty() && now_nanos >= next_routes_nanos_;
  if (asks_pd) next_routes_nanos_ = environment_.DeadlineAfter(kRoutesInterval);
  auto next = late.upper_bound(last_probed_);
  for (size_t i = 0; i < std::min(late.size(), kRegionsPerIntervalMax); ++i, ++next) {
    if (next == late.end()) next = late.begin();
    last_probed_ = next->first;
    const Attempt& attempt = *next->second;
    const std::string& key = attempt.caller->key_in_region();
    if (asks_pd) AskPd(key);
    const std::optional<Target> cached = cache_.Find(key);
    const auto& region = cached.has_value() ? cached->region : attempt.region;
    for (const meta::v1::Peer& peer : region->peers()) {
      const bool is_voter = peer.role() != meta::v1::PEER_ROLE_LEARNER;
      if (is_voter && peer.store_id() != attempt.store_id) Probe(attempt, region, peer);
    }
  }
}

// Takes only a newer epoch from PD. The cache may know the leader better.
void LeaderSearch::AskPd(const std::string& key) {
  using Response = absl::StatusOr<pd::v1::GetRegionByKeyResponse>;
  pd::v1::GetRegionByKeyRequest request;
  request.set_cluster_id(environment_.cluster_id);
  request.set_key(key);
  const auto take = [this](const Response& response) {
    if (!response.ok() || !IsUsable(response->route().region())) return;
    const pd::v1::Route& route = response->route();
    for (const meta::v1::Store& store : route.stores()) {
      if (!store.address().empty()) cache_.SetAddress(store.id(), store.address());
    }
    if (!cache_.Has(route.region())) cache_.Insert(route.region(), route.leader_peer_id());
  };
  environment_.dependencies.pd.GetRegionByKey(std::move(request),
                                              environment_.gate->Wrap<Response>(take));
}

void LeaderSearch::Probe(const Attempt& late, const std::shared_ptr<const meta::v1::Region>& region,
                         const meta::v1::Peer& peer) {
  using Reply = absl::StatusOr<kv::v1::CommandResult>;
  std::optional<std::string> address = cache_.AddressOf(peer.store_id());
  if (!address.has_value()) return;
  const Target asked{.region = region, .peer = peer, .address = *std::move(address)};
  // The answer says nothing about later attempts: by then their store may lead again.
  const auto take = [this, asked, suspect = late.suspect(),
                     last_attempt = last_attempt_](const Reply& reply) {
    if (!reply.ok() || !IsAnswer(kv::v1::Command::kGet, *reply)) return;
    cache_.NoteAnswer(asked.peer.store_id());
    if (Learn(asked, *reply)) AbandonUpTo(last_attempt, suspect);
  };
  environment_.dependencies.network.Call(asked.address,
                                         ProbeOf(asked, late.caller->key_in_region(), environment_),
                                         kProbeTimeout, environment_.gate->Wrap<Reply>(take));
}

// Returns true if the answer to a probe has given the cache a better route. A hint at a known voter
// is not enough, because a follower may be behind. That voter gets a probe of its own.
bool LeaderSearch::Learn(const Target& asked, const kv::v1::CommandResult& result) {
  const errors::v1::RegionError* const error = RegionErrorOf(result);
  if (error == nullptr) {
    if (cache_.SetLeader(asked.region->id(), asked.peer.id())) cache_.Confirm(asked.region->id());
    return true;
  }
  const bool names_stranger = error->not_leader().has_leader() &&
                              !HasVoter(*asked.region, error->not_leader().leader().id());
  if (!names_stranger && !error->has_epoch_not_match()) return false;
  ReactTo(*error, asked, cache_);
  return true;
}

void LeaderSearch::AbandonUpTo(uint64_t last_attempt, const Suspect& suspect) {
  std::vector<std::shared_ptr<Caller>> callers;
  for (auto item = attempts_.begin(); item != attempts_.end() && item->first <= last_attempt;) {
    if (item->second.suspect() != suspect) {
      ++item;
      continue;
    }
    callers.push_back(std::move(item->second.caller));
    item = attempts_.erase(item);
  }
  if (!callers.empty()) cache_.NoteSilence(suspect.second);
  for (const std::shared_ptr<Caller>& caller : callers) caller->Abandon(suspect.second);
}

}  // namespace nokv::client
