#include "gateway/cluster/gateway_list.h"

#include "engine/base/codec.h"
#include "gateway/cluster/test_fixture.h"

namespace nokv::cluster {
namespace {

GatewayRecord RecordOf(uint64_t id) {
  return {.id = id,
          .address = "10.0.0." + std::to_string(id) + ":6380",
          .token = std::string(GatewayList::kTokenBytes, static_cast<char>('a' + id)),
          .knows_users = id % 2 == 0,
          .machine = "10.0.0." + std::to_string(id)};
}

struct Gateways {
  GatewayList Make(uint64_t id) { return {fixture.client, world.time, world.time, RecordOf(id)}; }

  Fixture fixture;
  TestWorld& world = fixture.world;
};

using Records = std::vector<GatewayRecord>;

TEST_CASE("gateways find each other, and one that leaves is forgotten", "[cluster]") {
  Gateways gateways;
  GatewayList first = gateways.Make(1);
  GatewayList second = gateways.Make(2);
  CHECK(*first.Meet() == Records{});
  CHECK(*second.Meet() == Records{RecordOf(1)});
  CHECK(*first.Meet() == Records{RecordOf(2)});

  second.Leave();
  REQUIRE(first.Meet()->size() == 1);
  CHECK_FALSE(first.Meet()->front().is_there);
  gateways.world.time.SleepFor(GatewayList::kLease);
  CHECK(*first.Meet() == Records{});
}

TEST_CASE("a gateway that renews its record stays, and one that is killed vanishes", "[cluster]") {
  Gateways gateways;
  GatewayList first = gateways.Make(1);
  GatewayList second = gateways.Make(2);
  for (GatewayRecord renewed = RecordOf(2); renewed.renewals < 10; ++renewed.renewals) {
    CHECK(second.Meet().ok());
    CHECK(*first.Meet() == Records{renewed});
    CHECK(*first.Meet() == Records{renewed});
    gateways.world.time.SleepFor(GatewayList::kRenewal);
  }
  gateways.world.time.SleepFor(GatewayList::kLease);
  CHECK(*first.Meet() == Records{});
}

TEST_CASE("a format is common only while no live gateway is too old for it", "[cluster]") {
  Gateways gateways;
  TestWorld& world = gateways.world;
  const auto make_new = [&](uint64_t id) {
    GatewayRecord own = RecordOf(id);
    own.format_max = 4;
    return GatewayList(gateways.fixture.client, world.time, world.time, own);
  };
  GatewayList first = make_new(1);
  GatewayList second = make_new(2);
  REQUIRE(second.Meet().ok());
  REQUIRE(first.Meet().ok());
  CHECK(first.CommonFormat() == 4);

  // An old gateway writes only this record.
  client::BlockingClient old(gateways.fixture.client, world.time);
  std::string key("\xffm");
  PutFixed<uint64_t>(key, 3);
  REQUIRE(old.Write({.key = key, .value = '\1' + RecordOf(3).token + RecordOf(3).address}).ok());
  CHECK(first.Meet()->size() == 2);
  CHECK(first.CommonFormat() == 3);

  // It may still run if it has only failed to renew its record.
  REQUIRE(old.Write({.kind = client::WriteRequest::Kind::kDelete, .key = key}).ok());
  REQUIRE(first.Meet().ok());
  CHECK(first.CommonFormat() == 3);
  world.time.SleepFor(GatewayList::kLease);
  REQUIRE(first.Meet().ok());
  CHECK(first.CommonFormat() == 4);
}

}  // namespace
}  // namespace nokv::cluster
