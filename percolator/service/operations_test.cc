#include "percolator/service/operations.h"

#include "percolator/client/commit.h"
#include "percolator/service/test_calls.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::txn {
namespace {

using Fate = client::TestWorld::Fate;

TEST_CASE("a transaction reads its snapshot and writes keys of three regions", "[txn]") {
  Calls calls;
  const uint64_t start_ts = calls.Start();
  const auto committed = calls.Write(start_ts, {Put("z", "3"), Put("a", "1"), Put("m", "2")});
  REQUIRE(committed.ok());
  CHECK(committed->commit_ts() > start_ts);

  v1::BatchGetRequest batch;
  for (const char* const key : {"m", "nobody", "a", "m"}) batch.add_keys(key);
  for (const uint64_t read_ts : {start_ts, committed->commit_ts()}) {
    batch.set_read_ts(read_ts);
    const auto found = calls.Call<v1::BatchGetRequest, v1::BatchGetResponse>(&BatchGet, batch);
    REQUIRE(found.ok());
    std::string values;
    for (const v1::KeyValue& pair : found->found()) values += pair.key() + pair.value();
    CHECK(values == (read_ts == start_ts ? "" : "m2a1m2"));
  }

  v1::GetRequest get;
  get.set_key("z");
  const auto newest = calls.Call<v1::GetRequest, v1::GetResponse>(&Get, get);
  REQUIRE(newest.ok());
  CHECK(newest->found().value() == "3");
  CHECK(newest->found().commit_ts() == committed->commit_ts());
  get.set_key("nobody");
  CHECK_FALSE(calls.Call<v1::GetRequest, v1::GetResponse>(&Get, get)->has_found());
}

TEST_CASE("each refusal of a commit has a code, a reason and the key", "[txn]") {
  Calls calls;
  calls.Put("taken", "1");
  v1::Mutation insert = Put("taken", "2");
  insert.set_kind(v1::MUTATION_KIND_INSERT);
  v1::Mutation unknown = Put("k", "1");
  unknown.set_kind(static_cast<v1::MutationKind>(99));
  const uint64_t stale_ts = calls.Start();
  calls.Put("changed", "1");
  const uint64_t future_ts = calls.Start() + (uint64_t{60'000} << mvcc::Timestamp::kCounterBits);

  struct Case {
    uint64_t start_ts;
    v1::Mutation mutation;
    absl::StatusCode code;
    v1::ErrorReason reason;
    std::string key;
  };

  const std::string large(client::kValueBytesMax, 'v');
  const std::vector<Case> cases = {
      {stale_ts, Put("changed", "2"), absl::StatusCode::kAborted, v1::ERROR_REASON_CONFLICT,
       "changed"},
      {calls.Start(), insert, absl::StatusCode::kAlreadyExists, v1::ERROR_REASON_KEY_EXISTS,
       "taken"},
      {calls.Start(), Put("\xff", "1"), absl::StatusCode::kInvalidArgument,
       v1::ERROR_REASON_INVALID_KEY, "\xff"},
      {calls.Start(), unknown, absl::StatusCode::kInvalidArgument, v1::ERROR_REASON_INVALID_REQUEST,
       "k"},
      {calls.Start(), Put("k", large), absl::StatusCode::kInvalidArgument,
       v1::ERROR_REASON_TOO_LARGE, ""},
      {future_ts, Put("k", "1"), absl::StatusCode::kInvalidArgument, v1::ERROR_REASON_FROM_FUTURE,
       ""},
  };
  for (const Case& refused : cases) {
    const auto answer = calls.Write(refused.start_ts, {Put("b", "1"), refused.mutation});
    INFO(StdView(answer.status().message()));
    REQUIRE(answer.status().code() == refused.code);
    const v1::Error detail = DetailOf(answer.status());
    CHECK(detail.reason() == refused.reason);
    CHECK(detail.key() == refused.key);
    CHECK(calls.Get("b") == "(absent)");
  }
}

TEST_CASE("a commit after a rollback is refused, and says so", "[txn]") {
  Calls calls;
  const uint64_t start_ts = calls.Start();
  v1::GetStatusRequest status;
  status.set_start_ts(start_ts);
  status.set_primary_key("a");
  const auto state = [&] {
    return calls.Call<v1::GetStatusRequest, v1::GetStatusResponse>(&GetStatus, status)->state();
  };
  CHECK(state() == v1::TRANSACTION_STATE_IN_PROGRESS);
  status.set_must_end(true);
  CHECK(state() == v1::TRANSACTION_STATE_ROLLED_BACK);
  const auto answer = calls.Write(start_ts, {Put("a", "1"), Put("z", "1")});
  CHECK(absl::IsAborted(answer.status()));
  CHECK(DetailOf(answer.status()).reason() == v1::ERROR_REASON_ROLLED_BACK);
}

TEST_CASE("a commit without an answer says that it may have been done, and can be repeated",
          "[txn]") {
  Calls calls;
  const uint64_t start_ts = calls.Start();
  calls.world.fate = [](const std::string&, const kv::v1::Command& command) {
    return command.has_prewrite() ? Fate::kReplyLost : Fate::kArrives;
  };
  const std::vector<v1::Mutation> mutations = {Put("a", "1")};
  const auto unknown = calls.Write(start_ts, mutations, absl::Seconds(5));
  CHECK(absl::IsUnavailable(unknown.status()));
  CHECK(DetailOf(unknown.status()).reason() == v1::ERROR_REASON_OUTCOME_UNKNOWN);
  calls.world.fate = nullptr;
  const auto repeated = calls.Write(start_ts, mutations);
  REQUIRE(repeated.ok());
  CHECK(calls.Commits("a") == std::vector<uint64_t>{repeated->commit_ts()});
}

TEST_CASE("while PD is silent, calls end with its name", "[txn]") {
  Calls calls;
  const uint64_t start_ts = calls.Start();
  calls.world.time.RunFor(absl::Minutes(1));
  calls.world.is_pd_silent = true;
  const auto begun = calls.Call<v1::BeginRequest, v1::BeginResponse>(&Begin, {}, absl::Seconds(1));
  const auto commit = calls.Write(start_ts, {Put("a", "1"), Put("z", "1")}, absl::Seconds(1));
  for (const absl::Status& status : {begun.status(), commit.status()}) {
    CHECK(absl::IsUnavailable(status));
    CHECK(DetailOf(status).reason() == v1::ERROR_REASON_PD_UNAVAILABLE);
  }
}

TEST_CASE("serializable transactions name what they have read", "[txn]") {
  Calls calls;
  calls.Put("read", "1");
  for (const bool by_range : {false, true}) {
    for (const bool is_changed : {false, true}) {
      v1::CommitRequest request = CommitOf(calls.Start(), {Put("written", "1")});
      if (by_range) {
        request.mutable_reads()->add_ranges()->set_start_key("r");
      } else {
        request.mutable_reads()->add_keys("read");
      }
      calls.Put(is_changed ? "read" : "b", "2");
      const auto answer = calls.Call<v1::CommitRequest, v1::CommitResponse>(&Commit, request);
      CHECK(answer.ok() != is_changed);
    }
  }
}

TEST_CASE("pages of a scan have every key once, in both directions, up to the limit", "[txn]") {
  Calls calls;
  std::string forwards;
  std::string backwards;
  for (const char* const key : {"a", "g", "h", "k", "p", "q", "z"}) {
    calls.Put(key, "1");
    forwards += key;
    backwards = key + backwards;
  }
  calls.world.rows_per_page = 2;
  const auto scan = [&](bool is_reverse, uint64_t limit) {
    v1::ScanRequest request;
    request.set_read_ts(calls.Start());
    request.set_reverse(is_reverse);
    request.set_limit(limit);
    PagedScan pages(request);
    std::string keys;
    while (pages.has_more()) {
      client::ScanRequest next = pages.NextPage(absl::Seconds(10));
      next.bytes_max = 3;  // Two rows reach this limit.
      auto page = calls.blocking.Scan(next);
      REQUIRE(page.ok());
      const v1::ScanResponse response = pages.Take(*std::move(page));
      for (const v1::KeyValue& pair : response.found()) keys += pair.key();
    }
    return keys;
  };
  CHECK(scan(false, 0) == forwards);
  CHECK(scan(true, 0) == backwards);
  for (const uint64_t limit : {1, 2, 5, 7, 100}) {
    CHECK(scan(false, limit) == forwards.substr(0, limit));
    CHECK(scan(true, limit) == backwards.substr(0, limit));
  }
}

TEST_CASE("a scan passes more empty regions than the time of one page allows", "[txn]") {
  Calls calls;
  calls.Put("a", "1");
  calls.Put("z", "1");
  for (int i = 0; i < 2000; ++i) calls.world.Split(fmt::format("q{:04}", i));
  v1::ScanRequest request;
  request.set_read_ts(calls.Start());
  std::string keys;
  int pages = 0;
  for (PagedScan scan(request); scan.has_more(); ++pages) {
    auto page = calls.blocking.Scan(scan.NextPage(absl::Milliseconds(40)));
    REQUIRE(page.ok());
    const v1::ScanResponse response = scan.Take(*std::move(page));
    for (const v1::KeyValue& pair : response.found()) keys += pair.key();
  }
  CHECK(keys == "az");
  CHECK(pages > 1);
}

TEST_CASE("a commit with a key that is too hot names the key", "[txn]") {
  Calls calls;
  calls.world.refuse = [](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_key_too_hot()->set_key("b");
    return command.has_prewrite() ? std::optional(error) : std::nullopt;
  };
  const absl::Status failure = calls.Write(calls.Start(), {Put("a", "1"), Put("b", "2")}).status();
  CHECK(absl::IsResourceExhausted(failure));
  CHECK(DetailOf(failure).reason() == v1::ERROR_REASON_KEY_TOO_HOT);
  CHECK(DetailOf(failure).key() == "b");
}

TEST_CASE("a commit on a closed cluster says that a restore is not complete", "[txn]") {
  Calls calls;
  calls.world.refuse = [](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_being_restored();
    return command.has_prewrite() ? std::optional(error) : std::nullopt;
  };
  const absl::Status failure = calls.Write(calls.Start(), {Put("a", "1")}).status();
  CHECK(absl::IsFailedPrecondition(failure));
  CHECK(DetailOf(failure).reason() == v1::ERROR_REASON_BEING_RESTORED);
  CHECK_THAT(failure.ToString(), Catch::Contains("a restore or an import is not complete"));
}

TEST_CASE("reads that can't be answered as asked are refused", "[txn]") {
  Calls calls;
  const uint64_t start_ts = calls.Start();
  const auto reason = [&](const v1::BatchGetRequest& request) {
    const auto answer = calls.Call<v1::BatchGetRequest, v1::BatchGetResponse>(&BatchGet, request);
    return DetailOf(answer.status()).reason();
  };
  v1::BatchGetRequest request;
  request.add_keys("a");
  CHECK(reason(request) == v1::ERROR_REASON_INVALID_REQUEST);  // The request has no timestamp.
  request.set_read_ts(start_ts + (uint64_t{60'000} << mvcc::Timestamp::kCounterBits));
  CHECK(reason(request) == v1::ERROR_REASON_FROM_FUTURE);
  request.set_read_ts(start_ts);
  request.add_keys("");
  CHECK(reason(request) == v1::ERROR_REASON_INVALID_KEY);
  request.clear_keys();
  for (int i = 0; i <= kBatchKeysMax; ++i) request.add_keys("a");
  CHECK(reason(request) == v1::ERROR_REASON_TOO_LARGE);

  for (const char* const key : {"a", "b", "m"}) {
    calls.Put(key, std::string(client::kValueBytesMax - 1, 'v'));
  }
  request.clear_keys();
  for (const char* const key : {"a", "b", "m"}) request.add_keys(key);
  request.set_read_ts(calls.Start());
  CHECK(reason(request) == v1::ERROR_REASON_TOO_LARGE);
}

TEST_CASE("only a page of one row is larger than clients accept by default", "[txn]") {
  Calls calls;
  const std::vector<size_t> sizes = {400'000, 400'000, 3'900'000, 400'000, 10};
  for (size_t i = 0; i < sizes.size(); ++i) {
    calls.Put("a" + std::to_string(i), std::string(sizes[i], 'd'));
  }
  v1::ScanRequest request;
  request.set_read_ts(calls.Start());
  request.set_reverse(GENERATE(false, true));
  std::vector<size_t> found;
  for (PagedScan pages(request); pages.has_more();) {
    auto page = calls.blocking.Scan(pages.NextPage(absl::Seconds(10)));
    REQUIRE(page.ok());
    const v1::ScanResponse response = pages.Take(*std::move(page));
    CHECK(response.ByteSizeLong() < 4 << 20);
    for (const v1::KeyValue& row : response.found()) found.push_back(row.value().size());
  }
  if (request.reverse()) std::reverse(found.begin(), found.end());
  CHECK(found == sizes);
}

}  // namespace
}  // namespace nokv::txn
