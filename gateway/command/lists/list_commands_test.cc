#include "gateway/command/test_client.h"

#include <string>

namespace nokv::command::list_commands_test {
namespace {

std::string Bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

std::string Array(const std::vector<std::string>& elements) {
  std::string reply = "*" + std::to_string(elements.size()) + "\r\n";
  for (const std::string& element : elements) reply += Bulk(element);
  return reply;
}

const std::string kNoArray = "*-1\r\n";
const std::string kNoKey = "-ERR no such key\r\n";

TEST_CASE("elements are pushed, popped and read", "[command]") {
  Client client;
  CHECK(client({"LPUSHX", "l", "a"}) == ":0\r\n");
  CHECK(client({"RPUSH", "l", "c", "d"}) == ":2\r\n");
  CHECK(client({"LPUSH", "l", "b", "a"}) == ":4\r\n");
  CHECK(client({"RPUSHX", "l", "e"}) == ":5\r\n");
  CHECK(client({"LRANGE", "l", "0", "-1"}) == Array({"a", "b", "c", "d", "e"}));
  CHECK(client({"LRANGE", "l", "-2", "100"}) == Array({"d", "e"}));
  CHECK(client({"LRANGE", "l", "0", "-100"}) == "*0\r\n");
  CHECK(client({"LINDEX", "l", "-1"}) == Bulk("e"));
  CHECK(client({"LINDEX", "l", "5"}) == kNil);
  CHECK(client({"LLEN", "l"}) == ":5\r\n");
  CHECK(client({"LPOP", "l"}) == Bulk("a"));
  CHECK(client({"RPOP", "l", "2"}) == Array({"e", "d"}));
  CHECK(client({"LPOP", "l", "0"}) == "*0\r\n");
  CHECK(client({"LPOP", "l", "9"}) == Array({"b", "c"}));
  CHECK(client({"EXISTS", "l"}) == ":0\r\n");
  CHECK(client({"LPOP", "l"}) == kNil);
  CHECK(client({"LPOP", "l", "1"}) == kNoArray);
  CHECK(client({"LPOP", "l", "-1"}) == "-ERR value is out of range, must be positive\r\n");
  CHECK(client({"LPOP", "l", "1", "2"}) == "-ERR wrong number of arguments for 'lpop' command\r\n");
}

TEST_CASE("elements in the middle are changed", "[command]") {
  Client client;
  client({"RPUSH", "l", "a", "b", "a", "c", "a"});
  CHECK(client({"LSET", "l", "-2", "d"}) == kOk);
  CHECK(client({"LSET", "l", "5", "d"}) == "-ERR index out of range\r\n");
  CHECK(client({"LSET", "none", "x", "d"}) == kNoKey);
  CHECK(client({"LINSERT", "l", "BEFORE", "b", "x"}) == ":6\r\n");
  CHECK(client({"LINSERT", "l", "after", "b", "y"}) == ":7\r\n");
  CHECK(client({"LINSERT", "l", "after", "z", "y"}) == ":-1\r\n");
  CHECK(client({"LINSERT", "none", "after", "z", "y"}) == ":0\r\n");
  CHECK(client({"LINSERT", "l", "near", "b", "y"}) == kSyntax);
  CHECK(client({"LRANGE", "l", "0", "-1"}) == Array({"a", "x", "b", "y", "a", "d", "a"}));
  CHECK(client({"LREM", "l", "-2", "a"}) == ":2\r\n");
  CHECK(client({"LREM", "l", "0", "z"}) == ":0\r\n");
  CHECK(client({"LRANGE", "l", "0", "-1"}) == Array({"a", "x", "b", "y", "d"}));
  CHECK(client({"LTRIM", "l", "1", "-2"}) == kOk);
  CHECK(client({"LRANGE", "l", "0", "-1"}) == Array({"x", "b", "y"}));
  CHECK(client({"LTRIM", "l", "5", "1"}) == kOk);
  CHECK(client({"EXISTS", "l"}) == ":0\r\n");
}

TEST_CASE("LPOS finds elements from both sides", "[command]") {
  Client client;
  client({"RPUSH", "l", "a", "b", "a", "c", "a"});
  CHECK(client({"LPOS", "l", "a"}) == ":0\r\n");
  CHECK(client({"LPOS", "l", "a", "RANK", "2"}) == ":2\r\n");
  CHECK(client({"LPOS", "l", "a", "RANK", "-1"}) == ":4\r\n");
  CHECK(client({"LPOS", "l", "a", "COUNT", "0", "RANK", "-2"}) == "*2\r\n:2\r\n:0\r\n");
  CHECK(client({"LPOS", "l", "a", "COUNT", "2"}) == "*2\r\n:0\r\n:2\r\n");
  CHECK(client({"LPOS", "l", "c", "MAXLEN", "3"}) == kNil);
  CHECK(client({"LPOS", "l", "c", "MAXLEN", "4"}) == ":3\r\n");
  CHECK(client({"LPOS", "l", "z", "COUNT", "1"}) == "*0\r\n");
  CHECK(client({"LPOS", "l", "a", "COUNT", "-1"}) == "-ERR COUNT can't be negative\r\n");
  CHECK_THAT(client({"LPOS", "l", "a", "RANK", "0"}), Catch::StartsWith("-ERR RANK can't be zero"));
  CHECK(client({"LPOS", "l", "a", "RANK"}) == kSyntax);
}

TEST_CASE("elements are moved between lists", "[command]") {
  Client client;
  client({"RPUSH", "l", "a", "b", "c"});
  CHECK(client({"LMOVE", "l", "m", "LEFT", "RIGHT"}) == Bulk("a"));
  CHECK(client({"RPOPLPUSH", "l", "l"}) == Bulk("c"));
  CHECK(client({"LRANGE", "l", "0", "-1"}) == Array({"c", "b"}));
  CHECK(client({"EXPIRE", "m", "100"}) == ":1\r\n");
  CHECK(client({"LMOVE", "m", "m", "LEFT", "LEFT"}) == Bulk("a"));
  CHECK(client({"TTL", "m"}) == ":100\r\n");
  CHECK(client({"LMOVE", "none", "m", "LEFT", "LEFT"}) == kNil);
  CHECK(client({"LMOVE", "l", "m", "LEFT", "UP"}) == kSyntax);
  client({"SET", "s", "v"});
  const std::string wrong_type = "-" + std::string(kWrongType) + "\r\n";
  CHECK(client({"RPOPLPUSH", "l", "s"}) == wrong_type);
  CHECK(client({"LLEN", "l"}) == ":2\r\n");
  CHECK(client({"LMPOP", "3", "none", "l", "m", "RIGHT", "COUNT", "5"}) ==
        "*2\r\n" + Bulk("l") + Array({"b", "c"}));
  CHECK(client({"LMPOP", "1", "none", "LEFT"}) == kNoArray);
  CHECK(client({"LMPOP", "2", "none", "s", "LEFT"}) == wrong_type);
  CHECK(client({"LMPOP", "0", "l", "LEFT"}) == "-ERR numkeys should be greater than 0\r\n");
  CHECK(client({"LMPOP", "9223372036854775807", "l", "LEFT"}) == kSyntax);
  CHECK(client({"LMPOP", "1", "l", "LEFT", "COUNT", "0"}) ==
        "-ERR count should be greater than 0\r\n");
}

TEST_CASE("a list is dumped, restored and copied", "[command]") {
  Client client;
  const int elements = GENERATE(1, 3, 5000);
  for (int i = 0; i < elements; ++i) client({"RPUSH", "l", "element" + std::to_string(i)});
  CHECK(client({"OBJECT", "ENCODING", "l"}) == Bulk("quicklist"));
  const std::string all = client({"LRANGE", "l", "0", "-1"});
  const std::string reply = client({"DUMP", "l"});
  const size_t start = reply.find("\r\n") + 2;
  const std::string dump = reply.substr(start, reply.size() - start - 2);
  CHECK(client({"RESTORE", "m", "0", dump}) == kOk);
  CHECK(client({"LRANGE", "m", "0", "-1"}) == all);
  CHECK(client({"COPY", "l", "n"}) == ":1\r\n");
  client({"LPOP", "l"});
  CHECK(client({"LRANGE", "n", "0", "-1"}) == all);
}

}  // namespace
}  // namespace nokv::command::list_commands_test
