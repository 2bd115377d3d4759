#include "cmd/serve/settings.h"

#include "lib/net/socket/resolver.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::serve {
namespace {

config::Topology ThreeStores() {
  config::Topology topology;
  topology.pd_members = {{.host = {"127.0.0.1:2379", ""}, .docker = {"pd:2379", ""}}};
  for (const uint64_t id : {1, 2, 3}) {
    const std::string port = std::to_string(20'000 + id);
    topology.stores.push_back(
        {.id = id,
         .host = {"127.0.0.1:" + port, "127.0.0.1:" + port, "/data/" + std::to_string(id)},
         .docker = {"0.0.0.0:20160", "store" + std::to_string(id) + ":20160", "/var/lib/nokv"}});
  }
  config::FirstRegion region;
  region.id = 7;
  region.end_key = "m";
  region.peers = {{.id = 12, .store = 2}, {.id = 11, .store = 1}};
  topology.regions.push_back(region);
  region.id = 8;
  region.start_key = "m";
  region.end_key.clear();
  region.peers = {{.id = 22, .store = 2}, {.id = 23, .store = 3}};
  topology.regions.push_back(region);
  return topology;
}

TEST_CASE("a topology says everything but which store this is", "[serve]") {
  const config::Topology topology = ThreeStores();
  const auto settings = Interpret({.config = "t.json", .store_id = 2}, &topology);
  REQUIRE(settings.ok());
  CHECK(settings->workdir == "/data/2");
  CHECK(settings->listen_address == "127.0.0.1:20002");
  CHECK(settings->store.address == "127.0.0.1:20002");
  CHECK(settings->store.store_id == 2);
  CHECK(settings->pd_address == "127.0.0.1:2379");
  CHECK(settings->addresses.at(3) == "127.0.0.1:20003");
  REQUIRE(settings->regions.size() == 2);
  CHECK(settings->regions[0].peers[0].id == 11);
  CHECK(settings->regions[0].peers[1].store == 2);
  CHECK(settings->store.has_topology_regions);
}

TEST_CASE("a container listens everywhere and is reached by its name", "[serve]") {
  const config::Topology topology = ThreeStores();
  const auto settings =
      Interpret({.config = "t.json", .scope = "docker", .store_id = 1}, &topology);
  REQUIRE(settings.ok());
  CHECK(settings->listen_address == "0.0.0.0:20160");
  CHECK(settings->store.address == "store1:20160");
  CHECK(settings->pd_address == "pd:2379");
  CHECK(settings->regions.size() == 1);
}

TEST_CASE("the command line wins over the topology", "[serve]") {
  const config::Topology topology = ThreeStores();
  const auto settings = Interpret({.config = "t.json",
                                   .store_id = 1,
                                   .workdir = "/other",
                                   .addr = "127.0.0.1:5",
                                   .pd_addr = "127.0.0.1:6",
                                   .metrics_addr = "127.0.0.1:7",
                                   .peers = {"3=10.0.0.3:8"}},
                                  &topology);
  REQUIRE(settings.ok());
  CHECK(settings->workdir == "/other");
  CHECK(settings->listen_address == "127.0.0.1:5");
  CHECK(settings->pd_address == "127.0.0.1:6");
  CHECK(settings->metrics_address->port == 7);
  CHECK(settings->addresses.at(3) == "10.0.0.3:8");
  // This may be a copy, so it neither calls nor advertises an address of the file.
  CHECK(settings->addresses.size() == 1);
  CHECK(settings->store.address == "127.0.0.1:5");
}

TEST_CASE("a store without a topology is told everything by its flags", "[serve]") {
  const auto settings = Interpret(
      {.store_id = 4, .workdir = "/d", .addr = "127.0.0.1:1", .pd_addr = "127.0.0.1:2"}, nullptr);
  REQUIRE(settings.ok());
  CHECK(settings->store.address == "127.0.0.1:1");
  CHECK(settings->regions.empty());
}

TEST_CASE("a store without a topology needs no ID", "[serve]") {
  const auto settings = Interpret({.workdir = "/d", .pd_addr = "127.0.0.1:2"}, nullptr);
  REQUIRE(settings.ok());
  CHECK(settings->store.store_id == 0);
}

TEST_CASE("a store can be told where it runs", "[serve]") {
  const Words words{.store_id = 4,
                    .workdir = "/d",
                    .addr = "127.0.0.1:1",
                    .zone = "north",
                    .rack = std::string(128, 'r'),
                    .host_name = "host 5",
                    .pd_addr = "127.0.0.1:2"};
  const auto settings = Interpret(words, nullptr);
  REQUIRE(settings.ok());
  CHECK(settings->store.location.zone == "north");
  CHECK(settings->store.location.rack == words.rack);
  CHECK(settings->store.location.host == "host 5");

  Words unnamed = words;
  unnamed.host_name.clear();
  CHECK(Interpret(unnamed, nullptr)->store.location.host == net::NameOfThisMachine());

  Words wrong = words;
  wrong.rack += "r";
  CHECK(Interpret(wrong, nullptr).status().ToString().find("--rack") != std::string::npos);
  wrong = words;
  wrong.zone = "north\xff";
  CHECK(Interpret(wrong, nullptr).status().ToString().find("--zone") != std::string::npos);
  wrong = words;
  wrong.host_name = "a\nb";
  CHECK(Interpret(wrong, nullptr).status().ToString().find("--host-name") != std::string::npos);
}

TEST_CASE("what is missing or wrong on the command line is named", "[serve]") {
  const config::Topology topology = ThreeStores();
  const Words good{.store_id = 1, .workdir = "/d", .addr = "h:1", .pd_addr = "h:2"};
  REQUIRE(Interpret(good, nullptr).ok());
  const auto refusal = [&](Words words, const config::Topology* from = nullptr) {
    const absl::Status status = Interpret(words, from).status();
    CHECK(absl::IsInvalidArgument(status));
    return std::string(StdView(status.message()));
  };
  Words words = good;
  words.store_id = 0;
  CHECK(refusal(words, &topology).find("--store-id is missing") != std::string::npos);
  words = good;
  words.workdir.clear();
  CHECK(refusal(words).find("--workdir") != std::string::npos);
  words = good;
  words.pd_addr = "h:2,h:3,[::1]:4";
  CHECK(Interpret(words, nullptr)->pd_address == words.pd_addr);
  words.pd_addr = "h:2,";
  CHECK(refusal(words) == "--pd-addr h:2,: an address is empty");
  words.pd_addr = "h:2,h";
  CHECK(refusal(words) == "--pd-addr h:2,h: \"h\": there is no port");
  words.pd_addr.clear();
  CHECK(refusal(words).find("--pd-addr") != std::string::npos);
  words = good;
  words.store_id = 9;
  CHECK(refusal(words, &topology).find("--store-id 9") != std::string::npos);
  words = good;
  words.scope = "moon";
  CHECK(refusal(words).find("--scope") != std::string::npos);
  words = good;
  words.addr = "0.0.0.0:1";
  CHECK(refusal(words).find("--advertise-addr") != std::string::npos);
  for (const char* peer : {"", "1", "=h:1", "x=h:1", "0=h:1", "1=h", "1x=h:1"}) {
    words = good;
    words.peers = {peer};
    CHECK(refusal(words).find("--peer") != std::string::npos);
  }
  for (const char* time : {"", "0s", "-1s", "soon"}) {
    words = good;
    words.tick_interval = time;
    CHECK(refusal(words).find("--raft-tick-interval") != std::string::npos);
    words = good;
    words.compare_interval = time;
    CHECK(refusal(words).find("--compare-interval") != std::string::npos);
    words = good;
    words.sleep_after = time;
    CHECK(refusal(words).find("--sleep-after") != std::string::npos);
  }
  words = good;
  words.key_writes_max = 10'000'001;
  CHECK(refusal(words).find("--key-writes-max") != std::string::npos);
  words = good;
  words.compare_interval = "inf";
  CHECK(Interpret(words, nullptr).ok());
}

TEST_CASE("TLS comes from the topology, and flags count before it", "[serve]") {
  config::Topology topology = ThreeStores();
  topology.tls = config::Tls{.ca_file = "ca.pem", .cert_file = "a.pem", .key_file = "a-key.pem"};
  const auto settings =
      Interpret({.config = "t.json", .store_id = 1, .tls = {.mode = "prefer"}}, &topology);
  REQUIRE(settings.ok());
  REQUIRE(settings->tls.has_value());
  CHECK(settings->tls->cert_file == "a.pem");
  CHECK(settings->tls->mode == tls::Mode::kPrefer);
}

TEST_CASE("the Raft log is limited by a flag, or by the free space", "[serve]") {
  constexpr uint64_t kGib = uint64_t{1} << 30;
  CHECK(DefaultRaftLogBytes(0) == kGib);
  CHECK(DefaultRaftLogBytes(50 * kGib) == 5 * kGib);
  CHECK(DefaultRaftLogBytes(1000 * kGib) == 16 * kGib);

  const config::Topology topology = ThreeStores();
  const auto limit_of = [&](const std::string& text) {
    return Interpret({.config = "t.json", .store_id = 2, .raft_log_bytes_max = text}, &topology);
  };
  CHECK(limit_of("")->raft_log_bytes_max == 0);
  CHECK(limit_of("2GiB")->raft_log_bytes_max == 2 * kGib);
  CHECK(absl::IsInvalidArgument(limit_of("63MiB").status()));
  CHECK_THAT(std::string(limit_of("much").status().message()),
             Catch::StartsWith("--raft-log-bytes-max: \"much\""));
}

}  // namespace
}  // namespace nokv::serve
