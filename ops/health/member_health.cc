#include "ops/health/member_health.h"

#include "ops/text/text.h"
#include "pd/health_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace nokv::health {
namespace {

using pd::v1::MembersResponse;
using pd::v1::MemberStatus;

constexpr uint64_t kCurrentEntriesBehindMax = 64;
constexpr int64_t kWrongClockMs = 3'000;  // A busy machine delays the reports of a correct clock.
constexpr uint64_t kSlowWriteMs = 3'000;  // For older programs, which report no faults.

std::string NameOfMember(const MemberStatus& member) {
  return fmt::format("PD member {} at {}", member.member().id(),
                     cli::Escape(member.member().address()));
}

struct AgedFinding {
  Finding finding = {};
  uint64_t age_ms = 0;
};

void AddMemberFaults(const MemberStatus& member, std::vector<AgedFinding>& out) {
  HealthFaults faults = pd::HealthFaultsOf(member.health());
  if (!member.has_health() && member.write_ms() >= kSlowWriteMs) {
    faults.push_back({HealthCause::kDiskSlow});
  }
  for (HealthFault& fault : faults) {
    if (fault.cause == HealthCause::kNoPeers) continue;  // Other findings name the peers.
    // A member ends after a failure of its disk. Its other faults may be over.
    if (member.is_silent() && fault.cause != HealthCause::kDiskFailed) continue;
    std::replace_if(
        fault.detail.begin(), fault.detail.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
    const Level level = fault.cause == HealthCause::kCpuStarved ? Level::kWarning : Level::kProblem;
    out.push_back({{level, NameOfMember(member) + " " + DescribeFault(fault),
                    std::string(HealthTextOf(fault.cause).advice)}});
  }
}

void AddMemberLinks(const MembersResponse& view, const MemberStatus& member,
                    std::vector<AgedFinding>& out) {
  for (const uint64_t id : member.health().unreachable_ids()) {
    const MemberStatus* const other = FindMember(view, id);
    if (other == nullptr || other->is_silent()) continue;
    out.push_back({{Level::kProblem, NameOfMember(member) + " can't reach " + NameOfMember(*other),
                    std::string(HealthTextOf(HealthCause::kNoPeers).advice)}});
  }
}

std::vector<AgedFinding> JudgeMembers(const MembersResponse& view) {
  std::vector<AgedFinding> out;
  if (view.cluster_id() == 0) return out;
  if (CountSpareVoters(view) < 0) {
    out.push_back({{Level::kOutage, "PD has no leader, because no majority of its members runs",
                    "start the unreachable members; if they are lost for good, see `nokv pd-member "
                    "recover --help`"}});
  } else if (view.leader_id() == 0) {
    out.push_back({{Level::kOutage, "PD has no leader",
                    "if this lasts, check the network between the members of PD"}});
  }
  for (const MemberStatus& member : view.members()) {
    if (!member.is_silent()) continue;
    out.push_back({{Level::kProblem, NameOfMember(member) + " is silent (unreachable)",
                    "start it, or repair its network; if it is lost for good, see \"Replace a "
                    "member\" in docs/operate/pd.md"},
                   member.silent_ms()});
  }
  for (const MemberStatus& member : view.members()) {
    AddMemberFaults(member, out);
    if (member.is_silent()) continue;
    if (member.clock_ahead_ms() >= kWrongClockMs || member.clock_ahead_ms() <= -kWrongClockMs) {
      out.push_back({{Level::kProblem,
                      fmt::format("{} has a clock that is {} the others", NameOfMember(member),
                                  member.clock_ahead_ms() > 0 ? "ahead of" : "behind"),
                      "check NTP on its machine"}});
    }
    AddMemberLinks(view, member, out);
  }
  return out;
}

}  // namespace

const MemberStatus* FindMember(const MembersResponse& view, uint64_t id) {
  for (const MemberStatus& member : view.members()) {
    if (member.member().id() == id) return &member;
  }
  return nullptr;
}

int CountVoters(const MembersResponse& view) {
  return static_cast<int>(
      std::count_if(view.members().begin(), view.members().end(),
                    [](const MemberStatus& member) { return !member.member().is_learner(); }));
}

int CountSpareVoters(const MembersResponse& view) {
  const auto running =
      std::count_if(view.members().begin(), view.members().end(), [](const MemberStatus& member) {
        return !member.member().is_learner() && !member.is_silent();
      });
  return static_cast<int>(running) - (CountVoters(view) / 2 + 1);
}

bool IsCurrent(const MemberStatus& member) {
  return !member.is_silent() && member.entries_behind() <= kCurrentEntriesBehindMax;
}

std::vector<Finding> MemberFindings(const MembersResponse& view) {
  std::vector<Finding> findings;
  for (AgedFinding& aged : JudgeMembers(view)) findings.push_back(std::move(aged.finding));
  return findings;
}

std::vector<daemon::Problem> ProblemsOf(const MembersResponse& view) {
  std::vector<daemon::Problem> problems;
  for (AgedFinding& aged : JudgeMembers(view)) {
    problems.push_back({.text = std::move(aged.finding.text),
                        .age = absl::Milliseconds(static_cast<int64_t>(aged.age_ms))});
  }
  return problems;
}

}  // namespace nokv::health
