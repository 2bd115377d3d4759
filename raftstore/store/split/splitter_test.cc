// Tests that a leader chooses the boundary of a split, and tells PD what it needs to order one.
#include "raftstore/store/peer/region_size.h"
#include "raftstore/store/test_split_cluster.h"

namespace nokv::store::splitter_test {
namespace {

constexpr uint64_t kSplitBytes = 1 << 20;
constexpr int kKeys = 200;

std::string KeyAt(uint64_t i) { return fmt::format("user/{:04}", i); }

struct Growing : SplitCluster {
  Growing() {
    for (const StoreId id : {1, 2, 3}) pd(id).store_reply.set_region_bytes(kSplitBytes);
    Leader();
    Pass(absl::Seconds(2));
  }

  void Write(const std::string& key) { MustPut(key, std::string(8 << 10, 'v')); }

  // Reads keys from 0 to `keys` - 1 at random. The rate is then about 200 a second.
  void Read(uint64_t keys) {
    const StoreId leader = Leader();
    for (int i = 0; i < 1'000; ++i) Get(leader, KeyAt(random().Uniform(keys)));
    Pass(absl::Milliseconds(1'500));
  }
};

}  // namespace

TEST_CASE("a region that grows is reported at once, and splits in the middle", "[store][splits]") {
  Growing cluster;
  for (uint64_t i = 0; i < kKeys; ++i) cluster.Write(KeyAt(i * 37 % kKeys));
  cluster.Pass(absl::Seconds(1));
  const uint64_t bytes = cluster.ReportedStats(1).size_bytes();
  REQUIRE(bytes > kSplitBytes);
  REQUIRE_FALSE(cluster.ReportedStats(1).has_one_key());
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_SIZE, 1, 2);
  cluster.Pass(absl::Seconds(1));
  for (const RegionId region : {1, 2}) {
    REQUIRE(cluster.ReportedStats(region).size_bytes() > bytes * 45 / 100);
    REQUIRE(cluster.ReportedStats(region).size_bytes() < bytes * 55 / 100);
  }
}

TEST_CASE("ascending keys leave a nearly full region behind", "[store][splits]") {
  Growing cluster;
  for (uint64_t i = 0; i < 140; ++i) cluster.Write(KeyAt(i));
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_LOAD, 1, 2);
  REQUIRE(cluster.RegionNow(1).epoch.version == 1);
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_SIZE, 1, 2);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.ReportedStats(1).size_bytes() > kSplitBytes * 85 / 100);
  REQUIRE(cluster.ReportedStats(1).size_bytes() < kSplitBytes);
}

TEST_CASE("a region with one large key says that it can't split, until it has another",
          "[store][splits]") {
  Growing cluster;
  for (int i = 0; i < kKeys; ++i) cluster.Write("only");
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.ReportedStats(1).has_one_key());
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_SIZE, 1, 2);
  REQUIRE(cluster.RegionNow(1).epoch.version == 1);
  cluster.Write("other");
  cluster.Pass(absl::Seconds(12));
  REQUIRE_FALSE(cluster.ReportedStats(1).has_one_key());
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_SIZE, 1, 2);
  REQUIRE(cluster.RegionNow(1).end_key == "ot");
}

TEST_CASE("a busy region is reported at once, and its halves share the requests",
          "[store][splits]") {
  Growing cluster;
  cluster.Read(100);
  const pd::v1::RegionStats stats = cluster.ReportedStats(1);
  REQUIRE(stats.reads_per_second() > 100);
  REQUIRE(stats.writes_per_second() == 0);
  REQUIRE_FALSE(stats.has_one_hot_key());
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_LOAD, 1, 2);
  REQUIRE(cluster.RegionNow(1).end_key > KeyAt(25));
  REQUIRE(cluster.RegionNow(1).end_key < KeyAt(75));
  cluster.Pass(absl::Seconds(1));
  for (const RegionId region : {1, 2}) {
    REQUIRE(cluster.ReportedStats(region).reads_per_second() > stats.reads_per_second() / 8);
    REQUIRE(cluster.ReportedStats(region).reads_per_second() < stats.reads_per_second() * 0.6);
  }
}

TEST_CASE("one hot key causes no split, and is forgotten when it cools down", "[store][splits]") {
  Growing cluster;
  cluster.Read(1);
  REQUIRE(cluster.ReportedStats(1).has_one_hot_key());
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_LOAD, 1, 2);
  REQUIRE(cluster.RegionNow(1).epoch.version == 1);
  cluster.Pass(absl::Seconds(70));
  REQUIRE_FALSE(cluster.ReportedStats(1).has_one_hot_key());
  REQUIRE(cluster.ReportedStats(1).reads_per_second() == 0);
}

TEST_CASE("a size is measured again after the last write, but not for ever", "[store][splits]") {
  constexpr uint64_t kSecondNanos = 1'000'000'000;
  RegionSize size;
  // A compaction drops deleted rows five minutes after the last write.
  int measurements = 0;
  uint64_t reported_at = 0;
  for (uint64_t second = 0; second < 24 * 3'600; ++second) {
    if (!size.IsDue(second * kSecondNanos)) continue;
    ++measurements;
    size.BeginMeasurement();
    size.EndMeasurement(second < 300 ? kSplitBytes : uint64_t{0}, second * kSecondNanos);
    if (size.HasNews(kSplitBytes)) reported_at = second;
    size.NoteReported();
  }
  REQUIRE(size.bytes().value() == 0);
  REQUIRE(reported_at >= 300);
  REQUIRE(reported_at < 600);
  REQUIRE(measurements < 20);
}

}  // namespace nokv::store::splitter_test
