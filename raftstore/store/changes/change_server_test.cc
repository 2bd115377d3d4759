// Tests of KvChanges on three stores.
#include "raftstore/store/test_merge_cluster.h"

namespace nokv::store::change_server_test {
namespace {

// A client that follows the changes of one range at one store.
struct Feed {
  explicit Feed(TestCluster& of, const std::string& start = "", const std::string& end = "\xff")
      : cluster(of), store(of.Leader()) {
    // The stores know the bounds of their indexes then, and the position is above them.
    cluster.Pass(absl::Seconds(2));
    cluster.next_timestamp() += 1000;
    kv::v1::KeyRange& range = *request.add_ranges();
    range.set_start_key(start);
    range.set_end_key(end);
    request.mutable_after()->set_commit_ts(cluster.GetTimestamp());
    request.set_watcher_id(cluster.GetTimestamp());
    request.set_wait_ms(1000);
  }

  ReplyPtr Call() {
    kv::v1::Command command;
    *request.mutable_context() = cluster.ContextFor(store);
    *command.mutable_changes() = request;
    ReplyPtr reply = cluster.Submit(store, command);
    cluster.Settle();
    return reply;
  }

  kv::v1::ChangesResponse Ask() { return Call()->result().changes(); }

  // Moves to the end of the page, and returns its changes as text.
  std::string Take(const ReplyPtr& reply) {
    INFO(reply->result().ShortDebugString());
    REQUIRE(reply->result().changes().has_page());
    page = reply->result().changes().page();
    *request.mutable_after() = page.through();
    request.set_known_coverage(page.coverage());
    std::string text;
    for (const auto& change : page.changes()) text += change.key() + "=" + change.value() + " ";
    return text;
  }

  std::string ReadToNow() {
    request.set_reach_ts(cluster.GetTimestamp());
    std::string text;
    for (int calls = 0; request.after().commit_ts() < request.reach_ts(); ++calls) {
      REQUIRE(calls < 1000);
      text += Take(Call());
    }
    request.clear_reach_ts();
    return text;
  }

  uint64_t scans() const { return cluster.StatisticsOf(store).backlog_scans; }

  TestCluster& cluster;
  StoreId store;
  kv::v1::ChangesRequest request;
  kv::v1::ChangesPage page;
};

// Puts keys in descending order.
std::string PutMany(SplitCluster& cluster, RegionId region, const std::string& prefix) {
  std::string text;
  for (int i = 99; i >= 50; --i) {
    cluster.MustPutIn(region, prefix + std::to_string(i), "v");
    text += fmt::format("{}{}=v ", prefix, i);
  }
  return text;
}

void RestartAll(TestCluster& cluster) {
  for (const StoreId id : {1, 2, 3}) {
    cluster.Stop(id);
    cluster.node(id).has_readers = true;
    cluster.Open(id);
  }
}

}  // namespace

TEST_CASE("a call waits for a change of its own keys, or for its time", "[store][changes]") {
  TestCluster cluster;
  RestartAll(cluster);
  Feed feed(cluster, "b", "c");
  cluster.node(feed.store).holds_reads = true;  // Small pages need no reader thread.
  REQUIRE(feed.Take(feed.Call()).empty());
  REQUIRE(feed.page.covered(0).end_key() == "c");
  ReplyPtr reply = feed.Call();
  cluster.MustPut("a", "1");
  cluster.MustPut("c", "2");
  REQUIRE_FALSE(reply->is_there());
  cluster.MustPut("b", "3");
  CHECK(feed.Take(reply) == "b=3 ");
  CHECK(feed.page.covered().empty());

  const ReplyPtr replaced = feed.Call();
  reply = feed.Call();
  CHECK(replaced->result().changes().region_error().has_stale_command());
  const uint64_t before = cluster.GetTimestamp();
  const uint64_t entries = cluster.StatisticsOf(feed.store).entries;
  cluster.Pass(absl::Milliseconds(1200));
  CHECK(feed.Take(reply).empty());
  CHECK(feed.page.through().commit_ts() > before);
  CHECK(cluster.StatisticsOf(feed.store).entries == entries);
  CHECK(feed.scans() == 0);
}

TEST_CASE("pages end inside a transaction, and a watcher can go back", "[store][changes]") {
  const uint64_t index_bytes = GENERATE(200U, 1U << 20);
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.recent_commit_bytes_max = index_bytes});
  Feed feed(cluster);
  const kv::v1::ChangePosition begin = feed.request.after();
  kv::v1::Command write = cluster.PutCommand(feed.store, "k", "v", cluster.GetTimestamp());
  std::string expected = "k=v ";
  for (int i = 10; i < 60; ++i) {
    kv::v1::Mutation& mutation = *write.mutable_prewrite()->add_mutations();
    mutation = write.prewrite().mutations(0);
    mutation.set_key(fmt::format("k{}", i));
    expected += mutation.key() + "=v ";
  }
  cluster.Submit(feed.store, write);
  cluster.Settle();
  feed.request.set_bytes_max(GENERATE(1U, 500U));
  CHECK(feed.ReadToNow() == expected);
  *feed.request.mutable_after() = begin;
  const std::string first = feed.Take(feed.Call());
  CHECK(feed.page.through().start_ts() == write.prewrite().start_ts());
  CHECK(first + feed.ReadToNow() == expected);
  CHECK(feed.scans() == (index_bytes == 200 ? 1U : 0U));
}

TEST_CASE("elections, splits and merges need no scan", "[store][changes]") {
  MergeCluster cluster;
  Feed feed(cluster);
  cluster.MustPutIn(2, "y", "1");
  cluster.MustMerge();
  cluster.MustPutIn(1, "b", "2");
  cluster.Isolate(feed.store);
  feed.store = cluster.Leader();
  cluster.MustSplit(1, "c", 3);
  cluster.MustPutIn(3, "d", "3");
  CHECK(feed.ReadToNow() == "y=1 b=2 d=3 ");
  CHECK(feed.scans() == 0);
}

TEST_CASE("evicted changes are found after a merge and a split", "[store][changes]") {
  MergeCluster cluster({.recent_commit_bytes_max = 200, .backlog_bytes_max = 4000});
  Feed feed(cluster);
  const std::string expected = PutMany(cluster, 2, "x");
  cluster.MustMerge();
  cluster.MustSplit(1, "x7", 3);
  REQUIRE(cluster.Leader(3) == feed.store);
  CHECK(feed.ReadToNow() == expected);
}

TEST_CASE("catching up skips unchanged regions, also after a restart", "[store][changes]") {
  MergeCluster cluster({.recent_commit_bytes_max = 200});
  PutMany(cluster, 1, "a");
  Feed feed(cluster);
  cluster.Pass(absl::Seconds(5));
  const std::string expected = PutMany(cluster, 2, "x");
  if (GENERATE(false, true)) RestartAll(cluster);
  feed.store = LeaderOfBoth(cluster);
  CHECK(feed.ReadToNow() == expected);
  CHECK(cluster.StatisticsOf(feed.store).backlog_records == 51);
}

TEST_CASE("garbage collection overtakes a watcher with an error", "[store][changes]") {
  SplitCluster cluster({TestCluster::Region(1, "", "")},
                       {.recent_commit_bytes_max = GENERATE(1U, 1U << 20)});
  Feed feed(cluster);
  feed.ReadToNow();
  cluster.MustPut("k", "1");
  const uint64_t limit_ts = cluster.MustPut("k", "2");
  cluster.MustPut("k", "3");
  feed.request.set_bytes_max(1);
  REQUIRE(feed.Take(feed.Call()) == "k=1 ");
  cluster.pd(feed.store).store_reply.set_gc_limit_ts(limit_ts);
  cluster.pd(feed.store).store_reply.set_gc_delete_ts(limit_ts);
  cluster.Pass(absl::Seconds(3));
  CHECK(feed.Ask().key_error().snapshot_too_old().safe_point_ts() == limit_ts);
  feed.request.mutable_after()->set_commit_ts(limit_ts);
  CHECK(feed.Ask().key_error().has_snapshot_too_old());
  feed.request.mutable_after()->clear_start_ts();
  CHECK(feed.ReadToNow() == "k=3 ");
}

TEST_CASE("a page names the lock that holds it back", "[store][changes]") {
  TestCluster cluster;
  Feed feed(cluster);
  feed.ReadToNow();
  kv::v1::Command lock = cluster.PutCommand(feed.store, "locked", "v", cluster.GetTimestamp());
  lock.mutable_prewrite()->set_is_one_phase(false);
  lock.mutable_prewrite()->set_primary_key("locked");
  lock.mutable_prewrite()->set_mutations_hash(1);
  lock.mutable_prewrite()->set_lock_ttl_ms(3000);
  cluster.Submit(feed.store, lock);
  cluster.Settle();
  cluster.next_timestamp() += 1000;
  cluster.MustPut("later", "v");
  const ReplyPtr reply = feed.Call();
  cluster.Pass(absl::Seconds(2));
  CHECK(feed.Take(reply).empty());
  CHECK(feed.page.delay().reason() == kv::v1::CHANGES_DELAY_REASON_LOCK);
  CHECK(feed.page.delay().lock_key() == "locked");
  CHECK(feed.page.delay().region_id() == 1);
}

TEST_CASE("slow reads for watchers delay no write, and all get their turn", "[store][changes]") {
  TestCluster cluster(
      {TestCluster::Region(1, "", "")},
      {.commands_max = 10, .recent_commit_bytes_max = GENERATE(1U, 1U << 20), .watchers_max = 300});
  RestartAll(cluster);
  Feed feed(cluster);
  std::vector<ReplyPtr> replies;
  for (uint64_t id = 1; id <= 300; ++id) {
    feed.request.set_watcher_id(id);
    feed.request.mutable_ranges(0)->set_start_key(std::to_string(id % 20));
    feed.Take(feed.Call());
    replies.push_back(feed.Call());
  }
  feed.request.set_watcher_id(301);
  CHECK(feed.Ask().region_error().has_server_is_busy());
  cluster.node(feed.store).holds_reads = true;
  const std::string large(5000, 'v');
  cluster.MustPut("k", large);
  REQUIRE_FALSE(replies[0]->is_there());
  cluster.node(feed.store).holds_reads = false;
  cluster.Settle();
  for (const ReplyPtr& reply : replies) REQUIRE(feed.Take(reply) == "k=" + large + " ");
  CHECK(feed.scans() <= 20);
  cluster.Pass(absl::Seconds(4));  // The store forgets these watchers.
  CHECK(feed.ReadToNow().empty());
}

TEST_CASE("the scans of watchers that have left make room for others", "[store][changes]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.recent_commit_bytes_max = 1});
  RestartAll(cluster);
  Feed feed(cluster);
  cluster.MustPut("k", "1");
  cluster.node(feed.store).holds_reads = true;
  for (const char* const start : {"a", "b", "c", "d"}) {
    feed.request.mutable_ranges(0)->set_start_key(start);
    feed.Take(feed.Call());
  }
  ReplyPtr reply = feed.Call();
  cluster.Pass(absl::Seconds(2));
  feed.Take(reply);
  CHECK(feed.page.delay().reason() == kv::v1::CHANGES_DELAY_REASON_CATCHING_UP);
  feed.request.set_wait_ms(60'000);
  reply = feed.Call();
  cluster.Pass(absl::Seconds(10));
  cluster.node(feed.store).holds_reads = false;
  cluster.Settle();
  CHECK(feed.Take(reply) == "k=1 ");
  CHECK(feed.scans() == 4);
  CHECK(cluster.StatisticsOf(feed.store).backlog_records == 1);
}

TEST_CASE("a hint comes after a change, and ends with the leadership", "[store][changes]") {
  TestCluster cluster;
  Feed feed(cluster, "k", "l");
  feed.request.set_hint_only(true);
  cluster.MustPut("other", "1");
  ReplyPtr reply = feed.Call();
  cluster.Pass(absl::Seconds(2));
  CHECK(reply->result().changes().has_hint());
  CHECK_FALSE(reply->result().changes().hint().read_again());

  reply = feed.Call();
  const uint64_t commit_ts = cluster.MustPut("k", "1");
  CHECK(reply->result().changes().hint().read_again());
  CHECK(feed.Ask().hint().read_again());  // The change came between the read and the call.

  feed.request.mutable_after()->set_commit_ts(commit_ts);
  feed.request.set_wait_ms(60'000);
  reply = feed.Call();
  cluster.Isolate(feed.store);
  cluster.Pass(absl::Seconds(5));
  CHECK(reply->result().changes().region_error().has_not_leader());
}

TEST_CASE("invalid calls for changes are refused with the reason", "[store][changes]") {
  TestCluster cluster;
  CHECK_THAT(Feed(cluster, "b", "b").Ask().region_error().message(), Catch::Contains("empty"));
  CHECK_THAT(Feed(cluster, "b", "").Ask().region_error().message(), Catch::Contains("system"));
  Feed twice(cluster);
  *twice.request.add_ranges() = twice.request.ranges(0);
  CHECK_THAT(twice.Ask().region_error().message(), Catch::Contains("disjoint"));
  TestCluster old({TestCluster::Region(1, "", "")}, {}, kWatchVersion - 1);
  CHECK(Feed(old).Ask().region_error().has_cluster_version_too_low());
}

}  // namespace nokv::store::change_server_test
