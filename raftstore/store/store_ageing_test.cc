// The work of a store doesn't grow with the keys that were deleted, or with time.
#include "percolator/mvcc/timestamp.h"
#include "raftstore/store/test_cluster.h"

namespace nokv::store::store_ageing_test {
namespace {

std::string Job(uint64_t number) { return fmt::format("q/{:06}", number); }

struct Aged : TestCluster {
  explicit Aged(bool has_readers = false) {
    for (const StoreId id : {1, 2, 3}) {
      Stop(id);
      node(id).has_readers = has_readers;
      Open(id);
    }
    leader = Leader();
  }

  void Write(kv::v1::MutationKind kind, const std::vector<std::string>& keys,
             uint64_t expiry_ms = 0) {
    kv::v1::Command command = PutCommand(leader, "", "", GetTimestamp());
    command.mutable_prewrite()->clear_mutations();
    for (const std::string& key : keys) {
      kv::v1::Mutation& mutation = *command.mutable_prewrite()->add_mutations();
      mutation.set_kind(kind);
      mutation.set_key(key);
      mutation.set_expiry_ms(expiry_ms);
    }
    const ReplyPtr reply = Submit(leader, command);
    Settle();
    INFO(reply->result().ShortDebugString());
    REQUIRE(reply->prewrite().has_done());
  }

  void WriteJobs(kv::v1::MutationKind kind, uint64_t first, uint64_t end) {
    std::vector<std::string> keys;
    for (uint64_t i = first; i < end; ++i) keys.push_back(Job(i));
    Write(kind, keys);
  }

  // `resume` is the `next_key` of the page before.
  ReplyPtr BeginScan(uint64_t at, uint32_t limit, bool is_reverse, const std::string& resume = {}) {
    kv::v1::Command command;
    kv::v1::ScanRequest& scan = *command.mutable_scan();
    *scan.mutable_context() = ContextFor(leader);
    scan.set_start_key("q/");
    scan.set_end_key("q0");
    if (!resume.empty()) is_reverse ? scan.set_end_key(resume) : scan.set_start_key(resume);
    scan.set_read_ts(at);
    scan.set_limit(limit);
    scan.set_reverse(is_reverse);
    ReplyPtr reply = Submit(leader, command);
    Settle();
    return reply;
  }

  static std::vector<std::string> KeysOf(const Reply& reply) {
    REQUIRE(reply.result().scan().has_page());
    std::vector<std::string> keys;
    for (const kv::v1::KeyValue& pair : reply.result().scan().page().pairs()) {
      keys.push_back(pair.key());
    }
    return keys;
  }

  std::vector<std::string> Scan(uint64_t at, uint32_t limit = 0, bool is_reverse = false) {
    return KeysOf(*BeginScan(at, limit, is_reverse));
  }

  // Asks for one row at a time, like the consumer of a queue.
  std::vector<std::string> ScanAll(uint64_t at, bool is_reverse) {
    std::vector<std::string> keys;
    std::string resume;
    do {
      const ReplyPtr reply = BeginScan(at, 1, is_reverse, resume);
      for (const std::string& key : KeysOf(*reply)) keys.push_back(key);
      resume = reply->result().scan().page().next_key();
    } while (!resume.empty());
    return keys;
  }

  uint64_t records_read() { return StatisticsOf(leader).records_read; }

  // Lets time pass for the timestamps too, and raises the limits of garbage collection to the end.
  void Collect(uint64_t millis) {
    next_timestamp() += mvcc::Timestamp::FromParts(millis, 0).bits();
    const uint64_t limit = GetTimestamp();
    for (const StoreId id : {1, 2, 3}) {
      pd(id).store_reply.set_gc_limit_ts(limit);
      pd(id).store_reply.set_gc_delete_ts(limit);
    }
    Pass(absl::Seconds(3));
  }

  StoreId leader = 0;
};

constexpr kv::v1::MutationKind kPut = kv::v1::MUTATION_KIND_PUT;
constexpr kv::v1::MutationKind kDelete = kv::v1::MUTATION_KIND_DELETE;

}  // namespace

TEST_CASE("a commit after a purge doesn't pass the purged rows", "[store][ageing]") {
  Aged cluster;
  cluster.WriteJobs(kPut, 0, 2'000);
  cluster.WriteJobs(kDelete, 0, 2'000);
  cluster.Collect(1);
  REQUIRE(cluster.DataOf(cluster.leader).empty());
  const uint64_t before = cluster.node(cluster.leader).db->GetStats().skipped_rows;
  cluster.WriteJobs(kPut, 0, 100);
  CHECK(cluster.MustGet(Job(500)) == std::nullopt);
  CHECK(cluster.node(cluster.leader).db->GetStats().skipped_rows == before);
}

TEST_CASE("the head of a queue is found in a bounded number of records", "[store][ageing]") {
  const bool has_readers = GENERATE(false, true);
  const bool is_reverse = GENERATE(false, true);
  Aged cluster(has_readers);
  constexpr uint64_t kJobs = 600;
  const auto job = [&](uint64_t number) { return Job(is_reverse ? 2 * kJobs - number : number); };
  cluster.Write(kPut, {job(0)});
  uint64_t earlier = cluster.GetTimestamp();
  for (uint64_t i = 1; i < kJobs; ++i) {
    cluster.next_timestamp() += mvcc::Timestamp::FromParts(100, 0).bits();
    cluster.Write(kPut, {job(i)});
    cluster.Write(kDelete, {job(i - 1)});
    const uint64_t now = cluster.GetTimestamp();
    const uint64_t before = cluster.records_read();
    REQUIRE(cluster.Scan(now, 1, is_reverse) == std::vector{job(i)});
    // Another worker has begun before the last delete.
    REQUIRE(cluster.Scan(std::exchange(earlier, now), 1, is_reverse) == std::vector{job(i - 1)});
    REQUIRE(cluster.records_read() - before < 200);
  }
}

TEST_CASE("bursts of jobs between deleted ones cost no more with time", "[store][ageing]") {
  const bool is_reverse = GENERATE(false, true);
  Aged cluster;
  constexpr uint64_t kBurst = 400;
  constexpr uint64_t kBursts = 20;
  for (uint64_t burst = 0; burst < kBursts; ++burst) {
    std::vector<std::string> keys;
    for (uint64_t i = 0; i < kBurst; ++i) keys.push_back(Job(i * kBursts + burst));
    cluster.Write(kPut, keys);
    cluster.Write(kDelete, keys);
    const uint64_t before = cluster.records_read();
    REQUIRE(cluster.ScanAll(cluster.GetTimestamp(), is_reverse).empty());
    REQUIRE(cluster.records_read() - before < 6 * kBurst);
  }
}

TEST_CASE("scans of known empty ranges agree with a model, whenever they end", "[store][ageing]") {
  Random random(GENERATE(1U, 2U, 3U));
  Aged cluster(/*has_readers=*/true);
  constexpr uint64_t kKeys = 400;
  std::set<std::string> live;
  std::map<uint64_t, std::set<std::string>> past;
  std::vector<std::pair<ReplyPtr, std::vector<std::string>>> scans;
  cluster.WriteJobs(kDelete, 0, kKeys);
  for (int step = 0; step < 600; ++step) {
    cluster.next_timestamp() += mvcc::Timestamp::FromParts(random.Next() % 400, 0).bits();
    const bool is_put = live.size() < random.Next() % 8;
    const std::string key = is_put || live.empty() ? Job(random.Next() % kKeys) : *live.begin();
    cluster.Write(is_put ? kPut : kDelete, {key});
    is_put ? static_cast<void>(live.insert(key)) : static_cast<void>(live.erase(key));
    past[cluster.GetTimestamp()] = live;
    const auto back = static_cast<ptrdiff_t>(random.Next() % std::min<size_t>(past.size(), 20));
    const auto& [at, keys] = *std::next(past.rbegin(), random.Next() % 2 == 0 ? 0 : back);
    const bool is_reverse = random.Next() % 2 == 0;
    std::vector<std::string> expected(keys.begin(), keys.end());
    if (is_reverse) std::reverse(expected.begin(), expected.end());
    const uint32_t limit = random.Next() % 2 == 0 ? 1 : 100;
    expected.resize(std::min<size_t>(expected.size(), limit));
    cluster.node(cluster.leader).holds_reads = random.Next() % 2 == 0;
    scans.emplace_back(cluster.BeginScan(at, limit, is_reverse), std::move(expected));
  }
  cluster.node(cluster.leader).holds_reads = false;
  cluster.Settle();
  for (const auto& [reply, expected] : scans) REQUIRE(Aged::KeysOf(*reply) == expected);
  CHECK(cluster.records_read() < scans.size() * kKeys / 2);
}

TEST_CASE("a row that is often locked is read in a bounded number of records", "[store][ageing]") {
  Aged cluster;
  cluster.MustPut("parent", "v");
  for (int i = 0; i < 300; ++i) cluster.Write(kv::v1::MUTATION_KIND_LOCK, {"parent"});
  REQUIRE(cluster.MustGet("parent") == "v");
  const uint64_t before = cluster.records_read();
  REQUIRE(cluster.MustGet("parent") == "v");
  CHECK(cluster.records_read() - before < 10);
}

TEST_CASE("an idle region is searched again only when a value expires", "[store][gc]") {
  Aged cluster;
  cluster.Write(kPut, {"stays"});
  cluster.Write(kPut, {"expires"}, mvcc::Timestamp(cluster.GetTimestamp()).millis() + 60'000);
  cluster.Collect(1'000);
  const uint64_t searches = cluster.StatisticsOf(cluster.leader).garbage_searches;
  for (int i = 0; i < 5; ++i) cluster.Collect(1'000);
  CHECK(cluster.StatisticsOf(cluster.leader).garbage_searches == searches);
  REQUIRE(cluster.DataOf(1).find("expires") != std::string::npos);
  cluster.Collect(60'000);
  CHECK(cluster.DataOf(1).find("expires") == std::string::npos);
  CHECK(cluster.DataOf(1).find("stays") != std::string::npos);
}

}  // namespace nokv::store::store_ageing_test
