// Tests of stores that join a cluster without an ID or a region, and get their data.
#include "raftstore/store/storage/joining.h"
#include "raftstore/store/test_split_cluster.h"

#include <set>

namespace nokv::store::store_growth_test {
namespace {

// Calls `use` with the database of a stopped store. Then cuts the power.
template <typename Use>
void WithDatabase(TestCluster& cluster, StoreId id, const Use& use) {
  TestCluster::Node& node = cluster.node(id);
  nokv::Options options;
  options.directory = "/store";
  options.groups = true;
  options.durability = Durability::kProcess;
  options.background_work = false;
  options.reserve_bytes = 0;
  options.segment_bytes_max = 1 << 20;
  options.memory_bytes = 4 << 20;
  options.environment = {node.disk.get(), &cluster.clock(), &node.executor};
  node.db = DB::Open(options).value();
  use(*node.db);
  cluster.Kill(id, /*is_power_cut=*/true);
}

void Wipe(TestCluster& cluster, StoreId id) {
  cluster.Stop(id);
  cluster.node(id).disk = std::make_shared<vfs::MemFileSystem>();
  cluster.node(id).known_directory = {};
}

}  // namespace

TEST_CASE("a store keeps its identity from before it had an ID", "[store][joining]") {
  TestCluster cluster{std::vector<Region>()};
  Wipe(cluster, 1);
  Joining joining;
  WithDatabase(cluster, 1, [&](DB& db) { joining = BeginJoining(db, cluster.random()).value(); });
  REQUIRE(joining.identity != 0);
  REQUIRE(joining.cluster_id == 0);
  REQUIRE(joining.store_id == 0);
  const uint64_t identity = joining.identity;
  WithDatabase(cluster, 1, [&](DB& db) {
    REQUIRE(BeginJoining(db, cluster.random()).value().identity == identity);
    REQUIRE(absl::IsInvalidArgument(FinishJoining(db, joining)));
    REQUIRE(absl::IsFailedPrecondition(FinishJoining(db, {identity + 1, kCluster, 1})));
    REQUIRE(FinishJoining(db, {identity, kCluster, 1}).ok());
  });
  WithDatabase(cluster, 1, [&](DB& db) {
    REQUIRE(BeginJoining(db, cluster.random()).value().store_id == 1);
    REQUIRE(FinishJoining(db, {identity, kCluster, 1}).ok());
    REQUIRE(absl::IsFailedPrecondition(FinishJoining(db, {identity, kCluster, 2})));
    REQUIRE_FALSE(ReadIdent(db).value()->is_admitted);
  });
  cluster.OpenWithout(1);
  REQUIRE(cluster.pd(1).store_heartbeats.back().identity() == identity);
  REQUIRE(cluster.ReportOf(1).is_admitted);
}

TEST_CASE("a database with other content can't join", "[store][joining]") {
  TestCluster cluster{std::vector<Region>()};
  Wipe(cluster, 1);
  WithDatabase(cluster, 1, [&](DB& db) {
    REQUIRE(db.Set("key", "value").ok());
    REQUIRE(absl::IsFailedPrecondition(BeginJoining(db, cluster.random()).status()));
  });
}

TEST_CASE("the first region comes from PD, works with one voter, and gets more",
          "[store][joining]") {
  SplitCluster cluster{std::vector<Region>()};
  REQUIRE_FALSE(cluster.pd(1).store_heartbeats.back().has_regions());
  pd::v1::StoreHeartbeatResponse& reply = cluster.pd(1).store_reply;
  *reply.add_first_regions() = nokv::ToProto(Region{.id = 1, .peers = {{11, 1}}});
  cluster.MustPut("k", "v");
  cluster.MustSplit(1, "m", 2);
  cluster.MustPutIn(2, "x", "v");
  REQUIRE(cluster.pd(1).store_heartbeats.back().has_regions());
  reply.mutable_first_regions(0)->set_id(9);
  for (const StoreId id : {2, 3}) {
    cluster.MustAdd(1, {10 + id, id, PeerRole::kLearner});
    cluster.Pass(absl::Seconds(2));
    cluster.MustAdd(1, {10 + id, id, PeerRole::kVoter});
  }
  REQUIRE(cluster.ReportOf(1).peers.size() == 2);
  cluster.Stop(1);
  REQUIRE(cluster.GetIn(1, "k").found().value() == "v");
}

TEST_CASE("a store copies as many regions at once as PD allows, at PD's rate", "[store][copies]") {
  constexpr uint64_t kRegions = 8;
  constexpr uint64_t kBytesOfRegion = 512 << 10;
  constexpr StoreId kWiped = 3;
  std::vector<Region> regions;
  for (uint64_t id = 1; id <= kRegions; ++id) {
    regions.push_back(TestCluster::Region(id, std::to_string(id), std::to_string(id + 1)));
  }
  SplitCluster cluster(regions);
  for (uint64_t id = 1; id <= kRegions; ++id) {
    cluster.MustPutIn(id, std::to_string(id), std::string(kBytesOfRegion, 'v'));
  }
  Wipe(cluster, kWiped);
  cluster.Pass(absl::Seconds(5));
  std::set<uint64_t> opened;
  cluster.SetCopyRule([&opened](StoreId, StoreId, const raft::v1::CopyRequest& request) {
    if (request.has_open()) opened.insert(request.region_id());
    return request.has_read() ? CopyFate::kWait : CopyFate::kDeliver;
  });
  cluster.OpenWithout(kWiped);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(opened.size() == 1);
  cluster.pd(kWiped).store_reply.set_copies_max(4);
  cluster.pd(kWiped).store_reply.set_copy_bytes_per_second(1 << 20);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(opened.size() == 4);

  cluster.SetCopyRule([](auto...) { return CopyFate::kDeliver; });
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.StatisticsOf(kWiped).copied_in_bytes < 5 * kBytesOfRegion);
  cluster.Pass(absl::Seconds(15));
  REQUIRE(cluster.StatisticsOf(kWiped).copies_done == kRegions);
  REQUIRE(cluster.DataOf(kWiped) == cluster.DataOf(1));
  REQUIRE(cluster.pd(kWiped).store_heartbeats.back().stats().copied_bytes() >=
          kRegions * kBytesOfRegion);
}

}  // namespace nokv::store::store_growth_test
