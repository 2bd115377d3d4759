// Tests the shortcuts that save requests, with two gateways on a simulated cluster.
#include "engine/base/random.h"
#include "gateway/cluster/injected_fault.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>

namespace nokv::cluster::few_requests_test {
namespace {

// A gateway at which each command comes from a new client, in a batch of its own.
class Gateway {
 public:
  explicit Gateway(Fixture& f)
      : backend_(f.client, f.world.time, f.world.time, {}), host_(f.world.time, backend_) {}

  // Returns the client's output. The command begins with the next Continue().
  const std::string& Queue(const Words& words) {
    command::Session& session = sessions_.emplace_back();
    session.id = sessions_.size();
    session.is_authenticated = true;
    AddCommand(batches_.emplace_back(host_), session, kept_, words);
    backend_.Execute(batches_.back(), [] {});
    return session.output;
  }

  const std::string& Start(const Words& words) {
    const std::string& output = Queue(words);
    backend_.Continue();
    return output;
  }

  std::string operator()(const Words& words) {
    const std::string& output = Queue(words);
    backend_.Finish();
    return output;
  }

  ClusterBackend& backend() { return backend_; }

 private:
  ClusterBackend backend_;
  command::Host host_;
  std::deque<command::Session> sessions_;
  std::deque<server::ClientBatch> batches_;
  std::deque<std::string> kept_;
};

struct TwoGateways {
  TwoGateways() {
    own({"SET", "k", "v"});  // The client learns the route.
    f.world.fate = [this](const std::string&, const kv::v1::Command& command) {
      reads += command.has_get() || command.has_batch_get() ? 1 : 0;
      scans += command.has_scan() ? 1 : 0;
      confirmed_reads += command.get().read_ts() != 0 || command.batch_get().read_ts() != 0 ? 1 : 0;
      writes += command.has_prewrite() ? 1 : 0;
      second_phases += command.has_commit() ? 1 : 0;
      return Fate::kArrives;
    };
    f.world.time.RunFor(absl::Seconds(1));
    own.backend().Continue();
    ResetCounts();
  }

  void ResetCounts() { reads = confirmed_reads = scans = writes = f.world.tso_calls = 0; }

  Fixture f;
  Gateway own{f};
  Gateway other{f};
  int reads = 0;
  int confirmed_reads = 0;
  int scans = 0;
  int writes = 0;
  int second_phases = 0;
};

template <typename Function>
auto WithFault(Fault fault, const Function& function) {
  injected_fault = fault;
  const absl::Cleanup repair = [] { injected_fault = Fault::kNone; };
  return function();
}

Words LargeHash(const std::string& value) {
  Words words = {"HSET", "h"};
  for (int i = 0; i < 600; ++i) words.insert(words.end(), {"f" + std::to_string(i), value});
  return words;
}

// Both gateways change one large sorted set. Returns false if a rank is wrong.
bool RanksStayRight() {
  constexpr uint64_t kMembers = 1000;
  TwoGateways g;
  Random random(1);
  std::map<std::string, uint64_t> scores;
  const auto add = [&](size_t members) {
    Words words = {"ZADD", "z"};
    for (size_t i = 0; i < members; ++i) {
      const std::string member = "member" + std::to_string(random.Next() % kMembers);
      scores[member] = random.Next() % 1'000'000'000;
      words.insert(words.end(), {std::to_string(scores[member]), member});
    }
    return words;
  };
  g.own(add(kMembers));
  for (int step = 0; step < 100; ++step) {
    Gateway& gateway = random.Next() % 4 == 0 ? g.other : g.own;
    if (step % 10 == 9) {  // One of the two has a conflict, and must not keep its changes.
      g.own.Start({"ZADD", "z", "-1", "low" + std::to_string(step)});
      g.other({"ZADD", "z", "-2", "lower" + std::to_string(step)});
      g.own.backend().Finish();
    } else if (!gateway(add(8)).starts_with(":")) {
      return false;
    }
    const auto last =
        std::ranges::max_element(scores, {}, [](const auto& item) { return item.second; });
    const size_t rank = scores.size() - 1 + 2 * static_cast<size_t>((step + 1) / 10);
    if (gateway({"ZRANK", "z", last->first}) != ":" + std::to_string(rank) + "\r\n") return false;
  }
  return true;
}

TEST_CASE("single reads need no timestamp, and those of one key share a request", "[cluster]") {
  TwoGateways g;
  std::vector<const std::string*> values;
  for (int i = 0; i < 10; ++i) values.push_back(&g.own.Queue({"GET", "k"}));
  const std::string& length = g.own.Queue({"STRLEN", "k"});
  CHECK(g.own({"GET", "none"}) == kNil);
  for (const std::string* const value : values) CHECK(*value == Bulk("v"));
  CHECK(length == ":1\r\n");
  CHECK(g.reads == 2);
  CHECK(g.f.world.tso_calls == 0);
}

TEST_CASE("a read doesn't share a request that was sent before it came", "[cluster]") {
  const auto late_reply = [] {
    TwoGateways g;
    const std::string& early = g.own.Start({"GET", "k"});
    g.f.world.time.RunFor(absl::Milliseconds(2));
    g.other({"SET", "k", "new"});
    std::string late = g.own({"GET", "k"});
    CHECK(early == Bulk("v"));
    return late;
  };
  CHECK(late_reply() == Bulk("new"));
  CHECK(WithFault(Fault::kReadJoinsSentRequest, late_reply) == Bulk("v"));
}

TEST_CASE("scripts that share a slow read can't go on to another key", "[cluster]") {
  TwoGateways g;
  bool is_slow = true;
  g.f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    return command.has_get() && std::exchange(is_slow, false) ? Fate::kLost : Fate::kArrives;
  };
  const Words words = {"EVAL_RO",
                       "local v = redis.pcall('GET', KEYS[1]) redis.pcall('GET', 'other') return v",
                       "1", "k"};
  const std::string& first = g.own.Queue(words);
  CHECK(g.own(words) == Bulk("v"));
  CHECK(first == Bulk("v"));
}

TEST_CASE("single reads of one key get a snapshot if they need records", "[cluster]") {
  TwoGateways g;
  g.other(LargeHash("v"));
  const std::string& size = g.own.Queue({"HLEN", "h"});
  const std::string& first = g.own.Queue({"HGET", "h", "f1"});
  CHECK(g.own({"HGET", "h", "none"}) == kNil);
  CHECK(size == ":600\r\n");
  CHECK(first == Bulk("v"));
}

TEST_CASE("a known large value is read together with the members of a command", "[cluster]") {
  TwoGateways g;
  g.own(LargeHash("v"));
  g.ResetCounts();
  CHECK(g.own({"HSET", "h", "f1", "w", "new", "w"}) == ":1\r\n");
  CHECK(g.reads == 1);

  g.other({"DEL", "h"});
  g.other(LargeHash("other"));
  CHECK(g.own({"HSET", "h", "f1", "x", "new", "x"}) == ":1\r\n");
  CHECK(g.other({"HLEN", "h"}) == ":601\r\n");
}

TEST_CASE("writes that come for a key before the timestamp share the transaction", "[cluster]") {
  TwoGateways g;
  for (int i = 0; i < 20; ++i) g.own.Start({"APPEND", "k", "x"});
  g.own.backend().Finish();
  CHECK(g.writes == 1);
  CHECK(g.own({"STRLEN", "k"}) == ":21\r\n");
}

TEST_CASE("a write that joins late sees what was acknowledged before it came", "[cluster]") {
  const auto replies = [] {
    TwoGateways g;
    const std::string& first = g.own.Queue({"SETNX", "k", "first"});  // Two need a snapshot.
    const std::string& early = g.own.Start({"SETNX", "k", "early"});
    g.f.world.time.RunFor(absl::Milliseconds(2));  // Its timestamp waits in the inbox.
    CHECK(g.other({"DEL", "k"}) == ":1\r\n");
    const std::string late = g.own({"SETNX", "k", "late"});
    return first + early + late;
  };
  CHECK_THAT(replies(), Catch::Contains(":1"));
  CHECK(WithFault(Fault::kWriteJoinsOldSnapshot, replies) == ":0\r\n:0\r\n:0\r\n");
}

TEST_CASE("writes to a busy region wait for each other, but not without load", "[cluster]") {
  TwoGateways g;
  const int running = GENERATE(2, 20);
  for (int i = 0; i < running; ++i) g.own.Queue({"SET", "first" + std::to_string(i), "v"});
  g.own.backend().Continue();
  for (int i = 0; i < 10; ++i) g.own.Start({"SET", "second" + std::to_string(i), "v"});
  g.own.backend().Finish();
  CHECK(g.writes == (running == 2 ? 11 : 2));
}

TEST_CASE("a write doesn't wait long for a stuck transaction of its region", "[cluster]") {
  TwoGateways g;
  g.f.world.fate = [](const std::string&, const kv::v1::Command& command) {
    return command.prewrite().mutations_size() > 1 ? Fate::kLost : Fate::kArrives;
  };
  for (int i = 0; i < 20; ++i) g.own.Queue({"SET", "stuck" + std::to_string(i), "v"});
  g.own.backend().Continue();
  const std::string& reply = g.own.Start({"APPEND", "k", "x"});
  for (int ms = 0; ms < 70; ++ms) {
    g.f.world.time.RunFor(absl::Milliseconds(1));
    g.own.backend().Continue();
  }
  CHECK(reply == ":2\r\n");
  CHECK(g.f.world.data.Versions(StoredKey(0, "k")).size() == 2);
  g.own.backend().Finish();
}

TEST_CASE("a gateway that changes a sorted set alone doesn't read its counts again", "[cluster]") {
  TwoGateways g;
  Words words = {"ZADD", "z"};
  for (int i = 0; i < 1000; ++i) words.insert(words.end(), 2, std::to_string(100 * i));
  g.own(words);
  for (int i = 1; i <= 110; ++i) {
    if (i == 10) g.ResetCounts();
    CHECK(g.own({"ZADD", "z", std::to_string(900 * i + 1), "m" + std::to_string(i)}) == ":1\r\n");
  }
  CHECK(g.scans < 30);  // Only new boundaries need scans.
}

TEST_CASE("the pieces of a large value commit in one phase", "[cluster]") {
  TwoGateways g;
  Words words = {"SADD", "s"};
  for (int i = 0; i < 25'000; ++i) words.push_back(std::to_string(i));
  CHECK(g.own(words) == ":25000\r\n");
  CHECK(g.second_phases <= 4);  // For the owner record and the lease, which are in two regions.
}

TEST_CASE("the counts of a sorted set stay right if two gateways change it", "[cluster]") {
  CHECK(RanksStayRight());
  CHECK_FALSE(WithFault(Fault::kCacheOutlivesVersion, RanksStayRight));
}

// The first gateway remembers the object of the large hash "h".
struct KnownHash : TwoGateways {
  KnownHash() {
    other(LargeHash("1"));
    own({"HSET", "h", "f0", "0"});
    ResetCounts();
  }
};

TEST_CASE("a command that changes one key waits for one unconfirmed read", "[cluster]") {
  KnownHash g;
  Words push = {"RPUSH", "l"};
  push.insert(push.end(), 1000, std::string(90, 'v'));
  g.own(push);
  for (const Words& words : {Words{"SETNX", "new", "v"}, Words{"APPEND", "k", "x"},
                             Words{"HINCRBY", "h", "f1", "1"}, Words{"RPOP", "l"}}) {
    INFO(words.front());
    g.ResetCounts();
    CHECK_THAT(g.own(words), !Catch::StartsWith("-"));
    CHECK(g.reads + g.scans == 1);
    CHECK(g.writes == 1);
    CHECK(g.confirmed_reads == 0);
  }
}

TEST_CASE("a write without a snapshot checks the version that it has read", "[cluster]") {
  const auto value = [] {
    TwoGateways g;
    g.own.Start({"APPEND", "k", "x"});
    g.f.world.time.RunFor(absl::Milliseconds(2));
    g.other({"SET", "k", "new"});
    g.own.backend().Finish();
    return g.own({"GET", "k"});
  };
  CHECK(value() == Bulk("newx"));
  CHECK(WithFault(Fault::kVersionIsNotChecked, value) == Bulk("vx"));
}

TEST_CASE("a write without a snapshot doesn't bring an expired key back", "[cluster]") {
  KnownHash g;
  CHECK(g.own({"PEXPIRE", "h", "100"}) == ":1\r\n");
  g.f.world.time.RunFor(absl::Milliseconds(200));
  CHECK(g.own({"PERSIST", "h"}) == ":0\r\n");
  CHECK(g.own({"EXISTS", "h"}) == ":0\r\n");
}

TEST_CASE("a reply without a write is confirmed", "[cluster]") {
  const auto reply = [] {
    KnownHash g;
    g.other({"DEL", "h"});
    return g.own({"SETNX", "h", "v"});
  };
  CHECK(reply() == ":1\r\n");
  CHECK(WithFault(Fault::kReplyIsNotConfirmed, reply) == ":0\r\n");
}

TEST_CASE("records that are read without a snapshot fit their object", "[cluster]") {
  const auto reply = [] {
    TwoGateways g;
    Words words = {"ZADD", "z"};
    for (int i = 1; i <= 1000; ++i) words.insert(words.end(), 2, std::to_string(i));
    g.other(words);
    const std::string& output = g.own.Start({"ZREVRANK", "z", "1000"});
    g.f.world.time.RunFor(absl::Milliseconds(2));
    g.other({"ZREM", "z", "500"});
    g.own.backend().Finish();
    return output;
  };
  CHECK(reply() == ":0\r\n");
  CHECK(WithFault(Fault::kRecordsAreNotGuarded, reply) != ":0\r\n");
}

TEST_CASE("a lock that is taken without a snapshot lasts for its whole time", "[cluster]") {
  const auto second_reply = [] {
    TwoGateways g;
    g.f.world.driver_ahead_ms = 500;
    CHECK(g.own({"SET", "lock", "a", "NX", "PX", "400"}) == kOk);
    return g.other({"SET", "lock", "b", "NX", "PX", "400"});
  };
  CHECK(second_reply() == kNil);
  CHECK(WithFault(Fault::kTimeIsEstimated, second_reply) == kOk);
}

TEST_CASE("a command gets a snapshot at an old leader, or in two regions", "[cluster]") {
  KnownHash g;
  g.f.world.data.is_old = GENERATE(false, true);
  if (!g.f.world.data.is_old) g.f.world.Split(StoredKey(0, "h") + "x");
  CHECK(g.own({"HINCRBY", "h", "f1", "1"}) == ":2\r\n");
  g.ResetCounts();
  CHECK(g.own({"HINCRBY", "h", "f1", "1"}) == ":3\r\n");
  CHECK(g.confirmed_reads == g.reads);
}

}  // namespace
}  // namespace nokv::cluster::few_requests_test
