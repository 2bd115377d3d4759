#include "cmd/pd/settings.h"

#include <catch2/catch.hpp>

#include <variant>

namespace nokv::placement {
namespace {

config::Topology MakeTopology() {
  config::Topology topology;
  topology.pd_members = {{.host = {.addr = "127.0.0.1:2379", .work_dir = "./pd"},
                          .docker = {.addr = "nokv-pd:2379", .work_dir = "/var/lib/nokv/pd"}}};
  config::FirstRegion region;
  region.id = 7;
  region.end_key = "m";
  region.peers = {{.id = 11, .store = 1}, {.id = 12, .store = 2}};
  topology.regions = {region};
  return topology;
}

TEST_CASE("the topology says what the command line does not", "[placement]") {
  const config::Topology topology = MakeTopology();
  const auto host = Interpret({}, &topology);
  REQUIRE(host->listen_address == "127.0.0.1:2379");
  REQUIRE(host->workdir == "./pd");
  REQUIRE(host->regions.size() == 1);
  REQUIRE(host->regions[0].peers[1] == Peer{PeerId{12}, StoreId{2}, PeerRole::kVoter});
  const auto docker =
      Interpret({.scope = "docker", .workdir = "w", .addr = "0.0.0.0:2379"}, &topology);
  REQUIRE(docker->listen_address == "0.0.0.0:2379");
  REQUIRE(docker->workdir == "w");
  REQUIRE(docker->address == "nokv-pd:2379");
  REQUIRE(docker->join.empty());
}

TEST_CASE("the page may have another address than the port for metrics", "[placement]") {
  Words words{.workdir = "w", .advertise_metrics_addr = "proxy:8080"};
  REQUIRE_THAT(Interpret(words, nullptr).status().ToString(),
               Catch::Contains("needs --metrics-addr"));
  words.metrics_addr = "0.0.0.0:9100";
  REQUIRE(Interpret(words, nullptr)->page_address.value_or(net::Address()).port == 8080);
  words.advertise_metrics_addr = "proxy";
  REQUIRE_THAT(Interpret(words, nullptr).status().ToString(),
               Catch::Contains("--advertise-metrics-addr proxy"));
}

TEST_CASE("a member of the topology joins the others", "[placement]") {
  using List = std::vector<std::string>;
  config::Topology topology = MakeTopology();
  topology.pd_members.push_back({.host = {"b:1", "b"}, .docker = {"b:2", "b"}});
  topology.pd_members.push_back({.host = {"c:1", "c"}, .docker = {"c:2", "c"}});
  const auto second = Interpret({.addr = "10.0.0.2:1", .member = 2}, &topology);
  REQUIRE(second->address == "b:1");
  REQUIRE(second->workdir == "b");
  REQUIRE(second->join == List{"127.0.0.1:2379", "b:1", "c:1"});
  REQUIRE(Interpret({.scope = "docker", .advertise_addr = "x:9", .member = 1}, &topology)->join ==
          List{"x:9", "b:2", "c:2"});
  REQUIRE(Interpret({.join = "d:1", .member = 3}, &topology)->join == List{"d:1"});
  for (const Words& wrong : {Words{}, Words{.member = 0}, Words{.member = 4}}) {
    REQUIRE_THAT(Interpret(wrong, &topology).status().ToString(), Catch::Contains("--member"));
  }
}

TEST_CASE("a PD that listens on a wildcard advertises the machine's name", "[placement]") {
  REQUIRE(Interpret({.workdir = "w", .addr = "a:7"}, nullptr)->address == "a:7");
  REQUIRE(Interpret({.workdir = "w", .addr = "[::]:7", .host_name = "h"}, nullptr)->address ==
          "h:7");
  REQUIRE(Interpret({.workdir = "w", .advertise_addr = "b:8"}, nullptr)->address == "b:8");
}

TEST_CASE("PD learns the highest store ID of a topology without regions", "[placement]") {
  config::Topology topology = MakeTopology();
  topology.regions.clear();
  topology.stores.resize(2);
  topology.stores[0].id = 9;
  topology.stores[1].id = 4;
  REQUIRE(Interpret({}, &topology)->highest_store_id == 9);
}

TEST_CASE("without a topology there is a place to listen, but no directory", "[placement]") {
  REQUIRE(absl::IsInvalidArgument(Interpret({}, nullptr).status()));
  const auto settings = Interpret({.workdir = "w"}, nullptr);
  REQUIRE(settings->listen_address == "127.0.0.1:2379");
  REQUIRE(settings->regions.empty());
}

TEST_CASE("a cluster id is written as messages have it", "[placement]") {
  REQUIRE(Interpret({.workdir = "w", .cluster_id = "00000000000000ff"}, nullptr)->cluster_id ==
          255);
  for (const char* wrong : {"0", "x", "12345678901234567", "-1", "0x1", "1 "}) {
    REQUIRE(absl::IsInvalidArgument(
        Interpret({.workdir = "w", .cluster_id = wrong}, nullptr).status()));
  }
}

TEST_CASE("the GC lag is a time from a second to 30 days", "[placement]") {
  const auto lag_of = [](const std::string& text) {
    return Interpret({.workdir = "w", .gc_lag = text}, nullptr);
  };
  REQUIRE(Interpret({.workdir = "w"}, nullptr)->gc_lag_ms == 600'000);
  REQUIRE(lag_of("1s")->gc_lag_ms == 1000);
  REQUIRE(lag_of("1h30m")->gc_lag_ms == 5'400'000);
  REQUIRE(lag_of("720h")->gc_lag_ms == 2'592'000'000);
  for (const char* wrong : {"", "10", "999ms", "720h1s", "-10m", "inf", "soon"}) {
    REQUIRE(absl::IsInvalidArgument(lag_of(wrong).status()));
  }
}

TEST_CASE("a store counts as down after 5 seconds to 30 days", "[placement]") {
  const auto settings_of = [](const std::string& text) {
    return Interpret({.workdir = "w", .store_down_after = text}, nullptr);
  };
  REQUIRE(Interpret({.workdir = "w"}, nullptr)->store_down_after_ms == 1'800'000);
  REQUIRE(settings_of("5s")->store_down_after_ms == 5'000);
  REQUIRE(settings_of("720h")->store_down_after_ms == 2'592'000'000);
  for (const char* wrong : {"", "30", "4999ms", "721h", "-30m", "inf", "never"}) {
    REQUIRE(absl::IsInvalidArgument(settings_of(wrong).status()));
  }
}

TEST_CASE("regions have at least 1 MiB, and merge after a time or never", "[placement]") {
  const auto defaults = Interpret({.workdir = "w"}, nullptr);
  REQUIRE(defaults->region_bytes == 256 << 20);
  REQUIRE(absl::ToInt64Seconds(defaults->merge_after) == 3'600);
  const auto given =
      Interpret({.workdir = "w", .region_size = "1MiB", .merge_after = "off"}, nullptr);
  REQUIRE(given->region_bytes == 1 << 20);
  REQUIRE((given->merge_after == absl::InfiniteDuration()));
  for (const char* wrong : {"", "0", "1023KiB", "2TiB", "-1MiB", "large"}) {
    REQUIRE(absl::IsInvalidArgument(
        Interpret({.workdir = "w", .region_size = wrong}, nullptr).status()));
  }
  for (const char* wrong : {"", "0", "60", "999ms", "721h", "inf", "never"}) {
    REQUIRE(absl::IsInvalidArgument(
        Interpret({.workdir = "w", .merge_after = wrong}, nullptr).status()));
  }
}

TEST_CASE("splits by load can be turned off", "[placement]") {
  REQUIRE(Interpret({.workdir = "w"}, nullptr)->split_requests == 200);
  REQUIRE(Interpret({.workdir = "w", .split_requests = "off"}, nullptr)->split_requests ==
          UINT64_MAX);
  for (const char* wrong : {"", "99", "-200", "200.5", "1e3", "99999999999999999999"}) {
    REQUIRE(absl::IsInvalidArgument(
        Interpret({.workdir = "w", .split_requests = wrong}, nullptr).status()));
  }
}

TEST_CASE("what makes no sense names its flag", "[placement]") {
  const auto says = [](const Words& words, std::string_view flag) {
    const absl::Status status = Interpret(words, nullptr).status();
    return absl::IsInvalidArgument(status) &&
           StdView(status.message()).find(flag) != std::string_view::npos;
  };
  REQUIRE(says({.scope = "moon", .workdir = "w"}, "--scope"));
  REQUIRE(says({.workdir = "w", .addr = "nowhere"}, "--addr"));
  REQUIRE(says({.workdir = "w", .advertise_addr = "0.0.0.0:1"}, "--advertise-addr"));
  REQUIRE(says({.workdir = "w", .member = 1}, "--member"));
  for (const char* wrong : {"", "a:1,", "a:1,,b:1", "a", "0.0.0.0:1"}) {
    REQUIRE(says({.workdir = "w", .join = wrong}, "--join"));
  }
  REQUIRE(says({.workdir = "w", .metrics_addr = ":"}, "--metrics-addr"));
}

TEST_CASE("PD takes TLS from the topology, and its flags count first", "[pd]") {
  config::Topology topology = MakeTopology();
  REQUIRE_FALSE(Interpret({}, &topology)->tls.has_value());
  topology.tls = config::Tls{.ca_file = "ca", .cert_file = "cert", .key_file = "key"};
  const absl::StatusOr<Settings> settings = Interpret({.tls = {.mode = "accept"}}, &topology);
  REQUIRE(settings->tls->cert_file == "cert");
  REQUIRE(settings->tls->mode == tls::Mode::kAccept);
}

}  // namespace
}  // namespace nokv::placement
