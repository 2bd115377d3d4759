// Tests long pipelines, long scripts and large values on a simulated cluster. They count requests
// and runs.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/stored_object.h"
#include "gateway/cluster/test_fixture.h"

namespace nokv::cluster::long_commands_test {
namespace {

std::string Integer(int64_t number) { return ":" + std::to_string(number) + "\r\n"; }

struct ThreeRegions : Fixture {
  explicit ThreeRegions(const ClusterOptions& options = {})
      : Fixture(options, {"\xff", backend::PlaceStart(0, backend::kPlaces / 4),
                          backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"}) {}

  // Returns the number of requests to stores.
  int Expect(const Words& words, std::string_view reply) {
    const int before = world.commands;
    CHECK((*this)(words) == reply);
    return world.commands - before;
  }

  void FillSet(const std::string& key, int members) {
    for (int first = 0; first < members; first += 10'000) {
      Words words = {"SADD", key};
      for (int i = first; i < first + 10'000; ++i) words.push_back(std::to_string(i));
      Expect(words, Integer(10'000));
    }
  }

  size_t StoredRecords() {
    client::BlockingClient reader(client, world.time);
    size_t records = 0;
    std::optional<std::string> next = backend::SpaceStart(backend::kObjectSpace, 0);
    while (next) {
      const absl::StatusOr<client::ScanPage> page =
          reader.Scan({.start = *next,
                       .end = backend::SpaceEnd(backend::kObjectSpace, 0),
                       .is_keys_only = true,
                       .at = mvcc::Timestamp(world.NextTimestamp())});
      REQUIRE(page.ok());
      for (const client::Row& row : page->rows) records += backend::IsRecordKey(row.key) ? 1 : 0;
      next = page->resume;
    }
    return records;
  }
};

// Counts how often commands run or are tried.
class CountedBatch final : public backend::CommandBatch {
 public:
  explicit CountedBatch(backend::CommandBatch& batch) : batch_(batch) {}

  size_t size() const override { return batch_.size(); }

  backend::Traits TraitsOf(size_t index) const override { return batch_.TraitsOf(index); }

  bool wants_expired_keys() const override {
    if (before_commit) before_commit();
    return batch_.wants_expired_keys();
  }

  void NameKeys(size_t index, std::vector<backend::KeyUse>* keys) const override {
    batch_.NameKeys(index, keys);
  }

  absl::Status Run(size_t index, backend::Keyspace& keyspace) override {
    ++runs;
    if (before_run) before_run();
    return batch_.Run(index, keyspace);
  }

  void Try(size_t index, backend::Keyspace& keyspace) override {
    ++dry_runs;
    batch_.Try(index, keyspace);
  }

  void Fail(size_t index, const absl::Status& cause) override { batch_.Fail(index, cause); }

  std::function<void()> before_run;
  std::function<void()> before_commit;
  int runs = 0;
  int dry_runs = 0;

 private:
  backend::CommandBatch& batch_;
};

}  // namespace

TEST_CASE("a script gets many undeclared keys with few requests", "[cluster]") {
  const int keys = GENERATE(100, 1000, 10'000);
  ThreeRegions f;
  const Words add = {"EVAL",
                     "local sum = 0 for i = 1, ARGV[1] do sum = sum + redis.call('incr', 'k' .. i) "
                     "end return sum",
                     "0", std::to_string(keys)};
  f.Expect(add, Integer(keys));
  f.world.time.RunFor(absl::Seconds(1));
  CHECK(f.Expect(add, Integer(2 * keys)) < 20 + keys / 100);
}

TEST_CASE("scripts that need the values or scan the keys also need few requests",
          "[cluster][heavy]") {
  ThreeRegions f;
  f.world.data.checked_records_max = 64 << 10;  // As at a real store.
  f.Expect({"EVAL", "for i = 1, 3000 do redis.call('mset', 'k' .. i, 1, 'j' .. i, '{}') end", "0"},
           kNil);
  f.world.time.RunFor(absl::Seconds(1));
  const auto requests = [&f](const std::string& body, int result) {
    return f.Expect({"EVAL", "local n = 0 " + body + " return n", "0"}, Integer(result));
  };
  CHECK(requests("for i = 1, 3000 do n = n + redis.call('get', 'k' .. i) end", 3000) < 50);
  CHECK(
      requests("for i = 1, 3000 do n = n + (cjson.decode(redis.call('get', 'j' .. i)).n or 1) end",
               3000) < 50);
  CHECK(f.Expect({"SWAPDB", "0", "1"}, kOk) < 100);
  CHECK(f.Expect({"SWAPDB", "0", "1"}, kOk) < 100);
  CHECK(requests("n = redis.call('del', unpack(redis.call('keys', 'k*')))", 3000) < 100);
  CHECK(
      requests("local c = '0' repeat local page = redis.call('scan', c, 'count', 100) c = page[1] "
               "n = n + redis.call('del', unpack(page[2])) until c == '0'",
               3000) < 150);
}

TEST_CASE("scripts that walk through a collection or put the time into it need few requests",
          "[cluster][heavy]") {
  ThreeRegions f;
  f.Expect({"EVAL", "for i = 1, 2000 do redis.call('zadd', 'z', i, 'm' .. i) end", "0"}, kNil);
  CHECK(
      f.Expect({"EVAL",
                "local n = 0 for i = 1, 1500 do "
                "n = n + redis.call('zrem', 'z', redis.call('zrange', 'z', 0, 0)[1]) end return n",
                "0"},
               Integer(1500)) < 150);
  f.Expect({"EVAL", "for i = 1, 3000 do redis.call('xadd', 'x', i, 'f', 'v') end", "0"}, kNil);
  CHECK(f.Expect(
            {"EVAL",
             "for i = 1, 3000 do "
             "redis.call('xdel', 'x', redis.call('xrange', 'x', '-', '+', 'count', 1)[1][1]) end",
             "0"},
            kNil) < 150);
  f.FillSet("s", 30'000);
  const int before = f.world.commands;
  std::string replies;
  for (int i = 0; i < 500; ++i) {
    f.Add(1, {"EVAL", "return redis.call('sadd', KEYS[1], table.concat(redis.call('time'), '.'))",
              "1", "s"});
    replies += Integer(1);
  }
  f.Run();
  CHECK(f.TakeReplies(1) == replies);
  CHECK(f.world.commands - before < 50);
}

TEST_CASE("a script that scans the same keys for ever is stopped", "[cluster]") {
  ThreeRegions f;
  const uint64_t before = f.world.time.MonotonicNanos();
  CHECK_THAT(f({"EVAL", "while true do redis.call('scan', '0') end", "0"}), Catch::StartsWith("-"));
  CHECK(f.world.time.MonotonicNanos() - before < 3'000'000'000);
}

TEST_CASE("many changes of one piece of a string need little memory", "[cluster]") {
  Fixture f;
  f.backend.set_format_max(backend::kNewestFormat);
  f.host.limits.command_bytes_max = 4 << 20;
  f({"SET", "bits", std::string(1'000'000, '\1')});
  CHECK(f({"EVAL",
           "for i = 1, 5000 do redis.call('setbit', 'bits', i * 1024, 1) "
           "redis.call('append', 'bits', '\1') end return redis.call('bitcount', 'bits')",
           "0"}) == Integer(1'010'000));
  f.host.limits.command_bytes_max = 500'000;
  CHECK_THAT(f({"SWAPDB", "0", "1"}), Catch::StartsWith("-OOM"));
}

TEST_CASE("large reads that don't fit into the memory together take turns", "[cluster]") {
  ThreeRegions f({.read_bytes_max = 6 << 20});
  f.backend.set_format_max(backend::kNewestFormat);
  const std::string value(10 << 20, 'v');
  const Words keys = {"b", "c", "a"};  // One in each region, so the reads share no transaction.
  for (const std::string& key : keys) REQUIRE(f({"SET", key, value}) == kOk);
  for (uint64_t id = 1; id <= 3; ++id) f.Add(id, {"GET", keys[id - 1]});
  size_t read_mib = 0;
  size_t mib_before_reply = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    read_mib += command.has_scan() ? 1 : 0;
    if (f.commands.final_bytes() == 0) mib_before_reply = read_mib;
    return Fate::kArrives;
  };
  f.Run();
  for (uint64_t id = 1; id <= 3; ++id) CHECK((f.TakeReplies(id) == Bulk(value)));
  CHECK(read_mib >= 30);
  CHECK(mib_before_reply < 22);
}

TEST_CASE("a script that follows a chain of keys is suspended where it is", "[cluster]") {
  const int keys = GENERATE(100, 5000);  // The longer chain takes more than the timeout.
  ThreeRegions f;
  f.Expect(
      {"EVAL", "for i = 1, ARGV[1] do redis.call('set', i, i + 1) end", "0", std::to_string(keys)},
      kNil);
  f.world.time.RunFor(absl::Seconds(1));
  f.Add(1, {"EVAL",
            "local key = 1 while true do local after = redis.call('get', key) "
            "if not after then return tonumber(key) end key = after end",
            "0"});
  const int before = f.world.commands;
  CountedBatch counted(f.commands);
  f.backend.Execute(counted, [] {});
  f.backend.Finish();
  CHECK(f.TakeReplies(1) == Integer(keys + 1));
  CHECK(f.world.commands - before < keys + 10);
  CHECK(counted.runs <= 2);
  CHECK(counted.dry_runs < 500);
}

TEST_CASE("a command may take longer than the timeout to parse its arguments", "[cluster]") {
  ThreeRegions f;
  const int members = GENERATE(1, 5000);
  Words words = {"SADD", "set"};
  for (int i = 0; i < members; ++i) words.push_back(std::to_string(i));
  f.Add(1, words);
  CountedBatch counted(f.commands);
  counted.before_run = [&] { f.world.time.Pass(2 * ClusterOptions().command_timeout); };
  f.backend.Execute(counted, [] {});
  f.backend.Finish();
  CHECK(f.TakeReplies(1) == Integer(members));
}

TEST_CASE("a large command may take longer than the timeout to list its changes",
          "[cluster][heavy]") {
  ThreeRegions f;
  f.FillSet("set", 10'000);
  const int members = GENERATE(30'000, 100'000);  // For one commit, and for a copy.
  Words words = {"SADD", "set"};
  for (int i = 1; i <= members; ++i) words.push_back(std::to_string(-i));
  f.Add(1, words);
  CountedBatch counted(f.commands);
  counted.before_commit = [&] { f.world.time.Pass(3 * ClusterOptions().command_timeout); };
  f.backend.Execute(counted, [] {});
  f.backend.Finish();
  CHECK(f.TakeReplies(1) == Integer(members));
}

TEST_CASE("a copy keeps its lease while it passes only removed records", "[cluster][heavy]") {
  ThreeRegions f;
  f.FillSet("set", 130'000);
  f.world.fate = [&f](const std::string&, const kv::v1::Command& command) {
    if (command.has_scan()) f.world.time.Pass(absl::Milliseconds(500));
    return Fate::kArrives;
  };
  Words words = {"SREM", "set"};
  for (int i = 1; i < 130'000; ++i) words.push_back(std::to_string(i));
  f.Expect(words, Integer(129'999));
  f.Expect({"SISMEMBER", "set", "0"}, Integer(1));
}

TEST_CASE("scripts, blocks and plain commands of a long pipeline share transactions", "[cluster]") {
  ThreeRegions f;
  std::string expected;
  for (int i = 0; i < 5000; ++i) {
    const std::string key = "k" + std::to_string(i % 100);
    f.Add(1, {"EVAL", "redis.call('incr', 'undeclared') return redis.call('incr', KEYS[1])", "1",
              key});
    f.Add(1, {"MULTI"});
    f.Add(1, {"INCR", key});
    f.Add(1, {"EXEC"});
    f.Add(1, {"GET", key});
    const int value = i / 100 * 2 + 2;
    expected += Integer(value - 1) + "+OK\r\n+QUEUED\r\n*1\r\n" + Integer(value) +
                Bulk(std::to_string(value));
  }
  const int before = f.world.commands;
  f.Run();
  CHECK(f.TakeReplies(1) == expected);
  CHECK(f.world.commands - before < 2000);
  CHECK(f({"GET", "undeclared"}) == Bulk("5000"));
}

TEST_CASE("each command of a pipeline has the timeout from its own turn on", "[cluster]") {
  ThreeRegions f;
  const uint64_t before = f.world.time.MonotonicNanos();
  for (int i = 0; i < 3000; ++i) {
    f.Add(1, {"WATCH", "k"});
    f.Add(1, {"APPEND", "k", "x"});
  }
  f.Run();
  REQUIRE(f.world.time.MonotonicNanos() - before > 2'400'000'000);
  CHECK_THAT(f.TakeReplies(1), !Catch::Contains("-"));
}

TEST_CASE("a pipeline that keeps a large sorted set short needs few requests", "[cluster]") {
  ThreeRegions f;
  const auto add = [&f](int first) {
    for (int i = first; i < first + 1000; ++i) {
      f.Add(1, {"ZADD", "z", std::to_string(i * 7919 % 10'007), "player" + std::to_string(i)});
      f.Add(1, {"ZREMRANGEBYRANK", "z", "0", "-1001"});
    }
    f.Run();
    CHECK_THAT(f.TakeReplies(1), !Catch::Contains("-"));
  };
  add(0);
  const int before = f.world.commands;
  add(1000);
  CHECK(f.world.commands - before < 3000);
  CHECK(f({"ZCARD", "z"}) == Integer(1000));
}

TEST_CASE("clients share a transaction, and one that fails doesn't fail the others", "[cluster]") {
  Fixture f;
  f({"SET", "damaged", "v"});
  const std::string key = StoredKey(0, "damaged");
  client::TestData::Version version = f.world.data.Versions(key).back();
  version.value = "\x7f";
  f.world.data.Add(key, version);
  const bool has_failure = GENERATE(false, true);
  for (uint64_t id = 1; id <= 20; ++id) {
    f.Add(id, {"APPEND", has_failure && id == 10 ? "damaged" : std::to_string(id), "x"});
  }
  const int before = f.world.commands;
  f.Run();
  CHECK(f.world.commands - before <= (has_failure ? 30 : 2));
  for (uint64_t id = 1; id <= 20; ++id) {
    CHECK_THAT(f.TakeReplies(id), Catch::StartsWith(has_failure && id == 10 ? "-ERR" : ":1"));
  }
}

TEST_CASE("values with more records than a transaction can have are built and changed",
          "[cluster][heavy]") {
  ThreeRegions f;
  f.FillSet("source", 120'000);
  f.Expect({"COPY", "source", "copy"}, Integer(1));
  f.Expect({"SCARD", "copy"}, Integer(120'000));
  f.Expect({"SORT", "source", "BY", "weight*", "LIMIT", "0", "3", "STORE", "first"}, Integer(3));
  f.Expect({"EVAL", "for i = 0, 109999 do redis.call('srem', 'copy', i) end", "0"}, kNil);
  f.Expect({"SMISMEMBER", "copy", "109999", "110000"}, "*2\r\n:0\r\n:1\r\n");
  f.world.time.RunFor(CollectionSweep::kPeriod + CollectionSweep::kPatience);
  CHECK(CollectionSweep(f.client, f.world.time).Run([] { return false; }).ok());
  CHECK(f.StoredRecords() == 130'000);
}

TEST_CASE("a value that is built only in part is never seen, and its space comes back",
          "[cluster]") {
  ThreeRegions f;
  f.FillSet("source", 30'000);
  f({"SET", "target", "old"});
  int prewrites = 0;
  f.world.fate = [&prewrites](const std::string&, const kv::v1::Command& command) {
    return command.has_prewrite() && ++prewrites > 5 ? Fate::kLost : Fate::kArrives;
  };
  CHECK_THAT(f({"COPY", "source", "target", "REPLACE"}), Catch::StartsWith("-TRYAGAIN"));
  f.world.fate = nullptr;
  f.Expect({"GET", "target"}, Bulk("old"));
  CollectionSweep sweep(f.client, f.world.time);
  f.world.time.RunFor(2 * CollectionSweep::kPatience);
  CHECK(sweep.Run([] { return false; }).ok());
  CHECK(f.StoredRecords() > 30'000);  // The lease has not ended yet.
  f.world.time.RunFor(2 * CollectionSweep::kPeriod);
  CHECK(sweep.Run([] { return false; }).ok());
  CHECK(f.StoredRecords() == 30'000);
}

TEST_CASE("keys are counted, listed and estimated beside many large values", "[cluster]") {
  ThreeRegions f;
  const std::string tag = GENERATE("", "{tag}");
  for (int i = 0; i < 30'000; ++i) f.Add(1, {"SET", tag + std::to_string(i), "v"});
  for (int i = 0; i < 2000; ++i) {
    f.Add(1, {"HSET", "h" + std::to_string(i), "a", std::string(5000, 'v'), "b", "v"});
  }
  f.Run();
  f.TakeReplies(1);
  CHECK(f.Expect({"DBSIZE"}, Integer(32'000)) < 100);
  CHECK(f.Expect({"KEYS", "h1999"}, "*1\r\n" + Bulk("h1999")) < 100);
  const std::string info = f({"INFO", "keyspace"});
  const size_t place = info.find("db0:keys=");
  REQUIRE(place != std::string::npos);
  CHECK(std::stod(info.substr(place + 9)) == Approx(32'000).epsilon(0.5));
}

}  // namespace nokv::cluster::long_commands_test
