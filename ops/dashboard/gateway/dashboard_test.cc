#include "gateway/command/command.h"
#include "gateway/command/shown_words.h"
#include "ops/dashboard/gateway/findings.h"
#include "ops/dashboard/gateway/traffic.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace nokv::redis {
namespace {

using Catch::Contains;
using Json = nlohmann::ordered_json;

constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kNowMs = 1'800'000'000'000;

GatewayState Healthy(const DatabaseState& database) {
  return {.database = database,
          .memory_bytes = kGiB / 4,
          .memory_flag_bytes = kGiB / 2,
          .machine_memory_bytes = 4 * kGiB,
          .clients = 1,
          .clients_max = 100};
}

DatabaseState Roomy() { return {.capacity_bytes = 100 * kGiB, .available_bytes = 60 * kGiB}; }

// Returns the level and the text of the only finding.
std::string OnlyFinding(const GatewayState& state) {
  const Json summary = SummaryJson(state, kNowMs);
  REQUIRE(summary["findings"].size() == 1);
  const Json& finding = summary["findings"][0];
  CHECK_FALSE(finding["next_step"].get<std::string>().empty());
  CHECK(summary["health"]["level"] == finding["level"]);
  return finding["level"].get<std::string>() + ": " + finding["text"].get<std::string>();
}

std::string ShownAsSlow(std::string_view name, const std::vector<std::string_view>& words) {
  command::SlowLog log;
  log.Add(command::ShownSlowCommand(*command::FindByFullName(name), words, command::Session()));
  return SlowCommandsJson(log.Newest(1))[0]["command"];
}

TEST_CASE("a healthy database has no findings, even without a backup", "[page]") {
  const Json summary = SummaryJson(Healthy(Roomy()), kNowMs);
  CHECK(summary["findings"].empty());
  CHECK(summary["health"]["level"] == "ok");
  CHECK(summary["memory"]["number"] == 0.5);
  CHECK(summary["fullest_disk"]["value"] == "40 %");
  CHECK(summary["last_backup"]["value"] == "Never");
}

TEST_CASE("each trouble of a database is a finding with a next step", "[page]") {
  DatabaseState database = Roomy();
  database.available_bytes = kGiB;
  CHECK_THAT(OnlyFinding(Healthy(database)), Contains("warning: the disk is nearly full"));
  database.is_disk_full = true;
  CHECK_THAT(OnlyFinding(Healthy(database)), Contains("outage: the disk is full"));

  database = Roomy();
  database.last_backup_ms = kNowMs - uint64_t{72} * 3'600'000;
  CHECK(OnlyFinding(Healthy(database)) == "warning: the last backup was 3 days ago");
  CHECK(OnlyFinding(Healthy({.is_read_only = true, .read_only_cause = "a\xff"})) ==
        "outage: the database is read-only: a\\xff");
}

TEST_CASE("each trouble of the process is a finding with a next step", "[page]") {
  GatewayState state = Healthy(Roomy());
  state.memory_bytes = 2 * kGiB;  // --memory is no limit for the process.
  CHECK(SummaryJson(state, kNowMs)["findings"].empty());
  SECTION("memory") {
    state.memory_bytes = 4 * kGiB - 1;
    CHECK_THAT(OnlyFinding(state), Contains("warning: the process uses"));
  }
  SECTION("clients") {
    state.clients = 90;
    CHECK_THAT(OnlyFinding(state), Contains("warning: 90 of at most 100"));
    state.clients = 100;
    CHECK_THAT(OnlyFinding(state), Contains("problem: 100 of at most 100"));
  }
  SECTION("save") {
    state.has_last_save_failed = true;
    CHECK_THAT(OnlyFinding(state), Contains("problem: the last SAVE"));
  }
  SECTION("stop") {
    state.is_stopping = true;
    CHECK(OnlyFinding(state) == "warning: the gateway is stopping");
  }
}

TEST_CASE("many lost regions make few findings", "[page]") {
  GatewayState state{.machine_memory_bytes = kGiB};
  state.cluster_problems.assign(1000, {.text = "region 7 can't be reached"});
  const Json summary = SummaryJson(state, kNowMs);
  CHECK(summary["health"]["level"] == "outage");
  REQUIRE(summary["findings"].size() == 6);
  CHECK_THAT(summary["findings"][5]["text"].get<std::string>(), Contains("995 more problems"));
  CHECK_FALSE(summary.contains("fullest_disk"));
}

TEST_CASE("rates and percentiles count only the time between two samples", "[page]") {
  command::Statistics statistics(command::AllCommands().size());
  auto& get = statistics.per_command[command::PlaceOf(*command::FindCommand("get"))];
  statistics.reply_nanos.Observe(1'000'000'000, 1000);
  get.calls.Add(1000);
  const Counts before = CountsOf(statistics, 1000);
  CHECK_FALSE(TrafficBetween(statistics, before, CountsOf(statistics, 6000)).p50_seconds);
  CHECK(CommandsJson(statistics, {})[0]["calls_per_second"].is_null());

  statistics.reply_nanos.Observe(100'000, 98);
  statistics.reply_nanos.Observe(10'000'000, 2);
  statistics.commands.Add(100);
  statistics.error_replies.Add(5);
  get.calls.Add(95);
  get.rejected.Add(5);
  statistics.Reset();  // CONFIG RESETSTAT changes only INFO.
  const Traffic traffic = TrafficBetween(statistics, before, CountsOf(statistics, 6000));
  CHECK(traffic.commands_per_second == 20.0);
  CHECK(traffic.errors_per_second == 1.0);
  CHECK(traffic.p50_seconds.value_or(0) == Approx(1e-4).epsilon(0.5));
  CHECK(traffic.p99_seconds.value_or(0) == Approx(1e-2).epsilon(0.5));
  CHECK(CommandsJson(statistics, traffic).dump() ==
        R"([{"name":"get","calls":1100,"errors":5,"calls_per_second":20,"mean_seconds":0}])");
}

TEST_CASE("a slow command shows its keys, but no value and no password", "[page]") {
  CHECK(ShownAsSlow("get", {"get", "<b>\xff"}) == "GET <b>\\xff");
  CHECK(ShownAsSlow("set", {"set", "k", "secret"}) == "SET k (+1 argument, 6 B)");
  CHECK(ShownAsSlow("mset", {"mset", "a", "1", "b", "2", "c", "3", "d", "4"}) ==
        "MSET a b c (+1 key) (+4 arguments, 4 B)");
  CHECK(ShownAsSlow("eval", {"eval", "return 1", "1", "k", "secret"}) ==
        "EVAL k (+3 arguments, 15 B)");
  CHECK(ShownAsSlow("auth", {"auth", "short"}) == ShownAsSlow("auth", {"auth", "a longer one"}));
  CHECK(ShownAsSlow("config|set", {"config", "set", "requirepass", "secret"}) ==
        "CONFIG SET (+2 arguments, 21 B)");
  CHECK_THAT(ShownAsSlow("migrate", {"migrate", "h", "1", "", "0", "0", "auth2", "keys", "secret"}),
             !Contains("secret"));
  const std::string long_key(1000, 'k');
  CHECK(ShownAsSlow("get", {"get", long_key}) == "GET " + long_key.substr(0, 128) + "...");
}

}  // namespace
}  // namespace nokv::redis
