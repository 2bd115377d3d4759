#include "raftstore/store/storage/region_meta.h"

#include "engine/base/cluster_version.h"
#include "engine/base/random.h"

#include <catch2/catch.hpp>

#include <set>
#include <utility>

namespace nokv::store {
namespace {

RegionMeta ThreePeers() {
  return {Region{
      .id = 7,
      .start_key = "k1",
      .end_key = std::string("k9\0", 3),
      .epoch = {.version = 2, .conf_version = 3},
      .peers = {
          {11, 1, PeerRole::kVoter}, {12, 2, PeerRole::kVoter}, {13, 3, PeerRole::kLearner}}}};
}

// Returns a region that uses every field of version 2 of the record.
RegionMeta InTransition() {
  RegionMeta region = ThreePeers();
  region.peers[0].role = PeerRole::kDemotingVoter;
  region.peers[2].role = PeerRole::kIncomingVoter;
  region.highest_peer_id = 300;
  region.removed_peers = {{10, 4}, {300, 5}};
  region.leaves_joint = true;
  region.gc_limit_ts = 0x0102030405060708;
  region.gc_delete_ts = 0x0102030405060700;
  return region;
}

std::string Message(const absl::Status& status) { return std::string(status.message()); }

}  // namespace

TEST_CASE("a region comes back from its bytes", "[region]") {
  for (const RegionMeta& region :
       {ThreePeers(), RegionMeta{Region{.id = 1, .peers = {{1, 1, PeerRole::kVoter}}}}}) {
    for (const uint32_t cluster_version : {1, 2}) {
      REQUIRE(DecodeRegionMeta(Encode(region, cluster_version)).value() == region);
    }
  }
}

TEST_CASE("a region's bytes are these", "[region][format]") {
  const std::string expected(
      "\x01\x07\x02\x03\x02k1\x03k9\x00\x03\x0b\x01\x01\x0c\x02\x01\x0d\x03\x02", 21);
  REQUIRE(Encode(ThreePeers(), 1) == expected);

  // Version 2 is used from cluster version 2 on.
  const std::string nothing_more(1 + 1 + 1 + 8 + 8, '\0');
  REQUIRE(Encode(ThreePeers(), 2) == "\x02" + expected.substr(1) + nothing_more);
}

TEST_CASE("the bytes of a region whose peers and versions go are these", "[region][format]") {
  const std::string expected(
      "\x02\x07\x02\x03\x02k1\x03k9\x00\x03\x0b\x01\x04\x0c\x02\x01\x0d\x03\x03"
      "\xac\x02\x01\x02\x0a\x04\xac\x02\x05"
      "\x08\x07\x06\x05\x04\x03\x02\x01\x00\x07\x06\x05\x04\x03\x02\x01",
      46);
  REQUIRE(Encode(InTransition(), 2) == expected);
  REQUIRE(Encode(InTransition(), 1) == expected);  // Version 1 can't hold it.
  REQUIRE(DecodeRegionMeta(expected).value() == InTransition());
  REQUIRE(absl::IsDataLoss(DecodeRegionMeta("\x01" + expected.substr(1, 20)).status()));
}

TEST_CASE("a joint configuration is made from the peers' roles", "[region]") {
  const raft::Configuration joint = ConfigurationOf(InTransition());
  REQUIRE(raft::Validate(joint).ok());
  REQUIRE(joint == raft::Configuration{.voters = {12, 13},
                                       .voters_outgoing = {11, 12},
                                       .learners_next = {11},
                                       .highest_id = 300,
                                       .auto_leave = true});
  REQUIRE(ConfigurationOf(ThreePeers()) == raft::MakeConfiguration({11, 12}, {13}));
}

TEST_CASE("a region's hash is this one, and another for each thing that is changed",
          "[region][format]") {
  REQUIRE(HashOf(ThreePeers()) == 0xe899158e562491ed);
  std::set<uint64_t> hashes = {HashOf(ThreePeers())};
  const auto add = [&hashes](auto&& change) {
    RegionMeta region = ThreePeers();
    change(region);
    REQUIRE(hashes.insert(HashOf(region)).second);
  };
  add([](RegionMeta& r) { r.id = 8; });
  add([](RegionMeta& r) { r.start_key = "k2"; });
  // Without the sizes in front of them, `start` and `end` would have the same bytes as before.
  add([](RegionMeta& r) { r.start_key = "k1k", r.end_key = std::string("9\0", 2); });
  add([](RegionMeta& r) { r.end_key.clear(); });
  add([](RegionMeta& r) { std::swap(r.epoch.version, r.epoch.conf_version); });
  add([](RegionMeta& r) { r.peers[0].id = 10; });
  add([](RegionMeta& r) { r.peers[0].store = 4; });
  add([](RegionMeta& r) { r.peers[2].role = PeerRole::kVoter; });
  add([](RegionMeta& r) { r.peers.pop_back(); });

  // The hash ignores fields that peers may learn at different times.
  RegionMeta region = ThreePeers();
  region.highest_peer_id = 300;
  region.removed_peers = {{300, 5}};
  region.gc_limit_ts = region.gc_delete_ts = 9;
  REQUIRE(HashOf(region) == HashOf(ThreePeers()));
}

TEST_CASE("a region that cannot be is refused with what is wrong", "[region]") {
  const auto refused = [](auto&& change) {
    RegionMeta region = ThreePeers();
    change(region);
    const absl::Status status = Validate(region);
    REQUIRE(absl::IsInvalidArgument(status));
    REQUIRE(absl::IsDataLoss(DecodeRegionMeta(Encode(region, 2)).status()));
    return Message(status);
  };
  using Catch::Contains;
  REQUIRE_THAT(refused([](RegionMeta& r) { r.id = 0; }), Contains("ID 0"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.end_key = "k1"; }),
               Contains("not greater than its start"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.end_key = std::string(kRegionKeyBytesMax + 1, 'x'); }),
               Contains("65537 bytes"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.epoch.version = 0; }), Contains("epoch 0/3"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.peers.clear(); }), Contains("0 peers"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.peers[1].id = 0; }),
               Contains("IDs must be 1 to 2^62"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.peers[1].id = 11; }), Contains("comes after"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.peers[1].store = 3; }), Contains("two peers"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.peers = {r.peers[2]}; }), Contains("no peer has"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.highest_peer_id = 12; }),
               Contains("peer 13 is above"));
  REQUIRE_THAT(refused([](RegionMeta& r) {
                 r.removed_peers = {{9, 4}};
               }),
               Contains("removed peer 9"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.leaves_joint = true; }), Contains("no joint"));
  REQUIRE_THAT(refused([](RegionMeta& r) { r.gc_delete_ts = 1; }), Contains("deleted below 1"));
}

TEST_CASE("damaged bytes of a region are refused and never crash", "[region][hostile]") {
  const uint32_t version = GENERATE(1, 2);
  const std::string good = Encode(version == 1 ? ThreePeers() : InTransition(), version);
  for (size_t size = 0; size < good.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeRegionMeta(good.substr(0, size)).status()));
  }
  REQUIRE(absl::IsDataLoss(DecodeRegionMeta(good + "x").status()));
  std::string newer = good;
  newer[0] = 6;
  REQUIRE(absl::IsUnimplemented(DecodeRegionMeta(newer).status()));
  Random random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = good;
    bytes[random.Uniform(bytes.size())] = static_cast<char>(random.Next());
    const auto decoded = DecodeRegionMeta(bytes);
    if (decoded.ok()) REQUIRE(Validate(*decoded).ok());
  }
}

TEST_CASE("a swap of voters passes through a joint configuration", "[region]") {
  using Op = raft::ConfigChange::Op;
  RegionMeta region = ThreePeers();
  REQUIRE_FALSE(WithChange(region, {.steps = {{Op::kAddLearner, 14}}}).ok());  // No store.
  region = WithChange(region, {.steps = {{Op::kAddLearner, 14}},
                               .context = EncodeNewPeers({{14, 4, PeerRole::kLearner}})})
               .value();
  REQUIRE(*region.FindPeer(14) == nokv::Peer{14, 4, PeerRole::kLearner});
  REQUIRE(region.epoch == Epoch{2, 4});

  region = WithChange(region, {.steps = {{Op::kAddVoter, 14}, {Op::kAddLearner, 11}}}).value();
  REQUIRE(region.FindPeer(14)->role == PeerRole::kIncomingVoter);
  REQUIRE(region.FindPeer(11)->role == PeerRole::kDemotingVoter);
  REQUIRE(region.leaves_joint);
  REQUIRE(DecodeRegionMeta(Encode(region, 3)).value() == region);

  region = WithChange(region, {.transition = raft::ConfigChange::Transition::kLeave}).value();
  REQUIRE(region.FindPeer(14)->role == PeerRole::kVoter);
  REQUIRE(region.FindPeer(11)->role == PeerRole::kLearner);
  REQUIRE(region.leaving_peer == 11);

  region = WithChange(region, {.steps = {{Op::kRemove, 11}}}).value();
  REQUIRE(region.removed_peers == std::vector<RemovedPeer>{{11, 1}});
  REQUIRE(region.highest_peer_id == 14);
  REQUIRE(region.leaving_peer == 0);
  REQUIRE_FALSE(WithChange(region, {.steps = {{Op::kAddLearner, 11}}}).ok());  // Never again.
}

TEST_CASE("the hash in messages tells other ranges from other peers", "[region][format]") {
  const RegionMeta region = ThreePeers();
  REQUIRE(PartedHashOf(region) == 0xabcb1200626bb1db);
  using Op = raft::ConfigChange::Op;
  RegionMeta other = WithChange(region, {.steps = {{Op::kRemove, 13}}}).value();
  REQUIRE(PartedHashOf(other) != PartedHashOf(region));
  REQUIRE(HaveSameOrigin(PartedHashOf(other), PartedHashOf(region)));
  REQUIRE(DecodeRegionMeta(Encode(other, 3)).value() == other);
  REQUIRE(Encode(other, 3).front() == '\3');

  // A region that began with other peers is a different region.
  RegionMeta twin = region;
  twin.peers[1].store = 9;
  REQUIRE_FALSE(HaveSameOrigin(PartedHashOf(twin), PartedHashOf(region)));
  other.end_key = "z";
  REQUIRE_FALSE(HaveSameOrigin(PartedHashOf(other), PartedHashOf(region)));
}

TEST_CASE("a split divides the keys, and both halves keep the peers and limits", "[region]") {
  RegionMeta region = ThreePeers();
  region.gc_limit_ts = 9;
  region.gc_delete_ts = 8;
  const Halves halves = WithSplit(region, "k5", 20).value();
  REQUIRE(ToString(halves.parent) == "region 7 [6b31, 6b35) epoch 3/3");
  REQUIRE(ToString(halves.child) == "region 20 [6b35, 6b3900) epoch 3/3");
  for (const RegionMeta& half : {halves.parent, halves.child}) {
    REQUIRE(half.peers == region.peers);
    REQUIRE(half.gc_limit_ts == 9);
    REQUIRE(half.gc_delete_ts == 8);
    REQUIRE(DecodeRegionMeta(Encode(half, kSplitsVersion)).value() == half);
  }
}

TEST_CASE("a split outside the region, or during a swap of voters, is refused", "[region]") {
  const RegionMeta region = ThreePeers();
  for (const std::string& key : {std::string(), std::string("a"), region.start_key, region.end_key,
                                 "k2" + std::string(kRegionKeyBytesMax, 'x')}) {
    REQUIRE(absl::IsInvalidArgument(WithSplit(region, key, 20).status()));
  }
  REQUIRE(absl::IsInvalidArgument(WithSplit(region, "k5", 0).status()));
  REQUIRE(absl::IsInvalidArgument(WithSplit(region, "k5", region.id).status()));
  REQUIRE(absl::IsFailedPrecondition(WithSplit(InTransition(), "k5", 20).status()));
}

TEST_CASE("the hash in messages stays the same when the range changes", "[region][format]") {
  const RegionMeta region = ThreePeers();
  const Halves first = WithSplit(region, "k5", 20).value();
  REQUIRE(PartedHashOf(first.parent) == PartedHashOf(region));
  REQUIRE(PartedHashOf(first.child) == 0x77a90d48626bb1db);
  const RegionMeta changed =
      WithChange(first.parent, {.steps = {{raft::ConfigChange::Op::kRemove, 13}}}).value();
  const Halves second = WithSplit(changed, "k3", 21).value();
  REQUIRE(HaveSameOrigin(PartedHashOf(second.parent), PartedHashOf(region)));
  REQUIRE_FALSE(HaveSameOrigin(PartedHashOf(second.child), PartedHashOf(first.child)));
}

TEST_CASE("the bytes of a region that was split are these", "[region][format]") {
  const std::string expected =
      "\x04\x07\x03\x03\x02k1\x02k5\x03\x0b\x01\x01\x0c\x02\x01\x0d\x03\x02" +
      std::string(1 + 1 + 1 + 8 + 8 + 4 + 1, '\0') + std::string("\x00\x12\xcb\xab", 4);
  REQUIRE(Encode(WithSplit(ThreePeers(), "k5", 20).value().parent, kSplitsVersion) == expected);
  for (size_t size = 0; size < expected.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeRegionMeta(expected.substr(0, size)).status()));
  }
}

}  // namespace nokv::store
