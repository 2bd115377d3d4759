#include "cmd/nokv/pd_member_text.h"

#include "cmd/nokv/status/status_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::pd_member_text_test {
namespace {

using Catch::Contains;
using Lines = std::vector<std::string>;

pd::v1::MembersResponse MakeView(uint64_t members) {
  pd::v1::MembersResponse view;
  view.set_cluster_id(0xab);
  view.set_member_id(1);
  view.set_leader_id(1);
  for (uint64_t id = 1; id <= members; ++id) {
    pd::v1::Member& member = *view.add_members()->mutable_member();
    member.set_id(id);
    member.set_address("pd" + std::to_string(id) + ":1");
  }
  return view;
}

TEST_CASE("silent members, wrong clocks and slow disks of PD are problems", "[cli]") {
  pd::v1::MembersResponse view = MakeView(3);
  CHECK(MemberProblems(view).empty());
  view.mutable_members(0)->set_write_ms(4'000);
  view.mutable_members(1)->set_clock_ahead_ms(-60'000);
  view.mutable_members(2)->set_is_silent(true);
  view.mutable_members(2)->set_clock_ahead_ms(60'000);
  CHECK(MemberProblems(view) ==
        Lines{"PD member 3 at pd3:1 is silent (unreachable)",
              "PD member 1 at pd1:1 has a disk that hangs or is slow",
              "PD member 2 at pd2:1 has a clock that is behind the others"});
  CHECK_THAT(MembersText(view), Contains("-60.0s") && !Contains("+60.0s"));
  CHECK(MembersJson(view)[2]["is_current"] == false);
}

TEST_CASE("the status names the faults and the broken links of members", "[cli]") {
  pd::v1::MembersResponse view = MakeView(3);
  view.mutable_members(0)->mutable_health()->add_unreachable_ids(2);
  view.mutable_members(0)->mutable_health()->add_unreachable_ids(3);
  view.mutable_members(2)->set_is_silent(true);
  meta::v1::HealthFault& fault = *view.mutable_members(2)->mutable_health()->add_faults();
  fault.set_cause(meta::v1::HEALTH_CAUSE_DISK_FAILED);
  fault.set_detail("EIO\n\xff");
  CHECK(MemberProblems(view) ==
        Lines{"PD member 3 at pd3:1 is silent (unreachable)",
              "PD member 1 at pd1:1 can't reach PD member 2 at pd2:1",
              "PD member 3 at pd3:1 has a disk that has failed or is read-only: EIO??"});
}

TEST_CASE("a learner doesn't count for the majority", "[cli]") {
  pd::v1::MembersResponse view = MakeView(4);
  view.set_leader_id(0);
  view.mutable_members(3)->mutable_member()->set_is_learner(true);
  CHECK(MemberProblems(view) == Lines{"PD has no leader"});
  view.mutable_members(1)->set_is_silent(true);
  view.mutable_members(2)->set_is_silent(true);
  CHECK_THAT(MemberProblems(view)[0], Contains("no majority"));
  CHECK_THAT(MembersText(view), Contains("a learner gets its vote"));
}

TEST_CASE("the status shows the members of a group, but no table for a single PD", "[cli]") {
  pd::v1::StatusResponse status;
  status.set_gives_timestamps(true);
  CHECK_THAT(StatusText(status, "pd1:1", MakeView(1)), !Contains("PD MEMBER"));
  pd::v1::MembersResponse view = MakeView(3);
  CHECK_THAT(StatusText(status, "pd2:1", view), Contains("PD MEMBER") &&
                                                    Contains("member 1 of PD has led") &&
                                                    Contains("all is well"));
  view.mutable_members(2)->set_is_silent(true);
  CHECK(StatusJson(status, "pd2:1", view)["is_well"] == false);
  CHECK(StatusJson(status, "pd2:1", view)["pd"]["members"].size() == 3);
}

TEST_CASE("the number of replicas needs a new program on each member", "[cli]") {
  pd::v1::MembersResponse view = MakeView(2);
  view.mutable_members(0)->mutable_scrub();
  CHECK(MemberWithoutReplicasSetting(view) == 2);
  view.mutable_members(1)->mutable_scrub();
  CHECK(MemberWithoutReplicasSetting(view) == 0);
}

}  // namespace
}  // namespace nokv::cli::pd_member_text_test
