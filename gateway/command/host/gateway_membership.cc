#include "gateway/command/host/gateway_membership.h"

#include "engine/base/health_text.h"
#include "gateway/backend/key_encoding.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace nokv::command {
namespace {

// A longer step means that this process was stopped, and not that the others were silent.
constexpr uint64_t kMembershipStepMsMax = 500;

// Less than kSilenceMs. So a gateway that is cut off from everything has no fresh list when it
// misses the master.
constexpr uint64_t kFreshListMs = 1500;

constexpr int kReturnsCountedMax = 6;
constexpr uint64_t kReturnsCountMs = 900'000;

bool IsBetterMaster(const GatewayCard& a, const GatewayCard& b) {
  return std::tie(b.term, a.started_ms, a.id) < std::tie(a.term, b.started_ms, b.id);
}

}  // namespace

// A lack of PD shows in `has_cluster`, which older programs understand too.
Impairment ImpairmentOf(const HealthFaults& faults) {
  const auto has = [&faults](HealthCause cause) { return HasFault(faults, cause); };
  if (has(HealthCause::kNoPeers) || has(HealthCause::kCpuStarved)) return Impairment::kBadService;
  const bool refuses = has(HealthCause::kNotAccepting) || has(HealthCause::kCertificateExpired);
  return refuses ? Impairment::kNoNewClients : Impairment::kNone;
}

void GatewayMembership::SetOwn(GatewayCard own) {
  own_ = std::move(own);
  Decide();
}

void GatewayMembership::Leave() {
  has_left_ = own_.is_leaving = true;
  Decide();
}

bool GatewayMembership::SwitchMaster() {
  if (serving_.size() < 2 || own_.is_leaving) return false;
  const std::string before = master_.id;
  own_.term = before == own_.id ? 0 : ++highest_term_;
  // Without a term, the oldest gateway becomes the master.
  for (const GatewayCard& card : serving_) {
    own_.started_ms = std::max(own_.started_ms, card.started_ms + 1);
  }
  Decide();
  return master_.id != before;
}

void GatewayMembership::NoteList(std::set<uint64_t> peers) {
  listed_ = std::move(peers);
  if (!first_list_ms_ || now_ms_ >= last_list_ms_ + kSilenceMs) first_list_ms_ = now_ms_;
  last_list_ms_ = now_ms_;
  Decide();
}

void GatewayMembership::NoteCard(uint64_t peer, GatewayCard card) {
  Peer& known = peers_[peer];
  const bool is_news = !Serves(peer, known) || known.card != card;
  if (card.service == own_.service) highest_term_ = std::max(highest_term_, card.term);
  known = {.card = std::move(card), .heard_ms = now_ms_};
  if (is_news) Decide();
}

void GatewayMembership::NoteBytes(uint64_t peer) {
  const auto found = peers_.find(peer);
  if (found != peers_.end()) found->second.heard_ms = now_ms_;
}

void GatewayMembership::NoteClosed(uint64_t peer) {
  if (peers_.erase(peer) > 0) Decide();
}

void GatewayMembership::Advance(uint64_t elapsed_ms) {
  const uint64_t step_ms = std::min(elapsed_ms, kMembershipStepMsMax);
  now_ms_ += step_ms;
  own_.has_cluster = first_list_ms_ && now_ms_ < last_list_ms_ + kSilenceMs;
  const bool is_behind = std::any_of(peers_.begin(), peers_.end(), [this](const auto& item) {
    return item.second.card.impairment() < own_.impairment() && Serves(item.first, item.second);
  });
  // Without descriptors a gateway can't connect to new peers, so it never gets their cards.
  const bool may_be_behind = own_.impairment() == Impairment::kNoNewClients && HearsNoPeer();
  behind_ms_ = is_behind || may_be_behind ? behind_ms_ + step_ms : 0;
  DecideOnSteppingAside();
  own_.is_leaving = has_left_ || steps_aside();
  Decide();
}

// Too many clients fill each gateway that becomes the master. So a gateway that only lacks room
// waits twice as long each time.
void GatewayMembership::DecideOnSteppingAside() {
  if (now_ms_ >= returned_ms_ + kReturnsCountMs) returns_ = 0;
  if (behind_ms_ > 0) {
    const int doublings = own_.impairment() == Impairment::kNoNewClients ? returns_ : 0;
    steps_aside_ |= behind_ms_ >= (kCutOffMs << doublings);
  } else if (std::exchange(steps_aside_, false)) {
    returns_ = std::min(returns_ + 1, kReturnsCountedMax);
    returned_ms_ = now_ms_;
  }
}

bool GatewayMembership::HearsNoPeer() const {
  const auto is_heard = [this](const auto& peer) {
    return now_ms_ < peer.second.heard_ms + kSilenceMs;
  };
  return !listed_.empty() && std::none_of(peers_.begin(), peers_.end(), is_heard);
}

SlotRange GatewayMembership::OwnSlots() const {
  for (const Shard& shard : shards_) {
    if (shard.gateway.id == own_.id) return shard.slots;
  }
  return {};
}

const Shard& GatewayMembership::ShardOf(int slot) const {
  for (const Shard& shard : shards_) {
    if (shard.slots.Contains(slot)) return shard;
  }
  return shards_.back();
}

bool GatewayMembership::Serves(uint64_t id, const Peer& peer) const {
  return listed_.contains(id) && now_ms_ < peer.heard_ms + kSilenceMs && !peer.card.is_leaving &&
         peer.card.service == own_.service;
}

// A gateway that is new, or was cut off, first waits for the cards of the others: one of them may
// be the master. The wait is limited, because dead gateways and older programs send none.
bool GatewayMembership::MayClaim() const {
  if (!first_list_ms_ || now_ms_ >= last_list_ms_ + kFreshListMs) return false;
  return now_ms_ >= *first_list_ms_ + kSilenceMs ||
         std::all_of(listed_.begin(), listed_.end(), [this](uint64_t id) {
           const auto found = peers_.find(id);
           return found != peers_.end() && now_ms_ < found->second.heard_ms + kSilenceMs;
         });
}

void GatewayMembership::Decide() {
  ++version_;
  serving_.clear();
  for (const auto& [id, peer] : peers_) {
    if (Serves(id, peer)) serving_.push_back(peer.card);
  }
  const auto best = std::min_element(serving_.begin(), serving_.end(), IsBetterMaster);
  if (best == serving_.end() || (!own_.is_leaving && IsBetterMaster(own_, *best))) {
    if (own_.term == 0 && MayClaim()) own_.term = ++highest_term_;
    master_ = own_;
  } else {
    own_.term = 0;
    master_ = *best;
  }

  // Gateways behind a load balancer share an address. This one comes first, so it is kept.
  if (!own_.is_leaving || serving_.empty()) serving_.insert(serving_.begin(), own_);
  std::stable_sort(serving_.begin(), serving_.end(), [](const auto& a, const auto& b) {
    return std::tie(a.host, a.port) < std::tie(b.host, b.port);
  });
  serving_.erase(std::unique(serving_.begin(), serving_.end(),
                             [](const auto& a, const auto& b) { return a.HasAddressOf(b); }),
                 serving_.end());
  DivideSlots();
}

void GatewayMembership::DivideSlots() {
  const std::vector<Shard> before = std::exchange(shards_, {});
  for (const GatewayCard& card : serving_) {
    if (card.is_in_cluster_mode) shards_.push_back({.slots = {}, .gateway = card});
  }
  if (shards_.empty()) shards_.push_back({.slots = {}, .gateway = own_});
  const auto count = static_cast<int>(shards_.size());
  for (int i = 0; i < count; ++i) {
    Shard& shard = shards_[static_cast<size_t>(i)];
    shard.slots = {.start = backend::kSlots * i / count, .end = backend::kSlots * (i + 1) / count};
    const auto old = std::find_if(before.begin(), before.end(), [&](const Shard& other) {
      return other.gateway.HasAddressOf(shard.gateway);
    });
    shard.since_version = old == before.end() ? ++version_ : old->since_version;
  }
}

}  // namespace nokv::command
