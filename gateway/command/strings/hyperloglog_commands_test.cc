// Tests the commands for HyperLogLogs.
#include "gateway/command/test_client.h"

namespace nokv::command::hyperloglog_commands_test {
namespace {

const std::string kNoHyperLogLog = "-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n";
const std::string kDamagedReply = "-INVALIDOBJ Corrupted HLL object detected\r\n";

TEST_CASE("PFADD, PFCOUNT and PFMERGE count different elements", "[command]") {
  Client client;
  CHECK(client({"PFADD", "h"}) == ":1\r\n");
  CHECK(client({"PFADD", "h"}) == ":0\r\n");
  CHECK(client({"PFCOUNT", "h"}) == ":0\r\n");
  CHECK(client({"PFADD", "h", "a", "b", "c"}) == ":1\r\n");
  CHECK(client({"PFADD", "h", "a", "b", "c"}) == ":0\r\n");
  CHECK(client({"PFADD", "g", "c", "d"}) == ":1\r\n");
  CHECK(client({"PFCOUNT", "h", "g", "none"}) == ":4\r\n");
  CHECK(client({"PFMERGE", "both", "h", "none", "g"}) == kOk);
  CHECK(client({"PFCOUNT", "both"}) == ":4\r\n");
  CHECK(client({"PFCOUNT", "none"}) == ":0\r\n");
  CHECK(client({"EXISTS", "none"}) == ":0\r\n");
  CHECK(client({"TYPE", "both"}) == "+string\r\n");
  CHECK(client({"PFSELFTEST"}) == kOk);
}

TEST_CASE("PFCOUNT stores the count of a key, and a change makes it outdated", "[command]") {
  Client client;
  const std::string outdated = "$1\r\n\x80\r\n";
  const std::string current("$1\r\n\0\r\n", 7);
  client({"PFADD", "h", "a"});
  client({"EXPIRE", "h", "100"});
  CHECK(client({"GETRANGE", "h", "15", "15"}) == outdated);
  CHECK(client({"PFCOUNT", "h"}) == ":1\r\n");
  CHECK(client({"GETRANGE", "h", "15", "15"}) == current);
  client({"PFADD", "h", "a"});
  CHECK(client({"GETRANGE", "h", "15", "15"}) == current);
  client({"PFADD", "h", "b"});
  CHECK(client({"GETRANGE", "h", "15", "15"}) == outdated);
  CHECK(client({"TTL", "h"}) == ":100\r\n");
}

TEST_CASE("the limit of sparse HyperLogLogs can be set", "[command]") {
  Client client;
  client({"PFADD", "h", "a", "b"});
  CHECK(client({"PFDEBUG", "ENCODING", "h"}) == "+sparse\r\n");
  CHECK(client({"CONFIG", "SET", "hll-sparse-max-bytes", "x"})[0] == '-');
  CHECK(client({"CONFIG", "SET", "hll-sparse-max-bytes", "20"}) == kOk);
  CHECK(client({"PFADD", "h", "c"}) == ":1\r\n");
  CHECK(client({"PFDEBUG", "ENCODING", "h"}) == "+dense\r\n");
  CHECK(client({"PFCOUNT", "h"}) == ":3\r\n");
}

TEST_CASE("other values and damaged ones are refused", "[command]") {
  Client client;
  client({"SET", "s", "text"});
  client({"RPUSH", "l", "a"});
  client({"PFADD", "h", "a"});
  for (const std::string_view command : {"PFADD", "PFCOUNT", "PFMERGE"}) {
    CHECK(client({command, "s", "h"}) == kNoHyperLogLog);
    CHECK(client({command, "l"}) == "-" + std::string(kWrongType) + "\r\n");
  }
  CHECK(client({"PFMERGE", "new", "s"}) == kNoHyperLogLog);
  CHECK(client({"EXISTS", "new"}) == ":0\r\n");
  client({"APPEND", "h", "hello"});
  CHECK(client({"PFCOUNT", "h"}) == kDamagedReply);
  CHECK(client({"PFCOUNT", "h", "none"}) == kDamagedReply);
  CHECK(client({"PFMERGE", "new", "h"}) == kDamagedReply);
  CHECK(client({"PFDEBUG", "GETREG", "h"}) == kDamagedReply);
  CHECK(client({"PFDEBUG", "ENCODING", "none"}) == "-ERR The specified key does not exist\r\n");
  CHECK(client({"PFDEBUG", "x", "h"}) == "-ERR Unknown PFDEBUG subcommand 'x'\r\n");
}

}  // namespace
}  // namespace nokv::command::hyperloglog_commands_test
