// Tests of reads on reader threads.
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_readers_test {
namespace {

using kv::v1::Command;

constexpr uint64_t kHash = 42;
constexpr int kManyLocks = 5'000;  // More than one read copies to its job.

// Restarts all stores with reader threads. The data is then in the log and in memtables.
void RestartWithReaders(TestCluster& cluster) {
  for (const StoreId id : {1, 2, 3}) {
    cluster.Stop(id);
    cluster.node(id).has_readers = true;
    cluster.Open(id);
  }
}

// Like RestartWithReaders(), but the data is in tables whose blocks are not in memory.
void RestartCold(TestCluster& cluster) {
  for (const StoreId id : {1, 2, 3}) REQUIRE(cluster.node(id).db->Flush().ok());
  RestartWithReaders(cluster);
}

void Release(TestCluster& cluster, StoreId store) {
  cluster.node(store).holds_reads = false;
  cluster.Settle();
}

ReplyPtr Scan(TestCluster& cluster, StoreId store) {
  Command command;
  *command.mutable_scan()->mutable_context() = cluster.ContextFor(store);
  command.mutable_scan()->set_read_ts(UINT64_MAX);
  const ReplyPtr reply = cluster.Submit(store, command);
  cluster.Settle();
  return reply;
}

// Returns the rows as "a=1 b=2 ".
std::string Show(const ReplyPtr& reply) {
  std::string text;
  INFO(reply->result().ShortDebugString());
  REQUIRE(reply->result().scan().has_page());
  for (const kv::v1::KeyValue& pair : reply->result().scan().page().pairs()) {
    text += fmt::format("{}={} ", pair.key(), pair.value());
  }
  return text;
}

// Sends the prewrite as a part of a two-phase transaction.
void MustPrewrite(TestCluster& cluster, Command command, std::string_view primary) {
  kv::v1::PrewriteRequest& request = *command.mutable_prewrite();
  request.set_is_one_phase(false);
  request.set_primary_key(primary.data(), primary.size());
  request.set_mutations_hash(kHash);
  request.set_lock_ttl_ms(3'000);
  const ReplyPtr reply = cluster.Submit(cluster.Leader(), command);
  cluster.Settle();
  REQUIRE(reply->prewrite().has_done());
}

void Prewrite(TestCluster& cluster, std::string_view key, uint64_t start) {
  MustPrewrite(cluster, cluster.PutCommand(cluster.Leader(), key, "new", start), key);
}

// Locks k0000, k0001 and so on for one transaction.
void LockMany(TestCluster& cluster, uint64_t start) {
  const StoreId leader = cluster.Leader();
  for (int first = 0; first < kManyLocks; first += 1'000) {
    Command command = cluster.PutCommand(leader, "a", "v", start);
    kv::v1::PrewriteRequest& request = *command.mutable_prewrite();
    request.clear_mutations();
    for (int i = first; i < first + 1'000; ++i) {
      kv::v1::Mutation& mutation = *request.add_mutations();
      mutation.set_kind(kv::v1::MUTATION_KIND_PUT);
      mutation.set_key(fmt::format("k{:04}", i));
      mutation.set_value("v");
    }
    MustPrewrite(cluster, command, "k0000");
  }
}

Command SearchForLocks(TestCluster& cluster, uint64_t start_max) {
  Command command;
  *command.mutable_scan_locks()->mutable_context() = cluster.ContextFor(cluster.Leader());
  command.mutable_scan_locks()->set_start_ts_max(start_max);
  return command;
}

void Commit(TestCluster& cluster, const std::string& key, uint64_t start) {
  const StoreId leader = cluster.Leader();
  Command command;
  kv::v1::CommitRequest& request = *command.mutable_commit();
  *request.mutable_context() = cluster.ContextFor(leader);
  request.add_keys(key);
  request.set_start_ts(start);
  request.set_commit_ts(cluster.GetTimestamp());
  request.set_trust_commit_ts(true);
  request.set_mutations_hash(kHash);
  const ReplyPtr reply = cluster.Submit(leader, command);
  cluster.Settle();
  REQUIRE(reply->result().commit().has_done());
}

}  // namespace

TEST_CASE("a get leaves the loop only if its data is not in memory", "[store][readers]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  RestartCold(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr cold = cluster.Get(leader, "k");
  cluster.Pass(absl::Seconds(5));
  REQUIRE_FALSE(cold->is_there());
  REQUIRE(cluster.Leader() == leader);
  Release(cluster, leader);
  REQUIRE(cold->get().found().value() == "v");
  REQUIRE(cluster.StatisticsOf(leader).reads_handed_off == 1);
  REQUIRE(cluster.MustGet("k") == "v");
  REQUIRE(cluster.StatisticsOf(leader).reads_handed_off == 1);
}

TEST_CASE("workers serve the gets of a round beyond the loop's part", "[store][readers]") {
  TestCluster cluster({TestCluster::Region(1, "", "")}, {.loop_reads_max = 2});
  cluster.MustPut("k", "v");
  const bool is_cold = GENERATE(false, true);
  is_cold ? RestartCold(cluster) : RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  if (!is_cold) REQUIRE(cluster.MustGet("k") == "v");
  cluster.node(leader).holds_reads = true;
  std::vector<ReplyPtr> replies(50);
  for (ReplyPtr& reply : replies) reply = cluster.Get(leader, "k");
  cluster.Settle();
  int answered = 0;
  for (const ReplyPtr& reply : replies) answered += reply->is_there() ? 1 : 0;
  REQUIRE(answered == (is_cold ? 0 : 2));
  Release(cluster, leader);
  for (const ReplyPtr& reply : replies) REQUIRE(reply->get().found().value() == "v");
}

TEST_CASE("a write whose records are not in memory waits for a reader thread, and not the loop",
          "[store][readers]") {
  TestCluster cluster;
  cluster.MustPut("k", "v");
  RestartCold(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr late = cluster.Put(leader, "k", "late");
  cluster.Settle();
  REQUIRE_FALSE(late->is_there());

  SECTION("it goes on when they are") {
    Release(cluster, leader);
    REQUIRE(late->prewrite().has_done());
    REQUIRE(cluster.MustGet("k") == "late");
  }
  SECTION("it ends at its deadline, and its latches too") {
    cluster.Pass(absl::Seconds(11));
    REQUIRE(late->prewrite().region_error().has_server_is_busy());
    Release(cluster, leader);
    REQUIRE(cluster.MustGet("k") == "v");
    cluster.MustPut("k", "next");
    REQUIRE(cluster.MustGet("k") == "next");
  }
  SECTION("it ends with the leadership") {
    cluster.Isolate(leader);
    const StoreId next = cluster.Leader();
    cluster.Pass(absl::Seconds(3));
    REQUIRE(late->prewrite().region_error().has_not_leader());
    Release(cluster, leader);
    cluster.Rejoin(leader);
    REQUIRE(next != leader);
    REQUIRE(cluster.MustGet("k") == "v");
  }
}

TEST_CASE("a scan reads the state from when it left the loop", "[store][readers]") {
  TestCluster cluster;
  cluster.MustPut("a", "1");
  cluster.MustPut("b", "2");
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr scan = Scan(cluster, leader);
  cluster.MustPut("a", "new");
  cluster.MustPut("c", "new");
  REQUIRE_FALSE(scan->is_there());
  Release(cluster, leader);
  REQUIRE(Show(scan) == "a=1 b=2 ");
  REQUIRE(Show(Scan(cluster, leader)) == "a=new b=2 c=new ");
}

TEST_CASE("a scan that met a lock starts again if the lock is gone", "[store][readers]") {
  TestCluster cluster;
  cluster.MustPut("a", "1");
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  const uint64_t start = cluster.GetTimestamp();
  Prewrite(cluster, "a", start);
  cluster.node(leader).holds_reads = true;
  const ReplyPtr scan = Scan(cluster, leader);

  SECTION("it is gone") {
    Commit(cluster, "a", start);
    Release(cluster, leader);
    REQUIRE(Show(scan) == "a=new ");
  }
  SECTION("it is still there") {
    Release(cluster, leader);
    REQUIRE(scan->result().scan().key_error().locked().start_ts() == start);
  }
}

TEST_CASE("a scan over very many locks gets shorter pages, and every row once",
          "[store][readers]") {
  TestCluster cluster;
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  const uint64_t start = cluster.GetTimestamp();
  LockMany(cluster, start);
  cluster.MustPut("a", "1");
  cluster.MustPut("z", "2");
  const uint64_t after = cluster.GetTimestamp();
  const bool is_reverse = GENERATE(false, true);
  std::string keys;
  std::string from;
  int pages = 0;
  do {
    Command command;
    kv::v1::ScanRequest& request = *command.mutable_scan();
    *request.mutable_context() = cluster.ContextFor(leader);
    request.set_read_ts(after);
    request.add_ignored_start_ts(start);
    request.set_reverse(is_reverse);
    is_reverse ? request.set_end_key(from) : request.set_start_key(from);
    const ReplyPtr reply = cluster.Submit(leader, command);
    cluster.Settle();
    keys += Show(reply);
    from = reply->result().scan().page().next_key();
    ++pages;
  } while (!from.empty());
  REQUIRE(keys == (is_reverse ? "z=2 a=1 " : "a=1 z=2 "));
  REQUIRE(pages == 2);
}

TEST_CASE("behind very many locks that don't matter, the one that does is found",
          "[store][readers]") {
  TestCluster cluster;
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  const uint64_t old = cluster.GetTimestamp();
  Prewrite(cluster, "z", old);
  const uint64_t start = cluster.GetTimestamp();
  LockMany(cluster, start);
  const auto answer_to = [&](const Command& command) {
    const ReplyPtr reply = cluster.Submit(leader, command);
    cluster.Settle();
    return reply->result();
  };

  SECTION("a search for old locks passes over young ones") {
    Command command = SearchForLocks(cluster, old);
    const kv::v1::LockPage first = answer_to(command).scan_locks().page();
    REQUIRE(first.locks_size() == 0);
    REQUIRE(first.next_key() == "k4096");
    command.mutable_scan_locks()->set_start_key(first.next_key());
    const kv::v1::LockPage last = answer_to(command).scan_locks().page();
    REQUIRE(last.locks_size() == 1);
    REQUIRE(last.next_key().empty());
  }
  SECTION("a check of reads passes over the transaction's own locks") {
    Command command;
    kv::v1::CheckReadsRequest& request = *command.mutable_check_reads();
    *request.mutable_context() = cluster.ContextFor(leader);
    request.add_ranges()->set_start_key("a");
    request.set_start_ts(start);
    request.set_commit_ts(cluster.GetTimestamp());
    const kv::v1::CheckReadsDone first = answer_to(command).check_reads().done();
    REQUIRE(first.ranges_checked() == 0);
    REQUIRE(first.next_key() == "k4096");
    request.mutable_ranges(0)->set_start_key(first.next_key());
    REQUIRE(answer_to(command).check_reads().key_error().locked().start_ts() == old);
  }
}

TEST_CASE("the locks that a read copies count for the limit of reads in progress",
          "[store][readers]") {
  StoreOptions options;
  options.read_bytes_max = 256 << 10;
  TestCluster cluster({TestCluster::Region(1, "", "")}, options);
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  LockMany(cluster, cluster.GetTimestamp());
  cluster.node(leader).holds_reads = true;
  const ReplyPtr first = cluster.Submit(leader, SearchForLocks(cluster, UINT64_MAX));
  const ReplyPtr second = cluster.Submit(leader, SearchForLocks(cluster, UINT64_MAX));
  cluster.Settle();
  REQUIRE_FALSE(first->is_there());
  REQUIRE(second->result().scan_locks().region_error().has_server_is_busy());
  Release(cluster, leader);
  REQUIRE(first->result().scan_locks().page().locks_size() == 1'024);
}

TEST_CASE("above the limit for reads in progress, reads are refused", "[store][readers]") {
  StoreOptions options;
  options.reads_max = 1;
  TestCluster cluster({TestCluster::Region(1, "", "")}, options);
  cluster.MustPut("a", "1");
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr first = Scan(cluster, leader);
  const ReplyPtr second = Scan(cluster, leader);
  REQUIRE_FALSE(first->is_there());
  REQUIRE(second->result().scan().region_error().has_server_is_busy());
  REQUIRE(cluster.MustGet("a") == "1");  // Its data is in memory, so it needs no reader.
  Release(cluster, leader);
  REQUIRE(Show(first) == "a=1 ");
  REQUIRE(Show(Scan(cluster, leader)) == "a=1 ");
}

TEST_CASE("a read whose deadline passes before it begins is refused", "[store][readers]") {
  TestCluster cluster;
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr scan = Scan(cluster, leader);
  cluster.Pass(absl::Seconds(11));
  Release(cluster, leader);
  REQUIRE(scan->result().scan().region_error().has_server_is_busy());
  REQUIRE(cluster.StatisticsOf(leader).commands_waiting == 0);
}

TEST_CASE("a store ends while reader threads have its reads", "[store][readers]") {
  TestCluster cluster;
  cluster.MustPut("a", "1");
  RestartWithReaders(cluster);
  const StoreId leader = cluster.Leader();
  cluster.node(leader).holds_reads = true;
  const ReplyPtr scan = Scan(cluster, leader);
  cluster.node(leader).store.reset();
  cluster.node(leader).readers.RunUntilIdle();
  REQUIRE(Show(scan) == "a=1 ");
}

}  // namespace nokv::store::store_readers_test
