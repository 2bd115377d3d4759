// Tests members, names and values that are too long for one record.
#include "engine/base/random.h"
#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

// Comparisons of long texts are in parentheses, so that a failure doesn't print them.
namespace nokv::command::long_elements_test {
namespace {

using types::Bulk;
using types::Sorted;
using types::Strings;

using Texts = std::vector<std::string>;

std::string Number(size_t value) { return ":" + std::to_string(value) + "\r\n"; }

std::string Job(size_t number) { return std::string(70'000, 'j') + std::to_string(number); }

// Compares a sorted set with a model. Most members differ only in their last bytes.
class ModelledSortedSet {
 public:
  explicit ModelledSortedSet(uint64_t seed) : random_(seed) {}

  // Without `may_be_long`, the member fits into the key of a record.
  void ChangeOne(bool may_be_long) {
    const std::string member = RandomMember(may_be_long);
    const size_t had = scores_.count(member);
    if (had != 0) order_.erase({scores_[member], member});
    if (random_.OneIn(4)) {
      REQUIRE(client_({"ZREM", "z", member}) == Number(had));
      scores_.erase(member);
      return;
    }
    const uint64_t score = random_.Uniform(2);
    REQUIRE(client_({"ZADD", "z", std::to_string(score), member}) == Number(1 - had));
    scores_[member] = score;
    const auto added = order_.emplace(score, member).first;
    const auto rank = static_cast<size_t>(std::distance(order_.begin(), added));
    REQUIRE(client_({"ZRANK", "z", member}) == Number(rank));
    REQUIRE((client_({"ZRANGE", "z", std::to_string(rank), std::to_string(rank)}) ==
             "*1\r\n" + Bulk(member)));
  }

  void CompareAll() {
    Texts members;
    for (const auto& element : order_) members.push_back(element.second);
    REQUIRE((Strings(client_({"ZRANGE", "z", "0", "-1"})) == members));
    const Texts reversed(members.rbegin(), members.rend());
    REQUIRE((Strings(client_({"ZREVRANGE", "z", "0", "-1"})) == reversed));
  }

 private:
  std::string RandomMember(bool may_be_long) {
    constexpr size_t kSizes[] = {0, 4094, 4096, 5000, 65'506, 65'508, 100'000};
    const size_t size = kSizes[random_.Uniform(may_be_long ? 7 : 5)];
    return std::string(size, random_.OneIn(8) ? '\xff' : 'j') + std::to_string(random_.Uniform(60));
  }

  Client client_;
  Random random_;
  std::map<std::string, uint64_t> scores_;
  std::set<std::pair<uint64_t, std::string>> order_;
};

TEST_CASE("long members have the order of Redis, also among those of format 3", "[command]") {
  const uint64_t seed = GENERATE(1, 2);
  ModelledSortedSet set(seed);
  for (int step = 0; step < 600; ++step) {
    CAPTURE(seed, step);
    set.ChangeOne(/*may_be_long=*/step >= 150);
    if (step % 200 == 199) set.CompareAll();
  }
}

TEST_CASE("long members keep their order when the labels between two are used up", "[command]") {
  Client client;
  Texts members = {Job(1), Job(9)};
  for (size_t i = 0; i < 100; ++i) members.push_back(Job(100'000 + i));
  for (const std::string& member : members) REQUIRE(client({"ZADD", "z", "0", member}) == ":1\r\n");
  CHECK((Strings(client({"ZRANGE", "z", "0", "-1"})) == Sorted(members)));
  CHECK(client({"ZLEXCOUNT", "z", "(" + Job(1), "[" + Job(100'009)}) == ":10\r\n");
  CHECK(client({"ZLEXCOUNT", "z", "[" + Job(2), "+"}) == ":1\r\n");
  CHECK(client({"ZLEXCOUNT", "z", "[j", "(k"}) == ":102\r\n");

  // A search reads few of the members that begin alike, and a queue only the first.
  uint64_t before = client.keyspace.read_record_bytes();
  CHECK(client({"ZRANK", "z", Job(100'020)}) == ":21\r\n");
  CHECK(client.keyspace.read_record_bytes() - before < 20 * Job(1).size());
  before = client.keyspace.read_record_bytes();
  CHECK((Strings(client({"ZPOPMIN", "z"})) == Texts{Job(1), "0"}));
  CHECK(client.keyspace.read_record_bytes() - before < 3 * Job(1).size());

  CHECK(client({"ZADD", "z", "1", "short"}) == ":1\r\n");
  CHECK(client({"ZREMRANGEBYSCORE", "z", "0", "0"}) == ":101\r\n");
  CHECK(client.keyspace.RecordBytesOf("z") < 1000);
}

TEST_CASE("a long member that finds no label moves only a few others", "[command]") {
  Client client;
  const std::string head(5000, 'h');
  Texts members = {head + "a", head + "z"};
  REQUIRE(client({"ZADD", "z", "1", Job(1), "0", members[0], "0", members[1]}) == ":3\r\n");
  const uint64_t before = client.keyspace.written_bytes();
  for (int i = 0; i < 2000; ++i) {
    members.push_back(head + "m" + std::to_string(10'000 + i));
    REQUIRE(client({"ZADD", "z", "0", members.back()}) == ":1\r\n");
  }
  CHECK((client.keyspace.written_bytes() - before) / (members.size() * head.size()) < 14);
  CHECK((Strings(client({"ZRANGEBYSCORE", "z", "0", "0"})) == Sorted(members)));
}

TEST_CASE("long members and fields are found, scanned, copied and removed", "[command]") {
  Client client;
  const Texts names = Sorted({Job(1), Job(2), std::string(600'000, 'x')});
  CHECK(client({"SADD", "s", names[0], names[1], names[2], names[0]}) == ":3\r\n");
  CHECK(client({"SISMEMBER", "s", Job(3)}) == ":0\r\n");
  CHECK(client({"COPY", "s", "copy"}) == ":1\r\n");
  CHECK(client({"RESTORE", "restored", "0", Strings(client({"DUMP", "s"}))[0]}) == kOk);
  for (const char* key : {"s", "copy", "restored"}) {
    CHECK((Sorted(Strings(client({"SMEMBERS", key}))) == names));
    CHECK((Strings(client({"SORT", key, "ALPHA"})) == names));
    CHECK(Strings(client({"SSCAN", key, "0"})).size() == 4);
    CHECK(client({"SISMEMBER", key, Strings(client({"SRANDMEMBER", key}))[0]}) == ":1\r\n");
  }

  CHECK(client({"HSET", "h", names[2], "1", "short", "v"}) == ":2\r\n");
  CHECK(client({"HINCRBY", "h", names[2], "4"}) == ":5\r\n");
  CHECK((Sorted(Strings(client({"HKEYS", "h"}))) == Texts{"short", names[2]}));
  CHECK(client({"HDEL", "h", names[2]}) == ":1\r\n");
  CHECK(client.keyspace.RecordBytesOf("h") < 1000);
}

TEST_CASE("groups and consumers can have long names", "[command]") {
  Client client;
  client({"XADD", "x", "1-1", "f", "v"});
  const std::string group = Job(0);
  CHECK(client({"XGROUP", "CREATE", "x", group, "0"}) == kOk);
  for (size_t i = 1; i <= 5; ++i) {
    CHECK(client({"XGROUP", "CREATECONSUMER", "x", group, Job(i)}) == ":1\r\n");
  }
  Texts consumers = Strings(client({"XINFO", "CONSUMERS", "x", group}));
  std::erase_if(consumers, [](const std::string& text) { return text.size() < 100; });
  CHECK((consumers == Texts{Job(1), Job(2), Job(3), Job(4), Job(5)}));
  client({"XREADGROUP", "GROUP", group, Job(2), "STREAMS", "x", ">"});
  CHECK(client({"XACK", "x", group, "1-1"}) == ":1\r\n");
  CHECK(client({"XGROUP", "DESTROY", "x", group}) == ":1\r\n");
  CHECK(client.keyspace.RecordBytesOf("x") < 1000);
}

TEST_CASE("values can be longer than the keyspace allows, and leave no pieces", "[command]") {
  Client client;
  client.keyspace.set_payload_bytes_max(1 << 20);
  const std::string value = std::string(3 << 20, 'v') + "end";
  const std::string shorter(700'000, 's');

  CHECK(client({"HSET", "h", "f", value, "g", value}) == ":2\r\n");
  CHECK((client({"HGET", "h", "f"}) == Bulk(value)));
  CHECK(client({"HSET", "h", "f", value, "f", shorter, "g", "short"}) == ":0\r\n");
  CHECK((Sorted(Strings(client({"HVALS", "h"}))) == Texts{"short", shorter}));
  CHECK(client.keyspace.RecordBytesOf("h") < shorter.size() + 1000);

  CHECK(client({"RPUSH", "l", value, "a", value, value, "b", value, value}) == ":7\r\n");
  CHECK((Strings(client({"LRANGE", "l", "0", "-1"})) ==
         Texts{value, "a", value, value, "b", value, value}));
  CHECK(client({"LSET", "l", "0", "c"}) == kOk);
  CHECK((client({"RPOP", "l"}) == Bulk(value)));
  CHECK(client({"LREM", "l", "0", value}) == ":3\r\n");
  CHECK(client.keyspace.RecordBytesOf("l") < 1000);

  for (const char* id : {"1-1", "1-2", "1-3", "1-4"}) client({"XADD", "x", id, "f", value});
  CHECK((Strings(client({"XREVRANGE", "x", "+", "-"})) ==
         Texts{"1-4", "f", value, "1-3", "f", value, "1-2", "f", value, "1-1", "f", value}));
  CHECK(client({"XTRIM", "x", "MAXLEN", "1"}) == ":3\r\n");
  CHECK(client.keyspace.RecordBytesOf("x") < value.size() + 5000);

  client.keyspace.set_format_max(3);
  CHECK_THAT(client({"RPUSH", "other", value}), Catch::Contains("upgrade all gateways"));
}

TEST_CASE("a value that looks like a reference to pieces comes back unchanged", "[command]") {
  Client client;
  const std::string value =
      "\xf5\x1c\x9a\x03\xd7\x6e\xb2\x48\x8f\x21\xc4\x5b\xe9\x70\x3d\xa6" + std::string(41, '\2');
  CHECK(client({"HSET", "h", "f", value}) == ":1\r\n");
  CHECK(client({"HSET", "h", Job(1), "v"}) == ":1\r\n");
  CHECK(client({"HGET", "h", "f"}) == Bulk(value));
  const std::string member = std::string(23, 'm') + value;
  CHECK(client({"ZADD", "z", "0", Job(1), "1", member}) == ":2\r\n");
  CHECK(Strings(client({"ZPOPMAX", "z"})) == Texts{member, "1"});
}

}  // namespace
}  // namespace nokv::command::long_elements_test
