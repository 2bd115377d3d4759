#include "cmd/serve/readiness.h"

#include <catch2/catch.hpp>

namespace nokv::serve::readiness_test {
namespace {

// Returns the report of a healthy store.
store::Report MakeReport() {
  store::Report report;
  report.is_admitted = true;
  report.disk = {
      .capacity_bytes = 10ull << 30, .available_bytes = 1ull << 30, .reserve_bytes = 512ull << 20};
  for (const RegionId id : {1, 2}) {
    store::PeerStatus peer;
    peer.leader = 7;
    peer.region.id = id;
    report.peers.push_back(peer);
  }
  return report;
}

std::vector<std::string> TextsOf(const store::Report& report) {
  std::vector<std::string> texts;
  for (const daemon::Problem& problem : ProblemsOf(OverviewOf(report), "pd:2379"))
    texts.push_back(problem.text);
  return texts;
}

TEST_CASE("a store on a full disk is not ready", "[serve]") {
  store::Report report = MakeReport();
  REQUIRE(TextsOf(report).empty());
  report.disk.is_full = true;
  report.disk.available_bytes = 500ull << 20;
  REQUIRE(TextsOf(report).size() == 1);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("less than 512 MiB are free"));
  // There is free space, but the disk is still full, for example because of a quota.
  report.disk.available_bytes = 1ull << 30;
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("no space for the log"));
}

TEST_CASE("a store whose disk hangs is not ready", "[serve]") {
  store::Report report = MakeReport();
  report.disk.wait_ms = 4'000;
  REQUIRE(TextsOf(report).empty());
  report.disk.wait_ms = 6'000;
  REQUIRE(TextsOf(report).size() == 1);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("the disk hangs"));
}

TEST_CASE("a store is not ready while PD misses redundancy", "[serve]") {
  store::Report report = MakeReport();
  REQUIRE(store::IsReady(report));
  report.missing_redundancy = "this store replaces store 1";
  CHECK_FALSE(store::IsReady(report));
  CHECK(TextsOf(report) == std::vector{report.missing_redundancy});
}

TEST_CASE("a store says that PD does not answer, and stays ready", "[serve]") {
  store::Report report = MakeReport();
  REQUIRE(NoticesOf(OverviewOf(report), "pd:2379").empty());
  report.pd_silent_ms = 6'000;
  REQUIRE(TextsOf(report).empty());
  REQUIRE(NoticesOf(OverviewOf(report), "pd:2379").size() == 1);
  CHECK(NoticesOf(OverviewOf(report), "pd:2379")[0].age == absl::Seconds(6));
}

TEST_CASE("each replica that is behind is named, with its reason", "[serve]") {
  store::Report report = MakeReport();
  report.catch_up = {.replicas_behind = 3,
                     .examples = {{.region = 1, .shortfall = store::Shortfall::kLeader},
                                  {.region = 2, .shortfall = store::Shortfall::kEntries},
                                  {.region = 3, .shortfall = store::Shortfall::kCopy}}};
  REQUIRE(TextsOf(report).size() == 3);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("region 1 has no leader"));
  CHECK_THAT(TextsOf(report)[1], Catch::Contains("region 2 is catching up: this store lacks"));
  CHECK_THAT(TextsOf(report)[2], Catch::Contains("region 3 is catching up: this store needs"));
}

TEST_CASE("a store is not ready while it has replicas behind that it doesn't name", "[serve]") {
  store::Report report = MakeReport();
  report.catch_up.replicas_behind = 1;
  REQUIRE(TextsOf(report).size() == 1);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("waits a moment"));
  report.catch_up.replicas_behind = 1'000;
  report.catch_up.examples.resize(store::CatchUpReport::kExamplesMax);
  CHECK(TextsOf(report).back() == "more than 256 replicas have not caught up");
}

TEST_CASE("an election or a burst of writes leaves a store ready", "[serve]") {
  store::Report report = MakeReport();
  report.peers[0].leader = 0;
  report.peers[1].lag = 2'000;
  CHECK(TextsOf(report).empty());
}

}  // namespace
}  // namespace nokv::serve::readiness_test
