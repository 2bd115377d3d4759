// Tests of two-phase transactions on several stores: replication, retries, and new leaders.
#include "percolator/mvcc/timestamp.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_txn_test {
namespace {

using errors::v1::KeyError;
using kv::v1::Command;

constexpr uint64_t kHash = 42;

// "a" and "b" lie in region 1, "x" and "y" in region 2.
std::vector<Region> TwoRegions() {
  return {TestCluster::Region(1, "", "m"), TestCluster::Region(2, "m", "")};
}

RegionId RegionOf(std::string_view key) { return key < "m" ? 1 : 2; }

class Txns {
 public:
  explicit Txns(TestCluster& cluster) : cluster_(cluster) {}

  kv::v1::PrewriteResponse Prewrite(uint64_t start, std::string_view key, std::string_view value) {
    const RegionId region = RegionOf(key);
    const StoreId leader = cluster_.Leader(region);
    Command command = cluster_.PutCommand(leader, key, value, start, region);
    kv::v1::PrewriteRequest& request = *command.mutable_prewrite();
    request.set_is_one_phase(false);
    request.set_primary_key("a");
    request.set_mutations_hash(kHash);
    request.set_lock_ttl_ms(3000);
    return Run(leader, command).prewrite();
  }

  kv::v1::CommitResponse Commit(uint64_t start, std::string_view key, uint64_t commit,
                                uint64_t deadline_ms = 0) {
    return Send(key,
                [&](Command& command, kv::v1::Context context) {
                  kv::v1::CommitRequest& request = *command.mutable_commit();
                  context.set_deadline_ms(deadline_ms);
                  *request.mutable_context() = std::move(context);
                  request.add_keys(std::string(key));
                  request.set_start_ts(start);
                  request.set_commit_ts(commit);
                  request.set_trust_commit_ts(true);
                  request.set_mutations_hash(kHash);
                })
        .commit();
  }

  kv::v1::CheckTxnStatusResponse Status(uint64_t start, uint64_t reader, uint64_t now) {
    return Send("a",
                [&](Command& command, kv::v1::Context context) {
                  kv::v1::CheckTxnStatusRequest& request = *command.mutable_check_txn_status();
                  *request.mutable_context() = std::move(context);
                  request.set_primary_key("a");
                  request.set_start_ts(start);
                  request.set_caller_start_ts(reader);
                  request.set_current_ts(now);
                  request.set_mutations_hash(kHash);
                })
        .check_txn_status();
  }

  kv::v1::GetResponse Get(std::string_view key, uint64_t at, uint64_t ignored = 0) {
    const RegionId region = RegionOf(key);
    const StoreId leader = cluster_.Leader(region);
    Command command = cluster_.GetCommand(leader, key, at, region);
    if (ignored != 0) command.mutable_get()->add_ignored_start_ts(ignored);
    return Run(leader, command).get();
  }

  kv::v1::CommandResult Run(StoreId store, const Command& command) {
    const ReplyPtr reply = cluster_.Submit(store, command);
    cluster_.Settle();
    return reply->result();
  }

  template <typename Fill>
  kv::v1::CommandResult Send(std::string_view key, Fill&& fill) {
    const RegionId region = RegionOf(key);
    const StoreId leader = cluster_.Leader(region);
    Command command;
    fill(command, cluster_.ContextFor(leader, region));
    return Run(leader, command);
  }

 private:
  TestCluster& cluster_;
};

}  // namespace

TEST_CASE("a late commit can't land behind a reader that came after its deadline", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  REQUIRE(txns.Prewrite(start, "a", "1").has_done());
  const uint64_t commit = cluster.GetTimestamp();
  const uint64_t deadline_ms = mvcc::Timestamp(commit).millis();
  cluster.next_timestamp() += uint64_t{1} << mvcc::Timestamp::kCounterBits;
  const uint64_t reader = cluster.GetTimestamp();
  REQUIRE(txns.Status(start, reader, cluster.GetTimestamp()).has_alive());
  REQUIRE(txns.Commit(start, "a", commit, deadline_ms).region_error().has_deadline_passed());

  const uint64_t later = txns.Commit(start, "a", commit, deadline_ms + 1).done().commit_ts();
  REQUIRE(later > reader);
  REQUIRE(txns.Commit(start, "a", commit, deadline_ms).done().commit_ts() == later);
}

TEST_CASE("commands that ask for it wait for a young lock", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const StoreId leader = cluster.Leader();
  cluster.next_timestamp() += uint64_t{60'000} << 18;  // Ahead of the store's estimate.
  cluster.MustPut("b", "tells the time");
  const uint64_t start = cluster.GetTimestamp();
  REQUIRE(txns.Prewrite(start, "a", "1").has_done());
  Command put = cluster.PutCommand(leader, "a", "2", cluster.GetTimestamp());
  put.mutable_prewrite()->mutable_context()->set_waits_for_locks_after(start);
  REQUIRE(txns.Run(leader, put).prewrite().key_errors().errors(0).has_locked());
  put.mutable_prewrite()->mutable_context()->set_waits_for_locks_after(1);
  Command get = cluster.GetCommand(leader, "a", UINT64_MAX);
  get.mutable_get()->mutable_context()->set_waits_for_locks_after(1);
  const ReplyPtr write = cluster.Submit(leader, put);
  const ReplyPtr read = cluster.Submit(leader, get);
  cluster.Settle();
  REQUIRE_FALSE((write->is_there() || read->is_there()));
  SECTION("until it is gone") {
    REQUIRE(txns.Commit(start, "a", cluster.GetTimestamp()).has_done());
    CHECK(write->prewrite().key_errors().errors(0).has_write_conflict());
    CHECK(read->get().found().value() == "1");
  }
  SECTION("until it is old") {
    cluster.Pass(absl::Milliseconds(400));
    CHECK(write->prewrite().key_errors().errors(0).has_locked());
    CHECK(read->get().key_error().has_locked());
  }
}

TEST_CASE("two keys in two regions are committed together", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  const std::string large(10'000, 'v');
  REQUIRE(txns.Prewrite(start, "a", "1").done().one_phase_commit_ts() == 0);
  REQUIRE(txns.Prewrite(start, "x", large).has_done());
  const uint64_t commit = cluster.GetTimestamp();
  const uint64_t later = cluster.GetTimestamp();
  REQUIRE(txns.Get("x", later).key_error().locked().primary_key() == "a");
  REQUIRE(txns.Commit(start, "a", commit).done().commit_ts() == commit);
  REQUIRE(txns.Get("a", later).found().value() == "1");
  REQUIRE(txns.Get("a", commit - 1).has_not_found());

  SECTION("the rest is committed") {
    REQUIRE(txns.Commit(start, "x", commit).done().commit_ts() == commit);
    REQUIRE(txns.Get("x", later).found().value() == large);
  }
  SECTION("whoever meets a lock learns that its transaction is committed") {
    REQUIRE(txns.Status(start, later, later).committed().commit_ts() == commit);
  }
  SECTION("another attempt of the same commit gets the same timestamp") {
    REQUIRE(txns.Prewrite(start, "a", "1").done().one_phase_commit_ts() == commit);
    REQUIRE(txns.Commit(start, "a", cluster.GetTimestamp()).done().commit_ts() == commit);
  }
  SECTION("after the death of all stores it is still so") {
    for (const StoreId id : {1, 2, 3}) cluster.Kill(id, /*is_power_cut=*/true);
    for (const StoreId id : {1, 2, 3}) cluster.Open(id);
    REQUIRE(txns.Get("a", later).found().value() == "1");
    REQUIRE(txns.Get("x", later).key_error().locked().start_ts() == start);
    REQUIRE(txns.Commit(start, "x", commit).has_done());
    REQUIRE(txns.Get("x", later).found().value() == large);
  }
}

TEST_CASE("a reader goes on beside a live transaction, also under the next leader",
          "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  txns.Prewrite(start, "a", "1");
  txns.Prewrite(start, "x", "1");
  const uint64_t commit = cluster.GetTimestamp();
  const uint64_t reader = cluster.GetTimestamp();
  const uint64_t raised =
      txns.Status(start, reader, cluster.GetTimestamp()).alive().min_commit_ts();
  REQUIRE(raised > reader);
  REQUIRE(txns.Get("x", reader, start).has_not_found());

  const StoreId old_leader = cluster.Leader(1);
  cluster.Isolate(old_leader);
  REQUIRE(txns.Commit(start, "a", commit).done().commit_ts() == raised);
  REQUIRE(txns.Get("a", reader).has_not_found());
}

TEST_CASE("a dead transaction is rolled back by whoever meets it", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  txns.Prewrite(start, "a", "1");
  cluster.next_timestamp() += uint64_t{3001} << 18;  // 3,001 ms.
  const uint64_t now = cluster.GetTimestamp();
  REQUIRE(txns.Status(start, now, now).rolled_back().by_this_request());
  REQUIRE_FALSE(txns.Status(start, now, now).rolled_back().by_this_request());
  REQUIRE(txns.Commit(start, "a", now).key_error().lock_not_found().is_rolled_back());
  REQUIRE(txns.Prewrite(start, "a", "1").key_errors().errors(0).has_rolled_back());
  REQUIRE(txns.Get("a", now).has_not_found());
}

TEST_CASE("a read waits for a commit that is under way, and sees it", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  txns.Prewrite(start, "a", "1");
  const StoreId leader = cluster.Leader(1);
  Command commit;
  *commit.mutable_commit()->mutable_context() = cluster.ContextFor(leader);
  commit.mutable_commit()->add_keys("a");
  commit.mutable_commit()->set_start_ts(start);
  commit.mutable_commit()->set_commit_ts(cluster.GetTimestamp());
  commit.mutable_commit()->set_mutations_hash(kHash);
  const ReplyPtr committed = cluster.Submit(leader, commit);
  const bool is_newest = GENERATE(true, false);
  const ReplyPtr read = cluster.Get(leader, "a", is_newest ? UINT64_MAX : cluster.GetTimestamp());
  cluster.Settle();
  REQUIRE(committed->result().commit().has_done());
  REQUIRE(read->get().found().value() == "1");
}

TEST_CASE("all locks of a transaction in a region are resolved at once", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t start = cluster.GetTimestamp();
  for (const char* key : {"a", "b", "c"}) txns.Prewrite(start, key, "1");
  const uint64_t other = cluster.GetTimestamp();
  txns.Prewrite(other, "d", "1");
  const uint64_t commit = cluster.GetTimestamp();
  const kv::v1::ResolveLockDone done = txns.Send("a",
                                                 [&](Command& command, kv::v1::Context context) {
                                                   kv::v1::ResolveLockRequest& request =
                                                       *command.mutable_resolve_lock();
                                                   *request.mutable_context() = std::move(context);
                                                   request.set_start_ts(start);
                                                   request.set_commit_ts(commit);
                                                   request.set_trust_commit_ts(true);
                                                   request.set_mutations_hash(kHash);
                                                 })
                                           .resolve_lock()
                                           .done();
  REQUIRE(done.resolved_locks() == 3);
  REQUIRE_FALSE(done.has_more());
  REQUIRE(txns.Get("c", commit).found().value() == "1");
  const kv::v1::LockPage locks =
      txns.Send("a",
                [&](Command& command, kv::v1::Context context) {
                  *command.mutable_scan_locks()->mutable_context() = std::move(context);
                  command.mutable_scan_locks()->set_start_ts_max(UINT64_MAX);
                })
          .scan_locks()
          .page();
  REQUIRE(locks.locks_size() == 1);
  REQUIRE(locks.locks(0).locked().start_ts() == other);
}

TEST_CASE("turns are taken in order, and end with a commit, by time, or for a deadlock",
          "[store][txn]") {
  TestCluster cluster;
  const StoreId leader = cluster.Leader();
  const auto take = [&](uint64_t owner, bool has_others = false) {
    Command command;
    kv::v1::TakeTurnRequest& request = *command.mutable_take_turn();
    *request.mutable_context() = cluster.ContextFor(leader);
    request.set_key("hot");
    request.set_owner(owner);
    request.set_ttl_ms(5000);
    request.set_has_other_turns(has_others);
    const ReplyPtr reply = cluster.Submit(leader, command);
    cluster.Settle();
    return reply;
  };
  const ReplyPtr first = take(1);
  const ReplyPtr given_up = take(2);
  const ReplyPtr third = take(3);
  REQUIRE(first->result().take_turn().has_done());
  REQUIRE_FALSE(given_up->is_there());
  const ReplyPtr second = take(2);
  REQUIRE(given_up->result().take_turn().region_error().has_server_is_busy());
  REQUIRE_FALSE(second->is_there());
  REQUIRE(take(1)->result().take_turn().has_done());

  Command put = cluster.PutCommand(leader, "hot", "1", cluster.GetTimestamp());
  put.mutable_prewrite()->set_turn_owner(1);
  cluster.Submit(leader, put);
  cluster.Settle();
  REQUIRE(second->result().take_turn().has_done());
  REQUIRE_FALSE(third->is_there());

  const ReplyPtr locked_up = take(4, /*has_others=*/true);
  cluster.Pass(absl::Seconds(1));
  REQUIRE(locked_up->result().take_turn().key_error().has_deadlock());
  cluster.Pass(absl::Seconds(5));
  REQUIRE(third->result().take_turn().has_done());
  cluster.Pass(absl::Seconds(6));
  REQUIRE(cluster.StatisticsOf(leader).commands_waiting == 0);
}

TEST_CASE("what happened to a key is told version by version", "[store][txn]") {
  TestCluster cluster(TwoRegions());
  Txns txns(cluster);
  const uint64_t first = cluster.MustPut("a", "old");
  cluster.MustPut("a", std::string(5000, 'n'));
  const uint64_t start = cluster.GetTimestamp();
  txns.Prewrite(start, "a", "next");
  const kv::v1::KeyHistory history = txns.Send("a",
                                               [&](Command& command, kv::v1::Context context) {
                                                 *command.mutable_inspect_key()->mutable_context() =
                                                     std::move(context);
                                                 command.mutable_inspect_key()->set_key("a");
                                               })
                                         .inspect_key()
                                         .history();
  REQUIRE(history.versions_size() == 2);
  REQUIRE(history.versions(0).value_bytes() == 5000);
  REQUIRE(history.versions(0).value().size() == 1024);
  REQUIRE(history.versions(1).commit_ts() == first);
  REQUIRE(history.lock().start_ts() == start);
}

TEST_CASE("while a store runs an older program, transactions are refused", "[store][txn]") {
  TestCluster cluster(TwoRegions(), {}, /*cluster_version=*/1);
  Txns txns(cluster);
  const kv::v1::PrewriteResponse refused = txns.Prewrite(cluster.GetTimestamp(), "a", "1");
  REQUIRE(refused.region_error().cluster_version_too_low().cluster_version() == 1);
  REQUIRE(refused.region_error().cluster_version_too_low().needed_version() == 2);
  cluster.MustPut("a", "1");
}

}  // namespace nokv::store::store_txn_test
