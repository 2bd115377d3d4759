#include "gateway/command/host/gateway_membership.h"

#include <catch2/catch.hpp>

#include <utility>

namespace nokv::command {
namespace membership_test {

using Ports = std::vector<int>;

// Gateways whose ID is also their port. Higher ones are older.
class Gateways {
 public:
  explicit Gateways(uint16_t count) {
    for (uint16_t id = 1; id <= count; ++id) Start(id);
    Run(3000);
  }

  void Start(uint16_t id, const std::string& service = "nokv") {
    memberships[id].SetOwn({.id = std::to_string(id),
                            .service = service,
                            .host = "host",
                            .port = id,
                            .started_ms = 100u - id,
                            .is_in_cluster_mode = true});
    listed.insert(id);
  }

  void Kill(uint64_t id) {
    memberships.erase(id);
    for (auto& [other, membership] : memberships) membership.NoteClosed(id);
  }

  void Run(uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += 100) {
      for (auto& [id, membership] : memberships) {
        if (!stopped.contains(id)) Step(id, membership, passed % 1000 == 0);
      }
    }
  }

  // The master that each running gateway names.
  Ports Masters() const {
    Ports ports;
    for (const auto& [id, membership] : memberships) {
      if (!stopped.contains(id)) ports.push_back(membership.master().port);
    }
    return ports;
  }

  std::map<uint64_t, GatewayMembership> memberships;
  std::set<uint64_t> listed;
  std::set<uint64_t> stopped;
  std::set<uint64_t> without_cluster;
  std::set<std::pair<uint64_t, uint64_t>> cuts;  // The first doesn't hear the second.

 private:
  void Step(uint64_t id, GatewayMembership& membership, bool reads_list) {
    membership.Advance(100);
    std::set<uint64_t> others = listed;
    others.erase(id);
    if (reads_list && !without_cluster.contains(id)) membership.NoteList(others);
    for (const auto& [other, sender] : memberships) {
      if (other == id || stopped.contains(other) || cuts.contains({id, other})) continue;
      membership.NoteCard(other, sender.own());
    }
  }
};

TEST_CASE("a gateway with a fault steps aside only while a peer is better off", "[roster]") {
  const HealthCause cause = GENERATE(HealthCause::kNotAccepting, HealthCause::kCpuStarved);
  Gateways gateways(2);
  for (auto& [id, membership] : gateways.memberships)
    membership.NoteFaults(ImpairmentOf({{cause}}));
  GatewayMembership& master = gateways.memberships[2];
  gateways.Run(10'000);
  CHECK(gateways.Masters() == Ports{2, 2});
  CHECK_FALSE(master.MayBeWorseOff());

  gateways.memberships[1].NoteFaults(Impairment::kNone);
  gateways.Run(6'000);
  CHECK(gateways.Masters() == Ports{1, 1});
  CHECK(master.OwnSlots() == SlotRange());
  CHECK(master.MayBeWorseOff());
  CHECK(master.is_cut_off() == (cause == HealthCause::kCpuStarved));

  master.NoteFaults(Impairment::kNone);
  gateways.Run(6'000);
  CHECK(gateways.Masters() == Ports{1, 1});
  CHECK(master.shards().size() == 2);
}

TEST_CASE("a gateway without descriptors steps aside for a peer that it can't hear",
          "[membership]") {
  Gateways gateways(2);
  gateways.cuts.insert({2, 1});
  gateways.memberships[2].NoteFaults(Impairment::kNoNewClients);
  gateways.Run(10'000);
  CHECK(gateways.Masters()[0] == 1);
}

TEST_CASE("clients that fill each master move it less and less often", "[roster]") {
  Gateways gateways(2);
  int moves = 0;
  for (int second = 0; second < 600; ++second) {
    const int master = gateways.Masters()[0];
    for (auto& [id, membership] : gateways.memberships) {
      membership.NoteFaults(membership.own().port == master ? Impairment::kNoNewClients
                                                            : Impairment::kNone);
    }
    gateways.Run(1000);
    if (second >= 400 && gateways.Masters()[0] != master) ++moves;
  }
  CHECK(moves <= 2);
}

TEST_CASE("gateways name the next one as soon as the master's connection closes", "[roster]") {
  Gateways gateways(3);
  CHECK(gateways.Masters() == Ports{3, 3, 3});
  gateways.Kill(3);
  CHECK(gateways.Masters() == Ports{2, 2});

  // Even an older gateway doesn't take the place.
  gateways.Start(4);
  gateways.Run(10'000);
  CHECK(gateways.Masters() == Ports{2, 2, 2});
}

TEST_CASE("a silent master is replaced, and doesn't take its place back", "[roster]") {
  Gateways gateways(3);
  gateways.stopped = {3};
  gateways.Run(GatewayMembership::kSilenceMs - 200);
  CHECK(gateways.Masters() == Ports{3, 3});
  gateways.Run(300);
  CHECK(gateways.Masters() == Ports{2, 2});
  gateways.stopped = {};
  gateways.Run(200);
  CHECK(gateways.Masters() == Ports{2, 2, 2});
}

TEST_CASE("a gateway that was stopped or cut off doesn't depose the master", "[roster]") {
  Gateways gateways(2);
  SECTION("stopped") { gateways.memberships[1].Advance(60'000); }
  SECTION("cut off") {
    gateways.cuts = {{1, 2}, {2, 1}};
    gateways.without_cluster = {1};
    gateways.Run(10'000);
    CHECK(gateways.Masters() == Ports{1, 2});
    gateways.cuts = {};
    gateways.without_cluster = {};
  }
  gateways.Run(2000);
  CHECK(gateways.Masters() == Ports{2, 2});
}

TEST_CASE("the master doesn't keep changing while two gateways can't hear each other", "[roster]") {
  Gateways gateways(3);
  gateways.cuts = {{2, 3}, {3, 2}};
  gateways.Run(20'000);
  CHECK(gateways.memberships[1].highest_term() == 2);
  gateways.cuts = {};
  gateways.Run(200);
  CHECK(gateways.Masters() == Ports{2, 2, 2});
}

TEST_CASE("a master whose record has expired is replaced, although it is heard", "[roster]") {
  Gateways gateways(2);
  gateways.without_cluster = {2};
  gateways.listed = {1};
  gateways.Run(1000);
  CHECK(gateways.Masters() == Ports{1, 1});
}

TEST_CASE("a gateway that alone has lost the cluster leaves until it is back", "[roster]") {
  Gateways gateways(2);
  gateways.without_cluster = {2};
  gateways.Run(8000);
  CHECK(gateways.memberships[2].is_cut_off());
  CHECK(gateways.Masters() == Ports{1, 1});
  CHECK(gateways.memberships[1].OwnSlots() == SlotRange{0, 16384});
  gateways.without_cluster = {};
  gateways.Run(300);
  CHECK(gateways.Masters() == Ports{1, 1});
  CHECK(gateways.memberships[1].serving().size() == 2);
}

TEST_CASE("nothing changes if all gateways lose the cluster, even seconds apart", "[roster]") {
  Gateways gateways(2);
  gateways.without_cluster = {2};
  gateways.Run(3000);
  gateways.without_cluster = {1, 2};
  gateways.Run(30'000);
  gateways.without_cluster = {2};
  gateways.Run(3000);
  CHECK(gateways.Masters() == Ports{2, 2});
  CHECK(gateways.memberships[1].serving().size() == 2);
}

TEST_CASE("a gateway that leaves names others, unless it is the last one", "[roster]") {
  Gateways gateways(2);
  gateways.memberships[2].Leave();
  CHECK(gateways.memberships[2].master().port == 1);
  CHECK(gateways.memberships[2].OwnSlots() == SlotRange{});
  gateways.Run(100);
  CHECK(gateways.memberships[1].OwnSlots() == SlotRange{0, 16384});
  gateways.memberships[1].Leave();
  CHECK(gateways.memberships[1].master().port == 1);
  CHECK(gateways.memberships[1].OwnSlots() == SlotRange{0, 16384});
}

TEST_CASE("gateways of older programs and of other services are not named", "[roster]") {
  Gateways gateways(0);
  gateways.listed = {9};
  gateways.Start(1);
  gateways.Start(2, "other");
  gateways.Run(5000);
  CHECK(gateways.Masters() == Ports{1, 2});
  CHECK(gateways.memberships[1].own().term == 1);
  CHECK(gateways.memberships[1].serving().size() == 1);
}

TEST_CASE("each address in cluster mode gets an equal part of the slots", "[roster]") {
  Gateways gateways(3);
  CHECK(gateways.memberships[1].OwnSlots() == SlotRange{0, 5461});
  CHECK(gateways.memberships[2].OwnSlots() == SlotRange{5461, 10922});
  CHECK(gateways.memberships[3].OwnSlots() == SlotRange{10922, 16384});
  CHECK(gateways.memberships[1].ShardOf(5461).gateway.port == 2);

  GatewayCard card = gateways.memberships[3].own();
  SECTION("a shared address") { card.port = 1; }
  SECTION("another mode") { card.is_in_cluster_mode = false; }
  gateways.memberships[3].SetOwn(card);
  gateways.Run(100);
  CHECK(gateways.memberships[1].OwnSlots() == SlotRange{0, 8192});
  CHECK(gateways.memberships[2].OwnSlots() == SlotRange{8192, 16384});
}

}  // namespace membership_test
}  // namespace nokv::command
