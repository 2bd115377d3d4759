// Tests that a store takes part in Raft only after PD has registered its identity.
#include "raftstore/store/storage/records.h"
#include "raftstore/store/test_cluster.h"

#include <algorithm>

namespace nokv::store::store_admission_test {
namespace {

constexpr bool kPowerCut = true;

StoreId NextOf(StoreId id) { return id % 3 + 1; }

// Restarts the store with an empty disk while PD is away.
void StartWithNewDisk(TestCluster& cluster, StoreId id) {
  cluster.Kill(id, kPowerCut);
  cluster.node(id).disk = std::make_shared<vfs::MemFileSystem>();
  cluster.node(id).is_driver_away = true;
  cluster.Open(id);
}

bool IsAdmitted(TestCluster& cluster, StoreId id) {
  bool is_admitted = false;
  cluster.node(id).store->Inspect(
      [&is_admitted](const Report& report) { is_admitted = report.is_admitted; });
  cluster.node(id).loop.RunUntilIdle();
  return is_admitted;
}

}  // namespace

TEST_CASE("a store whose disk was lost elects nobody who lacks what its predecessor acknowledged",
          "[store][admission]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const StoreId lost = NextOf(leader);
  const StoreId behind = NextOf(lost);
  cluster.Isolate(behind);
  cluster.MustPut("k", "v");  // Acknowledged by the leader and the store that loses its disk.

  StartWithNewDisk(cluster, lost);
  cluster.Isolate(leader);
  cluster.Rejoin(behind);
  cluster.Pass(absl::Seconds(20));
  REQUIRE_FALSE(IsAdmitted(cluster, lost));
  REQUIRE(cluster.StatisticsOf(lost).messages_dropped > 0);
  REQUIRE_FALSE(cluster.StatusOf(lost, 1)->is_leader);
  REQUIRE_FALSE(cluster.StatusOf(behind, 1)->is_leader);

  // PD answers again. It knows another identity for this store ID.
  cluster.pd(lost).store_reply.mutable_refusal()->set_message("another identity");
  cluster.pd(lost).is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE_FALSE(cluster.node(lost).failure.ok());
  cluster.Rejoin(leader);
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("new stores refuse commands and take part as soon as PD admits them",
          "[store][admission]") {
  TestCluster cluster;
  for (const StoreId id : {1, 2, 3}) StartWithNewDisk(cluster, id);
  cluster.Pass(absl::Seconds(5));
  for (const StoreId id : {1, 2, 3}) {
    REQUIRE_FALSE(IsAdmitted(cluster, id));
    REQUIRE(cluster.StatusOf(id, 1)->leader == raft::kNobody);
    const ReplyPtr refused = cluster.Get(id, "k");
    cluster.Settle();
    REQUIRE(refused->get().region_error().has_not_leader());
  }
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = false;
  cluster.Pass(absl::Seconds(2));
  for (const StoreId id : {1, 2, 3}) REQUIRE(IsAdmitted(cluster, id));
  cluster.MustPut("k", "v");
}

TEST_CASE("a store that starts again waits for PD, however long that takes",
          "[store][admission][crash]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  for (const StoreId id : {1, 2, 3}) {
    cluster.Kill(id, kPowerCut);
    cluster.node(id).is_driver_away = true;
    cluster.Open(id);
  }
  cluster.Pass(absl::Seconds(30));
  for (const StoreId id : {1, 2, 3}) REQUIRE_FALSE(IsAdmitted(cluster, id));
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = false;
  cluster.Pass(absl::Milliseconds(300));
  for (const StoreId id : {1, 2, 3}) REQUIRE(IsAdmitted(cluster, id));
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("an old copy elects nobody, however long PD is away", "[store][admission]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const StoreId restored = NextOf(leader);
  const StoreId behind = NextOf(restored);
  const std::shared_ptr<vfs::MemFileSystem> copy(cluster.node(restored).disk->Clone());
  cluster.Isolate(behind);
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(12));
  cluster.Stop(leader);
  cluster.Stop(restored);
  copy->KillProcess();
  cluster.node(restored).disk = copy;
  cluster.node(restored).is_driver_away = true;
  cluster.Open(restored);
  cluster.Rejoin(behind);
  cluster.Pass(absl::Seconds(30));
  for (const StoreId id : {restored, behind}) REQUIRE_FALSE(cluster.StatusOf(id, 1)->is_leader);

  cluster.pd(restored).is_away = false;
  cluster.Open(leader);
  cluster.Pass(absl::Seconds(2));
  REQUIRE_THAT(std::string(cluster.node(restored).failure.message()), Catch::Contains("old copy"));
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("a store that starts again while PD is there takes part at once",
          "[store][admission][crash]") {
  TestCluster cluster;
  for (int start = 0; start < 3; ++start) {
    cluster.Kill(1, kPowerCut);
    cluster.Open(1);
    REQUIRE(IsAdmitted(cluster, 1));
    cluster.Pass(absl::Seconds(start));
    REQUIRE(cluster.node(1).failure.ok());
  }
}

TEST_CASE("an old copy of a directory is refused for good", "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(2));
  std::shared_ptr<vfs::MemFileSystem> copy;
  const auto make_copy = [&] { copy.reset(cluster.node(1).disk->Clone().release()); };
  SECTION("made while the store ran, and the store never restarted") {
    make_copy();
    cluster.MustPut("k", "v");
    cluster.Pass(absl::Seconds(12));
    cluster.Stop(1);
  }
  SECTION("made while the store was stopped") {
    cluster.Stop(1);
    make_copy();
    cluster.Open(1);
    cluster.Pass(absl::Seconds(2));
    cluster.Stop(1);
  }
  copy->KillProcess();
  cluster.node(1).disk = copy;
  cluster.Open(1);
  REQUIRE_THAT(std::string(cluster.node(1).failure.message()), Catch::Contains("an old copy"));
  REQUIRE_FALSE(IsAdmitted(cluster, 1));

  // The refusal is stored in the directory, so it also applies to starts without PD.
  const absl::Status again = cluster.TryOpen(1, {}).status();
  REQUIRE(absl::IsFailedPrecondition(again));
  REQUIRE_THAT(std::string(again.message()), Catch::Contains("an old copy"));
}

TEST_CASE("a leader exposes a rollback that PD can't see", "[store][admission]") {
  TestCluster cluster;
  const StoreId id = NextOf(cluster.Leader());
  const std::shared_ptr<vfs::MemFileSystem> copy(cluster.node(id).disk->Clone());
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(1));
  cluster.Stop(id);
  copy->KillProcess();
  cluster.node(id).disk = copy;
  cluster.node(id).known_directory = {};  // PD takes the copy for the latest directory.
  cluster.Open(id);
  cluster.Pass(absl::Seconds(5));
  REQUIRE_THAT(std::string(cluster.node(id).failure.message()), Catch::Contains("lacks entries"));
  REQUIRE(absl::IsFailedPrecondition(cluster.TryOpen(id, {}).status()));
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("an old copy of a directory does not become newer by starts without PD",
          "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(2));
  std::shared_ptr<vfs::MemFileSystem> copy(cluster.node(1).disk->Clone());
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(12));
  cluster.Stop(1);
  copy->KillProcess();
  cluster.node(1).disk = copy;
  cluster.Isolate(1);
  cluster.node(1).is_driver_away = true;
  for (int start = 0; start < 5; ++start) {
    cluster.Open(1);
    cluster.Pass(absl::Seconds(4));
    REQUIRE_FALSE(IsAdmitted(cluster, 1));
    cluster.Stop(1);
  }
  cluster.node(1).is_driver_away = false;
  cluster.Open(1);
  REQUIRE_THAT(std::string(cluster.node(1).failure.message()), Catch::Contains("an old copy"));
}

// Changes the directory of a running store as if an older program had started it many times.
void WriteAsOlderProgram(TestCluster& cluster, StoreId id) {
  DB& db = *cluster.node(id).db;
  const ColumnFamilyHandle meta = db.FindColumnFamily("meta").value();
  Ident ident = **ReadIdent(db);
  ident.incarnation += 50;
  WriteBatch batch;
  batch.Set(IdentKey(), Encode(ident), meta);
  batch.Delete(LineageKey(), meta);
  REQUIRE(db.Write(batch).ok());
  cluster.node(id).known_directory.incarnation = 0;
}

TEST_CASE("PD accepts a directory that an older program wrote, and refuses older copies of it",
          "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(2));
  WriteAsOlderProgram(cluster, 1);
  std::shared_ptr<vfs::MemFileSystem> copy(cluster.node(1).disk->Clone());
  cluster.Stop(1);
  cluster.Open(1);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.node(1).failure.ok());
  REQUIRE(cluster.node(1).known_directory.incarnation == 2);
  cluster.Stop(1);
  copy->KillProcess();
  cluster.node(1).disk = copy;
  cluster.Open(1);
  REQUIRE_THAT(std::string(cluster.node(1).failure.message()), Catch::Contains("an old copy"));
}

TEST_CASE("a refusal that may pass ends no store: it goes on, says so, and asks again",
          "[store][admission]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  const StoreId id = cluster.Leader();
  pd::v1::StoreRefusal& refusal = *cluster.pd(id).store_reply.mutable_refusal();
  refusal.set_message("the reason");
  SECTION("its address is another store's") { refusal.mutable_address_taken()->set_store_id(9); }
  SECTION("another cluster's driver answers") { refusal.mutable_cluster_id_mismatch(); }
  cluster.Pass(absl::Seconds(30));
  REQUIRE(cluster.node(id).failure.ok());
  REQUIRE(cluster.MustGet("k") == "v");
  REQUIRE(cluster.node(id).alarms.size() == 1);
  REQUIRE_THAT(cluster.node(id).alarms[0], Catch::Contains("the reason"));
  REQUIRE(cluster.ReportOf(id).why_not_ready == cluster.node(id).alarms);

  cluster.pd(id).store_reply.clear_refusal();
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.ReportOf(id).why_not_ready.empty());
}

TEST_CASE("a store takes its place back from a copy of its directory", "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(2));
  FakePd& pd = cluster.pd(1);
  pd::v1::StoreRefusal& refusal = *pd.store_reply.mutable_refusal();
  refusal.set_message("the reason");
  refusal.mutable_directory_copied()->set_known_incarnation(50);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.node(1).failure.ok());
  REQUIRE(cluster.node(1).alarms.size() == 1);
  REQUIRE(cluster.ReportOf(1).why_not_ready == cluster.node(1).alarms);
  REQUIRE(pd.store_heartbeats.back().incarnation() == 51);
  REQUIRE(pd.store_heartbeats.back().accepted_for_ms() > 1'000);
  pd.store_reply.clear_refusal();
  cluster.Pass(absl::Seconds(2));
  REQUIRE(cluster.ReportOf(1).why_not_ready.empty());
}

TEST_CASE("a copy of a running store's directory never takes part", "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(2));
  const uint64_t process = cluster.pd(1).store_heartbeats.back().process();
  cluster.Stop(1);
  cluster.node(1).is_driver_away = true;
  cluster.Open(1);
  FakePd& pd = cluster.pd(1);
  pd.store_reply.mutable_refusal()->mutable_already_runs();
  pd.is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE(pd.store_heartbeats.back().process() != process);
  REQUIRE(pd.store_heartbeats.back().accepted_for_ms() == 0);
  // The store may just have been restarted, so there is no alarm yet.
  REQUIRE(cluster.node(1).alarms.empty());
  pd.is_away = true;
  cluster.Pass(absl::Seconds(10));
  REQUIRE_FALSE(IsAdmitted(cluster, 1));
  pd.is_away = false;
  cluster.Pass(absl::Seconds(1));
  REQUIRE(cluster.node(1).alarms.size() == 1);
  SECTION("the other process has ended") {
    pd.store_reply.clear_refusal();
    cluster.Pass(absl::Seconds(1));
    REQUIRE(IsAdmitted(cluster, 1));
  }
  SECTION("it still runs") {
    pd.store_reply.mutable_refusal()->mutable_old_directory();
    cluster.Pass(absl::Seconds(1));
    REQUIRE_FALSE(cluster.node(1).failure.ok());
  }
}

TEST_CASE("an idle store does not write to its directory", "[store][admission]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  cluster.Pass(absl::Seconds(30));  // Idle regions truncate their logs first.
  const uint64_t before = cluster.node(1).db->GetStats().last_sequence;
  cluster.Pass(absl::Seconds(25));
  REQUIRE(cluster.node(1).db->GetStats().last_sequence == before);
}

TEST_CASE("a store that ends makes all copies of its directory old", "[store][admission]") {
  TestCluster cluster;
  cluster.Pass(absl::Seconds(5));
  const uint64_t before = cluster.node(1).known_directory.incarnation;
  std::optional<size_t> left;
  const auto hand_over = [&] {
    cluster.node(1).store->HandOver([&left](size_t count) { left = count; });
    cluster.Settle();
  };
  hand_over();
  REQUIRE(left > 0);
  cluster.Pass(absl::Milliseconds(300));
  hand_over();
  REQUIRE(left == 0);
  REQUIRE(cluster.node(1).known_directory.incarnation == before + 1);
  REQUIRE(cluster.pd(1).store_heartbeats.back().is_leaving());
  cluster.Stop(1);
  cluster.Open(1);
  REQUIRE(IsAdmitted(cluster, 1));
}

TEST_CASE("a store that begins under PD of another cluster ends", "[store][admission]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  cluster.Stop(1);
  cluster.node(1).is_driver_away = true;
  cluster.Open(1);
  cluster.pd(1).store_reply.mutable_refusal()->mutable_cluster_id_mismatch();
  cluster.pd(1).is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE_FALSE(cluster.node(1).failure.ok());
}

TEST_CASE("a refusal for good ends a store", "[store][admission]") {
  TestCluster cluster;
  const bool is_new = GENERATE(true, false);
  if (is_new) StartWithNewDisk(cluster, 1);
  pd::v1::StoreRefusal& refusal = *cluster.pd(1).store_reply.mutable_refusal();
  if (is_new) {
    SECTION("another cluster, before it was admitted") { refusal.mutable_cluster_id_mismatch(); }
  }
  SECTION("removed") { refusal.mutable_tombstone(); }
  SECTION("another identity") { refusal.mutable_other_identity(); }
  SECTION("an unknown reason") {}
  cluster.pd(1).is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE_FALSE(cluster.node(1).failure.ok());
}

}  // namespace nokv::store::store_admission_test
