// Tests that a region splits while clients use it, and that its halves survive crashes.
#include "raftstore/command/command.h"
#include "raftstore/log_store/log_store.h"
#include "raftstore/store/test_split_cluster.h"
#include "raftstore/store/test_split_faults.h"

#include <algorithm>

namespace nokv::store::store_splits_test {
namespace {

void RequireNamesHalves(const errors::v1::RegionError& error) {
  INFO(error.ShortDebugString());
  const errors::v1::EpochNotMatch& mismatch = error.epoch_not_match();
  REQUIRE(mismatch.current_regions_size() == 2);
  REQUIRE(ToString(FromProto(mismatch.current_regions(0))) == "region 1 [, 6d) epoch 2/1");
  REQUIRE(ToString(FromProto(mismatch.current_regions(1))) == "region 2 [6d, ) epoch 2/1");
}

}  // namespace

TEST_CASE("both halves of a split accept writes without waiting for a timeout", "[store][splits]") {
  SplitCluster cluster;
  for (const char* key : {"a", "x"}) cluster.MustPut(key, "old");
  const StoreId leader = cluster.Leader();
  cluster.OrderSplit(1, "m", 2);
  const ReplyPtr left = cluster.PutAt(leader, 1, "b", "new");
  const ReplyPtr right = cluster.PutAt(leader, 2, "y", "new");
  cluster.Settle();
  REQUIRE(left->prewrite().has_done());
  REQUIRE(right->prewrite().has_done());
  REQUIRE(cluster.GetIn(1, "a").found().value() == "old");
  REQUIRE(cluster.GetIn(2, "x").found().value() == "old");
  REQUIRE(cluster.GetIn(1, "x").region_error().has_key_not_in_region());
  cluster.Pass(absl::Seconds(2));
  for (const StoreId id : {1, 2, 3}) {
    const Statistics statistics = cluster.StatisticsOf(id);
    REQUIRE(statistics.splits == 1);
    REQUIRE(statistics.copies_done == 0);
    REQUIRE(statistics.messages_of_other_regions == 0);
    REQUIRE(cluster.DataOf(id) == cluster.DataOf(leader));
  }
}

TEST_CASE("a child needs no timeout if its parent gets another leader", "[store][splits]") {
  SplitCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Filter([leader](StoreId from, StoreId, transport::Envelope& envelope) {
    return from == leader && envelope.region == 2;
  });
  cluster.MustSplit(1, "m", 2);
  cluster.node(leader).store->HandOver([](size_t) {});
  const StoreId next = cluster.Leader(2);
  CHECK(next == cluster.Leader(1));
  CHECK(cluster.StatisticsOf(next).elections_after_timeout == 0);
}

TEST_CASE("a command for the child waits for its first election", "[store][splits]") {
  SplitCluster cluster;
  const StoreId leader = cluster.Leader();
  cluster.Lose([](StoreId, StoreId, const raft::Message& message) {
    return message.type == raft::MessageType::kPreVote;
  });
  cluster.MustSplit(1, "m", 2);
  const ReplyPtr waiting = cluster.PutAt(leader, 2, "x", "v");
  const ReplyPtr misled = cluster.PutAt(leader % 3 + 1, 2, "x", "v");
  cluster.Settle();
  REQUIRE_FALSE(waiting->is_there());
  REQUIRE(misled->prewrite().region_error().not_leader().leader().store_id() == leader.number);
  cluster.Pass(absl::Seconds(2));
  REQUIRE(waiting->prewrite().region_error().has_not_leader());
  cluster.Lose(nullptr);
  cluster.MustPutIn(2, "x", "v");
}

TEST_CASE("a command for the region before its split is told of both halves", "[store][splits]") {
  SplitCluster cluster;
  cluster.MustSplit(1, "m", 2);
  const ReplyPtr reply = cluster.Put(cluster.Leader(), "x", "v");
  cluster.Settle();
  RequireNamesHalves(reply->prewrite().region_error());
}

TEST_CASE("a read that was confirmed before a split is not served after it", "[store][splits]") {
  SplitCluster cluster;
  cluster.MustPut("x", "old");
  const StoreId leader = cluster.Leader();
  cluster.pd(leader).is_held = true;
  const ReplyPtr write = cluster.Put(leader, "x", "refused");
  const ReplyPtr queued = cluster.Put(leader, "x", "refused");
  cluster.Settle();
  const ReplyPtr read = cluster.Get(leader, "x", cluster.next_timestamp() + 1'000);
  cluster.Settle();
  REQUIRE_FALSE(read->is_there());
  cluster.MustSplit(1, "m", 2);
  cluster.pd(leader).is_held = false;
  for (const auto& held : cluster.pd(leader).held) held();
  cluster.Settle();
  REQUIRE(cluster.GetIn(2, "x").found().value() == "old");
  cluster.MustPutIn(2, "x", "new");
  RequireNamesHalves(read->get().region_error());
  RequireNamesHalves(write->prewrite().region_error());
  RequireNamesHalves(queued->prewrite().region_error());
  REQUIRE_FALSE(ScansHalfOfRegion());
}

TEST_CASE("a write that follows a split in the log has no effect", "[store][splits]") {
  REQUIRE_FALSE(WritesIntoChild());
}

TEST_CASE("an impossible split changes nothing", "[store][splits]") {
  SplitCluster cluster({TestCluster::Region(1, "b", "m"), TestCluster::Region(2, "m", "")});
  const StoreId leader = cluster.Leader();
  for (const char* key : {"", "a", "b", "m", "z"}) cluster.OrderSplit(1, key, 3);
  for (const RegionId child : {0, 1, 2}) cluster.OrderSplit(1, "f", child);
  cluster.OrderSplitBy(pd::v1::SPLIT_GOAL_UNSPECIFIED, 1, 3);
  REQUIRE(cluster.StatusOf(leader, 1)->last == raft::kBootstrapIndex + 1);
  REQUIRE(cluster.RegionNow(1).epoch.version == 1);
}

TEST_CASE("nothing is split before every store can do it", "[store][splits]") {
  SplitCluster cluster({TestCluster::Region(1, "", "")}, {}, kSplitsVersion - 1);
  cluster.OrderSplit(1, "m", 2);
  REQUIRE(cluster.RegionNow(1).epoch.version == 1);
}

TEST_CASE("a follower that has missed several splits catches up from the log", "[store][splits]") {
  SplitCluster cluster;
  const StoreId leader = cluster.Leader();
  const StoreId away = leader % 3 + 1;
  cluster.Isolate(away);
  cluster.MustSplit(1, "m", 2);
  cluster.MustSplit(2, "t", 3);
  cluster.MustSplit(1, "f", 4);
  cluster.MustPutIn(3, "x", "v");
  cluster.MustPutIn(4, "g", "v");
  cluster.Rejoin(away);
  cluster.Pass(absl::Seconds(5));
  REQUIRE(cluster.ReportOf(away).peers.size() == 4);
  REQUIRE(cluster.StatisticsOf(away).messages_of_other_regions == 0);
  REQUIRE(cluster.DataOf(away) == cluster.DataOf(leader));
}

TEST_CASE("a split survives the death of all stores", "[store][splits][crash]") {
  SplitCluster cluster;
  cluster.MustPut("x", "old");
  cluster.MustSplit(1, "m", 2);
  const bool is_child_written = GENERATE(false, true);
  if (is_child_written) cluster.MustPutIn(2, "x", "new");
  const bool is_power_cut = GENERATE(false, true);
  for (const StoreId id : {1, 2, 3}) cluster.Kill(id, is_power_cut);
  for (const StoreId id : {1, 2, 3}) cluster.Open(id);  // With the topology from before the split.
  REQUIRE(cluster.GetIn(2, "x").found().value() == (is_child_written ? "new" : "old"));
  REQUIRE(cluster.RegionNow(1).end_key == "m");
}

TEST_CASE("a store that dies between a split and the child's log creates the log later",
          "[store][splits][crash]") {
  SplitCluster cluster;
  cluster.Isolate(1);
  command::EntryBuilder builder;
  builder.AddSplit(1, "m", 2);
  cluster.CommitFirst(TestCluster::Region(1, "", ""), builder.Take());
  const RegionMeta child = cluster.StatusOf(1, 2).value().region;
  {
    const auto logs = log_store::LogStore::Open(cluster.node(1).db->groups(), nullptr).value();
    REQUIRE(logs->Remove(2).ok());
    const bool has_log = GENERATE(false, true);  // But no applied index.
    if (has_log) REQUIRE(logs->Bootstrap(2, ConfigurationOf(child)).ok());
  }
  cluster.Kill(1, /*is_power_cut=*/false);
  cluster.Open(1);
  REQUIRE(cluster.StatusOf(1, 1)->region.end_key == "m");
  REQUIRE(cluster.StatusOf(1, 2).value().region == child);
  REQUIRE(cluster.StatusOf(1, 2)->applied == raft::kBootstrapIndex);
}

TEST_CASE("a child has the GC limits of its parent", "[store][splits][gc]") {
  SplitCluster cluster;
  cluster.MustPut("x", "v");
  const uint64_t limit = cluster.GetTimestamp();
  pd::v1::StoreHeartbeatResponse& reply = cluster.pd(cluster.Leader()).store_reply;
  reply.set_gc_limit_ts(limit);
  cluster.Pass(absl::Seconds(2));
  reply.clear_gc_limit_ts();
  cluster.MustSplit(1, "m", 2);
  REQUIRE(cluster.GetIn(2, "x", limit - 1).key_error().has_snapshot_too_old());
  REQUIRE(cluster.GetIn(2, "x", limit).found().value() == "v");
}

TEST_CASE("a parent reports its child until PD has accepted a report", "[store][splits][reports]") {
  SplitCluster cluster;
  FakePd& driver = cluster.pd(cluster.Leader());
  const auto last_report = [&driver] {
    const auto found = std::find_if(driver.reports.rbegin(), driver.reports.rend(),
                                    [](const auto& report) { return report.region().id() == 1; });
    REQUIRE(found != driver.reports.rend());
    return *found;
  };
  driver.region_refusal = "not now";
  cluster.MustSplit(1, "m", 2);
  cluster.Pass(absl::Milliseconds(200));
  REQUIRE(last_report().children_size() == 1);
  REQUIRE(ToString(FromProto(last_report().children(0))) == "region 2 [6d, ) epoch 2/1");
  cluster.Pass(absl::Seconds(11));
  REQUIRE(last_report().children_size() == 1);
  driver.region_refusal.clear();
  cluster.Pass(absl::Seconds(21));
  REQUIRE(last_report().children_size() == 0);
}

}  // namespace nokv::store::store_splits_test
