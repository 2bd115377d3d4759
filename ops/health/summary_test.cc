#include "ops/health/summary.h"

#include "engine/base/health_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace nokv::health::summary_test {
namespace {

using Catch::Contains;
using Lines = std::vector<std::string>;

constexpr uint64_t kHourMs = 3'600'000;

// A healthy cluster with three stores and three members of PD.
struct Cluster {
  Cluster() {
    status.set_gives_timestamps(true);
    status.set_uptime_ms(10'000);
    status.mutable_tolerance()->set_spare_stores(1);
    status.mutable_tolerance()->set_weakest_regions(3);
    status.mutable_tolerance()->set_weakest_region_id(7);
    members.set_cluster_id(1);
    members.set_leader_id(1);
    for (uint64_t id = 1; id <= 3; ++id) {
      members.add_members()->mutable_member()->set_id(id);
      pd::v1::StoreStatus& store = *status.add_stores();
      store.mutable_store()->set_id(id);
      store.set_peers(3);
      store.mutable_stats()->set_capacity_bytes(100ull << 30);
      store.mutable_stats()->set_available_bytes((id == 2 ? 37ull : 50ull) << 30);
      store.mutable_stats()->set_disk_reserve_bytes(512ull << 20);
    }
  }

  pd::v1::StoreStats& Stats(int id) { return *status.mutable_stores(id - 1)->mutable_stats(); }

  void Silence(int id) {
    status.mutable_stores(id - 1)->set_is_silent(true);
    status.mutable_tolerance()->set_spare_stores(status.tolerance().spare_stores() - 1);
  }

  pd::v1::GatewayStatus& AddGateway(const std::string& address) {
    pd::v1::GatewayStatus& gateway = *status.add_gateways();
    gateway.mutable_report()->set_address(address);
    return gateway;
  }

  // Also checks the promises that hold for all answers.
  Summary Judged(uint64_t now_ms = 0) const {
    Summary summary = Judge(status, members, now_ms);
    for (const Finding& finding : summary.findings) CHECK_FALSE(finding.next_step.empty());
    for (const Indicator* indicator :
         {&summary.health, &summary.spare_stores, &summary.fullest_disk, &summary.last_backup}) {
      CHECK(indicator->value.size() <= 24);
    }
    const std::string json = ToJson(summary).dump();
    CHECK(std::all_of(json.begin(), json.end(), [](char c) { return c >= ' ' && c <= '~'; }));
    return summary;
  }

  Lines Findings(uint64_t now_ms = 0) const {
    Lines lines;
    for (const Finding& finding : Judged(now_ms).findings) {
      lines.push_back(std::string(LevelName(finding.level)) + ": " + finding.text);
    }
    return lines;
  }

  pd::v1::StatusResponse status;
  pd::v1::MembersResponse members;
};

TEST_CASE("a cluster without stores is not called well", "[answers]") {
  Cluster cluster;
  cluster.status.clear_stores();
  cluster.status.clear_tolerance();
  const Summary summary = cluster.Judged();
  CHECK(summary.health.value == "No stores yet");
  CHECK(summary.health.level == Level::kWarning);
  CHECK_THAT(summary.findings.at(0).next_step, Contains("nokv serve"));
}

TEST_CASE("all is well in a cluster that has never had a backup", "[answers]") {
  const Summary summary = Cluster().Judged();
  CHECK(summary.health.value == "All is well");
  CHECK(summary.findings.empty());
  CHECK(summary.spare_stores.value == "1");
  CHECK(summary.spare_stores.detail == "3 of 3 stores are up; 1 member of PD may fail");
  CHECK(summary.fullest_disk.value == "63 %");
  CHECK(summary.fullest_disk.detail == "store 2 has 37.0 GiB free of 100.0 GiB");
  CHECK(summary.last_backup.value == "Never");
  CHECK(summary.last_backup.level == Level::kWarning);
}

TEST_CASE("each fault of a store or a gateway is named with its cause", "[answers]") {
  const HealthCauseText text = HealthTextOf(static_cast<HealthCause>(GENERATE(range(1, 10))));
  Cluster cluster;
  meta::v1::HealthFault& fault = *cluster.Stats(2).mutable_health()->add_faults();
  fault.set_cause(static_cast<meta::v1::HealthCause>(text.cause));
  fault.set_detail("\xff");
  cluster.Stats(2).mutable_probe()->set_failure("an effect of the fault");
  const std::string sentence(text.sentence);
  CHECK(cluster.Findings() == Lines{"problem: store 2 " + sentence + ": \\xff"});
  if (text.cause == HealthCause::kNoPeers) return;  // The gateway's links say more.
  *cluster.AddGateway("g:1").mutable_report()->mutable_health()->add_faults() = fault;
  const std::string level = text.cause == HealthCause::kCpuStarved ? "warning" : "problem";
  CHECK(cluster.Findings().at(1) == level + ": gateway g:1 " + sentence);
  cluster.Stats(2).clear_probe();
  CHECK(LevelName(cluster.Judged().health.level) == level);
}

TEST_CASE("the cause of a store's silence is named if it is known", "[answers]") {
  Cluster cluster;
  cluster.Silence(2);
  cluster.Stats(1).mutable_health()->add_unreachable_ids(2);
  cluster.Stats(2).mutable_health()->add_faults()->set_cause(meta::v1::HEALTH_CAUSE_CPU_STARVED);
  CHECK(cluster.Findings().size() == 2);
  cluster.Stats(2).set_clock_ms(1'000);
  cluster.Stats(2).mutable_security()->set_certificate_expiry_ms(9'000);
  CHECK(cluster.Findings().at(0) == "problem: store 2 is silent (unreachable)");
  cluster.status.mutable_stores(1)->set_is_heard_by_stores(true);
  CHECK_THAT(cluster.Findings().at(0), Contains("store 2 can't reach PD"));
  cluster.status.mutable_stores(1)->set_silent_ms(8'000);
  CHECK_THAT(cluster.Findings().at(0), Contains("store 2 has an expired certificate"));
  cluster.Stats(2).mutable_health()->add_faults()->set_cause(meta::v1::HEALTH_CAUSE_DISK_FAILED);
  CHECK_THAT(cluster.Findings().at(0), Contains("store 2 has a disk that has failed"));
}

TEST_CASE("the process with the most broken links is to blame", "[answers]") {
  Cluster cluster;
  SECTION("between stores") {
    cluster.Stats(1).mutable_health()->add_unreachable_ids(3);
    CHECK(cluster.Findings() == Lines{"problem: store 1 and store 3 can't reach each other"});
    cluster.Stats(3).mutable_health()->add_unreachable_ids(2);
    CHECK(cluster.Findings() == Lines{"problem: store 3 is unreachable from stores 1, 2"});
  }
  SECTION("from a gateway") {
    meta::v1::ProcessHealth& health = *cluster.AddGateway("g:1").mutable_report()->mutable_health();
    health.add_unreachable_ids(3);
    CHECK(cluster.Findings() == Lines{"problem: store 3 is unreachable from gateway g:1"});
    health.add_unreachable_ids(1);
    CHECK(cluster.Findings() == Lines{"problem: gateway g:1 can't reach the stores"});
  }
}

TEST_CASE("failed probes and requests are problems without a known cause too", "[answers]") {
  Cluster cluster;
  cluster.Stats(1).mutable_probe()->set_has_worked(true);
  CHECK(cluster.Judged().health.detail == "a write and a read worked through 1 of 3 stores");
  cluster.Stats(2).mutable_probe()->set_age_ms(2'000);
  CHECK(cluster.Findings() == Lines{"warning: no write and read through store 2 has worked yet"});
  cluster.Stats(2).mutable_probe()->set_failure("refused");
  cluster.Stats(3).mutable_probe()->add_failing_region_ids(7);
  cluster.Stats(3).mutable_probe()->set_region_failure("late");
  CHECK(cluster.Findings() ==
        Lines{"problem: store 2 fails the probe, a write and a read through its port: refused",
              "problem: store 3 fails the requests for region 7: late"});
}

TEST_CASE("an outage of PD is over when a process reports it to the new leader", "[answers]") {
  Cluster cluster;
  cluster.status.set_uptime_ms(1'000);
  cluster.Stats(1).mutable_health()->add_faults()->set_cause(meta::v1::HEALTH_CAUSE_NO_PD);
  cluster.Stats(1).mutable_probe()->set_failure("no timestamp");
  *cluster.AddGateway("g:1").mutable_report()->mutable_health() = cluster.Stats(1).health();
  CHECK(cluster.Findings().empty());
}

TEST_CASE("stalled tasks with the same obstacle give one warning", "[answers]") {
  Cluster cluster;
  for (const uint64_t region : {7, 8}) {
    pd::v1::Task& task = *cluster.status.add_stalled_tasks();
    task.set_kind(pd::v1::TASK_KIND_MERGE);
    task.set_region_id(region);
    task.set_stalled_ms(12'000);
    task.set_waits_for("store 4");
  }
  CHECK(
      cluster.Findings() ==
      Lines{"warning: the merge of region 7 has made no progress for 12 s: it waits for store 4"});
}

TEST_CASE("one silent store is a problem, and two are an outage", "[answers]") {
  Cluster cluster;
  cluster.Silence(2);
  CHECK(cluster.Findings() ==
        Lines{"problem: store 2 is silent (unreachable)",
              "warning: no more stores may fail, or some keys become unavailable"});
  CHECK_THAT(cluster.Judged().findings[0].next_step, Contains("`nokv store decommission 2`"));
  CHECK(cluster.Judged().spare_stores.level == Level::kWarning);
  CHECK_THAT(cluster.Judged().fullest_disk.detail, Contains("store 1"));

  cluster.Silence(3);
  CHECK(cluster.Findings() == Lines{"outage: region 7 has lost its majority",
                                    "problem: stores 2, 3 are silent (unreachable)"});
  cluster.status.set_regions_without_leader(1);
  cluster.status.add_without_leader()->set_region_id(7);
  const Summary summary = cluster.Judged();
  CHECK(summary.health.detail == "region 7 has no leader");
  CHECK(summary.health.number == 2.0);
  CHECK_THAT(summary.findings[0].next_step, Catch::StartsWith("start stores 2, 3;"));
  CHECK(summary.spare_stores.level == Level::kOutage);
  CHECK(summary.spare_stores.number == -1.0);
}

TEST_CASE("a single store has no spare, and all is well", "[answers]") {
  Cluster cluster;
  cluster.status.mutable_stores()->DeleteSubrange(1, 2);
  cluster.status.mutable_tolerance()->set_spare_stores(0);
  CHECK(cluster.Findings().empty());
  CHECK(cluster.Judged().spare_stores.value == "0");
}

TEST_CASE("an older PD leaves the spare stores unknown", "[answers]") {
  Cluster cluster;
  cluster.status.clear_tolerance();
  cluster.members.Clear();
  const Summary summary = cluster.Judged();
  CHECK(summary.health.level == Level::kOk);
  CHECK(summary.spare_stores.value == "Not known");
  CHECK_FALSE(summary.spare_stores.number.has_value());
  CHECK_THAT(summary.spare_stores.detail, Contains("no member of PD may fail"));
}

TEST_CASE("the files of other programs fill a disk, but change only its own answer", "[answers]") {
  Cluster cluster;
  cluster.Stats(3).set_available_bytes(50ull << 30);
  cluster.Stats(3).set_disk_bytes(1'000ull << 30);
  const Summary summary = cluster.Judged();
  CHECK(summary.fullest_disk.value == "95 %");
  CHECK(summary.fullest_disk.level == Level::kWarning);
  CHECK(summary.findings.empty());
}

TEST_CASE("an unknown tolerance has its reason", "[answers]") {
  Cluster cluster;
  cluster.status.clear_tolerance();
  cluster.status.set_uptime_ms(3'000);
  CHECK_THAT(cluster.Judged().spare_stores.detail, Contains("first reports"));
  cluster.status.set_uptime_ms(60'000);
  cluster.status.set_regions_without_leader(2);
  CHECK_THAT(cluster.Judged().spare_stores.detail, Contains("2 regions have no leader"));
}

TEST_CASE("a small disk near its reserve is the fullest", "[answers]") {
  Cluster cluster;
  cluster.Stats(3).set_capacity_bytes(1'000ull << 20);
  cluster.Stats(3).set_available_bytes(900ull << 20);
  CHECK(cluster.Findings() == Lines{"warning: store 3 has a nearly full disk"});
  CHECK_THAT(cluster.Judged().fullest_disk.detail, Contains("store 3"));
  cluster.Stats(3).set_is_disk_full(true);
  CHECK(cluster.Findings() == Lines{"problem: store 3 has a full disk"});
  CHECK(cluster.Judged().fullest_disk.value == "Full");
}

TEST_CASE("a continuous backup shows its lag", "[answers]") {
  Cluster cluster;
  cluster.status.mutable_last_backup()->set_snapshot_ts(kHourMs << 18);
  cluster.status.mutable_continuous_backup()->set_name("nokv-follow/s3://b/p");
  cluster.status.mutable_continuous_backup()->set_start_ts(3 * kHourMs << 18);
  const Summary fresh = cluster.Judged(3 * kHourMs + 2'000);
  CHECK(fresh.findings.empty());
  CHECK(fresh.last_backup.value == "2 s ago");
  CHECK(fresh.last_backup.detail == "continuous, to s3://b/p; full backup: 2 h ago");
  CHECK(cluster.Judged(4 * kHourMs).last_backup.level == Level::kWarning);
  CHECK(cluster.Findings(4 * kHourMs) ==
        Lines{"warning: the continuous backup to s3://b/p lags by more than 1 min"});
}

TEST_CASE("each follower that lags is named, also among places of one name", "[answers]") {
  Cluster cluster;
  for (const uint64_t hour : {1U, 2U, 3U}) {
    pd::v1::GcHold& hold = *cluster.status.add_continuous_backups();
    hold.set_name("nokv-follow/s3://b/p#0000000" + std::to_string(hour));
    hold.set_start_ts(hour * kHourMs << 18);
  }
  CHECK(
      cluster.Findings(3 * kHourMs) ==
      Lines{
          "warning: the continuous backup to s3://b/p (follower 00000001) lags by more than 1 min",
          "warning: the continuous backup to s3://b/p (follower 00000002) lags by more than 1 "
          "min"});
}

TEST_CASE("gateways, repairs and old backups are only warnings", "[answers]") {
  Cluster cluster;
  cluster.AddGateway("a:1");
  cluster.AddGateway("b\xff:1").set_is_silent(true);
  pd::v1::GatewayReport& unready = *cluster.AddGateway("c:1").mutable_report();
  unready.set_host("\x1b[2J");
  unready.set_problem("no PD\n");
  cluster.status.set_regions_in_repair(2);
  cluster.status.mutable_last_backup()->set_snapshot_ts(kHourMs << 18);
  CHECK(cluster.Findings(28 * kHourMs) ==
        Lines{"warning: PD repairs 2 regions", "warning: gateway b\\xff:1 is silent (unreachable)",
              "warning: gateway c:1 on \\x1b[2J is not ready: no PD\\x0a",
              "warning: the last backup is older than 26 h"});
  CHECK(cluster.Judged(27 * kHourMs).health.value == "Works, 3 warnings");
  for (int i = 0; i < 10; ++i) cluster.AddGateway("d:1").set_is_silent(true);
  CHECK(cluster.Findings()[1] ==
        "warning: gateways b\\xff:1, d:1, d:1 and 8 more are silent (unreachable)");
}

TEST_CASE("a restore and an import say what they are, and hide no failure", "[answers]") {
  Cluster cluster;
  cluster.AddGateway("a:1").mutable_report()->set_problem("the cluster is closed");
  cluster.status.mutable_restore()->set_description("backup 3 of /b");
  CHECK(cluster.Findings().size() == 1);
  CHECK(cluster.Judged().health.value == "Closed for a restore");
  cluster.status.mutable_restore()->set_description("the import of dump.rdb");
  CHECK(cluster.Judged().health.value == "Closed for an import");
  cluster.Silence(1);
  CHECK(cluster.Judged().health.value == "2 problems");
}

TEST_CASE("each problem of time and of a store has a next step", "[answers]") {
  Cluster cluster;
  cluster.status.set_regions_not_heard(1);
  CHECK(cluster.Judged().health.value == "PD is starting");
  cluster.status.set_short_gc_lag_ms(5'000);
  cluster.status.set_timestamp_lead_ms(60'000);
  cluster.status.set_clock_ahead_ms(60'000);
  cluster.status.set_gives_timestamps(false);
  cluster.Stats(1).set_is_disk_slow(true);
  cluster.status.add_replicas_behind()->set_is_left_behind(true);
  CHECK(cluster.Judged().health.number == 7.0);
  CHECK(cluster.Findings()[0] == "outage: PD gives no timestamps, because its disk hangs");
}

TEST_CASE("without a leader of PD only its members are known", "[answers]") {
  Cluster cluster;
  cluster.members.set_leader_id(0);
  cluster.members.mutable_members(1)->set_is_silent(true);
  CHECK_THAT(JudgeWithoutLeader(cluster.members).findings[0].next_step, Contains("election"));
  cluster.members.mutable_members(2)->set_is_silent(true);
  const Summary summary = JudgeWithoutLeader(cluster.members);
  CHECK(summary.health.level == Level::kOutage);
  CHECK(summary.findings.size() == 4);
  CHECK_THAT(summary.spare_stores.detail, Contains("PD has lost its majority"));
  CHECK(summary.last_backup.value == "Not known");
  CHECK_THAT(JudgeWithoutPd("pd:1").health.detail, Contains("PD at pd:1 does not answer"));
}

}  // namespace
}  // namespace nokv::health::summary_test
