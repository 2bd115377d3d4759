#include "percolator/service/request_shape.h"
#include "percolator/service/test_calls.h"

#include <catch2/catch.hpp>

namespace nokv::txn {
namespace {

TEST_CASE("a field that doesn't belong to its mutation fails the whole commit", "[txn]") {
  Calls calls;
  for (const char* const mutation :
       {"PUT ttl_ms: 1", "PUT version: 1", "DELETE end_key: 'z'", "PUT_WITH_TTL",
        "PUT_WITH_TTL ttl_ms: 1 expiry_ms: 1", "INSERT_WITH_TTL ttl_ms: 18446744073709551615",
        "CHECK_VERSION value: 'v'", "DELETE_RANGE version: 1"}) {
    CAPTURE(mutation);
    const auto bad =
        FromText<v1::Mutation>(std::string("key: 'k' kind: MUTATION_KIND_") + mutation);
    const absl::Status status = calls.Write(calls.Start(), {Put("b", "1"), bad}).status();
    CHECK(DetailOf(status).reason() == v1::ERROR_REASON_INVALID_REQUEST);
  }
  CHECK(calls.Get("b") == "(absent)");
}

TEST_CASE("requests without a clear meaning are refused", "[txn]") {
  Calls calls;
  const std::string commit = "new_snapshot: true mutations {kind: MUTATION_KIND_PUT key: 'k'} ";
  for (const char* const more : {"start_ts: 1", "reads {}", "turn {owner: 1 write_keys: 'k'}",
                                 "mutations {kind: MUTATION_KIND_DELETE_RANGE}"}) {
    CHECK(calls.Try(&txn::Commit, commit + more) == "INVALID_REQUEST");
  }
  for (const char* const write :
       {"key: 'k'", "key: 'k' remove: false", "key: 'k' add: 1 ttl_ms: 1"}) {
    CHECK(calls.Try<v1::WriteRequest, v1::WriteResponse>(&txn::Write, write) == "INVALID_REQUEST");
  }
  CHECK(calls.Try(&BatchGet, "read_ts: 1 new_snapshot: true") == "INVALID_REQUEST");
  CHECK(calls.Try(&Count, "") == "INVALID_REQUEST");
  CHECK(calls.Try(&DeletePart, "") == "INVALID_REQUEST");
  CHECK(calls.Try(&KeepAlive, "turn {write_keys: 'k'}") == "INVALID_REQUEST");
  CHECK(calls.Try(&BeginAndGet, "turn {read_keys: '\\377'}") == "INVALID_KEY");
  CHECK(calls.world.commands <= 1);  // The refused commit ends its turn.
}

TEST_CASE("a transaction may have read ranges without keys", "[txn]") {
  Calls calls;
  v1::CommitRequest request = CommitOf(calls.Start(), {Put("k", "1")});
  *request.mutable_reads() = FromText<v1::Reads>(
      "ranges {start_key: 'b' end_key: 'b'} ranges {start_key: 'c' end_key: 'a'} ranges "
      "{start_key: '\\377'}");
  calls.Put("b", "1");
  CHECK(calls.Call(&txn::Commit, request).ok());
}

TEST_CASE("the keys of a turn are counted before they are parsed", "[txn]") {
  auto request = FromText<v1::BeginAndGetRequest>("keys: 'no message'");
  for (int i = 0; i < kTurnKeysMax; ++i) request.mutable_turn()->add_write_keys();
  const std::string bytes = request.SerializeAsString();
  CHECK(CheckShape<v1::BeginAndGetRequest>(bytes).ok());
  CHECK(DetailOf(CheckShape<v1::BeginAndGetRequest>(bytes + bytes)).reason() ==
        v1::ERROR_REASON_TOO_LARGE);
}

TEST_CASE("a call that fails leaves no turn", "[txn]") {
  Calls calls;
  calls.Put("a", "1");
  int ends = 0;
  calls.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    ends += command.has_end_turns() && !command.end_turns().only_extends() ? 1 : 0;
    return client::TestWorld::Fate::kArrives;
  };
  SECTION("the first reads") {
    calls.world.is_pd_silent = true;
    CHECK(calls.Try(&BeginAndGet, "for_update: 'a'") == "PD_UNAVAILABLE");
  }
  SECTION("an invalid commit") {
    const auto begun =
        calls.Call(&BeginAndGet, FromText<v1::BeginAndGetRequest>("for_update: 'a'"));
    REQUIRE(begun.ok());
    CHECK(begun->turn().owner() < uint64_t{1} << 53);
    CHECK(ends == 0);
    v1::CommitRequest commit = CommitOf(begun->start_ts(), {Put("", "1")});
    *commit.mutable_turn() = begun->turn();
    CHECK_FALSE(calls.Call(&txn::Commit, commit).ok());
  }
  calls.world.time.RunFor(absl::Milliseconds(100));
  CHECK(ends == 1);
}

TEST_CASE("a count stops when its caller is gone", "[txn]") {
  Calls calls;
  const std::atomic<bool> is_over = true;
  const auto count = client::Await<v1::CountResponse>(calls.world.time, [&](auto done) {
    Count(calls.client, FromText<v1::CountRequest>("new_snapshot: true"), {.is_over = &is_over},
          done);
  });
  CHECK(absl::IsCancelled(count.status()));
}

}  // namespace
}  // namespace nokv::txn
