#include "raftstore/store/runtime/store_health.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

// Stores notice the begin and the end of a common fault at different times. These two cover the
// differences, so that such a fault moves no leader.
constexpr uint64_t kTroubleLastsMs = 2'500;
constexpr uint64_t kTroubleLingersMs = 5'000;

// Overload comes in bursts, so a grace period shrinks slowly: by one tick in this time.
constexpr uint64_t kGraceDecayMs = 2'000;

constexpr uint64_t kProbationMsMin = 10'000;
constexpr uint64_t kProbationMsMax = 600'000;
constexpr uint64_t kProbationFactor = 4;

constexpr Troubles kFullDisk = TroubleOf(HealthCause::kDiskFull);
constexpr Troubles kSlowDisk = TroubleOf(HealthCause::kDiskSlow) | kDiskHangs;
constexpr Troubles kIsolated = TroubleOf(HealthCause::kNoPeers);
constexpr Troubles kOnlySlower =
    TroubleOf(HealthCause::kDiskSlow) | TroubleOf(HealthCause::kCpuStarved) | kOnProbation;

// Each line is worse for the clients of a leader than all lines before it together.
constexpr std::array<Troubles, 6> kTroubleTiers = {
    kOnlySlower,
    kDiskHangs,  // The followers still commit.
    kCutOff,
    TroubleOf(HealthCause::kNotAccepting) | TroubleOf(HealthCause::kCertificateExpired),
    kFullDisk | TroubleOf(HealthCause::kNoPd),  // No writes.
    kIsolated,
};

}  // namespace

uint32_t RankOf(Troubles troubles) {
  uint32_t rank = 0;
  for (size_t tier = 0; tier < kTroubleTiers.size(); ++tier) {
    if ((troubles & kTroubleTiers[tier]) != 0) rank |= 1U << tier;
  }
  return rank;
}

void StoreHealth::Watch(const std::set<StoreId>& stores) {
  std::erase_if(others_, [&](const auto& other) { return !stores.contains(other.first); });
  for (const StoreId store : stores) others_.try_emplace(store, Other{.answered_ms = now_ms_});
}

void StoreHealth::NoteAnswer(StoreId store) {
  const auto other = others_.find(store);
  if (other != others_.end()) other->second.answered_ms = now_ms_;
}

void StoreHealth::NoteStanding(StoreId store, std::optional<Standing> standing) {
  const auto other = others_.find(store);
  if (other != others_.end()) other->second.standing = standing;
}

void StoreHealth::Observe(Observation observation) {
  now_ms_ += observation.passed_ms;
  std::erase_if(grace_ends_ms_, [this](const auto& end) { return end.second <= now_ms_; });
  if (observation.has_new_timestamp) timestamp_ms_ = now_ms_;
  const bool has_pd = now_ms_ - timestamp_ms_ < kSilentMs;
  faults_ = std::move(observation.faults);
  if (!has_pd) faults_.push_back({.cause = HealthCause::kNoPd});
  // A store whose regions all work is not to blame for the stores that it misses.
  if (!(has_pd && observation.knows_leaders) && IsIsolated()) {
    faults_.push_back({.cause = HealthCause::kNoPeers});
  }
  Troubles now = observation.does_disk_hang ? kDiskHangs : 0;
  if (observation.is_cut_off && has_pd) now |= kCutOff;
  for (const HealthFault& fault : faults_) now |= TroubleOf(fault.cause);
  FollowEpisodes(now);

  steps_aside_ = knows_full_disk_ = false;
  for (const auto& [store, other] : others_) {
    steps_aside_ |= ShouldYieldTo(store);
    knows_full_disk_ |= (other.standing.value_or(Standing()).now & kFullDisk) != 0;
  }
  if (now_ms_ >= probation_ends_ms_) has_handed_over_ = false;
  if (now_ms_ >= probation_ends_ms_ + kProbationMsMax) probation_ms_ = 0;
  if (steps_aside_) probation_ends_ms_ = now_ms_ + std::max(probation_ms_, kProbationMsMin);
  if (now_ms_ < probation_ends_ms_) own_.recent |= kOnProbation;
}

bool StoreHealth::IsIsolated() const {
  const size_t missing = Unreachable().size();
  return missing > 0 && (missing == others_.size() || 2 * missing > others_.size() + 1);
}

void StoreHealth::FollowEpisodes(Troubles now) {
  own_ = {.now = now};
  lasting_ = now & kSlowDisk;  // DiskPace has waited already.
  for (size_t bit = 0; bit < episodes_.size(); ++bit) {
    const Troubles trouble = Troubles{1} << bit;
    Episode& episode = episodes_[bit];
    if ((now & trouble) != 0) {
      if (now_ms_ >= episode.ends_ms) episode.began_ms = now_ms_;
      episode.ends_ms = now_ms_ + kTroubleLingersMs;
      if (now_ms_ - episode.began_ms >= kTroubleLastsMs) lasting_ |= trouble;
    }
    if (now_ms_ < episode.ends_ms) own_.recent |= trouble;
  }
}

void StoreHealth::NoteHandOver() {
  if (std::exchange(has_handed_over_, true)) return;
  probation_ms_ = std::clamp(probation_ms_ * kProbationFactor, kProbationMsMin, kProbationMsMax);
  probation_ends_ms_ = now_ms_ + probation_ms_;
}

void StoreHealth::NoteGrace(StoreId store, uint64_t ticks) {
  if (ticks > GraceOf(store)) grace_ends_ms_[store] = now_ms_ + ticks * kGraceDecayMs;
}

uint64_t StoreHealth::GraceOf(StoreId store) const {
  const auto end = grace_ends_ms_.find(store);
  return end == grace_ends_ms_.end() ? 0 : (end->second - now_ms_) / kGraceDecayMs;
}

uint64_t StoreHealth::GraceOf(const Region& region) const {
  uint64_t ticks = 0;
  for (const nokv::Peer& peer : region.peers) ticks = std::max(ticks, GraceOf(peer.store));
  return ticks;
}

std::vector<StoreId> StoreHealth::Unreachable() const {
  std::vector<StoreId> stores;
  for (const auto& [store, other] : others_) {
    if (now_ms_ - other.answered_ms >= kSilentMs) stores.push_back(store);
  }
  return stores;
}

bool StoreHealth::RefusesWork() const {
  return (own_.now & (kFullDisk | kSlowDisk | kIsolated)) != 0 || (own_.recent & kOnProbation) != 0;
}

HealthFaults StoreHealth::ReasonsToAvoid() const {
  Troubles reasons = own_.now & kIsolated;
  for (const auto& [store, other] : others_) {
    if (ShouldYieldTo(store)) reasons |= lasting_ & ~StandingOf(store)->recent & ~kOnlySlower;
  }
  if ((reasons & kDiskHangs) != 0) reasons |= kSlowDisk;
  HealthFaults faults = faults_;
  std::erase_if(faults, [&](const auto& fault) { return (reasons & TroubleOf(fault.cause)) == 0; });
  return faults;
}

std::optional<Standing> StoreHealth::StandingOf(StoreId store) const {
  // An older program may have the same faults. With a slow disk, it refuses to take over.
  const Standing assumed{.now = own_.now & ~kSlowDisk, .recent = own_.now & ~kSlowDisk};
  const auto other = others_.find(store);
  if (other == others_.end()) return assumed;
  if (now_ms_ - other->second.answered_ms >= kSilentMs) return std::nullopt;
  return other->second.standing.value_or(assumed);
}

bool StoreHealth::ShouldYieldTo(StoreId store) const {
  const std::optional<Standing> other = StandingOf(store);
  return other.has_value() && (other->now & (kFullDisk | kDiskHangs)) == 0 &&
         RankOf(other->recent) < RankOf(lasting_);
}

bool StoreHealth::MayYieldTo(StoreId store) const {
  const Troubles other = StandingOf(store).value_or(Standing()).now;
  return (other & kDiskHangs) == 0 && RankOf(other) <= RankOf(own_.now);
}

bool StoreHealth::AcceptsTransferFrom(StoreId store) const {
  const auto other = others_.find(store);
  const bool is_informed = other != others_.end() && other->second.standing.has_value();
  return (own_.now & (is_informed ? kDiskHangs : kSlowDisk)) == 0;
}

bool StoreHealth::ShouldCampaignLate(const Region& region, StoreId self) const {
  if (own_.now == 0) return false;
  return std::any_of(region.peers.begin(), region.peers.end(), [&](const nokv::Peer& peer) {
    if (peer.store == self || peer.role == PeerRole::kLearner) return false;
    const std::optional<Standing> other = StandingOf(peer.store);
    return other.has_value() &&
           ((own_.now & kDiskHangs) != 0 || RankOf(other->now) < RankOf(own_.now));
  });
}

bool StoreHealth::HasMajorityWithout(Troubles troubles, const Region& region, StoreId self) const {
  int balance = 0;
  for (const nokv::Peer& peer : region.peers) {
    if (peer.role == PeerRole::kLearner || peer.role == PeerRole::kDemotingVoter) continue;
    const Standing voter =
        peer.store == self ? own_ : StandingOf(peer.store).value_or(Standing{.now = kIsolated});
    balance += (voter.now & troubles) == 0 ? 1 : -1;
  }
  return balance > 0;
}

bool StoreHealth::CanElect(const Region& region, StoreId self) const {
  return HasMajorityWithout(kFullDisk | kDiskHangs | kIsolated, region, self);
}

bool StoreHealth::LacksSpace(const Region& region, StoreId self) const {
  return knows_full_disk_ && !HasMajorityWithout(kFullDisk, region, self);
}

}  // namespace nokv::store
