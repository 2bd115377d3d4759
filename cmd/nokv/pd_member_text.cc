#include "cmd/nokv/pd_member_text.h"

#include "cmd/nokv/layout.h"
#include "ops/health/member_health.h"
#include "ops/text/text.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace nokv::cli {
namespace {

using pd::v1::MembersResponse;
using pd::v1::MemberStatus;

std::string MemberRoleText(const MembersResponse& view, const MemberStatus& member) {
  if (member.member().id() == view.leader_id()) return "leader";
  return member.member().is_learner() ? "learner" : "follower";
}

std::string MemberStateText(const MemberStatus& member) {
  if (member.is_silent()) return "silent";
  return health::IsCurrent(member) ? "up" : "catching up";
}

}  // namespace

std::vector<std::string> MemberProblems(const MembersResponse& view) {
  std::vector<std::string> lines;
  for (const health::Finding& finding : health::MemberFindings(view)) lines.push_back(finding.text);
  return lines;
}

// Programs that know the setting also report their scrub.
uint64_t MemberWithoutReplicasSetting(const MembersResponse& view) {
  for (const MemberStatus& member : view.members()) {
    if (!member.has_scrub()) return member.member().id();
  }
  return 0;
}

std::string MembersText(const MembersResponse& view) {
  TextTable table({{"PD MEMBER"},
                   {"ADDRESS", Align::kLeft},
                   {"ROLE", Align::kLeft},
                   {"STATE", Align::kLeft},
                   {"SILENT"},
                   {"BEHIND"},
                   {"CLOCK"}});
  for (const MemberStatus& member : view.members()) {
    const bool is_silent = member.is_silent();
    const auto silent_seconds = static_cast<int64_t>(member.silent_ms() / 1'000);
    const int64_t clock_tenths = member.clock_ahead_ms() / 100;
    table.AddRow(
        {std::to_string(member.member().id()), Escape(member.member().address()),
         MemberRoleText(view, member), MemberStateText(member),
         is_silent ? absl::FormatDuration(absl::Seconds(silent_seconds)) : "",
         is_silent ? "" : std::to_string(member.entries_behind()),
         is_silent ? "" : fmt::format("{:+.1f}s", static_cast<double>(clock_tenths) / 10)});
  }
  const bool has_learner = health::CountVoters(view) < view.members_size();
  if (!has_learner) return table.ToString();
  return table.ToString() +
         "a learner gets its vote when it has all records and the number of voters becomes odd\n";
}

nlohmann::ordered_json MembersJson(const MembersResponse& view) {
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  for (const MemberStatus& member : view.members()) {
    rows.push_back({{"id", member.member().id()},
                    {"address", member.member().address()},
                    {"is_leader", member.member().id() == view.leader_id()},
                    {"is_voter", !member.member().is_learner()},
                    {"is_silent", member.is_silent()},
                    {"is_current", health::IsCurrent(member)},
                    {"silent_seconds", member.silent_ms() / 1'000},
                    {"entries_behind", member.entries_behind()},
                    {"clock_ahead_milliseconds", member.clock_ahead_ms()},
                    {"write_milliseconds", member.write_ms()}});
  }
  return rows;
}

}  // namespace nokv::cli
