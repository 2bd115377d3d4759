// Histories with timestamps: what each snapshot must have.
#include "tests/checker/transactions/test_transactions.h"

namespace nokv::transactions::snapshots_test {
namespace {

constexpr Level kSnapshot = Level::kSnapshot;
constexpr Level kSerializable = Level::kSerializable;

Transaction Reader(Timestamp start_ts, std::vector<Operation> operations) {
  return At(start_ts, 0, Committed(std::move(operations)));
}

}  // namespace

TEST_CASE("a read is the newest version at its snapshot", "[transactions]") {
  const History writers = {At(1, 10, Committed({Write("x", "1")})),
                           At(11, 20, Committed({Write("x", "2")})),
                           At(21, 30, Committed({Delete("x")}))};
  const auto find = [&](Timestamp start_ts, Content x) {
    History history = writers;
    history.push_back(Reader(start_ts, {Read("x", std::move(x))}));
    return Find(kSnapshot, history);
  };
  const std::string wrong = "wrong snapshot";
  REQUIRE(find(9, {}) == "none");
  REQUIRE(find(9, {"1"}) == wrong);
  REQUIRE(find(10, {"1"}) == "none");
  REQUIRE(find(10, {}) == wrong);
  REQUIRE(find(20, {"2"}) == "none");
  REQUIRE(find(25, {"1"}) == wrong);
  REQUIRE(find(30, {}) == "none");
  REQUIRE(find(30, {"2"}) == wrong);
}

TEST_CASE("a list has all elements that were committed before its snapshot", "[transactions]") {
  const History writers = {At(1, 10, Committed({Append("x", "1")})),
                           At(11, 20, Committed({Append("x", "2")})),
                           At(21, 30, Committed({Append("x", "3")}))};
  const auto find = [&](Content x) {
    History history = writers;
    history.push_back(Reader(40, {Read("x", std::move(x))}));
    return Find(kSnapshot, history);
  };
  REQUIRE(find({"1", "2", "3"}) == "none");
  REQUIRE(find({"1", "2"}) == "wrong snapshot");
  REQUIRE(find({"1", "3"}) == "wrong snapshot");
  REQUIRE(find({"2", "1", "3"}) == "incompatible order");
}

TEST_CASE("a scan finds just the rows of its snapshot", "[transactions]") {
  const History writers = {At(1, 10, Committed({Write("b", "1"), Write("c", "1")})),
                           At(11, 20, Committed({Delete("c"), Write("d", "1")}))};
  const auto find = [&](Timestamp start_ts, std::vector<Operation> operations) {
    History history = writers;
    history.push_back(Reader(start_ts, std::move(operations)));
    return Find(kSnapshot, history);
  };
  const Row b = {"b", {"1"}};
  const Row c = {"c", {"1"}};
  const Row d = {"d", {"1"}};
  REQUIRE(find(9, {Scan("a", "z")}) == "none");
  REQUIRE(find(15, {Scan("a", "z", {b, c})}) == "none");
  REQUIRE(find(15, {Scan("a", "z", {b})}) == "phantom");
  REQUIRE(find(15, {Scan("a", "z", {b, c, d})}) == "wrong snapshot");
  REQUIRE(find(20, {Scan("a", "z", {b, d})}) == "none");
  REQUIRE(find(20, {Scan("a", "z", {b, c, d})}) == "wrong snapshot");
  REQUIRE(find(20, {Scan("c", "d")}) == "none");
  REQUIRE(find(20, {Scan("c", "")}) == "phantom");
}

TEST_CASE("a scan sees the transaction's own writes in place of others", "[transactions]") {
  const Transaction others = At(1, 10, Committed({Write("b", "1"), Write("c", "1")}));
  const auto find = [&](std::vector<Operation> operations) {
    return Find(kSnapshot, {others, At(11, 20, Committed(std::move(operations)))});
  };
  REQUIRE(find({Delete("b"), Write("d", "1"), Scan("a", "z", {{"c", {"1"}}, {"d", {"1"}}})}) ==
          "none");
  REQUIRE(find({Delete("b"), Write("d", "1"), Scan("a", "z", {{"d", {"1"}}})}) == "phantom");
  REQUIRE(find({Write("b", "2"), Scan("a", "z", {{"b", {"2"}}, {"c", {"1"}}})}) == "none");
}

TEST_CASE("the first committer wins", "[transactions]") {
  const Transaction first = At(1, 10, Committed({Write("x", "1")}));
  const auto find = [&](Timestamp start_ts, Timestamp commit_ts,
                        std::vector<Operation> operations) {
    return Find(kSnapshot, {first, At(start_ts, commit_ts, Committed(std::move(operations)))});
  };
  REQUIRE(find(9, 20, {Write("x", "2")}) == "concurrent writes");
  REQUIRE(find(9, 20, {Read("x"), Write("x", "2")}) == "lost update");
  REQUIRE(find(9, 20, {Write("y", "2")}) == "none");
  REQUIRE(find(10, 20, {Write("x", "2")}) == "none");
  REQUIRE(find(5, 10, {Write("x", "2")}) == "wrong timestamp");
  REQUIRE(find(20, 20, {Write("x", "2")}) == "wrong timestamp");
  // A write without a snapshot happens at its commit.
  REQUIRE(find(0, 20, {Write("x", "2")}) == "none");
  REQUIRE(find(0, 5, {Write("x", "2")}) == "concurrent writes");
}

TEST_CASE("timestamps follow real time", "[transactions]") {
  const Transaction first = During(0, 10, At(5, 8, Committed({Write("x", "1")})));
  const auto find = [&](Time begin, Timestamp start_ts, Options options = {}) {
    return Find(kSnapshot, {first, During(begin, 30, Reader(start_ts, {Read("x")}))}, options);
  };
  REQUIRE(find(11, 7) == "wrong timestamp");
  REQUIRE(find(10, 7) == "none");  // The two transactions overlap.
  REQUIRE(find(11, 7, {.order = Order::kIgnored}) == "none");
  // A snapshot must not be older than one that was read before.
  const Transaction reader = During(11, 12, Reader(20, {Read("x", {"1"})}));
  REQUIRE(Find(kSnapshot, {first, reader, During(13, 14, Reader(15, {Read("x", {"1"})}))}) ==
          "wrong timestamp");
}

TEST_CASE("a transaction of unknown outcome is there or not, for all", "[transactions]") {
  const Transaction open = At(5, 0, Unknown({Write("x", "1"), Write("y", "1")}));
  const auto x = [](Timestamp at, Content found) { return Reader(at, {Read("x", found)}); };
  const auto y = [](Timestamp at, Content found) { return Reader(at, {Read("y", found)}); };
  const std::string wrong = "wrong snapshot";
  REQUIRE(Find(kSnapshot, {open, x(10, {}), y(20, {})}) == "none");
  REQUIRE(Find(kSnapshot, {open, x(10, {}), y(20, {"1"}), x(30, {"1"})}) == "none");
  REQUIRE(Find(kSnapshot, {open, x(10, {"1"}), y(20, {})}) == wrong);
  REQUIRE(Find(kSnapshot, {open, x(10, {"1"}), x(20, {})}) == wrong);
  REQUIRE(Find(kSnapshot, {open, x(4, {"1"})}) == "wrong timestamp");
}

TEST_CASE("a transaction that was reported as unknown can't commit later", "[transactions]") {
  const Transaction open = During(0, 10, At(5, 0, Unknown({Write("x", "1")})));
  const Transaction absent = Reader(10, {Read("x")});
  const Transaction found = During(30, 40, Reader(20, {Read("x", {"1"})}));
  REQUIRE(Find(kSnapshot, {open, During(5, 20, absent), found}) == "none");
  REQUIRE(Find(kSnapshot, {open, During(15, 20, absent)}) == "none");
  REQUIRE(Find(kSnapshot, {open, During(15, 20, absent), found}) == "wrong snapshot");
  REQUIRE(Find(kSnapshot, {During(0, kNever, open), During(15, 20, absent), found}) == "none");
}

TEST_CASE("a transaction of unknown outcome may have been overwritten unseen", "[transactions]") {
  // It must have committed between 5 and 20: after that, another transaction wrote y.
  const Transaction open = At(5, 0, Unknown({Write("x", "1"), Write("y", "1")}));
  const Transaction later = At(20, 30, Committed({Write("y", "2")}));
  const Transaction seen = Reader(40, {Read("x", {"1"}), Read("y", {"2"})});
  REQUIRE(Find(kSnapshot, {open, later, seen}) == "none");
  REQUIRE(Find(kSnapshot, {open, later, seen, Reader(15, {Read("x")})}) == "none");
  REQUIRE(Find(kSnapshot, {open, later, seen, Reader(25, {Read("x")})}) == "wrong snapshot");
  REQUIRE(Find(kSnapshot, {open, At(4, 30, later), seen}) == "concurrent writes");
}

TEST_CASE("deletes of unknown outcome are found by what is missing", "[transactions]") {
  const Transaction writer = At(1, 2, Committed({Write("x", "1"), Write("y", "1")}));
  const Transaction open = At(5, 0, Unknown({Delete("x"), Delete("y")}));
  const auto x = [](Timestamp at, Content found) { return Reader(at, {Read("x", found)}); };
  const auto y = [](Timestamp at, Content found) { return Reader(at, {Read("y", found)}); };
  const std::string wrong = "wrong snapshot";
  REQUIRE(Find(kSnapshot, {writer, open, x(10, {"1"}), x(20, {}), y(30, {})}) == "none");
  REQUIRE(Find(kSnapshot, {writer, open, x(10, {}), x(20, {"1"})}) == wrong);
  REQUIRE(Find(kSnapshot, {writer, open, x(10, {}), y(20, {"1"})}) == wrong);
  REQUIRE(Find(kSnapshot, {writer, open, x(4, {})}) == wrong);
  REQUIRE(Find(kSnapshot, {writer, open, Reader(10, {Scan("a", "z")}), y(20, {})}) == "none");
  REQUIRE(Find(kSnapshot, {writer, open, Reader(10, {Scan("a", "z", {{"y", {"1"}}})})}) == wrong);

  // Two transactions can have deleted x, so the checker does not know whose other writes to expect.
  const Transaction other = At(6, 0, Unknown({Delete("x"), Write("z", "1")}));
  REQUIRE(Find(kSnapshot, {writer, open, other, x(10, {}), y(20, {"1"})}) == "none");
  REQUIRE(Find(kSnapshot, {writer, open, other, x(10, {}), x(20, {"1"})}) == wrong);
}

TEST_CASE("serializable transactions may read what others change before their commit",
          "[transactions]") {
  // The two transactions have a serial order, but it is not the order of their commits.
  const Transaction reader = At(1, 10, Committed({Read("x"), Write("y", "1")}));
  const Transaction writer = At(2, 5, Committed({Write("x", "1")}));
  REQUIRE(Find(kSerializable, {reader, writer}) == "none");
  const Transaction skewed = At(2, 5, Committed({Read("y"), Write("x", "1")}));
  REQUIRE(Find(kSerializable, {reader, skewed}) == "write skew (G2-item)");
  REQUIRE(Find(kSnapshot, {reader, skewed}) == "none");
}

TEST_CASE("a row that was deleted and inserted again has its place", "[transactions]") {
  const History history = {At(1, 10, Committed({Write("x", "1")})),
                           At(11, 20, Committed({Delete("x")})),
                           At(21, 40, Committed({Scan("a", "z"), Write("y", "1")})),
                           At(22, 35, Committed({Read("y"), Write("x", "2")}))};
  REQUIRE(Find(kSnapshot, history) == "none");
  REQUIRE(Find(kSerializable, history) == "phantom");
}

TEST_CASE("each check can be called alone", "[transactions]") {
  ManualClock clock;
  const History timed = {At(1, 10, Committed({Write("x", "1")})), Reader(20, {Read("x")})};
  REQUIRE(CheckSnapshots(timed, clock)->violation->anomaly == Anomaly::kWrongSnapshot);
  REQUIRE(CheckDependencies(timed, kSerializable, clock)->verdict == Verdict::kIsolated);
  const History untimed = {Committed({Write("x", "1")})};
  REQUIRE(CheckSnapshots(untimed, clock).status().code() == absl::StatusCode::kFailedPrecondition);
  REQUIRE(CheckBank(untimed, clock, {}).status().code() == absl::StatusCode::kInvalidArgument);
}

TEST_CASE("every full read of a bank has the same sum", "[transactions]") {
  const Transaction opening = Committed({Write("a1", "50 first"), Write("a2", "50 first")});
  const auto judge = [&](std::vector<Operation> operations, std::optional<int64_t> sum = {}) {
    const Options options = {.bank = Bank{.start = "a", .end = "b", .sum = sum}};
    return Judge(
        {opening, Committed({Scan("a", "b", {{"a1", {"50 first"}}, {"a2", {"50 first"}}})}),
         Committed({Read("a1", {"50 first"}), Write("a1", "20 second")}),
         Committed(std::move(operations))},
        kSnapshot, options);
  };
  REQUIRE(judge({Read("a1", {"50 first"}), Read("a2", {"50 first"})}).sums == 2);
  REQUIRE(judge({Read("a1", {"50 first"})}).sums == 1);  // This is no full read.
  REQUIRE(judge({Read("a1", {"20 second"}), Read("a2", {"50 first"})}).violation->anomaly ==
          Anomaly::kWrongSum);
  REQUIRE(judge({Scan("", "", {{"a1", {"20 second"}}, {"a2", {"50 first"}}})}).violation->anomaly ==
          Anomaly::kWrongSum);
  REQUIRE(judge({}, 99).violation->anomaly == Anomaly::kWrongSum);
  // In the middle of its own transfer a transaction may see any sum.
  REQUIRE(
      judge({Write("a1", "0 third"), Scan("a", "b", {{"a1", {"0 third"}}, {"a2", {"50 first"}}})})
          .sums == 1);

  ManualClock clock;
  const absl::StatusOr<Report> report = CheckBank(
      {Committed({Write("a", "much")}), Committed({Read("a", {"much"})})}, clock, {.bank = Bank{}});
  REQUIRE(StdView(report.status().message()) == "account \"a\" has no number but \"much\"");
}

}  // namespace nokv::transactions::snapshots_test
