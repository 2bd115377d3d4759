#include "cmd/nokv/status/status_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::status_text_test {
namespace {

using Catch::Contains;
using Lines = std::vector<std::string>;

// Returns the status of a healthy cluster with four stores and free disk space.
pd::v1::StatusResponse MakeStatus() {
  pd::v1::StatusResponse status;
  status.set_cluster_id(0xab);
  status.set_cluster_version(2);
  status.set_gives_timestamps(true);
  status.set_regions(3);
  for (uint64_t id = 1; id <= 4; ++id) {
    pd::v1::StoreStatus& store = *status.add_stores();
    store.mutable_store()->set_id(id);
    store.set_peers(3);
    store.mutable_store()->set_address("store-" + std::to_string(id) + ":20160");
    store.mutable_stats()->set_capacity_bytes(100ull << 30);
    store.mutable_stats()->set_available_bytes(50ull << 30);
    store.mutable_stats()->set_disk_reserve_bytes(512ull << 20);
  }
  return status;
}

Lines StatusProblems(const pd::v1::StatusResponse& status, uint64_t now_ms = 0) {
  return ProblemTexts(health::Judge(status, {}, now_ms));
}

void LoseLeader(pd::v1::StatusResponse& status, uint64_t region) {
  pd::v1::RegionWithoutLeader& lost = *status.add_without_leader();
  lost.set_region_id(region);
  lost.set_since_ms(35'500);
  status.set_regions_without_leader(status.regions_without_leader() + 1);
}

TEST_CASE("a cluster in which all is well says so", "[cli]") {
  const pd::v1::StatusResponse status = MakeStatus();
  CHECK(StatusProblems(status).empty());
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("all is well"));
  CHECK(StatusJson(status, "pd:2379")["is_well"] == true);
}

TEST_CASE("warnings leave the line that scripts look for", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.add_gateways()->set_is_silent(true);
  status.set_regions_in_repair(1);
  CHECK_THAT(StatusText(status, "pd:2379"),
             Contains(" is up for 0\nall is well\n  EXCEPT for 2 warnings") &&
                 Contains("\nWARNING: PD repairs 1 region"));
  CHECK(StatusJson(status, "pd:2379")["is_well"] == true);
}

TEST_CASE("the status begins with the answers, and then has each next step", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.mutable_tolerance()->set_spare_stores(1);
  status.mutable_stores(0)->mutable_stats()->mutable_security()->set_listens_beyond_loopback(true);
  status.mutable_stores(3)->set_is_silent(true);
  CHECK_THAT(
      StatusText(status, "pd:2379"),
      Catch::StartsWith(
          "cluster 00000000000000ab of version 2, 3 regions; PD at pd:2379 is up for 0\n"
          "1 problem\n"
          "stores that may fail  1 (3 of 4 stores are up; no member of PD may fail)\n"
          "fullest disk          50 % (store 1 has 50.0 GiB free of 100.0 GiB)\n"
          "last backup           never (make one with `nokv backup create`)\n"
          "last scrub            not known (no process reports a scrub)\n"
          "last probe            not known (no store reports a probe that has worked)\n\n"
          "PROBLEM: store 4 is silent (unreachable)\n   next: start it") &&
          Contains("\nWARNING: store 1 listens beyond the loopback without TLS\n   next: ") &&
          Contains("\nthe TLS mode is off, and authentication is disabled\n"));
  const nlohmann::ordered_json json = StatusJson(status, "pd:2379");
  CHECK(json["problems"].size() == 1);
  CHECK(json["warnings"].size() == 1);
  CHECK(json["security"]["tls_mode"] == "off");
  CHECK(json["answers"]["spare_stores"]["number"] == 1);
}

TEST_CASE("gateways have a table, in which their names are escaped", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  CHECK_THAT(StatusText(status, "pd:2379"), !Contains("GATEWAY"));
  pd::v1::GatewayReport& report = *status.add_gateways()->mutable_report();
  report.set_address("a:1");
  report.set_host("h\x1b");
  report.set_problem("no PD");
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("a:1      h\\x1b  not ready"));
  const nlohmann::ordered_json json = StatusJson(status, "pd:2379");
  CHECK(json["gateways"][0]["state"] == "not_ready");
  CHECK(json["is_well"] == true);
}

TEST_CASE("the status tells of regions that have only one replica", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  CHECK_THAT(StatusText(status, "pd:2379"), !Contains("only one replica"));
  status.set_regions(10);
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("at least 8 regions have only one replica"));
}

TEST_CASE("a closed cluster is a problem, with its age and the next step", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  CHECK(StatusJson(status, "pd:2379")["restore"].is_null());
  status.mutable_restore()->set_description("backup 3 of /b\n");
  status.mutable_restore()->set_began_ms(10'000);
  CHECK(
      StatusProblems(status, 135'000) ==
      Lines{"the cluster has been in restore mode for 2m5s, because a restore or an import is not "
            "complete: backup 3 of /b\\x0a"});
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("closed for a restore\n") &&
                                                Contains("if its command has ended, run it again"));
  CHECK(StatusJson(status, "pd:2379", {}, 135'000)["restore"]["age_seconds"] == 125);
  CHECK(StatusJson(status, "pd:2379", {}, 5'000)["restore"]["age_seconds"] == 0);
}

TEST_CASE("the status has the age of the last backup, which is no problem", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("last backup           never"));
  CHECK(StatusJson(status, "pd:2379")["last_backup"].is_null());
  status.mutable_last_backup()->set_snapshot_ts(uint64_t{1'000} << 18);
  status.mutable_last_backup()->set_size_bytes(3 << 20);
  CHECK_THAT(StatusText(status, "pd:2379", {}, 7'201'000),
             Contains("all is well") && Contains("2 h ago (1970-01-01 00:00 UTC, 3.0 MiB)"));
  CHECK(StatusJson(status, "pd:2379", {}, 7'201'000)["last_backup"]["age_seconds"] == 7'200);
}

TEST_CASE("a silent store without replicas is no problem", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.mutable_stores(1)->set_is_silent(true);
  status.mutable_stores(1)->set_peers(0);
  CHECK(StatusProblems(status).empty());
}

TEST_CASE("problems name the regions and stores", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  LoseLeader(status, 2);
  CHECK(StatusProblems(status) == Lines{"region 2 has no leader"});
  LoseLeader(status, 3);
  status.mutable_stores(1)->set_is_silent(true);
  status.mutable_stores(1)->set_silent_ms(36'000);
  status.mutable_stores(3)->mutable_stats()->set_is_disk_full(true);
  pd::v1::ReplicaBehind& replica = *status.add_replicas_behind();
  replica.set_region_id(1);
  replica.set_store_id(3);
  replica.set_is_left_behind(true);
  CHECK(StatusProblems(status) ==
        Lines{"regions 2, 3 have no leader", "store 2 is silent (unreachable)",
              "store 4 has a full disk", "store 3 has replicas that need a Raft snapshot"});
  const std::string text = StatusText(status, "pd:2379");
  CHECK_THAT(text, Contains("PROBLEM: regions 2, 3 have no leader"));
  CHECK_THAT(text, Contains("silent") && Contains("36s"));
  CHECK_THAT(text, Contains("35s"));
  const nlohmann::ordered_json json = StatusJson(status, "pd:2379");
  CHECK(json["stores"][1]["state"] == "silent");
  CHECK(json["without_leader"][0]["region"] == 2);
  CHECK(json["replicas_behind"][0]["can_catch_up"] == false);
}

TEST_CASE("a store that is catching up or nearly full is shown, and no problem", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.mutable_stores(0)->mutable_stats()->set_available_bytes(1ull << 30);
  status.add_replicas_behind()->set_region_id(1);
  CHECK(StatusProblems(status).empty());
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("nearly full") && Contains("is catching up"));
  status.mutable_replicas_behind(0)->set_store_id(status.stores(0).store().id());
  status.mutable_stores(0)->set_is_silent(true);
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("waits for its store"));
}

TEST_CASE("regions in repair are shown, and no problem", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.set_regions_in_repair(2);
  CHECK(StatusProblems(status).empty());
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("PD repairs 2 regions"));
  CHECK(StatusJson(status, "pd:2379")["regions_in_repair"] == 2);
}

TEST_CASE("balancing is shown, and no problem", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.mutable_balance()->set_bytes_to_move(3ull << 30);
  status.mutable_balance()->mutable_scheduling()->set_is_paused(true);
  status.mutable_stores(0)->set_region_bytes(7 << 20);
  CHECK(StatusProblems(status).empty());
  CHECK_THAT(StatusText(status, "pd:2379"),
             Contains("is paused") && Contains("3.0 GiB left to move") && Contains("7.0 MiB"));
  CHECK(StatusJson(status, "pd:2379")["balance"]["is_paused"] == true);
}

TEST_CASE("a PD that has just started does not say that all is well", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  status.set_regions_not_heard(2);
  CHECK(StatusProblems(status) ==
        Lines{"PD has just started, and does not know the leaders of 2 regions yet"});
}

TEST_CASE("long lists are cut, and say so", "[cli]") {
  pd::v1::StatusResponse status = MakeStatus();
  for (uint64_t region = 1; region <= 50; ++region) LoseLeader(status, region);
  CHECK(StatusProblems(status) ==
        Lines{"regions 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 40 more have no leader"});
  CHECK_THAT(StatusText(status, "pd:2379"), Contains("and 40 more; --json lists all"));
}

}  // namespace
}  // namespace nokv::cli::status_text_test
