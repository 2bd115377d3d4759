#include "gateway/command/test_client.h"
#include "gateway/types/test_replies.h"

#include <string>

namespace nokv::command::sort_command_test {
namespace {

using types::Bulk;
using types::Strings;

using Texts = std::vector<std::string>;

std::string Array(const Texts& elements) {
  std::string reply = "*" + std::to_string(elements.size()) + "\r\n";
  for (const std::string& element : elements) reply += Bulk(element);
  return reply;
}

TEST_CASE("SORT sorts lists by their elements, by keys and by fields", "[command]") {
  Client client;
  client({"RPUSH", "l", "10", "9", "1", "30"});
  CHECK(client({"SORT", "l"}) == Array({"1", "9", "10", "30"}));
  CHECK(client({"SORT", "l", "DESC", "LIMIT", "1", "2"}) == Array({"10", "9"}));
  CHECK(client({"SORT", "l", "ALPHA"}) == Array({"1", "10", "30", "9"}));
  client({"MSET", "w_1", "3", "w_9", "2", "w_10", "1", "w_30", "0"});
  client({"HSET", "h_1", "f", "one"});
  CHECK(client({"SORT", "l", "BY", "w_*"}) == Array({"30", "10", "9", "1"}));
  CHECK(client({"SORT_RO", "l", "BY", "none", "GET", "#", "GET", "h_*->f", "LIMIT", "1", "2"}) ==
        "*4\r\n" + Bulk("9") + std::string(kNil) + Bulk("1") + Bulk("one"));
  CHECK(client({"SORT", "l", "BY", "h_*->f", "ALPHA"}) == Array({"10", "9", "30", "1"}));
  CHECK(client({"SORT", "l", "GET", "w_*", "STORE", "m"}) == ":4\r\n");
  CHECK(client({"LRANGE", "m", "0", "-1"}) == Array({"3", "2", "1", "0"}));
  CHECK(client({"SORT", "none", "STORE", "m"}) == ":0\r\n");
  CHECK(client({"EXISTS", "m"}) == ":0\r\n");
  client({"RPUSH", "l", "text"});
  CHECK(client({"SORT", "l"}) == "-ERR One or more scores can't be converted into double\r\n");
}

TEST_CASE("BY without a pattern keeps the order of a list", "[command]") {
  Client client;
  client({"RPUSH", "l", "b", "c", "a"});
  CHECK(client({"SORT", "l", "BY", "none"}) == Array({"b", "c", "a"}));
  CHECK(client({"SORT", "l", "BY", "none", "DESC", "LIMIT", "0", "2"}) == Array({"a", "c"}));
}

TEST_CASE("SORT sorts sets, small and large ones", "[command]") {
  Client client;
  const int members = GENERATE(12, 800);
  Texts sorted;
  for (int i = 1; i <= members; ++i) sorted.push_back(std::to_string(i));
  for (auto member = sorted.rbegin(); member != sorted.rend(); ++member) {
    client({"SADD", "s", *member});
  }
  CHECK(client({"SORT", "s"}) == Array(sorted));
  CHECK(client({"SORT", "s", "ALPHA", "LIMIT", "0", "3"}) ==
        Array({"1", "10", members == 12 ? "11" : "100"}));
  CHECK(Strings(client({"SORT_RO", "s", "BY", "none"})).size() == sorted.size());

  // A set has no order, so its members are sorted if the order matters.
  const std::string first = Array({"1", "10"});
  CHECK(client({"EVAL", "return redis.call('sort', 's', 'by', 'none', 'limit', 0, 2)", "0"}) ==
        first);
  CHECK(client({"SORT", "s", "BY", "none", "LIMIT", "0", "2", "STORE", "s"}) == ":2\r\n");
  CHECK(client({"LRANGE", "s", "0", "-1"}) == first);
}

TEST_CASE("SORT sorts sorted sets, or keeps the order of their scores", "[command]") {
  Client client;
  const int members = GENERATE(5, 800);
  for (int i = 1; i <= members; ++i) {
    client({"ZADD", "z", std::to_string(-i), std::to_string(i)});
  }
  const std::string last = std::to_string(members);
  CHECK(client({"SORT", "z", "LIMIT", "0", "3"}) == Array({"1", "2", "3"}));
  CHECK(client({"SORT", "z", "BY", "none", "LIMIT", "0", "1"}) == Array({last}));
  CHECK(client({"SORT", "z", "BY", "none", "DESC", "LIMIT", "1", "2"}) == Array({"2", "3"}));
  CHECK(client({"SORT", "z", "STORE", "z"}) == ":" + last + "\r\n");
  CHECK(client({"LINDEX", "z", "-1"}) == Bulk(last));
}

TEST_CASE("SORT accepts an absent key, but no string and no hash", "[command]") {
  Client client;
  client({"SET", "k", "v"});
  client({"HSET", "h", "f", "v"});
  CHECK(client({"SORT", "none", "BY", "x*", "LIMIT", "0", "1", "GET", "#", "ALPHA"}) == "*0\r\n");
  CHECK(client({"SORT", "k"}).starts_with("-WRONGTYPE"));
  CHECK(client({"SORT", "h"}).starts_with("-WRONGTYPE"));
  CHECK(client({"SORT_RO", "none", "STORE", "k"}) == kSyntax);
  CHECK(client({"SORT", "none", "STORE", "k"}) == ":0\r\n");
  CHECK(client({"EXISTS", "k"}) == ":0\r\n");
}

}  // namespace
}  // namespace nokv::command::sort_command_test
