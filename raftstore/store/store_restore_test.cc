// Tests stores that a restore has closed.
#include "lib/region/restore_stage.h"
#include "raftstore/store/storage/ident.h"
#include "raftstore/store/test_cluster.h"

#include <initializer_list>

namespace nokv::store::store_restore_test {
namespace {

constexpr uint64_t kRestore = 7;

// PD names the restore to these stores, and they have time to confirm it.
void Tell(TestCluster& cluster, std::initializer_list<StoreId> stores, uint64_t restore_id,
          uint64_t restore_ts = RestoreStage::kUnordered) {
  for (const StoreId id : stores) {
    cluster.pd(id).store_reply.set_restore_id(restore_id);
    cluster.pd(id).store_reply.set_restore_ts(restore_ts);
  }
  cluster.Pass(absl::Milliseconds(1'400));
}

uint64_t Confirmed(TestCluster& cluster, StoreId id) {
  return cluster.pd(id).store_heartbeats.back().restore_id();
}

kv::v1::CommandResult Run(TestCluster& cluster, StoreId id, const kv::v1::Command& command) {
  const ReplyPtr reply = cluster.Submit(id, command);
  cluster.Settle();
  return reply->result();
}

kv::v1::GetResponse Read(TestCluster& cluster, StoreId id, uint64_t restore_id = 0) {
  kv::v1::Command command = cluster.GetCommand(id, "k", UINT64_MAX);
  command.mutable_get()->mutable_context()->set_restore_id(restore_id);
  return Run(cluster, id, command).get();
}

bool IsRefused(const kv::v1::GetResponse& response) {
  return response.region_error().has_being_restored();
}

}  // namespace

TEST_CASE("a closed store serves only the restore, until it is opened", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  REQUIRE(cluster.pd(leader).store_heartbeats.back().supports_restores());
  REQUIRE(Read(cluster, leader, kRestore).region_error().being_restored().is_other_restore());
  Tell(cluster, {1, 2, 3}, kRestore);
  REQUIRE(Confirmed(cluster, leader) == kRestore);

  kv::v1::Command put = cluster.PutCommand(leader, "k", "v", cluster.GetTimestamp());
  REQUIRE(Run(cluster, leader, put).prewrite().region_error().has_being_restored());
  REQUIRE(Read(cluster, leader, kRestore).has_not_found());
  put.mutable_prewrite()->mutable_context()->set_restore_id(kRestore);
  REQUIRE(Run(cluster, leader, put).prewrite().has_done());
  REQUIRE(IsRefused(Read(cluster, leader)));
  REQUIRE_FALSE(Read(cluster, leader).region_error().being_restored().is_other_restore());
  REQUIRE(Read(cluster, leader, kRestore + 1).region_error().being_restored().is_other_restore());

  Tell(cluster, {1, 2, 3}, 0);
  REQUIRE(Confirmed(cluster, leader) == 0);
  REQUIRE(cluster.MustGet("k") == "v");
  REQUIRE(IsRefused(Read(cluster, leader, kRestore)));
}

TEST_CASE("a closed store still ends transactions, and shows keys", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore);
  const auto is_refused = [&](auto request_of, auto response_of) {
    kv::v1::Command command;
    *(command.*request_of)()->mutable_context() = cluster.ContextFor(leader);
    const kv::v1::CommandResult result = Run(cluster, leader, command);
    return (result.*response_of)().region_error().has_being_restored();
  };
  using In = kv::v1::Command;
  using Out = kv::v1::CommandResult;
  CHECK(is_refused(&In::mutable_batch_get, &Out::batch_get));
  CHECK(is_refused(&In::mutable_scan, &Out::scan));
  CHECK(is_refused(&In::mutable_check_reads, &Out::check_reads));
  CHECK(is_refused(&In::mutable_take_turn, &Out::take_turn));
  CHECK_FALSE(is_refused(&In::mutable_commit, &Out::commit));
  CHECK_FALSE(is_refused(&In::mutable_batch_rollback, &Out::batch_rollback));
  CHECK_FALSE(is_refused(&In::mutable_resolve_lock, &Out::resolve_lock));
  CHECK_FALSE(is_refused(&In::mutable_check_txn_status, &Out::check_txn_status));
  CHECK_FALSE(is_refused(&In::mutable_scan_locks, &Out::scan_locks));
  CHECK_FALSE(is_refused(&In::mutable_inspect_key, &Out::inspect_key));
}

TEST_CASE("stores stay closed after a power cut", "[store][restore][crash]") {
  TestCluster cluster;
  cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore);
  for (const StoreId id : {1, 2, 3}) {
    cluster.Kill(id, /*is_power_cut=*/true);
    cluster.node(id).is_driver_away = true;
  }
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);
  for (const StoreId id : {1, 2, 3})
    REQUIRE(ReadIdent(*cluster.node(id).db).value()->restore_id == kRestore);
  Tell(cluster, {1, 2, 3}, kRestore);
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = false;
  const StoreId leader = cluster.Leader();
  REQUIRE(IsRefused(Read(cluster, leader)));
  REQUIRE(Read(cluster, leader, kRestore).has_not_found());
}

TEST_CASE("a store confirms a restore only when it is durable", "[store][restore]") {
  TestCluster cluster;
  cluster.Leader();
  cluster.Freeze(1);
  Tell(cluster, {1}, kRestore);
  REQUIRE(Confirmed(cluster, 1) == 0);
  cluster.Thaw(1);
  cluster.Pass(absl::Milliseconds(200));
  REQUIRE(Confirmed(cluster, 1) == kRestore);
}

TEST_CASE("a store confirms a restore only after its earlier writes", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  FakePd& pd = cluster.pd(leader);
  pd.is_held = true;
  const ReplyPtr put = cluster.Put(leader, "k", "v");
  Tell(cluster, {leader}, kRestore);
  REQUIRE(IsRefused(Read(cluster, leader)));
  REQUIRE_FALSE(put->is_there());
  REQUIRE(Confirmed(cluster, leader) == 0);
  pd.is_held = false;
  for (const auto& answer : std::exchange(pd.held, {})) answer();
  cluster.Pass(absl::Milliseconds(200));
  REQUIRE(put->is_there());
  REQUIRE(Confirmed(cluster, leader) == kRestore);
}

TEST_CASE("a leader that doesn't reach PD learns of a restore from other stores",
          "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).is_away = true;
  Tell(cluster, {1, 2, 3}, kRestore);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(IsRefused(Read(cluster, leader)));
  Tell(cluster, {1, 2, 3}, 0);
  REQUIRE(Read(cluster, leader).has_not_found());
}

TEST_CASE("a follower that has missed the end of a restore disturbs no client",
          "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const StoreId follower = leader % 3 + 1;
  Tell(cluster, {1, 2, 3}, kRestore);
  cluster.pd(follower).is_away = true;
  Tell(cluster, {1, 2, 3}, 0);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(Read(cluster, follower).region_error().has_not_leader());
  REQUIRE(Read(cluster, leader).has_not_found());
}

TEST_CASE("a store that has missed the end closes no other store while PD is down",
          "[store][restore]") {
  TestCluster cluster;
  const StoreId first = cluster.Leader();
  const StoreId missing = first % 3 + 1;
  const StoreId third = missing % 3 + 1;
  Tell(cluster, {1, 2, 3}, kRestore);
  cluster.node(missing).is_driver_away = cluster.pd(missing).is_away = true;
  Tell(cluster, {1, 2, 3}, 0);
  // After a restart, a store finds out from PD that the marks are of a restore that has ended.
  if (GENERATE(false, true)) {
    cluster.Kill(first, /*is_power_cut=*/false);
    cluster.Kill(third, /*is_power_cut=*/false);
    cluster.Kill(missing, /*is_power_cut=*/false);
    for (const StoreId id : {first, third}) cluster.Open(id);
    cluster.Leader();
    cluster.Open(missing);
    cluster.Pass(absl::Seconds(7));
  }
  for (const StoreId id : {1, 2, 3}) cluster.pd(id).is_away = true;
  cluster.Pass(absl::Seconds(5));
  REQUIRE(Read(cluster, cluster.Leader()).has_not_found());
}

TEST_CASE("a store that saw one restore end is closed by the marks of the next",
          "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore);
  Tell(cluster, {1, 2, 3}, 0);
  cluster.pd(leader).is_away = true;
  Tell(cluster, {1, 2, 3}, kRestore + 1);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(IsRefused(Read(cluster, leader)));
}

TEST_CASE("a snapshot from the time of a restore can't be read after its end", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore);
  const uint64_t during = cluster.GetTimestamp();
  kv::v1::Command put = cluster.PutCommand(leader, "k", "v", cluster.GetTimestamp());
  put.mutable_prewrite()->mutable_context()->set_restore_id(kRestore);
  REQUIRE(Run(cluster, leader, put).prewrite().has_done());
  Tell(cluster, {1, 2, 3}, 0);
  const auto read_at = [&](uint64_t timestamp) {
    return Run(cluster, leader, cluster.GetCommand(leader, "k", timestamp)).get();
  };
  REQUIRE(IsRefused(read_at(during)));
  REQUIRE(cluster.MustGet("k") == "v");
}

TEST_CASE("a store that learns late of the end refuses no complete snapshot", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore);
  cluster.pd(leader).is_away = true;
  Tell(cluster, {1, 2, 3}, 0);
  const uint64_t after = cluster.GetTimestamp();
  cluster.Pass(absl::Seconds(5));
  cluster.pd(leader).is_away = false;
  cluster.Pass(absl::Seconds(2));
  REQUIRE(Run(cluster, leader, cluster.GetCommand(leader, "k", after)).get().has_not_found());
}

TEST_CASE("a PD that has lost the restore opens no store", "[store][restore]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const StoreId follower = leader % 3 + 1;
  cluster.pd(leader).is_away = GENERATE(false, true);  // Then only the marks close it.
  const uint64_t closed_ts = cluster.GetTimestamp();
  Tell(cluster, {1, 2, 3}, kRestore, closed_ts);
  cluster.Pass(absl::Seconds(2));
  cluster.pd(leader).is_away = false;
  Tell(cluster, {1, 2, 3}, 0, RestoreStage::kFirst);
  REQUIRE(IsRefused(Read(cluster, leader)));
  REQUIRE(Confirmed(cluster, follower) == kRestore);
  REQUIRE(cluster.pd(follower).store_heartbeats.back().restore_ts() == closed_ts);
}

TEST_CASE("stores remember the end of a restore, and refuse older transactions",
          "[store][restore]") {
  TestCluster cluster;
  cluster.Leader();
  const uint64_t before = cluster.GetTimestamp();
  const uint64_t closed_ts = cluster.GetTimestamp();
  Tell(cluster, {1, 2, 3}, kRestore, closed_ts);
  Tell(cluster, {1, 2, 3}, 0, cluster.GetTimestamp());
  for (const StoreId id : {1, 2, 3}) cluster.Kill(id, /*is_power_cut=*/true);
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);
  const StoreId leader = cluster.Leader();
  Tell(cluster, {1, 2, 3}, kRestore, closed_ts);  // From a PD that lags.
  const kv::v1::Command put = cluster.PutCommand(leader, "k", "v", before);
  REQUIRE(Run(cluster, leader, put).prewrite().region_error().has_being_restored());
  REQUIRE(IsRefused(Run(cluster, leader, cluster.GetCommand(leader, "k", before)).get()));
  REQUIRE(Read(cluster, leader).has_not_found());
}

TEST_CASE("only the ident of a closed store has version 4", "[ident][format]") {
  Ident ident{.cluster_id = 1, .store_id = 2, .identity = 3, .cluster_version = 4};
  const std::string open = Encode(ident);
  REQUIRE(open[0] == 3);
  ident.restore_id = 0x0807060504030201;
  REQUIRE(Encode(ident) == "\4" + open.substr(1) + "\1\2\3\4\5\6\7\10");
  REQUIRE(DecodeIdent(Encode(ident)).value() == ident);
}

}  // namespace nokv::store::store_restore_test
