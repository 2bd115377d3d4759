#include "ops/backup/cluster/cluster_snapshot.h"

#include "engine/base/random.h"
#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/snapshot_hold.h"
#include "ops/backup/cluster/test_cluster.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

namespace nokv::backup {
namespace {

std::unique_ptr<ClusterSnapshot> SnapshotOf(TestCluster& cluster) {
  auto snapshot = ClusterSnapshot::Take(cluster.Access());
  REQUIRE_OK(snapshot.status());
  return *std::move(snapshot);
}

// Scans span by span, and calls `meanwhile` after each row.
absl::StatusOr<TestRows> RowsOf(
    RowSource& source, const std::function<void()>& meanwhile = [] {}) {
  ASSIGN_OR_RETURN(const std::vector<Span> spans, source.Spans());
  TestRows rows;
  for (size_t i = 0; i < spans.size(); ++i) {
    const KeyRange range{spans[i].start, i + 1 < spans.size() ? spans[i + 1].start : ""};
    RETURN_IF_ERROR(source.Scan(range, [&](const Row& row) -> absl::StatusOr<bool> {
      if (!rows.empty() && rows.rbegin()->first >= row.key) return InternalError("wrong order");
      rows[std::string(row.key)] = {std::string(row.value), row.expiry_ms};
      meanwhile();
      return true;
    }));
  }
  return rows;
}

TEST_CASE("a snapshot has the rows of its time, without those of gateways", "[backup]") {
  TestCluster cluster({"b"});
  const uint64_t soon_ms = cluster.world.time.WallMillis() + 1000;
  const TestRows rows = {{"a", {"1", 0}}, {"c", {"2", soon_ms}}, {"\xffo1", {"3", 0}}};
  cluster.Put(rows);
  cluster.Put({{"\xffm1", {}}, {"\xff\x64soon", {}}, {"\xffo\xff", {}}, {"gone", {"4", 5}}});
  const auto snapshot = SnapshotOf(cluster);
  cluster.Put({{"a", {"later", 0}}, {"b", {"later", 0}}});
  cluster.world.time.RunFor(absl::Seconds(2));
  REQUIRE(RowsOf(*snapshot).value() == rows);
  REQUIRE(snapshot->cluster_id() == client::TestWorld::kClusterId);
  REQUIRE_OK(snapshot->NoteBackup(1));  // This PD doesn't know the call.
}

TEST_CASE("a snapshot of a past time needs the versions of that time", "[backup]") {
  TestCluster cluster;
  const TestRows rows = {{"a", {"1", 0}}};
  cluster.Put(rows);
  const uint64_t past_ts = cluster.world.NextTimestamp();
  cluster.Put({{"a", {"later", 0}}});
  const auto take = [&](uint64_t ts) {
    return ClusterSnapshot::Take(cluster.Access(), NoProgress(), ts);
  };
  CHECK(RowsOf(*take(past_ts).value()).value() == rows);
  CHECK(Says(take(2 * past_ts).status(), "choose an earlier time"));
  cluster.world.history_ts = past_ts + 1;
  CHECK(Says(take(past_ts).status(), "a restore"));
  cluster.pd.gc_limit_ts = past_ts + 1;
  CHECK(Says(take(past_ts).status(), "--gc-lag"));
}

TEST_CASE("a snapshot's scans outlast splits, merges, lost replies and elections", "[backup]") {
  Random random(GENERATE(1, 2, 3));
  TestCluster cluster({"key001000"});
  const TestRows rows = NumberedRows(6000, 10);
  cluster.Put(rows);
  client::TestWorld& world = cluster.world;
  world.rows_per_page = 100;
  const auto snapshot = SnapshotOf(cluster);
  world.fate = [&](const std::string&, const kv::v1::Command&) {
    const std::string key = fmt::format("key{:06}", random.Uniform(6000));
    if (random.OneIn(3)) random.OneIn(2) ? world.Merge(key) : world.Split(key);
    return random.OneIn(10) ? client::TestWorld::Fate::kReplyLost
                            : client::TestWorld::Fate::kArrives;
  };
  for (auto& region : world.regions) region.leader_store = 0;
  world.time.After(absl::Seconds(25), [&] {
    for (auto& region : world.regions) region.leader_store = 2;
  });
  REQUIRE((RowsOf(*snapshot).value() == rows));
}

TEST_CASE("a scan of a cluster that stays down ends with advice", "[backup]") {
  TestCluster cluster;
  const auto snapshot = SnapshotOf(cluster);
  cluster.world.is_down = {{1, true}, {2, true}, {3, true}};
  const absl::Status status = RowsOf(*snapshot).status();
  REQUIRE(absl::IsUnavailable(status));
  REQUIRE(Says(status, "nokv status"));
}

TEST_CASE("a snapshot renews its hold while its owner sleeps, and releases it", "[backup]") {
  TestCluster cluster;
  auto snapshot = SnapshotOf(cluster);
  REQUIRE(cluster.world.gc_holds.size() == 1);
  REQUIRE(cluster.world.gc_holds.begin()->second == snapshot->timestamp());
  cluster.world.time.SleepFor(SnapshotHold::kLifetime);
  REQUIRE(cluster.pd.hold_calls >= 5);
  snapshot.reset();
  cluster.world.time.SleepFor(SnapshotHold::kLifetime);
  REQUIRE(cluster.world.gc_holds.empty());
}

TEST_CASE("a snapshot whose hold came too late says so", "[backup]") {
  TestCluster cluster;
  const auto snapshot = SnapshotOf(cluster);
  cluster.pd.gc_limit_ts = UINT64_MAX;
  cluster.world.time.SleepFor(SnapshotHold::kLifetime);
  REQUIRE(Says(RowsOf(*snapshot).status(), "the snapshot is lost"));
  REQUIRE(Says(ClusterSnapshot::Take(cluster.Access()).status(), "--gc-lag"));
}

TEST_CASE("a closed cluster has no snapshot", "[backup]") {
  TestCluster cluster;
  const auto earlier = SnapshotOf(cluster);
  cluster.pd.restore.emplace().set_id(5);
  cluster.pd.restore->set_description("backup 3");
  REQUIRE(Says(ClusterSnapshot::Take(cluster.Access()).status(), "backup 3 is not complete"));
  REQUIRE(Says(RowsOf(*earlier).status(), "backup 3 is not complete"));
}

}  // namespace
}  // namespace nokv::backup
