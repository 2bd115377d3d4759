#include "ops/dashboard/cluster/dashboard.h"

#include "ops/dashboard/cluster/test_overviews.h"

#include <catch2/catch.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <ctime>
#include <malloc.h>
#include <optional>
#include <utility>

namespace nokv::dashboard {
namespace {

// A dashboard whose leader answers only when the test says so.
struct Asked {
  ManualClock clock;
  pd::v1::MembersResponse members = MembersOf(2);
  int calls = 0;
  pd::v1::OverviewRequest request;
  Calls::Done<pd::v1::OverviewResponse> answer;
  Calls::Done<pd::v1::StatusResponse> answer_status;
  std::optional<Dashboard> page;

  Asked() {
    page.emplace(
        clock,
        Calls{.members = [this] { return members; },
              .overview =
                  [this](pd::v1::OverviewRequest asked, auto done) {
                    ++calls;
                    request = std::move(asked);
                    answer = std::move(done);
                  },
              .status = [this](const auto&, auto done) { answer_status = std::move(done); }},
        "http://one:1/");
    Pass(1);
  }

  void Pass(int seconds) {
    for (int tick = 0; tick < 4 * seconds; ++tick) {
      clock.Advance(Dashboard::kTickInterval);
      page->Tick();
    }
  }

  daemon::HttpResponse Get(const std::string& name, const std::string& query = "") const {
    return page->Answer({.method = "GET", .path = "/api/v1/" + name, .query = query});
  }

  nlohmann::json Cluster() const { return nlohmann::json::parse(Get("cluster").body); }
};

TEST_CASE("an outage blames neither the last store nor says that no repair is needed", "[page]") {
  pd::v1::OverviewResponse overview = OverviewOf(3);
  pd::v1::StatusResponse& status = *overview.mutable_status();
  status.set_regions_without_leader(1);
  status.mutable_stores(0)->mutable_stats()->mutable_catch_up()->set_replicas_behind(1);
  status.mutable_stores(1)->set_is_silent(true);
  status.mutable_stores(1)->set_peers(1);
  Asked member;
  member.answer(overview);
  member.Pass(1);
  REQUIRE(member.Cluster()["stores"][0]["state"] == "up");
  REQUIRE_THAT(member.Cluster()["tasks"]["repair"]["explanation"].get<std::string>(),
               Catch::Contains("--store-down-after"));
}

TEST_CASE("a member has one call under way, and says when its data is stale", "[page]") {
  Asked member;
  member.Pass(10);
  REQUIRE(member.calls == 1);
  REQUIRE(member.request.page().url() == "http://one:1/");
  REQUIRE(member.Cluster()["is_stale"] == true);
  REQUIRE(member.Cluster()["sampled_ms"].is_null());
  REQUIRE(member.Cluster()["answers"]["health"]["value"] == "Not known");

  member.answer(OverviewOf(3));
  member.Pass(1);
  REQUIRE(member.calls == 2);
  REQUIRE(member.Cluster()["is_stale"] == false);
  REQUIRE(member.Cluster()["answers"]["health"]["level"] != "outage");

  member.members.set_leader_id(0);
  member.answer(UnavailableError("no leader"));
  member.Pass(5);
  REQUIRE(member.Cluster()["is_stale"] == true);
  REQUIRE(member.Cluster()["answers"]["health"]["level"] == "outage");
  REQUIRE(member.Cluster()["stores"].size() == 3);

  member.page.reset();
  member.answer(OverviewOf(3));  // A late answer does no harm.
}

TEST_CASE("the page does not turn green while a new leader waits for a dead store", "[page]") {
  pd::v1::OverviewResponse overview = OverviewOf(3);
  overview.mutable_status()->set_uptime_ms(2'000);
  StoreOf(overview, 3).clear_stats();
  Asked member;
  member.answer(overview);
  member.Pass(1);
  REQUIRE(member.Cluster()["answers"]["health"]["level"] == "problem");
  REQUIRE(member.Cluster()["answers"]["findings"][0]["text"] ==
          "store 3 has not reported since PD's leader started");
  REQUIRE(member.Cluster()["stores"][2]["state"] == "unknown");
}

TEST_CASE("an older leader is asked for its status", "[page]") {
  Asked member;
  member.answer(UnimplementedError("older"));
  member.Pass(1);
  member.answer_status(OverviewOf(3).status());
  member.Pass(1);
  REQUIRE(member.Cluster()["stores"].size() == 3);
  REQUIRE_THAT(member.Cluster()["answers"]["findings"].dump(), Catch::Contains("older version"));
  member.answer(OverviewOf(3));
  member.Pass(1);
  REQUIRE_THAT(member.Cluster()["answers"]["findings"].dump(), !Catch::Contains("older version"));
}

TEST_CASE("names are escaped, and only the hot keys of users are listed", "[page]") {
  pd::v1::OverviewResponse overview = OverviewOf(1);
  StoreOf(overview, 1).mutable_location()->set_host("<i>\"\n");
  overview.mutable_status()->add_gateways()->mutable_report()->set_host("a\\xff\n");
  for (const char* key : {"\xffm1", "\xff\x64-due", "\xffr\x10-function", "idle", "a\xfe"}) {
    pd::v1::HotKey& hot = *overview.mutable_hot()->add_most_read();
    hot.set_key(key);
    hot.set_reads_per_second(hot.key() == "idle" ? 0 : 7);
  }
  for (const auto& [id, url] : {std::pair(2u, "https://two:1/"), std::pair(3u, "javascript:1")}) {
    pd::v1::MemberPage& page = *overview.add_pages();
    page.set_member_id(id);
    page.set_url(url);
  }
  Asked member;
  member.answer(overview);
  member.Pass(1);
  const nlohmann::json cluster = member.Cluster();
  REQUIRE(cluster["stores"][0]["host"] == "<i>\"\\x0a");
  REQUIRE(cluster["gateways"][0]["host"] == "a\\xff\\x0a");  // The gateway has escaped it.
  REQUIRE(cluster["hot_keys"]["most_read"].size() == 1);
  REQUIRE(cluster["hot_keys"]["most_read"][0]["key"] == "a\\xfe");
  REQUIRE(cluster["members"][0]["page_url"] == "http://one:1/");
  REQUIRE(cluster["members"][1]["page_url"] == "https://two:1/");
  REQUIRE(cluster["members"][2]["page_url"].is_null());
  REQUIRE(member.Get("heatmap", "metric=heat").status == 400);
}

TEST_CASE("the URL of a page has a host that others can reach", "[page]") {
  REQUIRE(UrlOf({.host = "10.0.0.1", .port = 9}, "pd:1", false) == "http://10.0.0.1:9/");
  REQUIRE(UrlOf({.host = "0.0.0.0", .port = 9}, "pd:1", true) == "https://pd:9/");
  REQUIRE(UrlOf({.host = "::", .port = 9}, "[fd00::1]:1", false) == "http://[fd00::1]:9/");
}

TEST_CASE("a jump of the wall clock moves the history, and changes no value", "[page]") {
  Now now = {.monotonic_ms = 0, .wall_ms = 1'000'000'000};
  History history(now, "");
  pd::v1::OverviewResponse overview = OverviewOf(1);
  for (uint64_t second = 1; second <= 60; ++second) {
    now = {.monotonic_ms = second * 1000, .wall_ms = now.wall_ms + 1000};
    if (second == 20) now.wall_ms -= 500'000'000;
    if (second == 40) now.wall_ms += 900'000'000;
    StoreOf(overview, 1).mutable_stats()->mutable_traffic()->set_writes(second * 9);
    history.Observe({.at_ms = now.monotonic_ms, .overview = overview});
    history.Tick(now, MembersOf(1));
  }
  const auto series = history.SeriesJson(now, 60);
  REQUIRE(series["series"]["writes_per_second"].dump() == "[null,9,9,9,9,9,9,9,9,9,9,9]");
  REQUIRE(series["at_ms"].back() == now.wall_ms);
  REQUIRE(history.ClusterJson(now)["events"].back()["at_ms"] == now.wall_ms - 60'000);
}

// Returns an overview in which all names and lists are as long as they may be.
pd::v1::OverviewResponse LargestOverview(uint64_t stores, int gateways) {
  const std::string longest(256, '\xfe');
  pd::v1::OverviewResponse overview = OverviewOf(stores);
  for (pd::v1::StoreStatus& store : *overview.mutable_status()->mutable_stores()) {
    store.mutable_store()->set_address(std::string(256, 'a'));
    store.mutable_location()->set_host(std::string(128, 'h'));
    store.set_region_bytes(1'234'567'890'123);
    store.mutable_stats()->set_capacity_bytes(12'345'678'901'234);
    store.mutable_stats()->set_available_bytes(2'345'678'901'234);
    pd::v1::StoreTraffic& traffic = *store.mutable_stats()->mutable_traffic();
    for (uint64_t i = 1; i <= 64; ++i) traffic.mutable_read_durations()->add_limits_us(i * 7);
    traffic.mutable_read_durations()->mutable_counts()->Resize(65, 0);
    *traffic.mutable_write_durations() = traffic.read_durations();
  }
  for (int i = 0; i < gateways; ++i) {
    pd::v1::GatewayReport& report = *overview.mutable_status()->add_gateways()->mutable_report();
    report.set_address(fmt::format("{:0256}", i));
    report.set_host(std::string(128, 'h'));
    report.set_problem(std::string(256, 'p'));
  }
  for (int i = 0; i < 10; ++i) {
    pd::v1::HotKey& key = *overview.mutable_hot()->add_most_read();
    key.set_key(longest);
    key.set_reads_per_second(12'345.678);
    key.set_writes_per_second(12'345.678);
    *overview.mutable_hot()->add_most_written() = key;
  }
  for (int i = 0; i < 100; ++i) {
    overview.mutable_tasks()->add_running()->set_total_bytes(256 << 20);
    overview.mutable_status()->add_without_leader()->set_region_id(1'000'000);
  }
  return overview;
}

// Lets more than an hour pass. Each profile has 10,000 regions, and only new boundaries.
Now FillHour(History& history, pd::v1::OverviewResponse overview) {
  Now now;
  for (uint64_t step = 1; step <= 730; ++step) {
    now = {.monotonic_ms = step * 5'000, .wall_ms = 1'800'000'000'000 + step * 5'000};
    overview.clear_profile();
    for (uint64_t i = 0; i < 256 && step % 2 == 0; ++i) {
      pd::v1::KeySpan& span = *overview.mutable_profile()->add_spans();
      span.set_start_key(std::string(248, '\xfe') + fmt::format("{:04}{:04}", i, step));
      span.set_regions(40);
      span.set_size_bytes(1'100'000'000);  // In KiB, each value has the most digits.
      span.set_region_id(1'000'000 + i);
      span.mutable_store_ids()->Resize(16, 1'000);
    }
    StoreOf(overview, 1).set_is_silent(step % 2 == 0);  // This fills the list of events.
    pd::v1::StoreTraffic& traffic = *StoreOf(overview, 2).mutable_stats()->mutable_traffic();
    traffic.set_reads(step * 12'345'678);
    traffic.set_writes(step * 12'345'678);
    traffic.mutable_read_durations()->set_counts(3, step);
    traffic.mutable_write_durations()->set_counts(3, step);
    history.Observe({.at_ms = now.monotonic_ms, .overview = overview});
    history.Tick(now, MembersOf(1));
  }
  return now;
}

TEST_CASE("an update with a full hour, 100 stores and 100 gateways has under 500 kB", "[page]") {
  History history({}, "");
  const Now now = FillHour(history, LargestOverview(100, 100));
  const auto map = history.HeatMapJson(Metric::kSize, 60);
  REQUIRE(map["rows"].size() * map["values"].size() == 128 * 120);
  REQUIRE(history.ClusterJson(now)["events"].size() == 200);
  const size_t bytes = history.ClusterJson(now).dump().size() +
                       history.SeriesJson(now, 60).dump().size() + map.dump().size();
  CHECK(bytes < 500'000);
}

TEST_CASE("measure the updates of a page with a full hour", "[.measure]") {
  History history({}, "");
  const Now now = FillHour(history, LargestOverview(100, 100));
  const auto print = [](const char* name, const auto& reply) {
    const std::clock_t start = std::clock();
    const size_t bytes = reply().dump().size();
    fmt::print("{}: {} bytes, {:.1f} ms of CPU\n", name, bytes,
               static_cast<double>(std::clock() - start) * 1000 / CLOCKS_PER_SEC);
  };
  print("cluster", [&] { return history.ClusterJson(now); });
  print("history", [&] { return history.SeriesJson(now, 60); });
  print("heat map with new rows", [&] { return history.HeatMapJson(Metric::kSize, 60); });
  print("heat map again", [&] { return history.HeatMapJson(Metric::kSize, 60); });
}

// A sanitizer has its own allocator, so this test counts nothing there.
TEST_CASE("the largest history takes less than 64 MiB", "[page]") {
  const auto allocated = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
  const size_t before = allocated();
  History history({}, "");
  Now now = FillHour(history, LargestOverview(2, 0));
  now.monotonic_ms += 5'000;
  history.Observe({.at_ms = now.monotonic_ms, .overview = LargestOverview(1'000, 1'000)});
  history.Tick(now, MembersOf(1));
  history.HeatMapJson(Metric::kSize, 60);
  CHECK(allocated() < before + (size_t{64} << 20));
}

}  // namespace
}  // namespace nokv::dashboard
