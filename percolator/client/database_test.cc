// Database, and the ranges and turns of its transactions.
#include "percolator/client/database.h"

#include "percolator/client/footprint.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

namespace nokv::client {
namespace {

struct Tables : Wide {
  using Wide::Wide;

  void Fill(const std::string& prefix, int keys) {
    const TestData::Version version{.commit = Now().bits(), .start = 1, .value = "v"};
    for (int i = 0; i < keys; ++i) world.data.Add(fmt::format("{}{:04}", prefix, i), version);
  }

  Database db{client, world.time};
};

TEST_CASE("a database changes single keys", "[client][database]") {
  Tables f;
  REQUIRE_OK(f.db.Put("a", "1"));
  const mvcc::Timestamp first = f.db.GetWithVersion("a")->value().commit;
  CHECK_FALSE(*f.db.CompareAndSet("a", {}, "2"));
  CHECK(*f.db.CompareAndSet("a", first, "3"));
  CHECK_FALSE(*f.db.CompareAndSet("a", first, std::nullopt));
  CHECK(*f.db.Add("a", 4) == 7);
  REQUIRE_OK(f.db.Delete("a"));
  CHECK(*f.db.CompareAndSet("a", {}, "text", {.ttl = absl::Seconds(1)}));
  CHECK(absl::IsFailedPrecondition(f.db.Add("a", 1).status()));
  REQUIRE_OK(f.db.Put("b", "2", {.ttl = absl::Seconds(1)}));
  CHECK(*f.db.Get("b") == "2");
  f.world.time.RunFor(absl::Seconds(2));
  CHECK(*f.db.Count({}) == 0);
}

TEST_CASE("an iterator walks through one snapshot of a prefix", "[client][database]") {
  Tables f;
  for (const char* prefix : {"a", "a\xff", "b"}) f.Fill(prefix, 100);
  const auto rows = f.db.NewIterator({.prefix = "a\xff"});
  REQUIRE_OK(f.db.DeleteRange("a", ""));
  int n = 0;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
    REQUIRE(rows->key().substr(2) == fmt::format("{:04}", n++));
  }
  CHECK(n == 100);
  for (rows->SeekToLast(); rows->Valid(); rows->Prev()) --n;
  CHECK(n == 0);
  rows->SeekForPrev("a\3770050");
  rows->Next();
  CHECK(rows->key().substr(2) == "0051");
  rows->Prev();
  CHECK(rows->key().substr(2) == "0050");
  f.world.is_down = {{1, true}, {2, true}, {3, true}};
  rows->Seek("a");
  CHECK_FALSE(rows->Valid());
  CHECK(absl::IsUnavailable(rows->status()));
}

TEST_CASE("a range is deleted in parts, past locks, without system keys", "[client][database]") {
  Tables f({.key_owner = mvcc::KeyOwner::kSystem});
  for (const char* prefix : {"a", "m", "z"}) f.Fill(prefix, 3000);
  f.Put("\xffsystem", "stays");
  f.DieAt([](const kv::v1::Command& command) { return command.has_commit(); },
          {{.key = "a0700"}, {.key = "m0003"}});
  CHECK(absl::IsInvalidArgument(f.db.DeleteRange("", "")));
  CHECK(*f.db.Count({}) == 9001);
  KeyRange rest{.start = "a0001"};
  uint64_t first = 0;
  const auto stop = [&](uint64_t deleted, const std::string& resume) {
    first = deleted;
    rest.start = resume;
    return absl::CancelledError();
  };
  CHECK(absl::IsCancelled(f.db.DeleteRange(rest, stop).status()));
  CHECK(first + *f.db.DeleteRange(rest) == 8999);
  CHECK(*f.db.Count({}) == 2);
}

TEST_CASE("a deletion misses no key if its region splits and merges again", "[client][database]") {
  Tables f;
  f.Fill("a", 10);
  int whole = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    const int keys = command.prewrite().mutations_size();
    if (keys == 10 && ++whole == 1) {
      f.world.Split("a0005");
      return TestWorld::Fate::kLost;
    }
    if (keys != 5 || f.world.regions.size() == 3) return TestWorld::Fate::kArrives;
    f.world.time.After(absl::Milliseconds(10), [&] { f.world.Merge("a"); });
    return TestWorld::Fate::kReplyLost;
  };
  REQUIRE_OK(f.db.DeleteRange("a", "b"));
  CHECK(*f.db.Count({}) == 0);
}

TEST_CASE("a transaction that deletes a range runs again after an insert", "[client][database]") {
  Tables f;
  f.Fill("m", 30);
  uint64_t runs = 0;
  const absl::Status status = f.db.RunTransaction([&](Transaction& transaction) {
    REQUIRE_OK(transaction.Put("m-own", "1"));
    CHECK(*transaction.DeleteRange(PrefixRange("m")) == 31 + runs);
    CHECK(*transaction.Count({}) == 0);
    if (++runs == 1) f.Put("m-other", "1");
    return transaction.Insert("m0001", "new");
  });
  REQUIRE_OK(status);
  CHECK(runs == 2);
  CHECK(*f.db.Count({}) == 1);
}

TEST_CASE("a transaction takes a turn on request, or after two losses", "[client][database]") {
  Tables f;
  int way = GENERATE(0, 1, 2);
  bool has_turn = false;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    has_turn |= command.has_take_turn();
    return TestWorld::Fate::kArrives;
  };
  int losses = -1;
  const auto body = [&](Transaction& transaction) {
    ++losses;
    REQUIRE(
        (way == 1 ? transaction.BatchGetForUpdate({"z", "a"}) : transaction.BatchGet({"z"})).ok());
    if (!has_turn) f.Put("z", "rival");
    return transaction.Put("z", "1");
  };
  TransactionOptions options;
  if (way == 2) options.turn.write_keys = {"z"};
  REQUIRE_OK(f.db.RunTransaction(body, options));
  CHECK(losses == (way == 0 ? kLossesBeforeTurn : 0));
}

TEST_CASE("a turn is kept only while its transaction makes progress", "[client][database]") {
  Tables f;
  Transaction transaction(f.client, f.world.time);
  REQUIRE(transaction.GetForUpdate("a").ok());
  const auto is_extended = [&] {
    const int before = f.world.commands;
    f.world.time.RunFor(absl::Seconds(2));
    return f.world.commands > before;
  };
  for (int i = 0; i < 5; ++i) {
    REQUIRE_OK(transaction.Put("a", "1"));
    CHECK(is_extended());
  }
  f.world.time.RunFor(absl::Seconds(2));
  CHECK_FALSE(is_extended());
}

TEST_CASE("the next turn covers keys that differ between attempts", "[client][database]") {
  Footprint footprint({});
  footprint.NoteScan(PrefixRange("queue/"));
  footprint.NoteScan(PrefixRange("prices/"));
  for (const char* key : {"limit", "job/198"}) footprint.NoteRead(key);
  for (const char* key : {"queue/1", "job/198"}) footprint.NoteWrite(key);
  const TurnKeys turn = footprint.NextTurn();
  CHECK(turn.write_keys == std::vector<std::string>{"job/198"});
  CHECK(turn.read_keys == std::vector<std::string>{"limit"});
  CHECK(turn.write_ranges == std::vector{PrefixRange("queue/")});
  CHECK(turn.read_ranges == std::vector{PrefixRange("prices/")});
  footprint.NoteConflict("job/199");
  CHECK(footprint.NextTurn().write_ranges ==
        std::vector{PrefixRange("job/"), PrefixRange("queue/")});
}

TEST_CASE("with snapshot isolation a turn has only written keys, until those change",
          "[client][database]") {
  Footprint footprint({}, /*do_reads_conflict=*/false);
  footprint.NoteScan(PrefixRange("queue/"));
  footprint.NoteWrite("queue/1");
  for (int loss = 0; loss < 2; ++loss) {
    footprint.NoteConflict("queue/1");
    const TurnKeys turn = footprint.NextTurn();
    CHECK(turn.write_keys == std::vector<std::string>{"queue/1"});
    CHECK(turn.write_ranges.size() + turn.read_ranges.size() == 0);
  }
  footprint.NoteConflict("queue/2");
  CHECK(footprint.NextTurn().write_ranges == std::vector{PrefixRange("queue/")});
}

}  // namespace
}  // namespace nokv::client
