#include "cmd/pd/member_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace nokv::placement {
namespace {

using pd::v1::MembersResponse;
using pd::v1::MemberStatus;

constexpr uint64_t kCurrentEntriesBehindMax = 64;
constexpr int64_t kWrongClockMs = 3'000;  // A busy machine delays the reports of a correct clock.
constexpr uint64_t kSlowWriteMs = 3'000;  // As for stores.

std::string NameOfMember(const MemberStatus& member) {
  return fmt::format("PD member {} at {}", member.member().id(), member.member().address());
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

std::vector<daemon::Problem> ProblemsOf(const MembersResponse& view) {
  std::vector<daemon::Problem> problems;
  if (view.cluster_id() == 0) return problems;
  if (CountSpareVoters(view) < 0) {
    problems.push_back({.text = "PD has no leader, because no majority of its members runs"});
  } else if (view.leader_id() == 0) {
    problems.push_back({.text = "PD has no leader"});
  }
  for (const MemberStatus& member : view.members()) {
    if (!member.is_silent()) continue;
    problems.push_back({.text = NameOfMember(member) + " is silent",
                        .age = absl::Milliseconds(static_cast<int64_t>(member.silent_ms()))});
  }
  for (const MemberStatus& member : view.members()) {
    if (member.is_silent()) continue;
    if (member.clock_ahead_ms() >= kWrongClockMs || member.clock_ahead_ms() <= -kWrongClockMs) {
      problems.push_back(
          {.text = fmt::format("{} has a clock that is {} the others", NameOfMember(member),
                               member.clock_ahead_ms() > 0 ? "ahead of" : "behind")});
    }
    if (member.write_ms() >= kSlowWriteMs) {
      problems.push_back({.text = NameOfMember(member) + " has a disk that hangs or is slow"});
    }
  }
  return problems;
}

}  // namespace nokv::placement
