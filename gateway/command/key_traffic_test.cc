#include "gateway/command/key_traffic.h"

#include "gateway/command/test_client.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::command::key_traffic_test {
namespace {

struct Counted : Client {
  explicit Counted(uint64_t writes_max) : traffic(clock, {.writes_per_second_max = writes_max}) {
    host.key_traffic = &traffic;
  }

  KeyTraffic traffic;
};

const std::string kRefusal =
    "HOTKEY NoKV: not executed: key 'k' gets more than 2 writes a second; write it less often\r\n";

TEST_CASE("the most read and the most written keys are listed", "[command]") {
  Counted c(0);
  for (int i = 0; i < 20; ++i) c({"MGET", "read", "other" + std::to_string(i)});
  c({"SELECT", "2"});
  for (int i = 0; i < 10; ++i) c({"EVAL", "return redis.call('incr', 'written')", "1", "declared"});
  c({"COPY", "written", "copy"});
  const hot::Hottest hottest = c.traffic.List(5);
  REQUIRE(hottest.most_read.size() == 5);
  CHECK(hottest.most_read[0].key == "read");
  REQUIRE(hottest.most_written.size() == 2);
  const hot::KeyRates& written = hottest.most_written[0];
  CHECK(written.key == "written");
  CHECK(written.space == 2);
  CHECK(written.writes_per_second == Approx(10 * written.reads_per_second));
  CHECK(hottest.most_written[1].key == "copy");
}

TEST_CASE("writes above the limit are refused with the name of their key", "[command]") {
  Counted c(2);
  CHECK(c({"INCR", "k"}) == ":1\r\n");
  CHECK(c({"INCR", "k"}) == ":2\r\n");
  CHECK(c({"INCR", "k"}) == "-" + kRefusal);
  CHECK(c({"MSET", "other", "v", "k", "v"}) == "-" + kRefusal);
  CHECK(c({"EVAL", "return redis.call('set', 'other', 'v')", "1", "k"}) == "-" + kRefusal);
  CHECK(c({"EXISTS", "k", "other"}) == ":1\r\n");
  CHECK(c({"COPY", "k", "copy"}) == ":1\r\n");
  CHECK(c({"EVAL_RO", "return 1", "1", "k"}) == ":1\r\n");
  c.clock.Advance(absl::Milliseconds(500));
  CHECK(c({"INCR", "k"}) == ":3\r\n");
  CHECK(c({"INCR", "k"}) == "-" + kRefusal);
}

TEST_CASE("a block with a hot key runs whole or not at all", "[command]") {
  Counted c(2);
  const auto run_block = [&c](std::string_view database) {
    c({"MULTI"});
    c({"SELECT", database});
    c({"INCR", "other"});
    for (int i = 0; i < 3; ++i) c({"INCR", "k"});
    return c({"EXEC"});
  };
  const std::string_view done = "*5\r\n+OK\r\n:1\r\n:1\r\n:2\r\n:3\r\n";
  CHECK(run_block("0") == done);
  CHECK(run_block("0") == "-EXECABORT Transaction discarded because of: " + kRefusal);
  CHECK(c({"GET", "other"}) == "$1\r\n1\r\n");
  CHECK(run_block("1") == done);
}

}  // namespace
}  // namespace nokv::command::key_traffic_test
