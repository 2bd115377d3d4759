#include "tests/checker/transactions/history.h"

#include "tests/checker/transactions/test_store.h"
#include "tests/checker/transactions/test_transactions.h"

#include <algorithm>
#include <string>
#include <tuple>

namespace nokv::transactions::history_test {
namespace {

History Parse(std::string_view lines) {
  History history;
  const absl::Status status =
      ParseHistory(std::string(kHistoryHeader) + std::string(lines), history);
  INFO(status.ToString());
  REQUIRE(status.ok());
  return history;
}

// The error for one bad line after the header.
std::string ErrorOf(std::string_view lines) {
  History history;
  const absl::Status status =
      ParseHistory(std::string(kHistoryHeader) + std::string(lines), history);
  REQUIRE(status.code() == absl::StatusCode::kInvalidArgument);
  return std::string(StdView(status.message()));
}

}  // namespace

TEST_CASE("a history of transactions reads as it is written", "[transactions]") {
  const History history = Parse(
      "# comments and empty lines are ignored\n"
      "\n"
      "1 begin 10 100\n"
      "2 begin 11\n"
      "1 read \"k\" -\n"
      "1 read \"list\" \"1\" \"2\"\n"
      "1 scan \"a\" \"\" : \"b\" \"1\" : \"list\" \"1\" \"2\"\n"
      "2 append \"list\" \"3\"\n"
      "1 write \"k\" \"v\\x00\\\"\"\n"
      "1 delete \"b\"\n"
      "2 aborted 19\n"
      "1 committed 20 101\n");
  REQUIRE(history.size() == 2);
  REQUIRE(history[0] == Transaction{.client = 2,
                                    .begin = 11,
                                    .end = 19,
                                    .outcome = Outcome::kAborted,
                                    .operations = {Append("list", "3")}});
  const Row b = {"b", {"1"}};
  const Row list = {"list", {"1", "2"}};
  REQUIRE(history[1] ==
          Transaction{.client = 1,
                      .begin = 10,
                      .end = 20,
                      .outcome = Outcome::kCommitted,
                      .start_ts = 100,
                      .commit_ts = 101,
                      .operations = {Read("k"), Read("list", {"1", "2"}), Scan("a", "", {b, list}),
                                     Write("k", std::string("v\0\"", 3)), Delete("b")}});
}

TEST_CASE("a client that was killed leaves a transaction of unknown outcome", "[transactions]") {
  const History history = Parse(
      "1 begin 10 100\n"
      "1 write \"k\" \"v\"\n"
      "1 scan \"a\" \"z\" : \"k\" \"v");  // The last line has no end of line.
  REQUIRE(history == History{{.client = 1,
                              .begin = 10,
                              .outcome = Outcome::kUnknown,
                              .start_ts = 100,
                              .operations = {Write("k", "v")}}});
}

TEST_CASE("a bad line is named", "[transactions]") {
  REQUIRE(ErrorOf("begin 1\n") == "line 2: not a client and an event: begin 1");
  REQUIRE(ErrorOf("\n1 jump 1\n") == "line 3: unknown event: 1 jump 1");
  REQUIRE(ErrorOf("1 begin\n") == "line 2: wrong time: 1 begin");
  REQUIRE(ErrorOf("1 begin 1 x\n") == "line 2: wrong timestamp: 1 begin 1 x");
  REQUIRE(ErrorOf("1 committed 1\n") ==
          "line 2: the client has no open transaction: 1 committed 1");
  const std::string begin = "1 begin 5\n";
  REQUIRE(ErrorOf(begin + begin) ==
          "line 3: the client's last transaction has no outcome yet: 1 begin 5");
  REQUIRE(ErrorOf(begin + "1 aborted 4\n") == "line 3: the client's time went back: 1 aborted 4");
  REQUIRE(ErrorOf(begin + "1 unknown 6 7\n") ==
          "line 3: a commit timestamp without a commit: 1 unknown 6 7");
  for (const std::string line :
       {"1 read \"k\"", "1 read k -", "1 read \"k\" - \"v\"", "1 write \"k\"", "1 delete \"k\" 1",
        "1 scan \"a\"", "1 scan \"a\" \"z\" \"b\"", "1 scan \"a\" \"z\" : \"b\" -"}) {
    REQUIRE(ErrorOf(begin + line + "\n") == "line 3: wrong arguments: " + line);
  }
  History history;
  REQUIRE(StdView(ParseHistory("nokv-history 1\n", history).message()) ==
          "line 1: a history begins with \"nokv-transactions 1\"");
}

TEST_CASE("written and read again, a history is the same", "[transactions]") {
  Random random(1);
  for (const bool has_lists : {false, true}) {
    History history = Simulate({.has_lists = has_lists, .one_unknown_in = 10}, random);
    History again;
    REQUIRE(ParseHistory(FormatHistory(history), again).ok());
    std::stable_partition(history.begin(), history.end(),
                          [](const Transaction& each) { return each.end != kNever; });
    REQUIRE(again == history);
  }
}

}  // namespace nokv::transactions::history_test
