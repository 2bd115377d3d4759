#include "pd/service/translate.h"

#include "lib/region/region_proto.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

Region MakeRegion() {
  return {.id = RegionId{7},
          .start_key = std::string("a\0b", 3),
          .end_key = "\xff\xfe",
          .epoch = {3, 9},
          .peers = {{PeerId{1}, StoreId{11}, PeerRole::kVoter},
                    {PeerId{2}, StoreId{12}, PeerRole::kLearner},
                    {PeerId{3}, StoreId{13}, PeerRole::kIncomingVoter},
                    {PeerId{4}, StoreId{14}, PeerRole::kDemotingVoter}}};
}

TEST_CASE("an empty message is no region, no store and no intent", "[pd][service]") {
  REQUIRE(absl::IsInvalidArgument(CheckRegion(FromProto(meta::v1::Region()))));
  REQUIRE(absl::IsInvalidArgument(Cluster({}).Apply(StoreReportFrom({}), 0).status()));
  REQUIRE(absl::IsInvalidArgument(IntentFrom(v1::STORE_INTENT_UNSPECIFIED).status()));
  REQUIRE(absl::IsInvalidArgument(IntentFrom(static_cast<v1::StoreIntent>(257)).status()));
  REQUIRE(*IntentFrom(v1::STORE_INTENT_TOMBSTONE) == StoreIntent::kTombstone);
}

TEST_CASE("a store that has not reported yet has no address and no state in a route",
          "[pd][service]") {
  const Route route{.region = MakeRegion(),
                    .leader = PeerId{1},
                    .peers = {{.peer = MakeRegion().peers[0], .address = "s:1"},
                              {.peer = MakeRegion().peers[1], .address = ""}}};
  v1::Route proto;
  Fill(route, &proto);
  REQUIRE(proto.leader_peer_id() == 1);
  REQUIRE(proto.stores_size() == 2);
  REQUIRE(proto.stores(0).id() == 11);
  REQUIRE(proto.stores(0).state() == meta::v1::STORE_STATE_UP);
  REQUIRE(proto.stores(1).state() == meta::v1::STORE_STATE_UNSPECIFIED);
  REQUIRE(SizeOf(route) >= proto.ByteSizeLong());
}

TEST_CASE("a store is refused with the reason, or with words alone", "[pd][service]") {
  v1::StoreHeartbeatResponse proto;
  Fill(StoreHeartbeatReply{.refusal = StoreRefused{StoreRefused::OtherIdentity{5}, "why"}}, &proto);
  REQUIRE(proto.refusal().message() == "why");
  REQUIRE(proto.refusal().other_identity().known_identity() == 5);
  Fill(StoreHeartbeatReply{.refusal = StoreRefused{StoreRefused::AddressTaken{StoreId{6}}, "w"}},
       &proto);
  REQUIRE(proto.refusal().address_taken().store_id() == 6);
  Fill(StoreHeartbeatReply{.refusal = StoreRefused{StoreRefused::OldDirectory{7}, "w"}}, &proto);
  REQUIRE(proto.refusal().old_directory().known_incarnation() == 7);
  Fill(StoreHeartbeatReply{.refusal = StoreRefused{StoreRefused::Tombstone{}, "w"}}, &proto);
  REQUIRE(proto.refusal().has_tombstone());
  proto.Clear();
  Fill(StoreHeartbeatReply{.refusal = StoreRefused{StoreRefused::ProgramTooOld{}, "too old"}},
       &proto);
  REQUIRE(proto.refusal().message() == "too old");
  REQUIRE(proto.refusal().reason_case() == v1::StoreRefusal::REASON_NOT_SET);
}

}  // namespace
}  // namespace nokv::pd
