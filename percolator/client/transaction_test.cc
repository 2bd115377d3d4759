// Tests of the public interface of Transaction.
#include "percolator/client/transaction.h"

#include "percolator/client/key_ranges.h"
#include "percolator/client/read_set.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

namespace nokv::client {
namespace {

struct Shop : Fixture {
  Shop() : Fixture({"h", "p"}) {}

  Transaction Begin(const TransactionOptions& options = {}) {
    return Transaction(client, world.time, options);
  }

  static std::string Show(const absl::StatusOr<std::optional<std::string>>& value) {
    if (!value.ok()) return std::string(StdView(value.status().message()));
    return value->value_or("(absent)");
  }

  // All rows as "a=1 b=2", read in pages of at most `rows_max` rows.
  static std::string ScanAll(Transaction& transaction, RangeRequest request) {
    std::string all;
    for (int pages = 0; pages < 100; ++pages) {
      const auto page = transaction.Scan(request);
      REQUIRE(page.ok());
      REQUIRE(page->rows.size() <= request.rows_max);
      for (const RangePage::Row& row : page->rows) all += row.key + "=" + row.value + " ";
      if (!page->resume) return all;
      (request.is_reverse ? request.end : request.start) = *page->resume;
    }
    return "a scan that does not end: " + all;
  }
};

TEST_CASE("a transaction reads one snapshot and its own writes", "[client][txn]") {
  Shop f;
  f.Put("a", "1");
  f.Put("m", "2");
  Transaction transaction = f.Begin({.isolation = Isolation::kSnapshot});
  REQUIRE(transaction.start() == mvcc::Timestamp());
  REQUIRE(f.Show(transaction.Get("a")) == "1");
  f.Put("m", "newer");
  REQUIRE(f.Show(transaction.Get("m")) == "2");
  REQUIRE_OK(transaction.Put("z", "3"));
  REQUIRE_OK(transaction.Delete("a"));
  REQUIRE(f.Show(transaction.Get("a")) == "(absent)");
  REQUIRE(f.Show(transaction.Get("z")) == "3");
  const auto all = transaction.BatchGet({"z", "m", "a", "x"});
  REQUIRE(*all == std::vector<std::optional<std::string>>{"3", "2", std::nullopt, std::nullopt});
  REQUIRE(f.Get("z") == "(absent)");
  REQUIRE(transaction.Commit().ok());
  REQUIRE(f.Get("z") == "3");
  REQUIRE(f.Get("a") == "(absent)");
  REQUIRE(f.Get("m") == "newer");
}

TEST_CASE("a transaction that is over says so", "[client][txn]") {
  Shop f;
  Transaction transaction = f.Begin();
  REQUIRE_OK(transaction.Put("a", "1"));
  SECTION("committed") { REQUIRE(transaction.Commit().ok()); }
  SECTION("rolled back") { REQUIRE_OK(transaction.Rollback()); }
  SECTION("failed") {
    REQUIRE(f.Show(transaction.Get("a")) == "1");
    REQUIRE(f.Show(transaction.Get("b")) == "(absent)");
    f.Put("a", "other");
    REQUIRE(absl::IsAborted(transaction.Commit().status()));
  }
  REQUIRE(absl::IsFailedPrecondition(transaction.Get("a").status()));
  REQUIRE(absl::IsFailedPrecondition(transaction.Put("a", "2")));
  REQUIRE(absl::IsFailedPrecondition(transaction.Scan({}).status()));
  REQUIRE(absl::IsFailedPrecondition(transaction.Commit().status()));
  REQUIRE_OK(transaction.Rollback());
}

TEST_CASE("a scan has the transaction's own writes, in both directions and over pages",
          "[client][txn]") {
  Shop f;
  for (const char* key : {"b", "d", "i", "q", "s"}) f.Put(key, "0");
  Transaction transaction = f.Begin();
  REQUIRE_OK(transaction.Put("a", "1"));
  REQUIRE_OK(transaction.Put("d", "1"));
  REQUIRE_OK(transaction.Put("e", "1"));
  REQUIRE_OK(transaction.Put("x", "1"));
  REQUIRE_OK(transaction.Delete("i"));
  REQUIRE_OK(transaction.Delete("y"));
  const uint32_t rows_max = GENERATE(1u, 2u, 3u, 100u);
  REQUIRE(f.ScanAll(transaction, {.rows_max = rows_max}) == "a=1 b=0 d=1 e=1 q=0 s=0 x=1 ");
  REQUIRE(f.ScanAll(transaction, {.is_reverse = true, .rows_max = rows_max}) ==
          "x=1 s=0 q=0 e=1 d=1 b=0 a=1 ");
  REQUIRE(f.ScanAll(transaction, {.start = "d", .end = "s", .rows_max = rows_max}) ==
          "d=1 e=1 q=0 ");
  REQUIRE(f.ScanAll(transaction, {.start = "d",
                                  .end = "s",
                                  .is_reverse = true,
                                  .is_keys_only = true,
                                  .rows_max = rows_max}) == "q= e= d= ");
  REQUIRE(f.ScanAll(transaction, {.start = "s", .end = "b", .rows_max = rows_max}).empty());
}

TEST_CASE("commands stay small even if keys are long", "[client][txn]") {
  Shop f;
  size_t longest = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    longest = std::max(longest, command.ByteSizeLong());
    return TestWorld::Fate::kArrives;
  };
  Transaction transaction = f.Begin({.isolation = Isolation::kSerializable});
  std::vector<std::string> keys;
  for (int i = 0; i < 250; ++i) keys.push_back(std::to_string(i) + std::string(40'000, 'k'));
  REQUIRE_OK(transaction.BatchGet(keys).status());
  for (const std::string& key : keys) REQUIRE_OK(transaction.Put(key, "v"));
  REQUIRE(transaction.Commit().ok());
  CHECK(longest < 2 << 20);
}

TEST_CASE("inserts and deletes of one transaction add up", "[client][txn]") {
  Shop f;
  f.Put("old", "0");
  Transaction transaction = f.Begin();
  SECTION("an insert of a key that is there fails at the commit") {
    REQUIRE_OK(transaction.Insert("old", "1"));
    SECTION("as it is") {}
    SECTION("with another value") { REQUIRE_OK(transaction.Put("old", "2")); }
    SECTION("deleted again") { REQUIRE_OK(transaction.Delete("old")); }
    REQUIRE(absl::IsAlreadyExists(transaction.Commit().status()));
    REQUIRE(f.Get("old") == "0");
  }
  SECTION("an insert after an own delete") {
    REQUIRE_OK(transaction.Delete("old"));
    REQUIRE_OK(transaction.Insert("old", "1"));
    REQUIRE(absl::IsAlreadyExists(transaction.Insert("old", "2")));
    REQUIRE(transaction.Commit().ok());
    REQUIRE(f.Get("old") == "1");
  }
  SECTION("an insert that is deleted again") {
    REQUIRE_OK(transaction.Insert("new", "1"));
    REQUIRE_OK(transaction.Delete("new"));
    REQUIRE(transaction.Commit().ok());
    REQUIRE(f.Get("new") == "(absent)");
  }
}

TEST_CASE("a time to live is counted by PD's clock", "[client][txn]") {
  Shop f;
  f.world.driver_ahead_ms = 3'600'000;
  Transaction transaction = f.Begin();
  REQUIRE_OK(transaction.Put("a", "1", {.ttl = absl::Seconds(10)}));
  REQUIRE(absl::IsInvalidArgument(transaction.Put("a", "1", {.ttl = absl::ZeroDuration()})));
  REQUIRE(transaction.Commit().ok());
  f.world.time.RunFor(absl::Seconds(9));
  REQUIRE(f.Get("a") == "1");
  f.world.time.RunFor(absl::Seconds(2));
  REQUIRE(f.Get("a") == "(absent)");
}

TEST_CASE("a time to live lasts in full after a pause of the client's machine", "[client][txn]") {
  Shop f;
  f.Put("other", "1");
  const mvcc::Timestamp before = f.Now();
  f.world.driver_ahead_ms += 5'000;  // The client's clocks stood still.
  SECTION("a write") {
    REQUIRE(f.blocking.Write({.key = "a", .value = "1", .ttl_ms = 2'000}).ok());
  }
  SECTION("a commit") {
    const Mutation put{.key = "a", .value = "1", .ttl_ms = 2'000};
    REQUIRE(f.blocking.Commit({.start = before, .mutations = {put}}).ok());
  }
  SECTION("a transaction") {
    Transaction transaction = f.Begin();
    REQUIRE_OK(transaction.Put("a", "1", {.ttl = absl::Seconds(2)}));
    REQUIRE(transaction.Commit().ok());
  }
  f.world.time.RunFor(absl::Milliseconds(1'900));
  REQUIRE(f.Get("a") == "1");
}

TEST_CASE("a snapshot of the past can be read and not written", "[client][txn]") {
  Shop f;
  f.Put("a", "old");
  const mvcc::Timestamp past = f.Now();
  f.Put("a", "new");
  Transaction transaction = f.Begin({.read_at = past});
  REQUIRE(f.Show(transaction.Get("a")) == "old");
  REQUIRE(absl::IsFailedPrecondition(transaction.Put("a", "1")));
  REQUIRE(absl::IsFailedPrecondition(transaction.GetForUpdate("a").status()));
  REQUIRE(*transaction.Commit() == past);
}

TEST_CASE("what a transaction can read is kept for as long as it lives", "[client][txn]") {
  Shop f;
  {
    Transaction transaction = f.Begin();
    REQUIRE(transaction.Get("a").ok());
    f.world.time.RunFor(absl::Milliseconds(400));
    REQUIRE(f.world.gc_holds.empty());  // Only transactions older than half a second need a hold.
    f.world.time.RunFor(absl::Milliseconds(400));
    REQUIRE(f.world.gc_holds.size() == 1);
    REQUIRE(f.world.gc_holds.begin()->second == transaction.start().bits());
    f.world.gc_holds.clear();
    f.world.time.RunFor(absl::Seconds(12));
    REQUIRE(f.world.gc_holds.size() == 1);
  }
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.gc_holds.empty());
  const size_t waiting = f.world.time.waiting();
  f.world.time.RunFor(absl::Seconds(10));
  REQUIRE(f.world.time.waiting() <= waiting);
}

TEST_CASE("two clients that read at the same timestamp have a hold each", "[client][txn]") {
  Shop f;
  const mvcc::Timestamp past = f.Now();
  Client other({.network = f.world,
                .pd = f.world,
                .timer = f.world.time,
                .clock = f.world.time,
                .executor = f.world.time},
               {.seed = 2});
  {
    const Transaction first = f.Begin({.read_at = past});
    {
      const Transaction second(other, f.world.time, {.read_at = past});
      f.world.time.RunFor(absl::Seconds(1));
      REQUIRE(f.world.gc_holds.size() == 2);
    }
    f.world.time.RunFor(absl::Seconds(1));
    REQUIRE(f.world.gc_holds.size() == 1);
  }
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.gc_holds.empty());
}

TEST_CASE("a key that was read for update must not change", "[client][txn]") {
  Shop f;
  f.Put("a", "1");
  Transaction transaction = f.Begin();
  REQUIRE(f.Show(transaction.GetForUpdate("a")) == "1");
  REQUIRE_OK(transaction.Put("z", "1"));
  f.Put("a", "2");
  REQUIRE(absl::IsAborted(transaction.Commit().status()));
  REQUIRE(f.Get("z") == "(absent)");
}

TEST_CASE("by default a transaction notices what others did to its reads", "[client][txn]") {
  Shop f;
  f.Put("a", "1");
  f.Put("i", "1");
  const bool is_strict = GENERATE(true, false);
  Transaction transaction = is_strict ? f.Begin() : f.Begin({.isolation = Isolation::kSnapshot});
  SECTION("of a key") {
    REQUIRE(f.Show(transaction.Get("a")) == "1");
    f.Put("a", "2");
  }
  SECTION("of a range") {
    REQUIRE(f.ScanAll(transaction, {.start = "i", .rows_max = 1}) == "i=1 ");
    f.Put("x", "phantom");
  }
  SECTION("of a batch") {
    REQUIRE(transaction.BatchGet({"a", "none"}).ok());
    f.Put("none", "1");
  }
  REQUIRE_OK(transaction.Put("z", "1"));
  REQUIRE(absl::IsAborted(transaction.Commit().status()) == is_strict);
  REQUIRE(f.Get("z") == (is_strict ? "(absent)" : "1"));
}

TEST_CASE("an iterator conflicts only with the keys that it has passed", "[client][txn]") {
  Shop f;
  for (const char* key : {"j2", "j4", "j6"}) f.Put(key, "1");
  Transaction transaction = f.Begin();
  const bool is_reverse = GENERATE(false, true);
  const int steps = GENERATE(1, 3);
  const std::unique_ptr<Iterator> rows = transaction.NewIterator({.prefix = "j"});
  is_reverse ? rows->SeekToLast() : rows->SeekToFirst();
  for (int i = 0; i < steps; ++i) is_reverse ? rows->Prev() : rows->Next();
  const std::string changed = GENERATE("j1", "j4", "j7");
  f.Put(changed, "2");
  REQUIRE_OK(transaction.Put("z", "1"));
  const bool is_passed = steps == 3 || changed != (is_reverse ? "j1" : "j7");
  REQUIRE(absl::IsAborted(transaction.Commit().status()) == is_passed);
}

TEST_CASE("a function runs again after a conflict, and never after an undetermined outcome",
          "[client][txn]") {
  Shop f;
  f.Put("a", "1");
  int runs = 0;
  const auto increment = [&](Transaction& transaction) {
    ++runs;
    const auto value = transaction.Get("a");
    RETURN_IF_ERROR(value.status());
    if (runs <= 3) f.Put("a", "1" + **value);
    return transaction.Put("a", **value + "!");
  };
  const auto run = [&](absl::Duration timeout) {
    return RunTransaction(f.client, f.world.time, {.timeout = timeout}, increment).status();
  };
  SECTION("conflicts") {
    REQUIRE_OK(run(absl::Seconds(10)));
    REQUIRE(runs == 4);
    REQUIRE(f.Get("a") == "1111!");
  }
  SECTION("undetermined") {
    runs = 10;
    f.world.fate = [](const std::string&, const kv::v1::Command& command) {
      return command.has_prewrite() ? TestWorld::Fate::kReplyLost : TestWorld::Fate::kArrives;
    };
    REQUIRE(IsUndetermined(run(absl::Seconds(4))));
    REQUIRE(runs == 11);
  }
  SECTION("a failure of the function") {
    const absl::Status status =
        RunTransaction(f.client, f.world.time, {}, [&](Transaction& transaction) {
          REQUIRE_OK(transaction.Put("a", "2"));
          return absl::NotFoundError("no such account");
        }).status();
    REQUIRE(absl::IsNotFound(status));
    REQUIRE(f.Get("a") == "1");
  }
}

TEST_CASE("ranges that were read are merged where they touch", "[client][txn]") {
  ReadSet reads;
  for (const KeyRange& range : std::vector<KeyRange>{{"c", "e"},
                                                     {"g", "i"},
                                                     {"e", "f"},
                                                     {"x", ""},
                                                     {"a", "b"},
                                                     {"d", "h"},
                                                     {"y", "z"},
                                                     {"gg", "h"}}) {
    reads.AddRange(range);
  }
  reads.AddKey("k", false);
  reads.AddKey("l", false);
  reads.AddKey("m", true);
  WriteBuffer writes;
  REQUIRE_OK(writes.Put("l", "1", 0));
  REQUIRE_OK(writes.Put("m", "1", 0));
  CommitRequest request;
  reads.MoveTo(writes, request);
  REQUIRE(request.read_ranges == std::vector<KeyRange>{{"a", "b"}, {"c", "i"}, {"x", ""}});
  REQUIRE(request.read_keys == std::vector<std::string>{"k", "m"});
}

TEST_CASE("too many reads become ranges that still cover them all", "[client][txn]") {
  ReadSet reads;
  const auto key_of = [](size_t i) { return fmt::format("{}/{:06}", i % 2 == 0 ? "a" : "z", i); };
  for (size_t i = 0; i <= kTransactionReadsMax; ++i) reads.AddKey(key_of(i), false);
  CommitRequest request;
  reads.MoveTo(WriteBuffer(), request);
  CHECK(request.read_keys.size() + request.read_ranges.size() == kTransactionReadsMax / 2);
  CHECK_FALSE(IsInRanges(request.read_ranges, "m"));
  size_t covered = 0;
  for (size_t i = 0; i <= kTransactionReadsMax; ++i) {
    const std::string key = key_of(i);
    const bool is_single = std::ranges::binary_search(request.read_keys, key);
    covered += is_single || IsInRanges(request.read_ranges, key) ? 1 : 0;
  }
  CHECK(covered == kTransactionReadsMax + 1);
}

}  // namespace
}  // namespace nokv::client
