#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/split/load_boundary.h"
#include "raftstore/store/split/redis_slots.h"
#include "raftstore/store/split/size_boundary.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::boundaries_test {
namespace {

std::string SlotKey(int slot, const std::string& rest = {}) {
  return std::string{'\xff', 'r', '\0', static_cast<char>(slot >> 8), static_cast<char>(slot)} +
         rest;
}

// The database of a store without regions.
class Rows {
 public:
  // Adds `count` keys of about 1,000 bytes each.
  void Add(const std::string& prefix, int count) {
    WriteBatch batch;
    for (int i = 0; i < count; ++i) {
      batch.Set(mvcc::VersionKey(prefix + fmt::format("{:03}", i), mvcc::Timestamp(5)),
                std::string(1'000, 'v'), families_.Of(mvcc::Family::kWrite));
    }
    REQUIRE(db_.Write(batch).ok());
  }

  std::optional<std::string> Boundary(const SizeGoal& goal) {
    return BoundaryBySize(db_, families_, goal).value();
  }

 private:
  TestCluster cluster_{std::vector<Region>()};
  DB& db_ = *cluster_.node(1).db;
  const Families families_ = OpenFamilies(db_).value();
};

// 64 samples, which repeat `keys`.
std::vector<std::string> Samples(const std::vector<std::string>& keys) {
  std::vector<std::string> samples;
  for (size_t i = 0; i < 64; ++i) samples.push_back(keys[i % keys.size()]);
  return samples;
}

}  // namespace

TEST_CASE("a border by size halves the data of the span, whatever its keys look like",
          "[borders]") {
  Rows rows;
  REQUIRE_FALSE(rows.Boundary({}).has_value());
  const std::string prefix = "m" + std::string(300, '\0');
  rows.Add("a", 1);
  REQUIRE_FALSE(rows.Boundary({}).has_value());
  rows.Add(prefix, 100);
  rows.Add("z", 100);
  const std::string boundary = rows.Boundary({.span = {.end = "n"}}).value();
  REQUIRE(boundary > prefix + "045");
  REQUIRE(boundary < prefix + "055");
}

TEST_CASE("Redis data is cut between slots, unless a slot is too large", "[borders]") {
  Rows rows;
  rows.Add(SlotKey(254), 30);
  rows.Add(SlotKey(255), 100);
  rows.Add(SlotKey(256), 50);
  REQUIRE(rows.Boundary({.split_bytes = 150'000}).value() == RedisSlotOf(SlotKey(255))->end);
  const std::string inside = rows.Boundary({.split_bytes = 50'000}).value();
  REQUIRE(inside > SlotKey(255, "050"));
  REQUIRE(inside < SlotKey(255, "070"));
  // A slot that has all the data is cut too.
  const std::string alone =
      rows.Boundary({.span = RedisSlotOf(SlotKey(255)).value(), .split_bytes = 150'000}).value();
  REQUIRE(alone > SlotKey(255, "045"));
  REQUIRE(alone < SlotKey(255, "055"));
}

TEST_CASE("a border by load gives each half a quarter of the requests", "[borders]") {
  const Region region{.start_key = "b", .end_key = "y"};
  REQUIRE(BoundaryByLoad(region, Samples({"d", "c", "f", "e"})).key.value() == "e");
  REQUIRE(BoundaryByLoad(region, Samples({"c", "c", "c", "e"})).key.value() == "e");
  REQUIRE(BoundaryByLoad(region, Samples({"a", "c", "z", "z"})).has_one_hot_key);
  const LoadBoundary hot =
      BoundaryByLoad(region, Samples({"c", "d", "d", "d", "d", "d", "d", "e"}));
  REQUIRE(hot.has_one_hot_key);
  REQUIRE_FALSE(hot.key.has_value());
  const LoadBoundary unknown = BoundaryByLoad(region, std::vector<std::string>{"c", "d"});
  REQUIRE_FALSE(unknown.has_one_hot_key);
  REQUIRE_FALSE(unknown.key.has_value());
}

TEST_CASE("a border by load cuts a whole slot only between busy objects", "[borders]") {
  const std::vector<std::string> objects = Samples({SlotKey(7, "a"), SlotKey(7, "b")});
  REQUIRE(BoundaryByLoad({}, objects).key.value() == SlotKey(7, "b"));
  const std::vector<std::string> collection = Samples({SlotKey(7, "a"), SlotKey(7, "\x80")});
  REQUIRE(BoundaryByLoad({}, collection).has_one_hot_key);
  REQUIRE(BoundaryByLoad({.end_key = SlotKey(7, "\x81")}, collection).key.value() ==
          SlotKey(7, "\x80"));
  REQUIRE(BoundaryByLoad({}, Samples({SlotKey(7, "a"), SlotKey(9, "b")})).key.value() ==
          SlotKey(9));
}

TEST_CASE("keys ascend even if their writers overtake each other", "[borders]") {
  Random random(1);
  std::vector<std::string> samples;
  for (uint64_t i = 0; i < 64; ++i) samples.push_back(fmt::format("{:03}", i + random.Uniform(10)));
  REQUIRE(LatestIfAscending(samples).value() > "060");
  for (std::string& sample : samples) sample = fmt::format("{:03}", random.Uniform(1'000));
  REQUIRE_FALSE(LatestIfAscending(samples).has_value());
}

}  // namespace nokv::store::boundaries_test
