// Tests how the client finds the new leader after a store has died or stopped.
#include "percolator/client/calls/leader_search.h"
#include "percolator/client/testing/test_fixture.h"

namespace nokv::client::failover_test {
namespace {

using Fate = TestWorld::Fate;

constexpr absl::Duration kGatewayTimeout = absl::Milliseconds(2400);

// Commands to store 1 get this fate from now on.
void SetFateOfStore1(Fixture& f, Fate fate) {
  f.world.fate = [fate](const std::string& address, const kv::v1::Command&) {
    return address == TestWorld::AddressOf(1) ? fate : Fate::kArrives;
  };
}

void ElectAfter(Fixture& f, absl::Duration delay, uint64_t store_id) {
  f.world.time.After(delay, [&f, store_id] { f.world.regions[0].leader_store = store_id; });
}

}  // namespace

TEST_CASE("an add in flight at a stopped store is done once at the next leader", "[client]") {
  const Fate fate = GENERATE(Fate::kLost, Fate::kReplyLost, Fate::kLate);
  Wide f;
  f.Put("b", "v");
  SetFateOfStore1(f, fate);
  ElectAfter(f, absl::Milliseconds(1500), 3);
  const absl::Duration took = f.TimeOf([&] {
    const auto sum = f.blocking.Add({.key = "a", .delta = 5, .timeout = kGatewayTimeout});
    REQUIRE(sum.ok());
    REQUIRE(std::get<Sum>(*sum).value == 5);
  });
  REQUIRE(took < absl::Milliseconds(1550) + LeaderSearch::kInterval);
  f.world.time.RunFor(absl::Seconds(5));
  REQUIRE(f.Commits("a").size() == 1);
  REQUIRE(f.world.time.waiting() == 0);
}

TEST_CASE("a stopped store's region is found after it has split or moved", "[client]") {
  Wide f;
  f.Put("b", "v");
  SetFateOfStore1(f, Fate::kLost);
  f.world.regions[0].leader_store = 2;
  SECTION("split") { f.world.Split("a"); }
  SECTION("moved") { f.world.Move("b", 4); }
  REQUIRE(f.Get("b", absl::Seconds(1)) == "v");
}

TEST_CASE("a route from before the region got replicas hid the next leader", "[client]") {
  Wide f;
  const meta::v1::Region whole = f.world.regions[0].meta;
  f.world.regions[0].meta.mutable_peers()->DeleteSubrange(1, 2);
  f.Put("b", "v");
  f.world.regions[0] = {.meta = whole, .leader_store = 2};
  f.world.regions[0].meta.mutable_epoch()->set_conf_version(whole.epoch().conf_version() + 2);
  SetFateOfStore1(f, Fate::kLost);
  REQUIRE(f.Get("b", absl::Seconds(1)) == "v");
}

TEST_CASE("a slow leader keeps its command, even if a follower names another one", "[client]") {
  Wide f;
  f.Put("b", "v");
  int sent_to_leader = 0;
  f.world.fate = [&](const std::string& address, const kv::v1::Command&) {
    if (address != TestWorld::AddressOf(1)) return Fate::kArrives;
    return ++sent_to_leader == 1 ? Fate::kLost : Fate::kArrives;
  };
  f.world.refuse = [](uint64_t store_id, const kv::v1::Command&) {
    errors::v1::RegionError error;
    error.mutable_not_leader()->mutable_leader()->set_id(103);
    return store_id == 2 ? std::optional(error) : std::nullopt;
  };
  f.client.Get({.key = "b"}, [](const auto&) {});
  f.world.time.RunFor(ClientOptions().attempt_timeout - LeaderSearch::kInterval);
  REQUIRE(sent_to_leader == 1);
}

TEST_CASE("many late commands of a region share their probes", "[client]") {
  Wide f;
  f.Put("b", "v");
  SetFateOfStore1(f, Fate::kLost);
  const int before = f.world.commands;
  int answered = 0;
  for (int i = 0; i < 100; ++i) {
    f.client.Get({.key = "b"}, [&](const auto& value) { answered += value.ok() ? 1 : 0; });
  }
  f.world.time.RunFor(10 * LeaderSearch::kInterval);
  REQUIRE(f.world.commands - before <= 100 + 2 * 10);
  f.world.regions[0].leader_store = 2;
  f.world.time.RunFor(2 * LeaderSearch::kInterval);
  REQUIRE(answered == 100);
}

TEST_CASE("a write follows a short election closely", "[client]") {
  const uint64_t seed = GENERATE(range(1, 20));
  const absl::Duration election = absl::Milliseconds(20 * seed);
  Wide f({.seed = seed});
  f.Put("b", "v");
  f.world.stale_routes = f.world.regions;
  f.world.is_down[1] = true;
  f.world.regions[0].leader_store = 0;
  ElectAfter(f, election, 2 + seed % 2);
  REQUIRE(f.TimeOf([&] { f.Put("b", "w"); }) < election * 1.5 + absl::Milliseconds(25));
}

}  // namespace nokv::client::failover_test
