#include "cmd/nokv/region_text.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace nokv::cli::region_text_test {
namespace {

// Returns region 7 with the peers 71, 72, ... on the stores 1 to `stores`. Store 1 leads it.
pd::v1::Route MakeRoute(uint64_t stores) {
  pd::v1::Route route;
  route.mutable_region()->set_id(7);
  route.mutable_region()->set_end_key("m");
  route.set_leader_peer_id(71);
  for (uint64_t id = 1; id <= stores; ++id) {
    meta::v1::Peer& peer = *route.mutable_region()->add_peers();
    peer.set_id(70 + id);
    peer.set_store_id(id);
    peer.set_role(meta::v1::PEER_ROLE_VOTER);
    route.add_stores()->set_state(meta::v1::STORE_STATE_UP);
  }
  return route;
}

TEST_CASE("a region's row shows its leader and the state of each replica", "[cli]") {
  pd::v1::Route route = MakeRoute(7);
  route.mutable_stores(1)->set_state(meta::v1::STORE_STATE_DOWN);
  route.add_left_behind_peer_ids(73);
  route.add_pending_peer_ids(74);
  route.mutable_region()->mutable_peers(3)->set_role(meta::v1::PEER_ROLE_LEARNER);
  route.mutable_region()->mutable_peers(4)->set_role(meta::v1::PEER_ROLE_LEARNER);
  route.add_down_peer_ids(75);
  route.add_down_peer_ids(76);
  route.add_left_behind_peer_ids(77);
  route.add_quarantined_peer_ids(77);
  route.set_size_bytes(3 << 20);
  route.mutable_region()->set_start_key("c");
  route.set_is_start_kept(true);
  REQUIRE(RegionsText({route}) ==
          "REGION  START  END  START KEPT     SIZE  LEADER  REPLICAS ON STORES\n"
          "     7  c      m    yes         3.0 MiB       1  1, 2 (missing), 3 (left behind), 4 "
          "(learner, "
          "catching up), 5 (learner, catching up), 6 (missing), 7 (quarantined)\n");
  const nlohmann::ordered_json json = RegionsJson({route});
  REQUIRE(json["regions"][0]["size_bytes"] == 3 << 20);
  REQUIRE(json["regions"][0]["leader_store_id"] == 1);
  REQUIRE(json["regions"][0]["replicas"][3]["role"] == "learner");
  REQUIRE(json["regions"][0]["replicas"][3]["state"] == "catching up");
}

TEST_CASE("a region without a leader, in a joint configuration, is shown as it is", "[cli]") {
  pd::v1::Route route = MakeRoute(2);
  route.set_leader_peer_id(0);
  route.mutable_region()->mutable_peers(0)->set_role(meta::v1::PEER_ROLE_DEMOTING_VOTER);
  route.mutable_region()->mutable_peers(1)->set_role(meta::v1::PEER_ROLE_INCOMING_VOTER);
  REQUIRE(RegionsText({route}) ==
          "REGION  START  END  START KEPT  SIZE  LEADER  REPLICAS ON STORES\n"
          "     7  -      m                 0 B    none  1 (leaving), 2 (joining)\n");
}

TEST_CASE("a border may be typed as any command prints it", "[cli]") {
  CHECK(BoundFromText("user:1").value() == "user:1");
  CHECK(BoundFromText("hex:ff72").value() == "\xffr");
  CHECK(BoundFromText("\\xffr").value() == "\xffr");
  CHECK(BoundFromText("-").value().empty());
  for (const char* text : {"hex:", "hex:f", "hex:zz", "a\\b"}) {
    CAPTURE(text);
    CHECK(absl::IsInvalidArgument(BoundFromText(text).status()));
  }
}

TEST_CASE("the row of a comparison says which replicas differ, and what happens", "[cli]") {
  const auto make = [](std::vector<uint64_t> hashes) {
    ComparedRegion compared{.region = 7};
    compared.result.set_index(9);
    for (size_t i = 0; i < hashes.size(); ++i) {
      raft::v1::ComparedReplica& replica = *compared.result.add_replicas();
      replica.set_store_id(hashes.size() - i);
      replica.set_hash(hashes[i]);
      replica.set_size_bytes(2048);
    }
    return compared;
  };
  const auto row = [](const ComparedRegion& compared) {
    const std::string text = ComparisonsText({compared});
    return text.substr(text.find('\n') + 1);
  };
  ComparedRegion compared = make({5, 5, 5});
  REQUIRE(AreEqual(compared.result));
  REQUIRE(row(compared) == "     7          9  2.0 KiB  equal on stores 1, 2, 3\n");
  compared = make({5, 6, 5});
  REQUIRE_FALSE(AreEqual(compared.result));
  compared.result.mutable_replicas(1)->set_is_different(true);
  REQUIRE(row(compared).find("differs on store 2, which can't be replaced") != std::string::npos);
  compared.result.mutable_replicas(1)->set_is_quarantined(true);
  REQUIRE(row(compared).find("differs on store 2, which copies") != std::string::npos);
  const nlohmann::ordered_json json = ComparisonsJson({compared})["regions"][0];
  REQUIRE(json["are_equal"] == false);
  REQUIRE(json["failure"] == nullptr);
  REQUIRE(json["replicas"][1]["store_id"] == 2);
  REQUIRE(json["replicas"][1]["is_quarantined"] == true);
  REQUIRE(row(make({5, 6})).find("nobody knows which one is right") != std::string::npos);

  compared = {.region = 7};
  compared.result.set_failure("store 3 is silent");
  REQUIRE_FALSE(AreEqual(compared.result));
  REQUIRE(row(compared).find("not compared: store 3 is silent") != std::string::npos);
  REQUIRE(ComparisonsJson({compared})["regions"][0]["failure"] == "store 3 is silent");
}

}  // namespace
}  // namespace nokv::cli::region_text_test
