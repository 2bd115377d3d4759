#include "tests/checker/transactions/calls.h"

#include <catch2/catch.hpp>

namespace nokv::transactions {
namespace {

// Key "a" gets the value 100 at 10. It expires at 50.
struct SmallLog {
  SmallLog() {
    Put("a", "100", 10).changes[0].ttl_ms = 40;
    log["a"][10].expiry_ms = 50;
  }

  Call& Put(const std::string& key, const std::string& value, Timestamp at) {
    log[key][at] = {value};
    return calls.emplace_back(Call{.outcome = Outcome::kCommitted,
                                   .commit_ts = at,
                                   .changes = {{.key = key, .value = value}}});
  }

  std::string Finding() const {
    const std::string text = CheckCalls(calls, log, {.ttl_error_ms = 0});
    return text.empty() ? "none" : text.substr(0, text.find(':'));
  }

  VersionLog log;
  std::vector<Call> calls;
};

}  // namespace

TEST_CASE_METHOD(SmallLog, "an addition of unknown outcome applies at most once", "[calls]") {
  calls.push_back({.changes = {{.kind = Change::Kind::kAdd, .key = "a", .delta = 3}}});
  CHECK(Finding() == "none");
  log["a"][20] = {"103", 50};
  CHECK(Finding() == "none");
  SECTION("twice") { log["a"][30] = {"106", 50}; }
  SECTION("although it was refused") { calls.back().outcome = Outcome::kAborted; }
  CHECK(Finding() == "extra write");
}

TEST_CASE_METHOD(SmallLog, "a call that was reported as unknown can't commit later", "[calls]") {
  Put("b", "1", 30).outcome = Outcome::kUnknown;
  calls.back().latest_ts = 30;
  CHECK(Finding() == "none");
  calls.back().latest_ts = 29;
  CHECK(Finding() == "late commit");
}

TEST_CASE_METHOD(SmallLog, "a check holds at the commit", "[calls]") {
  Put("b", "1", 30).checks = {{"a", 10}, {"c", 0}};
  CHECK(Finding() == "none");
  SECTION("overwritten") { Put("a", "2", 20); }
  SECTION("inserted") { Put("c", "2", 20); }
  SECTION("expired") { Put("b", "2", 50).checks = {{"a", 10}}; }
  CHECK(Finding() == "skipped check");
}

TEST_CASE_METHOD(SmallLog, "a check fails only if it was false during its call", "[calls]") {
  calls.push_back({.outcome = Outcome::kAborted,
                   .earliest_ts = 10,
                   .latest_ts = 30,
                   .checks = {{"a", 10}},
                   .has_failed_check = true});
  CHECK(Finding() == "true check refused");
  Put("a", "2", 20);
  CHECK(Finding() == "none");
}

TEST_CASE_METHOD(SmallLog, "only a resumable delete may miss a concurrent insert", "[calls]") {
  Put("b", "1", 20);
  calls.push_back({.outcome = Outcome::kCommitted,
                   .earliest_ts = 10,
                   .latest_ts = 40,
                   .deleted = Span{"a", "c"},
                   .is_atomic = false});
  CHECK(Finding() == "missed row");
  log["a"][30] = {};
  CHECK(Finding() == "none");
  calls.back().is_atomic = true;
  calls.back().commit_ts = 30;
  CHECK(Finding() == "missed row");
  log["b"][30] = {};
  CHECK(Finding() == "none");
  log["c"][30] = {};
  CHECK(Finding() == "extra write");
}

TEST_CASE_METHOD(SmallLog, "a value is counted until its time to live ends", "[calls]") {
  calls.push_back({.read_ts = 49, .reads = {{.span = {"a", "z"}, .count = 1}}});
  CHECK(Finding() == "none");
  calls.back().read_ts = 50;
  CHECK(Finding() == "wrong read");
  log["a"][10].expiry_ms = 51;
  CHECK(Finding() == "wrong expiry");
}

TEST_CASE_METHOD(SmallLog, "serializable calls have no write skew", "[calls]") {
  const Timestamp second = GENERATE(30U, 31U);
  Put("x", "1", 30).reads = {{.span = Span::Of("y")}};
  Put("y", "1", second).reads = {{.span = Span::Of("x")}};
  calls[1].read_ts = calls[2].read_ts = 20;
  calls[1].is_serializable = true;
  CHECK(Finding() == "none");
  calls[2].is_serializable = true;
  CHECK(Finding() == (second == 30 ? "cycle at one timestamp" : "outdated read"));
}

}  // namespace nokv::transactions
