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

TEST_CASE("a store says that PD does not answer, and stays ready", "[serve]") {
  store::Report report = MakeReport();
  REQUIRE(NoticesOf(OverviewOf(report), "pd:2379").empty());
  report.pd_silent_ms = 6'000;
  REQUIRE(TextsOf(report).empty());
  REQUIRE(NoticesOf(OverviewOf(report), "pd:2379").size() == 1);
  CHECK(NoticesOf(OverviewOf(report), "pd:2379")[0].age == absl::Seconds(6));
}

TEST_CASE("every region without a leader is named", "[serve]") {
  store::Report report = MakeReport();
  for (store::PeerStatus& peer : report.peers) peer.leader = 0;
  REQUIRE(TextsOf(report).size() == 2);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("region 1 has no leader"));
  CHECK_THAT(TextsOf(report)[1], Catch::Contains("region 2 has no leader"));
}

TEST_CASE("a region that catches up has the same text all the time", "[serve]") {
  store::Report report = MakeReport();
  report.peers[1].lag = 2'000;
  const std::vector<std::string> texts = TextsOf(report);
  REQUIRE(texts.size() == 1);
  CHECK_THAT(texts[0], Catch::Contains("region 2 is catching up"));
  report.peers[1].lag = 1'500;
  CHECK(TextsOf(report) == texts);
}

TEST_CASE("a region that may need a copy is not ready, even if it lacks few entries", "[serve]") {
  store::Report report = MakeReport();
  report.peers[1].lag = 1;
  CHECK(TextsOf(report).empty());
  report.peers[1].may_need_copy = true;
  REQUIRE(TextsOf(report).size() == 1);
  CHECK_THAT(TextsOf(report)[0], Catch::Contains("region 2 is catching up"));
}

}  // namespace
}  // namespace nokv::serve::readiness_test
