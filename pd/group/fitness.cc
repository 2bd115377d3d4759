#include "pd/group/fitness.h"

#include "pd/health_report.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr uint64_t kSlowWriteMs = 500;
constexpr uint64_t kSlowDiskMs = 3'000;
// Members notice a fault that all of them have, such as a dead member, up to 2 s apart.
constexpr uint64_t kWorseMs = 3'000;
constexpr int kDoublingsMax = 7;

Handicap::Level LevelOf(const meta::v1::ProcessHealth& health, uint64_t write_ms) {
  const HealthFaults faults = HealthFaultsOf(health);
  if (write_ms >= kHangingWriteMs || HasFault(faults, HealthCause::kDiskFull) ||
      HasFault(faults, HealthCause::kDiskFailed) || HasFault(faults, HealthCause::kNoPeers)) {
    return Handicap::kStuck;
  }
  return faults.empty() ? Handicap::kNone : Handicap::kImpaired;
}

bool Misses(const meta::v1::ProcessHealth& health, raft::PeerId id) {
  return std::count(health.unreachable_ids().begin(), health.unreachable_ids().end(), id) > 0;
}

const meta::v1::ProcessHealth& OwnHealth(const v1::MembersResponse& view) {
  for (const v1::MemberStatus& row : view.members()) {
    if (row.member().id() == view.member_id()) return row.health();
  }
  return meta::v1::ProcessHealth::default_instance();
}

}  // namespace

void Fitness::EndWrite(uint64_t now_ms) {
  // One long write that has ended, as after a pause of the process, doesn't make a disk slow.
  const uint64_t write_ms = std::min(WriteMs(now_ms), kSlowDiskMs / 2);
  slow_writes_ms_ = write_ms >= kSlowWriteMs ? slow_writes_ms_ + write_ms : 0;
  write_begun_ms_.reset();
}

bool Fitness::IsDiskSlow(uint64_t now_ms) const {
  return slow_writes_ms_ + WriteMs(now_ms) >= kSlowDiskMs;
}

bool Fitness::IsImpaired(uint64_t now_ms) const {
  return !process_faults_.empty() || IsDiskSlow(now_ms) || WriteMs(now_ms) >= kHangingWriteMs;
}

meta::v1::ProcessHealth Fitness::Report(uint64_t now_ms) const {
  HealthFaults faults = process_faults_;
  // A write that is repeated for lack of space or descriptors looks like one that hangs.
  if (IsDiskSlow(now_ms) && !HasFault(faults, HealthCause::kDiskFull) &&
      !HasFault(faults, HealthCause::kNotAccepting)) {
    faults.push_back({HealthCause::kDiskSlow});
  }
  std::set<raft::PeerId> reached;
  std::vector<raft::PeerId> missed;
  for (const v1::Member& member : roster_.members()) {
    if (links_.IsUnreachable(member.id(), now_ms)) {
      missed.push_back(member.id());
    } else {
      reached.insert(member.id());
    }
  }
  if (!HasMajority(roster_, reached)) faults.push_back({HealthCause::kNoPeers});
  meta::v1::ProcessHealth report = HealthReportOf(faults);
  report.mutable_unreachable_ids()->Add(missed.begin(), missed.end());
  return report;
}

std::map<raft::PeerId, Handicap> Fitness::Handicaps(uint64_t now_ms) const {
  const meta::v1::ProcessHealth own = Report(now_ms);
  std::map<raft::PeerId, const meta::v1::ProcessHealth*> reports = {{self_, &own}};
  std::map<raft::PeerId, Handicap> handicaps = {{self_, {LevelOf(own, WriteMs(now_ms))}}};
  for (const v1::Member& member : roster_.members()) {
    const Link* const link = links_.Find(member.id());
    if (member.is_learner() || link == nullptr || !link->IsHeard(now_ms)) continue;
    if (link->health.has_value()) {
      reports[member.id()] = &*link->health;
      handicaps[member.id()] = {LevelOf(*link->health, link->write_ms)};
    } else {  // An older program doesn't tell whom it reaches.
      handicaps[member.id()] = {LevelOf({}, link->write_ms), kVotersMax};
    }
  }
  for (const auto& [id, report] : reports) {
    for (const v1::Member& other : roster_.members()) {
      const bool is_broken = Misses(*report, other.id()) ||
                             (reports.contains(other.id()) && Misses(*reports[other.id()], id));
      if (is_broken && !other.is_learner()) ++handicaps[id].broken_links;
    }
  }
  return handicaps;
}

raft::PeerId Fitness::ChooseRelief(const std::set<raft::PeerId>& candidates, bool is_outpaced,
                                   uint64_t now_ms) {
  const std::optional<uint64_t> worse_since_ms = std::exchange(worse_since_ms_, std::nullopt);
  if (!IsImpaired(now_ms) && !links_.HasBrokenLink(now_ms)) {
    attempts_ = 0;
    return raft::kNobody;
  }
  if (candidates.empty()) return raft::kNobody;
  const std::map<raft::PeerId, Handicap> handicaps = Handicaps(now_ms);
  raft::PeerId best = self_;
  for (const auto& [id, handicap] : handicaps) {
    if (candidates.contains(id) && handicap < handicaps.at(best)) best = id;
  }
  if (best == self_) return raft::kNobody;
  // The others commit entries without a leader whose disk hangs. But it can't apply them.
  if (is_outpaced && WriteMs(now_ms) >= kHangingWriteMs) return best;
  worse_since_ms_ = worse_since_ms.value_or(now_ms);
  // An attempt that fails stops all saves for an election timeout, so attempts get rarer.
  if (now_ms < *worse_since_ms_ + (kWorseMs << attempts_)) return raft::kNobody;
  attempts_ = std::min(attempts_ + 1, kDoublingsMax);
  worse_since_ms_.reset();
  return best;
}

HealthFaults OwnFaults(const v1::MembersResponse& view) { return HealthFaultsOf(OwnHealth(view)); }

absl::Status CheckFitness(const v1::MembersResponse& view) {
  if (Misses(OwnHealth(view), view.leader_id())) {
    return UnavailableError("PD member {} can't reach its leader, member {}; check the network",
                            view.member_id(), view.leader_id());
  }
  const HealthFaults faults = OwnFaults(view);
  const auto is_fit = [](const v1::MemberStatus& row) {
    return !row.is_silent() && row.health().faults().empty();
  };
  if (faults.empty() || std::none_of(view.members().begin(), view.members().end(), is_fit)) {
    return absl::OkStatus();
  }
  return UnavailableError("PD member {} {}; {}", view.member_id(), DescribeFault(faults.front()),
                          HealthTextOf(faults.front().cause).advice);
}

}  // namespace nokv::pd
