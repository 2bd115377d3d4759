#include "ops/dashboard/cluster/traffic.h"

#include "ops/dashboard/cluster/test_overviews.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::dashboard {
namespace {

// Two stores that each read 100 keys a second.
struct BusyStores {
  pd::v1::OverviewResponse overview = OverviewOf(2);
  Traffic traffic;
  uint64_t now_ms = 100'000;

  pd::v1::StoreTraffic& CountsOf(int id) {
    return *StoreOf(overview, id).mutable_stats()->mutable_traffic();
  }

  void Work(uint64_t seconds) {
    now_ms += seconds * 1000;
    for (pd::v1::StoreStatus& store : *overview.mutable_status()->mutable_stores()) {
      if (store.is_silent()) store.set_silent_ms(store.silent_ms() + seconds * 1000);
      if (store.is_silent() || !store.has_stats()) continue;
      pd::v1::StoreStats& stats = *store.mutable_stats();
      stats.set_clock_ms(stats.clock_ms() + seconds * 1000);
      stats.mutable_traffic()->set_reads(stats.traffic().reads() + seconds * 100);
    }
  }

  std::string Step(const char* name = "reads_per_second", uint64_t delay_ms = 0) {
    Work(5);
    traffic.AddPoint(now_ms, overview.status(), now_ms + delay_ms);
    return Last(name);
  }

  std::string Last(const char* name) const {
    return traffic.series().ToJson(now_ms, 60)["series"][name].back().dump();
  }
};

TEST_CASE("the counts from before the first point are no peak", "[page]") {
  BusyStores stores;
  stores.CountsOf(1).set_reads(1'000'000);
  REQUIRE(stores.Step() == "null");
  REQUIRE(stores.Step() == "200");
  REQUIRE(stores.traffic.RatesOf(1)->reads == 100);
  REQUIRE(stores.Last("disk_used_bytes") == "500");
  REQUIRE(stores.Last("data_bytes") == "200");
  REQUIRE(stores.Last("fullest_disk") == "0.25");
  REQUIRE(stores.Last("read_p50_seconds") == "null");
  StoreOf(stores.overview, 1).mutable_stats()->set_disk_bytes(3'000);  // It has other files too.
  stores.Step();
  REQUIRE(stores.Last("fullest_disk") == "0.75");
}

TEST_CASE("disturbances make no peak", "[page]") {
  BusyStores stores;
  stores.Step();
  REQUIRE(stores.Step() == "200");

  SECTION("a store restarts") {
    stores.CountsOf(1).set_process(77);
    stores.CountsOf(1).set_reads(GENERATE(0u, 1'000'000u));
    REQUIRE(stores.Step() == "100");
  }
  SECTION("a store is cut off from PD, and works on") {
    StoreOf(stores.overview, 1).set_is_silent(true);
    for (int i = 0; i < 12; ++i) REQUIRE(stores.Step() == "100");
    REQUIRE_FALSE(stores.traffic.RatesOf(1));
    StoreOf(stores.overview, 1).set_is_silent(false);
    StoreOf(stores.overview, 1).set_silent_ms(0);
    stores.CountsOf(1).set_reads(stores.CountsOf(2).reads());
    REQUIRE(stores.Step() == "100");
  }
  SECTION("PD has no leader for a moment") {
    stores.Work(5);
    stores.traffic.AddGap(stores.now_ms);
    REQUIRE(stores.Last("reads_per_second") == "null");
  }
  SECTION("a new leader has not heard a store yet") {
    const pd::v1::StoreStats stats = StoreOf(stores.overview, 1).stats();
    StoreOf(stores.overview, 1).clear_stats();
    REQUIRE(stores.Step() == "null");
    REQUIRE(stores.Last("disk_capacity_bytes") == "2000");
    *StoreOf(stores.overview, 1).mutable_stats() = StoreOf(stores.overview, 2).stats();
    stores.CountsOf(1).set_process(stats.traffic().process());
  }
  SECTION("an answer is late") { REQUIRE(stores.Step("reads_per_second", 1'400) == "200"); }
  SECTION("a store's clock jumps") {
    StoreOf(stores.overview, 1).mutable_stats()->set_clock_ms(GENERATE(5'100u, 99'000'000u));
  }
  REQUIRE(stores.Step() == "200");
}

TEST_CASE("older stores have no traffic, which is not the same as none", "[page]") {
  BusyStores stores;
  for (const int id : {1, 2}) StoreOf(stores.overview, id).mutable_stats()->clear_traffic();
  stores.traffic.AddPoint(5'000, stores.overview.status(), 5'000);
  stores.traffic.AddPoint(stores.now_ms = 10'000, stores.overview.status(), 10'000);
  REQUIRE(stores.Last("reads_per_second") == "null");
  REQUIRE(stores.Last("disk_used_bytes") == "500");
}

TEST_CASE("percentiles are those of the new commands of all stores", "[page]") {
  BusyStores stores;
  for (const int id : {1, 2}) {
    pd::v1::Durations& durations = *stores.CountsOf(id).mutable_write_durations();
    for (const uint64_t limit_us : {1'000u, 2'000u, 4'000u}) durations.add_limits_us(limit_us);
    for (const uint64_t count : {0u, 0u, 0u, 5'000u}) durations.add_counts(count);
  }
  stores.Step();
  stores.CountsOf(1).mutable_write_durations()->set_counts(0, 80);
  stores.CountsOf(2).mutable_write_durations()->set_counts(2, 20);
  REQUIRE(stores.Step("write_p50_seconds") == "0.000625");
  REQUIRE(stores.Last("write_p99_seconds") == "0.0039");
}

}  // namespace
}  // namespace nokv::dashboard
