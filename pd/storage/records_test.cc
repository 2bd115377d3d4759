#include "pd/storage/records.h"

#include "engine/base/cluster_version.h"

#include <catch2/catch.hpp>

namespace nokv::pd {
namespace {

const Region kRegion{
    .id = RegionId{0x0102},
    .start_key = "a",
    .end_key = "m",
    .epoch = {3, 2},
    .peers = {{PeerId{11}, StoreId{1}}, {PeerId{300}, StoreId{2}, PeerRole::kLearner}}};

const StoreRecord kStore{.id = StoreId{7},
                         .identity = 0x1122334455667788,
                         .address = "host:20160",
                         .intent = StoreIntent::kDraining};

const StoreRecord kStoreWithIncarnation{
    .id = StoreId{7}, .identity = 0x1122334455667788, .address = "h:1", .incarnation = 300};

const GcHold kHold{.name = "backup 1", .start_ts = 300, .ttl_ms = 60'000};

TEST_CASE("records are read as they were written", "[pd][storage]") {
  REQUIRE(*DecodeRegion(KeyOf(kRegion.id), EncodeRegion(kRegion)) == kRegion);
  uint64_t replicas_wanted = 0;
  REQUIRE(*DecodeRegion(KeyOf(kRegion.id), EncodeRegion(kRegion, 3), &replicas_wanted) == kRegion);
  REQUIRE(replicas_wanted == 3);
  REQUIRE(*DecodeStore(KeyOf(kStore.id), EncodeStore(kStore)) == kStore);
  REQUIRE(*DecodeStore(KeyOf(kStore.id), EncodeStore(kStoreWithIncarnation)) ==
          kStoreWithIncarnation);
  REQUIRE(*DecodeClusterId(EncodeClusterId(42)) == 42);
  REQUIRE(*DecodeMark("i", EncodeMark(uint64_t{1} << 60)) == uint64_t{1} << 60);
  REQUIRE(*DecodeGcLimits(EncodeGcLimits({300, 200})) == GcLimits{300, 200});
  REQUIRE(*DecodeGcHold(KeyOfGcHold(kHold.name), EncodeGcHold(kHold)) == kHold);
}

// All later program versions must be able to read these bytes.
TEST_CASE("the bytes of version 1 stay", "[pd][storage]") {
  using namespace std::string_literals;
  REQUIRE(KeyOf(kRegion.id) == "r\x00\x00\x00\x00\x00\x00\x01\x02"s);
  REQUIRE(EncodeRegion(kRegion) == "\x01\x03\x02\x01"s + "a\x01m\x02\x0b\x01\x01\xac\x02\x02\x02"s);
  REQUIRE(KeyOf(kStore.id) == "s\x00\x00\x00\x00\x00\x00\x00\x07"s);
  REQUIRE(EncodeStore(kStore) == "\x01\x88\x77\x66\x55\x44\x33\x22\x11\x02\x0ahost:20160"s);
  REQUIRE(EncodeClusterId(42) == "nokv-pd\x00\x01\x2a\x00\x00\x00\x00\x00\x00\x00"s);
  REQUIRE(EncodeMark(300) == "\x01\xac\x02"s);
  REQUIRE(EncodeClusterVersion(2) == "\x01\x02"s);
  REQUIRE(EncodeGcLimits({300, 200}) == "\x01\xac\x02\xc8\x01"s);
  REQUIRE(KeyOfGcHold("backup 1") == "hbackup 1");
  REQUIRE(EncodeGcHold(kHold) == "\x01\xac\x02\xe0\xd4\x03"s);
}

TEST_CASE("the bytes of version 2 stay", "[pd][storage]") {
  using namespace std::string_literals;
  REQUIRE(EncodeRegion(kRegion, 3) ==
          "\x02\x03\x02\x01"s + "a\x01m\x02\x0b\x01\x01\xac\x02\x02\x02\x03"s);
  REQUIRE(EncodeStore(kStoreWithIncarnation) ==
          "\x02\x88\x77\x66\x55\x44\x33\x22\x11\x01\x03h:1\xac\x02"s);
}

TEST_CASE("the bytes of cluster version 4 stay", "[pd][storage]") {
  using namespace std::string_literals;
  const SchedulingSettings settings{
      .is_paused = true, .copy_bytes_per_second = 1 << 21, .copies_max = 3};
  const ReplicaMove move{.from = StoreId{2}, .to = StoreId{300}};
  REQUIRE(EncodeFounder(StoreId{300}) == "\x01\xac\x02"s);
  REQUIRE(EncodeScheduling(settings) == "\x01\x01\x80\x80\x80\x01\x03"s);
  REQUIRE(KeyOfBoundary("key") == "bkey");
  REQUIRE(EncodeBoundary() == "\x01"s);
  REQUIRE(KeyOfMove(kRegion.id) == "m\x00\x00\x00\x00\x00\x00\x01\x02"s);
  REQUIRE(EncodeMove(move) == "\x01\x02\xac\x02"s);

  REQUIRE(*DecodeFounder(EncodeFounder(StoreId{300})) == StoreId{300});
  REQUIRE(*DecodeScheduling(EncodeScheduling(settings)) == settings);
  REQUIRE(*DecodeBoundary("bkey", EncodeBoundary()) == "key");
  RegionId region;
  REQUIRE(*DecodeMove(KeyOfMove(kRegion.id), EncodeMove(move), &region) == move);
  REQUIRE(region == kRegion.id);
}

TEST_CASE("wrong records of cluster version 4 are damage", "[pd][storage]") {
  RegionId region;
  const std::string key = KeyOfMove(kRegion.id);
  const std::string move = EncodeMove({.from = StoreId{2}, .to = StoreId{300}});
  for (size_t size = 0; size < move.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeMove(key, move.substr(0, size), &region).status()));
  }
  const std::string nowhere = EncodeMove({.from = StoreId{2}, .to = StoreId{2}});
  REQUIRE(absl::IsDataLoss(DecodeMove(key, nowhere, &region).status()));
  REQUIRE(absl::IsDataLoss(DecodeFounder(EncodeFounder(StoreId{0})).status()));
  REQUIRE(absl::IsDataLoss(DecodeScheduling(EncodeScheduling({.copies_max = 0})).status()));
  REQUIRE(absl::IsDataLoss(DecodeScheduling(EncodeScheduling({}) + "x").status()));
  REQUIRE(absl::IsDataLoss(DecodeBoundary("b", EncodeBoundary()).status()));
  REQUIRE(absl::IsDataLoss(DecodeBoundary("bkey", EncodeBoundary() + "x").status()));
}

TEST_CASE("every shortened or lengthened record is damage", "[pd][storage]") {
  const std::string region = EncodeRegion(kRegion);
  const std::string store = EncodeStore(kStoreWithIncarnation);
  const std::string cluster = EncodeClusterId(42);
  for (size_t size = 0; size < region.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeRegion(KeyOf(kRegion.id), region.substr(0, size)).status()));
  }
  for (size_t size = 0; size < store.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeStore(KeyOf(kStore.id), store.substr(0, size)).status()));
  }
  for (size_t size = 0; size < cluster.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeClusterId(cluster.substr(0, size)).status()));
  }
  REQUIRE(absl::IsDataLoss(DecodeRegion(KeyOf(kRegion.id), region + "x").status()));
  REQUIRE(absl::IsDataLoss(
      DecodeRegion(KeyOf(kRegion.id), EncodeRegion(kRegion, kPeersMax + 1)).status()));
  REQUIRE(absl::IsDataLoss(DecodeStore(KeyOf(kStore.id), store + "x").status()));
  REQUIRE(absl::IsDataLoss(DecodeMark("i", EncodeMark(1) + "x").status()));
  REQUIRE(absl::IsDataLoss(DecodeRegion("r", region).status()));
  const std::string hold = EncodeGcHold(kHold);
  for (size_t size = 0; size < hold.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeGcHold("hname", hold.substr(0, size)).status()));
  }
  REQUIRE(absl::IsDataLoss(DecodeGcHold("hname", hold + "x").status()));
  REQUIRE(absl::IsDataLoss(DecodeGcLimits(EncodeGcLimits({300, 200}) + "x").status()));
}

TEST_CASE("a record of a newer version is not guessed at", "[pd][storage]") {
  std::string newer = EncodeMark(7);
  newer[0] = 2;
  const absl::Status status = DecodeMark("t", newer).status();
  REQUIRE(absl::IsUnimplemented(status));
  REQUIRE(StdView(status.message()).find("'t' has version 2") != std::string_view::npos);
}

TEST_CASE("a cluster's version is read if this program supports it", "[pd][storage]") {
  REQUIRE(*DecodeClusterVersion(EncodeClusterVersion(kClusterVersionMax)) == kClusterVersionMax);
  REQUIRE(absl::IsDataLoss(DecodeClusterVersion(EncodeClusterVersion(0)).status()));
  const absl::Status newer =
      DecodeClusterVersion(EncodeClusterVersion(kClusterVersionMax + 1)).status();
  REQUIRE(absl::IsUnimplemented(newer));
  REQUIRE_THAT(std::string(newer.message()), Catch::Contains("start the program"));
}

TEST_CASE("the records of a restore and of a backup have these bytes", "[pd][storage]") {
  const Restore restore{.id = 0x0807060504030201,
                        .source = "s",
                        .description = "de",
                        .progress = "p",
                        .began_ms = 300};
  const std::string bytes = EncodeRestore(restore);
  REQUIRE(bytes == "\1\1\2\3\4\5\6\7\10\254\2\1s\2de\1p");
  REQUIRE(*DecodeRestore(bytes) == restore);
  for (size_t size = 0; size < bytes.size(); ++size) {
    REQUIRE(absl::IsDataLoss(DecodeRestore(bytes.substr(0, size)).status()));
  }
  REQUIRE(absl::IsUnimplemented(DecodeRestore("\2" + bytes.substr(1)).status()));

  const BackupNote backup{.snapshot_ts = 300, .size_bytes = 5, .duration_ms = 6};
  REQUIRE(EncodeBackupNote(backup) == "\1\254\2\5\6");
  REQUIRE(*DecodeBackupNote("\1\254\2\5\6") == backup);
  REQUIRE(absl::IsDataLoss(DecodeBackupNote("\1\254\2\5").status()));
}

TEST_CASE("a record that means nothing is damage", "[pd][storage]") {
  Region region = kRegion;
  region.end_key = "A";
  REQUIRE(absl::IsDataLoss(DecodeRegion(KeyOf(region.id), EncodeRegion(region)).status()));
  StoreRecord store = kStore;
  store.intent = static_cast<StoreIntent>(9);
  REQUIRE(absl::IsDataLoss(DecodeStore(KeyOf(store.id), EncodeStore(store)).status()));
  REQUIRE(absl::IsDataLoss(DecodeClusterId(EncodeClusterId(0)).status()));
  REQUIRE(absl::IsDataLoss(DecodeGcLimits(EncodeGcLimits({200, 300})).status()));
  REQUIRE(absl::IsDataLoss(DecodeGcHold("h", EncodeGcHold(kHold)).status()));  // No name.
}

}  // namespace
}  // namespace nokv::pd
