#include "lib/region/region.h"

#include "lib/region/region_proto.h"

#include <catch2/catch.hpp>

#include <unordered_set>
#include <utility>

namespace nokv {
namespace {

Region ThreePeers() {
  return {
      .id = 7,
      .start_key = "k1",
      .end_key = std::string("k9\0", 3),
      .epoch = {.version = 2, .conf_version = 3},
      .peers = {{11, 1, PeerRole::kVoter}, {12, 2, PeerRole::kVoter}, {13, 3, PeerRole::kLearner}}};
}

Region InTransition() {
  Region region = ThreePeers();
  region.peers[0].role = PeerRole::kDemotingVoter;
  region.peers[2].role = PeerRole::kIncomingVoter;
  return region;
}

template <typename To, typename From>
constexpr bool kConverts = std::is_convertible_v<From, To>;

TEST_CASE("the ID of one kind of thing is no ID of another kind", "[region]") {
  STATIC_REQUIRE(kConverts<StoreId, uint64_t>);
  STATIC_REQUIRE(kConverts<uint64_t, StoreId>);
  STATIC_REQUIRE_FALSE(kConverts<StoreId, PeerId>);
  STATIC_REQUIRE_FALSE(kConverts<RegionId, StoreId>);
  REQUIRE(std::unordered_set<StoreId>{1, 2, 2}.size() == 2);
  REQUIRE(fmt::format("{} {:03}", StoreId{7}, PeerId{8}) == "7 008");
}

TEST_CASE("a region holds the keys from its start to before its end", "[region]") {
  Region region{.id = 1, .start_key = "a", .end_key = "m"};
  REQUIRE(region.Contains("a"));
  REQUIRE(region.Contains("lzzz"));
  REQUIRE_FALSE(region.Contains("m"));
  REQUIRE_FALSE(region.Contains(""));
  region.end_key.clear();
  REQUIRE(region.Contains("\xff\xff"));
}

TEST_CASE("ranges overlap only where they share a key", "[region]") {
  const auto range = [](std::string start, std::string end) {
    return Region{.id = 1, .start_key = std::move(start), .end_key = std::move(end)};
  };
  REQUIRE(Overlap(range("", ""), range("b", "c")));
  REQUIRE(Overlap(range("a", "c"), range("b", "")));
  REQUIRE_FALSE(Overlap(range("a", "b"), range("b", "")));
  REQUIRE_FALSE(Overlap(range("b", "c"), range("", "b")));
}

TEST_CASE("an epoch is older if either of its numbers is", "[region]") {
  REQUIRE(IsOlder({1, 5}, {2, 5}));
  REQUIRE(IsOlder({2, 4}, {2, 5}));
  REQUIRE(IsOlder({3, 4}, {2, 5}));
  REQUIRE_FALSE(IsOlder({2, 5}, {2, 5}));
  REQUIRE_FALSE(IsOlder({3, 5}, {2, 5}));
}

TEST_CASE("a region is described with its peers", "[region]") {
  REQUIRE(Describe(ThreePeers()) ==
          "region 7 [6b31, 6b3900) epoch 2/3, peers 11 on store 1, 12 on store 2, learner 13 on "
          "store 3");
}

TEST_CASE("an invalid region is refused", "[region]") {
  REQUIRE(CheckRegion(ThreePeers()).ok());
  REQUIRE(CheckRegion(InTransition()).ok());
  const auto is_refused = [](const auto& spoil) {
    Region region = ThreePeers();
    spoil(region);
    return absl::IsInvalidArgument(CheckRegion(region));
  };
  REQUIRE(is_refused([](Region& r) { r.id = 0; }));
  REQUIRE(is_refused([](Region& r) { r.id = kIdMax + 1; }));
  REQUIRE(is_refused([](Region& r) { r.end_key = "k1"; }));
  REQUIRE(is_refused([](Region& r) { r.end_key = "K1"; }));
  REQUIRE(is_refused([](Region& r) { r.start_key = std::string(kRegionKeyBytesMax + 1, 'a'); }));
  REQUIRE(is_refused([](Region& r) { r.epoch.version = 0; }));
  REQUIRE(is_refused([](Region& r) { r.epoch.conf_version = 0; }));
  REQUIRE(is_refused([](Region& r) { r.peers.clear(); }));
  REQUIRE(is_refused([](Region& r) { r.peers[0].id = 0; }));
  REQUIRE(is_refused([](Region& r) { r.peers[1].store = 1; }));
  REQUIRE(is_refused([](Region& r) { r.peers[1].id = 11; }));
  REQUIRE(is_refused([](Region& r) { std::swap(r.peers[0], r.peers[1]); }));
  REQUIRE(is_refused([](Region& r) { r.peers[1].role = static_cast<PeerRole>(9); }));
  REQUIRE(is_refused([](Region& r) { r.peers = {r.peers[2]}; }));
  REQUIRE(is_refused([](Region& r) {
    for (uint64_t i = 0; i < kPeersMax; ++i) r.peers.push_back({100 + i, 100 + i});
  }));
}

TEST_CASE("a region comes back from its message, with its peers sorted", "[region]") {
  for (const Region& region : {ThreePeers(), InTransition()}) {
    meta::v1::Region proto = ToProto(region);
    REQUIRE(FromProto(proto) == region);
    proto.mutable_peers()->SwapElements(0, 2);
    REQUIRE(FromProto(proto) == region);
  }
}

TEST_CASE("an unknown role is refused, whatever its low bits say", "[region]") {
  for (const int role : {0, 5, 256 + 1, -255, 1 << 30}) {
    meta::v1::Region proto = ToProto(ThreePeers());
    proto.mutable_peers(0)->set_role(static_cast<meta::v1::PeerRole>(role));
    REQUIRE(absl::IsInvalidArgument(CheckRegion(FromProto(proto))));
  }
  REQUIRE(absl::IsInvalidArgument(CheckRegion(FromProto(meta::v1::Region()))));
}

}  // namespace
}  // namespace nokv
