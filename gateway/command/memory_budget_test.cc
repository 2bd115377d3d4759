// Tests commands under low MemoryLimits.
#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::command::memory_budget_test {
namespace {

TEST_CASE("a string that is too long for the memory grows, and is read in parts", "[command]") {
  Client client;
  client.host.limits.read_string_bytes_max = 1000;
  CHECK(client({"SETRANGE", "k", "536870910", "a"}) == ":536870911\r\n");
  CHECK(client({"APPEND", "k", "b"}) == ":536870912\r\n");
  CHECK(client({"APPEND", "k", "c"}) ==
        "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n");
  const std::string refusal =
      "status: this gateway has memory for 1000 bytes of a string, but the command needs "
      "536870912; read the string in parts with GETRANGE";
  CHECK(client({"GET", "k"}) == refusal);
  CHECK(client({"GETRANGE", "k", "0", "-1"}) == refusal);
  CHECK(client({"DUMP", "k"}) == refusal);
  CHECK(client({"GETRANGE", "k", "-2", "-1"}) == "$2\r\nab\r\n");
}

TEST_CASE("replies, blocks and scripts obey the memory limit of a command", "[command]") {
  Client client;
  client.host.limits.command_bytes_max = 1000;
  const std::string value(600, 'v');
  CHECK(client({"SET", "k", value}) == kOk);
  CHECK(client({"MGET", "k", "k"}) ==
        "status: the replies of MGET need more than 1000 bytes of memory");
  CHECK(client({"RPUSH", "list", value, value}) == ":2\r\n");
  CHECK(client({"LRANGE", "list", "0", "-1"}) ==
        "status: the reply has more than 1000 bytes; read the elements in parts");
  CHECK(client({"EVAL", "return redis.call('del', ('k'):rep(2000))", "0"}) ==
        "status: the values of a script need more than 1000 bytes of memory");
  CHECK(client({"MULTI"}) == kOk);
  CHECK(client({"GET", "k"}) == "+QUEUED\r\n");
  CHECK(client({"GET", "k"}) == "+QUEUED\r\n");
  CHECK(client({"EXEC"}) ==
        "status: the values and replies of a MULTI block need more than 1000 bytes of memory");
}

}  // namespace
}  // namespace nokv::command::memory_budget_test
