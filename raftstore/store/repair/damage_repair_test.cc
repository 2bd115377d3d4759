// Bits flip in the files of stores, which must get the lost rows from each other.
#include "engine/integrity.h"
#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/storage/rows.h"
#include "raftstore/store/test_compared_cluster.h"
#include "raftstore/store/test_damage.h"

#include <fmt/ranges.h>

namespace nokv::store::damage_repair_test {
namespace {

StoreId After(StoreId id) { return id % 3 + 1; }

std::string ValueOf(char key) { return std::string(1000, key); }

void Flush(TestCluster& cluster) {
  cluster.Pass(absl::Seconds(1));
  for (const StoreId id : {1, 2, 3}) {
    if (cluster.node(id).db != nullptr) REQUIRE(cluster.node(id).db->Flush().ok());
  }
}

void Fill(TestCluster& cluster) {
  for (const char key : {'a', 'b', 'c'}) cluster.MustPut(std::string(1, key), ValueOf(key));
  Flush(cluster);
}

void Scrub(TestCluster& cluster, StoreId id) {
  std::string position;
  do {
    position = cluster.node(id).db->integrity()->Scrub(position, 1 << 20).value().position;
  } while (!position.empty());
}

void DamageValue(TestCluster& cluster, StoreId id, char key) {
  REQUIRE(DamageInLogs(*cluster.node(id).disk, ValueOf(key)) == 1);
}

// Flips a bit in the first block of a table. Restarts the store, if it can, to empty its cache.
void DamageTable(TestCluster& cluster, StoreId id, const std::string& family) {
  std::string path;
  for (const TableInfo& table : cluster.node(id).db->ListTables()) {
    if (table.column_family != cluster.node(id).db->FindColumnFamily(family)->id) continue;
    path = fmt::format("/store/{:06}.sst", table.number);
  }
  if (family != "meta") cluster.Stop(id);
  REQUIRE(cluster.node(id).disk->FlipBit(path, 10, 0).ok());
  if (family != "meta") cluster.Open(id);
}

void RequireRepair(TestCluster& cluster) {
  cluster.Pass(absl::Seconds(15));
  for (const StoreId id : {1, 2, 3}) {
    INFO("store " << id << ": " << fmt::format("{}", fmt::join(cluster.node(id).alarms, "\n")));
    REQUIRE(cluster.node(id).failure.ToString() == "OK");
    REQUIRE(cluster.node(id).db->integrity()->List().empty());
    REQUIRE(cluster.node(id).db->Verify().ok());
    REQUIRE((cluster.DataOf(id) == cluster.DataOf(1)));
  }
}

bool IsLost(TestCluster& cluster, StoreId id, std::string_view key) {
  const ReplyPtr reply = cluster.Get(id, key);
  cluster.Settle();
  return absl::IsDataLoss(reply->answer->status());
}

}  // namespace

TEST_CASE("a cut key belongs to the user key that it begins", "[store][damage]") {
  const std::string key("a\0b", 3);
  const std::string encoded = mvcc::VersionKey(key, mvcc::Timestamp(7));
  CHECK(UserKeyNear("").empty());
  CHECK(UserKeyNear(encoded.substr(0, 2)) == "a");
  for (size_t size = 4; size <= encoded.size(); ++size) {
    CHECK(UserKeyNear(encoded.substr(0, size)) == key);
  }
}

TEST_CASE("a leader that reads a damaged value hands over, and is repaired", "[store][damage]") {
  TestCluster cluster;
  Fill(cluster);
  const StoreId leader = cluster.Leader();
  DamageValue(cluster, leader, 'b');
  REQUIRE(IsLost(cluster, leader, "b"));
  cluster.Pass(absl::Milliseconds(300));
  REQUIRE(cluster.Leader() != leader);
  REQUIRE(cluster.MustGet("b") == ValueOf('b'));
  RequireRepair(cluster);
}

TEST_CASE("sleeping replicas that are all damaged in different keys repair each other",
          "[store][damage]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.sleep_after = absl::Seconds(1)});
  Fill(cluster);
  cluster.Pass(absl::Seconds(15));
  REQUIRE(cluster.StatusOf(1, 1)->is_asleep);
  const std::string before = cluster.DataOf(1);
  for (const int id : {1, 2, 3}) {  // Each key is left on one store.
    DamageValue(cluster, id, "abc"[id - 1]);
    DamageValue(cluster, id, "abc"[id % 3]);
    Scrub(cluster, id);
  }
  RequireRepair(cluster);
  REQUIRE((cluster.DataOf(1) == before));
}

TEST_CASE("a key that no running store has gives an error, and the others work",
          "[store][damage]") {
  ComparedCluster cluster(absl::Hours(24));
  Fill(cluster);
  cluster.Stop(3);
  for (const StoreId id : {1, 2}) {
    DamageValue(cluster, id, 'b');
    Scrub(cluster, id);
  }
  cluster.Pass(absl::Seconds(15));
  const uint64_t term = cluster.StatusOf(1, 1)->term;
  REQUIRE(IsLost(cluster, cluster.Leader(), "b"));
  REQUIRE(cluster.MustGet("a") == ValueOf('a'));
  cluster.MustPut("d", "new");
  REQUIRE(cluster.HasAlarm(1, "can't repair the keys from"));
  cluster.Pass(absl::Seconds(10));
  REQUIRE(cluster.StatusOf(1, 1)->term == term);
  cluster.Open(3);
  RequireRepair(cluster);
  REQUIRE(cluster.MustGet("b") == ValueOf('b'));
}

TEST_CASE("a block with two regions is repaired, whenever the power fails", "[store][damage]") {
  TestCluster cluster({TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")});
  const StoreId leader = LeaderOfBoth(cluster);
  cluster.Submit(leader, cluster.PutCommand(leader, "x", "v", cluster.GetTimestamp(), 2));
  Fill(cluster);
  const StoreId damaged = After(leader);
  DamageTable(cluster, damaged, "write");
  Scrub(cluster, damaged);
  cluster.Pass(absl::Milliseconds(GENERATE(0, 100, 200, 300, 1000)));
  cluster.Kill(damaged, /*is_power_cut=*/true);
  cluster.Open(damaged);
  Scrub(cluster, damaged);
  RequireRepair(cluster);
}

TEST_CASE("a repair keeps what is written while the rows are on their way", "[store][damage]") {
  TestCluster cluster;
  Fill(cluster);
  const StoreId damaged = After(cluster.Leader());
  DamageTable(cluster, damaged, "write");
  bool is_held = false;
  cluster.SetCopyRule([&](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    is_held |= request.has_read();
    return request.has_read() ? CopyFate::kWait : CopyFate::kDeliver;
  });
  Scrub(cluster, damaged);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(is_held);
  cluster.MustPut("b", "newer");
  cluster.Pass(absl::Seconds(1));
  cluster.SetCopyRule([](auto&&...) { return CopyFate::kDeliver; });
  RequireRepair(cluster);
}

TEST_CASE("a damaged log entry that a follower needs doesn't end the leader", "[store][damage]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Stop(After(leader));
  Fill(cluster);
  DamageValue(cluster, leader, 'b');
  cluster.Open(After(leader));
  RequireRepair(cluster);
}

TEST_CASE("a copy of a region replaces damaged rows of its receiver", "[store][damage]") {
  TestCluster cluster;
  Fill(cluster);
  const StoreId leader = cluster.Leader();
  const StoreId behind = After(leader);
  cluster.Isolate(behind);
  cluster.MustPut("d", ValueOf('d'));
  for (const StoreId id : {leader, After(behind)}) {  // Each then truncates its log.
    Flush(cluster);
    DamageValue(cluster, id, 'd');
    Scrub(cluster, id);
    cluster.Pass(absl::Seconds(10));
  }
  DamageTable(cluster, behind, "write");
  cluster.Rejoin(behind);
  RequireRepair(cluster);
  REQUIRE(cluster.StatisticsOf(behind).copies_done == 1);
}

TEST_CASE("a store that can't load its locks doesn't read past them", "[store][damage]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  kv::v1::Command prewrite = cluster.PutCommand(leader, "k", "v", cluster.GetTimestamp());
  prewrite.mutable_prewrite()->set_is_one_phase(false);
  prewrite.mutable_prewrite()->set_primary_key("k");
  prewrite.mutable_prewrite()->set_lock_ttl_ms(3000);
  prewrite.mutable_prewrite()->set_mutations_hash(7);
  const ReplyPtr locked = cluster.Submit(leader, prewrite);
  Flush(cluster);
  REQUIRE(locked->prewrite().has_done());
  cluster.Stop(3);
  for (const StoreId id : {1, 2}) DamageTable(cluster, id, "lock");
  cluster.Pass(absl::Seconds(10));
  REQUIRE(IsLost(cluster, cluster.Leader(), "k"));
  cluster.Open(3);
  RequireRepair(cluster);
  cluster.Stop(3);
  const ReplyPtr read = cluster.Get(cluster.Leader(), "k", cluster.GetTimestamp());
  cluster.Pass(absl::Seconds(1));
  REQUIRE(read->get().has_key_error());
}

TEST_CASE("a store with damaged records of its own asks to be replaced", "[store][damage]") {
  TestCluster cluster;
  Fill(cluster);
  DamageTable(cluster, 1, "meta");
  Scrub(cluster, 1);
  cluster.Pass(absl::Seconds(1));
  REQUIRE_THAT(cluster.node(1).failure.ToString(), Catch::Contains("replace it"));
}

}  // namespace nokv::store::damage_repair_test
