// Tests large collections on a simulated cluster. The Redis keys are in several regions.
#include "gateway/backend/key_encoding.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/test_fixture.h"
#include "gateway/types/test_rank_index.h"
#include "gateway/types/testing/test_random_hash.h"
#include "gateway/types/testing/test_random_list.h"
#include "gateway/types/testing/test_random_set.h"
#include "gateway/types/testing/test_random_sorted_set.h"
#include "gateway/types/testing/test_random_stream.h"

#include <algorithm>
#include <optional>
#include <set>

namespace nokv::cluster::collection_test {
namespace {

struct SeveralRegions : Fixture {
  SeveralRegions()
      : Fixture({}, {"\xff", backend::PlaceStart(0, backend::kPlaces / 4),
                     backend::PlaceStart(0, backend::kPlaces / 2), "\xffs"}) {}

  void FillLarge(const std::string& key, int fields) {
    Words words = {"HSET", key};
    for (int i = 0; i < fields; ++i) {
      words.push_back("field" + std::to_string(i));
      words.push_back("value");
    }
    CHECK((*this)(words) == ":" + std::to_string(fields) + "\r\n");
  }

  // Returns the records of all collections, including those that the sweep will remove.
  types::StoredRecords StoredRecords() {
    client::BlockingClient reader(client, world.time);
    types::StoredRecords records;
    std::string start = backend::SpaceStart(backend::kObjectSpace, 0);
    const auto at = reader.GetTimestamp().value();
    for (bool is_done = false; !is_done;) {
      const auto page = reader.Scan({.start = start,
                                     .end = backend::SpaceStart(backend::kObjectSpace, 1),
                                     .at = at,
                                     .rows_max = 10'000});
      for (const auto& row : page->rows) {
        if (backend::IsRecordKey(row.key)) records.emplace(row.key, row.value.bytes);
      }
      is_done = page->rows.empty();
      if (!is_done) start = page->rows.back().key + '\0';
    }
    return records;
  }

  // Counts the stored keys in a space, at this moment.
  size_t Stored(char space) {
    client::BlockingClient reader(client, world.time);
    const auto page = reader.Scan({.start = backend::SpaceStart(space, 0),
                                   .end = backend::SpaceStart(space, backend::kDatabases),
                                   .is_keys_only = true,
                                   .at = reader.GetTimestamp().value(),
                                   .rows_max = 100'000});
    return page->rows.size();
  }
};

// Runs random commands and compares the replies with a model.
template <typename Values>
void RunRandomCommands(SeveralRegions& f, uint64_t seed) {
  CAPTURE(seed);
  const auto run = [&](const std::vector<Words>& commands) {
    for (const Words& words : commands) f.Add(1, words);
    f.Run();
    return f.TakeReplies(1);
  };
  Values values(run, seed);
  for (int step = 0; step < 400; ++step) {
    CAPTURE(step);
    values.Step();
    if (step % 50 == 0) values.CompareAll();
  }
  values.CompareAll();
}

TEST_CASE("hashes of a cluster agree with a model after random commands", "[cluster]") {
  SeveralRegions f;
  RunRandomCommands<types::RandomHashes>(f, GENERATE(1, 2));
}

TEST_CASE("lists of a cluster agree with a model after random commands", "[cluster]") {
  SeveralRegions f;
  RunRandomCommands<types::RandomLists>(f, GENERATE(1, 2));
}

TEST_CASE("sets of a cluster agree with a model after random commands", "[cluster]") {
  SeveralRegions f;
  RunRandomCommands<types::RandomSets>(f, GENERATE(1, 2));
}

TEST_CASE("sorted sets of a cluster agree with a model after random commands", "[cluster][heavy]") {
  SeveralRegions f;
  RunRandomCommands<types::RandomSortedSets>(f, GENERATE(1, 2));
  CHECK(types::CheckAllCounts(f.StoredRecords()) >= 1);
}

TEST_CASE("streams of a cluster agree with a model after random commands", "[cluster]") {
  SeveralRegions f;
  RunRandomCommands<types::RandomStreams>(f, GENERATE(1, 2));
}

TEST_CASE("clients that push to one large list lose no element", "[cluster]") {
  SeveralRegions f;
  for (int i = 0; i < 10; ++i) f({"RPUSH", "l", std::string(1000, 'v')});
  for (uint64_t id = 1; id <= 30; ++id) f.Add(id, {"RPUSH", "l", std::to_string(id)});
  f.Run();
  for (uint64_t id = 1; id <= 30; ++id) f.TakeReplies(id);
  CHECK(f({"LLEN", "l"}) == ":40\r\n");
  CHECK(types::Strings(f({"LRANGE", "l", "10", "-1"})).size() == 30);
}

TEST_CASE("clients that change one large hash lose no field", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("h", 600);
  for (uint64_t id = 1; id <= 30; ++id) f.Add(id, {"HSET", "h", "new" + std::to_string(id), "v"});
  f.Run();
  for (uint64_t id = 1; id <= 30; ++id) CHECK(f.TakeReplies(id) == ":1\r\n");
  CHECK(f({"HLEN", "h"}) == ":630\r\n");
  CHECK(types::Strings(f({"HKEYS", "h"})).size() == 630);
}

TEST_CASE("pushes to a busy list share transactions", "[cluster]") {
  SeveralRegions f;
  const bool is_large = GENERATE(false, true);
  if (is_large) f({"RPUSH", "l", std::string(3000, 'v'), std::string(3000, 'v')});
  const size_t before = is_large ? 2 : 0;
  constexpr uint64_t kClients = 100;
  f({"RPUSH", "other", "v"});
  const int requests = f.world.commands;
  for (uint64_t id = 1; id <= kClients; ++id) f.Add(id, {"RPUSH", "l", std::to_string(id)});
  f.Run();
  // Each client first reads the list.
  CHECK(f.world.commands - requests < (is_large ? 3 : 2) * static_cast<int>(kClients));
  std::set<std::string> replies;
  for (uint64_t id = 1; id <= kClients; ++id) replies.insert(f.TakeReplies(id));
  CHECK(replies.size() == kClients);
  const std::vector<std::string> elements = types::Strings(f({"LRANGE", "l", "0", "-1"}));
  CHECK(std::set<std::string>(elements.begin() + static_cast<ptrdiff_t>(before), elements.end())
            .size() == kClients);
}

TEST_CASE("a block that joins another command notices its change", "[cluster]") {
  SeveralRegions f;
  f({"SET", "k", "v"});
  for (uint64_t id = 1; id <= 5; ++id) {
    f.Add(id, {"WATCH", "k"});
    f.Add(id, {"MULTI"});
    f.Add(id, {"APPEND", "k", std::to_string(id)});
  }
  f.Run();
  for (uint64_t id = 1; id <= 5; ++id) f.Add(id, {"EXEC"});
  f.Run();
  int done = 0;
  for (uint64_t id = 1; id <= 5; ++id) done += f.TakeReplies(id).ends_with("*1\r\n:2\r\n") ? 1 : 0;
  CHECK(done == 1);
  CHECK(f({"STRLEN", "k"}) == ":2\r\n");
}

TEST_CASE("pushes that are too large for one transaction get their own", "[cluster]") {
  SeveralRegions f;
  const std::string value(4 << 20, 'v');
  for (uint64_t id = 1; id <= 20; ++id) f.Add(id, {"RPUSH", "l", value});
  f.Run();
  for (uint64_t id = 1; id <= 20; ++id) CHECK(f.TakeReplies(id).starts_with(":"));
  CHECK(f({"LLEN", "l"}) == ":20\r\n");
}

TEST_CASE("SCAN, KEYS and FLUSHALL pass the records of large hashes", "[cluster]") {
  SeveralRegions f;
  for (int i = 0; i < 10; ++i) {
    f.FillLarge("h" + std::to_string(i), 600);
    f({"SET", std::to_string(i), "v"});
  }
  CHECK(f({"DBSIZE"}) == ":20\r\n");
  CHECK(types::Strings(f({"KEYS", "*"})).size() == 20);
  size_t keys = 0;
  std::string cursor = "0";
  do {
    const std::vector<std::string> page = types::Strings(f({"SCAN", cursor, "COUNT", "3"}));
    keys += page.size() - 1;
    cursor = page[0];
  } while (cursor != "0");
  CHECK(keys == 20);
  CHECK(f({"FLUSHALL"}) == kOk);
  CHECK(f({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("a command that reads and writes a large hash needs few requests", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("h", 600);
  const auto cost = [&](const Words& words) {
    const int commands = f.world.commands;
    f(words);
    return f.world.commands - commands;
  };
  CHECK(cost({"HGET", "h", "field1"}) <= 2);
  CHECK(cost({"HMGET", "h", "field1", "field2", "field3", "field4"}) <= 2);
  CHECK(cost({"HSET", "h", "field1", "v", "field2", "v"}) <= 3);
  CHECK(cost({"DEL", "h"}) <= 2);
}

TEST_CASE("a MULTI block reads the records for all its commands together", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("h", 600);
  f({"MULTI"});
  std::string replies = "*100\r\n";
  for (int i = 0; i < 50; ++i) {
    f({"HSET", "h", "new" + std::to_string(i), "v"});
    f({"HSET", "h", "new" + std::to_string(i), "w"});
    replies += ":1\r\n:0\r\n";
  }
  const int commands = f.world.commands;
  CHECK(f({"EXEC"}) == replies);
  CHECK(f.world.commands - commands <= 5);
  CHECK(f({"HLEN", "h"}) == ":650\r\n");
  CHECK(f({"HGET", "h", "new7"}) == Bulk("w"));
}

TEST_CASE("many members of a large sorted set need few requests", "[cluster]") {
  SeveralRegions f;
  const auto add = [&](int first, int count) {
    Words words = {"ZADD", "z"};
    for (int i = first; i < first + count; ++i) {
      words.push_back(std::to_string(i * 7919 % 5000));
      words.push_back("member" + std::to_string(i));
    }
    const int before = f.world.commands;
    CHECK(f(words) == ":" + std::to_string(count) + "\r\n");
    return f.world.commands - before;
  };
  add(0, 5000);
  CHECK(f({"COPY", "z", "copy"}) == ":1\r\n");  // Meets the locks of the first transaction.
  add(5000, 1);
  CHECK(add(5001, 1000) <= 120);
  const int before = f.world.commands;
  CHECK(f({"ZCOUNT", "z", "-inf", "(2500"}) == ":3000\r\n");
  CHECK(f.world.commands - before <= 12);
}

TEST_CASE("the sweep removes the records of objects that are gone", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("stays", 600);
  f.FillLarge("renamed", 600);
  CHECK(f({"RENAME", "renamed", "other"}) == kOk);
  f.FillLarge("h", 2500);
  SECTION("deleted") { CHECK(f({"DEL", "h"}) == ":1\r\n"); }
  SECTION("overwritten") { CHECK(f({"SET", "h", "v"}) == kOk); }
  SECTION("expired") { CHECK(f({"PEXPIRE", "h", "1"}) == ":1\r\n"); }
  SECTION("replaced by a new one") {
    CHECK(f({"DEL", "h"}) == ":1\r\n");
    f.FillLarge("h", 700);
  }
  const std::string left = f({"HLEN", "h"});
  const size_t fields = left == ":700\r\n" ? 700 : 0;
  CollectionSweep sweep(f.client, f.world.time);
  // The sweep must wait, because a command may still give an expired object a new expiry.
  const uint64_t stop_ms = f.world.time.WallMillis() + 9'000;
  CHECK(sweep.Run([&] { return f.world.time.WallMillis() >= stop_ms; }).ok());
  CHECK(f.Stored(backend::kObjectSpace) > 3700 + fields);

  f.world.time.RunFor(CollectionSweep::kPeriod);
  CHECK(sweep.Run([] { return false; }).ok());
  const size_t objects = std::stoul(f({"DBSIZE"}).substr(1));
  CHECK(f.Stored(backend::kObjectSpace) == objects + 1200 + fields);
  CHECK(f.Stored(backend::kOwnerSpace) == (fields > 0 ? 3 : 2));
  CHECK(f({"HLEN", "stays"}) == ":600\r\n");
  CHECK(types::Strings(f({"HVALS", "other"})).size() == 600);
}

TEST_CASE("a sweep from before a restore leaves the restored collection alone", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("h", 2500);
  client::BlockingClient admin(f.client, f.world.time);
  const client::ScanPage backup =
      admin.Scan({.at = admin.GetTimestamp().value(), .rows_max = 10'000}).value();
  REQUIRE_FALSE(backup.resume.has_value());
  CHECK(f({"DEL", "h"}) == ":1\r\n");
  bool is_restored = false;
  const auto restore_in_between = [&] {
    if (is_restored || f.world.data.Versions(backup.rows[10].key).size() == 1) return false;
    is_restored = true;
    const uint64_t start = f.world.NextTimestamp();
    const uint64_t commit = f.world.NextTimestamp();
    for (const client::Row& row : backup.rows) {
      f.world.data.Add(row.key, {.commit = commit, .start = start, .value = row.value.bytes});
    }
    return false;
  };
  CHECK(CollectionSweep(f.client, f.world.time).Run(restore_in_between).ok());
  REQUIRE(is_restored);
  CHECK(f.Stored(backend::kObjectSpace) == 2501);
  CHECK(f.Stored(backend::kOwnerSpace) == 1);
}

TEST_CASE("the sweep works on a full disk, which has a short GC lag", "[cluster]") {
  SeveralRegions f;
  f.FillLarge("h", 2500);
  CHECK(f({"DEL", "h"}) == ":1\r\n");
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    const uint64_t read_ts = std::max(command.get().read_ts(), command.scan().read_ts());
    if (read_ts != 0 && mvcc::Timestamp(read_ts).millis() + 5'000 < f.world.time.WallMillis()) {
      REQUIRE(f.world.gc_holds.size() == 1);
      CHECK(f.world.gc_holds.begin()->second <= read_ts);
    }
    std::optional<errors::v1::RegionError> error;
    for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
      if (!mutation.value().empty()) error.emplace().mutable_disk_full();
    }
    return error;
  };
  CHECK(CollectionSweep(f.client, f.world.time).Run([] { return false; }).ok());
  CHECK(f.Stored(backend::kObjectSpace) == 0);
  f.world.time.RunFor(absl::Seconds(1));
  CHECK(f.world.gc_holds.empty());
}

TEST_CASE("a value of any size can be read at once", "[cluster]") {
  SeveralRegions f;
  const std::string value(4 << 20, 'v');
  for (int i = 0; i < 18; ++i) f({"HSET", "h", std::to_string(i), value});
  CHECK(f({"HGETALL", "h"}).size() > 18 * value.size());
  CHECK(f({"HLEN", "h"}) == ":18\r\n");
  CHECK(f({"HGET", "h", "3"}).size() > value.size());
}

}  // namespace
}  // namespace nokv::cluster::collection_test
