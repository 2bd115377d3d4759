#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "engine/vfs/scratch_directory.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace nokv::transaction_test {
namespace {

using Rows = std::vector<std::string>;  // "key=value"

Rows ReadAll(Transaction& transaction, const IteratorOptions& options = {}) {
  const std::unique_ptr<Iterator> it = transaction.NewIterator(options);
  Rows rows;
  const auto add = [&] { rows.push_back(fmt::format("{}={}", it->key(), it->value())); };
  for (it->SeekToLast(); it->Valid(); it->Prev()) add();
  const Rows backwards(rows.rbegin(), rows.rend());
  rows.clear();
  for (it->SeekToFirst(); it->Valid(); it->Next()) add();
  REQUIRE(it->status().ok());
  REQUIRE(rows == backwards);
  return rows;
}

std::string GetOr(Transaction& transaction, std::string_view key, std::string absent = "-") {
  const auto value = transaction.Get(key);
  REQUIRE(value.ok());
  return value->value_or(absent);
}

// Moves what was written into tables, and drops everything that no reader can see.
void MoveToTables(DB& db) { REQUIRE(db.CompactRange(kDefaultColumnFamily, "", "").ok()); }

TEST_CASE("a transaction reads one state and its own writes, and nobody else sees them", "[db]") {
  TestDatabase bench;
  bench.Open();
  for (const char* key : {"a", "b", "c"}) REQUIRE(bench.db->Set(key, "old").ok());
  const auto transaction = bench.db->BeginTransaction();
  REQUIRE(bench.db->Set("a", "new").ok());
  REQUIRE(bench.db->Delete("c").ok());
  REQUIRE(ReadAll(*transaction) == Rows{"a=old", "b=old", "c=old"});
  transaction->Set("b", "mine");
  transaction->Set("bb", "mine");
  transaction->Delete("c");
  transaction->SetWithTTL("d", "short", absl::Seconds(1));
  REQUIRE(ReadAll(*transaction) == Rows{"a=old", "b=mine", "bb=mine", "d=short"});
  REQUIRE(ReadAll(*transaction, {.prefix = "b"}) == Rows{"b=mine", "bb=mine"});
  REQUIRE(ReadAll(*transaction, {.lower_bound = "b", .upper_bound = "c"}) ==
          Rows{"b=mine", "bb=mine"});
  REQUIRE(GetOr(*transaction, "a") == "old");
  REQUIRE(GetOr(*transaction, "b") == "mine");
  REQUIRE(GetOr(*transaction, "c") == "-");
  bench.clock.Advance(absl::Seconds(1));
  REQUIRE(GetOr(*transaction, "d") == "-");
  REQUIRE(*bench.db->Get("a", {.snapshot = &transaction->snapshot()}) == "old");
  REQUIRE(bench.Get("b") == "old");
  REQUIRE(absl::IsAborted(transaction->Commit()));
  REQUIRE(bench.Get("b") == "old");
  REQUIRE(absl::IsFailedPrecondition(transaction->Commit()));
  REQUIRE(absl::IsFailedPrecondition(transaction->Get("a").status()));
}

TEST_CASE("an iterator of a transaction turns around and shows later writes", "[db]") {
  TestDatabase bench;
  bench.Open();
  for (const char* key : {"b", "d", "f"}) REQUIRE(bench.db->Set(key, "db").ok());
  const auto transaction = bench.db->BeginTransaction();
  for (const char* key : {"a", "d", "e"}) transaction->Set(key, "own");
  const std::unique_ptr<Iterator> it = transaction->NewIterator();
  it->Seek("c");
  REQUIRE(it->key() == "d");
  REQUIRE(it->value() == "own");
  it->Prev();
  REQUIRE(it->key() == "b");
  it->Next();
  REQUIRE(it->key() == "d");
  transaction->Set("dd", "later");
  transaction->Delete("e");
  it->Next();
  REQUIRE(it->key() == "dd");
  it->Next();
  REQUIRE(it->key() == "f");
  it->Prev();
  REQUIRE(it->key() == "dd");
  it->SeekForPrev("cc");
  REQUIRE(it->key() == "b");
  it->Prev();
  REQUIRE(it->key() == "a");
  it->Prev();
  REQUIRE_FALSE(it->Valid());
  REQUIRE(it->status().ok());
}

// A change by another writer while the transaction runs.
struct Meanwhile {
  const char* name;
  std::function<absl::Status(DB& db)> write;
  bool conflicts = true;
};

const std::vector<Meanwhile>& Writes() {
  static const std::vector<Meanwhile> kWrites = {
      {"set", [](DB& db) { return db.Set("k", "2"); }},
      {"set to the same value", [](DB& db) { return db.Set("k", "1"); }},
      {"delete", [](DB& db) { return db.Delete("k"); }},
      {"delete range", [](DB& db) { return db.DeleteRange("j", "l"); }},
      {"load",
       [](DB& db) {
         const auto load = *db.NewBulkLoad();
         RETURN_IF_ERROR(load->Set("k", "2"));
         return load->Commit();
       }},
      {"load that deletes a range",
       [](DB& db) {
         const auto load = *db.NewBulkLoad();
         RETURN_IF_ERROR(load->DeleteRange("j", "l"));
         return load->Commit();
       }},
      {"other keys",
       [](DB& db) {
         RETURN_IF_ERROR(db.DeleteRange("j", "k"));
         RETURN_IF_ERROR(db.Set("kk", "2"));
         return db.Delete("z");
       },
       false},
      {"other load",
       [](DB& db) {
         const auto load = *db.NewBulkLoad();
         RETURN_IF_ERROR(load->Set("j", "2"));
         RETURN_IF_ERROR(load->Set("kk", "2"));
         return load->Commit();
       },
       false},
      {"nothing", [](DB&) { return absl::OkStatus(); }, false},
  };
  return kWrites;
}

TEST_CASE("a commit fails if what it read or wrote has changed, wherever the change is", "[db]") {
  TestDatabase bench;
  bench.Open();
  REQUIRE(bench.db->Set("k", "1").ok());
  if (GENERATE(false, true)) MoveToTables(*bench.db);
  const Meanwhile& meanwhile = GENERATE(from_range(Writes()));
  const std::string use = GENERATE("read", "write", "iterate");
  const std::string then = GENERATE("", "flush", "compact", "flush and write");
  INFO(meanwhile.name << ", " << use << ", " << then);

  const auto transaction = bench.db->BeginTransaction();
  if (use == "read") REQUIRE(GetOr(*transaction, "k") == "1");
  if (use == "write") transaction->Set("k", "mine");
  if (use == "iterate") {
    REQUIRE(ReadAll(*transaction, {.lower_bound = "k", .upper_bound = "kk"}) == Rows{"k=1"});
  }
  transaction->Set("result", "done");
  REQUIRE(meanwhile.write(*bench.db).ok());
  if (then == "flush" || then == "flush and write") REQUIRE(bench.db->Flush().ok());
  if (then == "flush and write") REQUIRE(bench.db->Set("unrelated", "1").ok());
  if (then == "compact") MoveToTables(*bench.db);

  const absl::Status status = transaction->Commit();
  REQUIRE(absl::IsAborted(status) == meanwhile.conflicts);
  REQUIRE(status.ok() == !meanwhile.conflicts);
  REQUIRE(bench.Get("result") == (meanwhile.conflicts ? std::nullopt : std::optional("done")));
  REQUIRE(bench.db->Verify().ok());
}

TEST_CASE("a row that appears in a range that was iterated over is a conflict", "[db]") {
  TestDatabase bench;
  bench.Open();
  REQUIRE(bench.db->Set("b", "1").ok());
  REQUIRE(bench.db->Set("d", "1").ok());
  const auto commit = [&](const std::function<void(Iterator&)>& move, const std::string& added) {
    const auto transaction = bench.db->BeginTransaction();
    {
      const std::unique_ptr<Iterator> it = transaction->NewIterator();
      move(*it);
    }
    transaction->Set("result", "1");
    REQUIRE(bench.db->Set(added, "").ok());
    if (GENERATE_COPY(false, true)) REQUIRE(bench.db->Flush().ok());
    const absl::Status status = transaction->Commit();
    REQUIRE((status.ok() || absl::IsAborted(status)));
    REQUIRE(bench.db->Delete(added).ok());
    return status.ok();
  };
  const auto first = [](Iterator& it) { it.SeekToFirst(); };
  const auto seek_c = [](Iterator& it) { it.Seek("c"); };
  const auto before_c = [](Iterator& it) { it.SeekForPrev("c"); };
  const auto turn = [](Iterator& it) {
    it.SeekToFirst();
    it.Next();
    it.Prev();
  };
  REQUIRE_FALSE(commit(first, "a"));
  REQUIRE(commit(first, "c"));
  REQUIRE(commit(seek_c, "bb"));
  REQUIRE_FALSE(commit(seek_c, "cc"));
  REQUIRE(commit(seek_c, "dd"));
  REQUIRE(commit(before_c, "a"));
  REQUIRE_FALSE(commit(before_c, "bb"));
  REQUIRE(commit(before_c, "cc"));
  REQUIRE_FALSE(commit(turn, "a"));
  REQUIRE_FALSE(commit(turn, "c"));
  REQUIRE(commit(turn, "dd"));
  const auto last = [](Iterator& it) { it.SeekToLast(); };  // The row "result".
  REQUIRE(commit(last, "e"));
  REQUIRE_FALSE(commit(last, "s"));
}

TEST_CASE("a transaction that only reads commits, whatever others write", "[db]") {
  TestDatabase bench;
  bench.Open();
  REQUIRE(bench.db->Set("k", "1").ok());
  const auto transaction = bench.db->BeginTransaction();
  REQUIRE(GetOr(*transaction, "k") == "1");
  REQUIRE(bench.db->Set("k", "2").ok());
  REQUIRE(transaction->Commit().ok());
}

TEST_CASE("errors of writes are returned by the commit, which changes nothing", "[db]") {
  TestDatabase bench;
  bench.Open();
  const auto commit = [&](const std::function<void(Transaction&)>& write) {
    const auto transaction = bench.db->BeginTransaction({.bytes_max = 1000});
    transaction->Set("k", "1");
    write(*transaction);
    transaction->Set("k", "2");
    return transaction->Commit();
  };
  const auto set = [](std::string key, std::string value) {
    return [=](Transaction& transaction) { transaction.Set(key, value); };
  };
  REQUIRE(absl::IsInvalidArgument(commit(set("", "1"))));
  REQUIRE(absl::IsResourceExhausted(commit(set("a", std::string(1000, 'x')))));
  REQUIRE(absl::IsInvalidArgument(commit([](Transaction& transaction) {
    transaction.Add({ChangeKind::kDeleteRange, kDefaultColumnFamily, 0, "a", "b"});
  })));
  REQUIRE(absl::IsInvalidArgument(
      commit([](Transaction& transaction) { transaction.Set("a", "1", {99}); })));
  REQUIRE(bench.Get("k") == std::nullopt);
  // Replaced values don't count.
  REQUIRE(commit([](Transaction& transaction) {
            for (int i = 0; i < 100; ++i) transaction.Set("a", std::string(500, 'x'));
          }).ok());
  REQUIRE(bench.Get("k") == "2");
}

TEST_CASE("reads above the limit of a transaction become ranges, which still conflict", "[db]") {
  TestDatabase bench;
  bench.Open();
  for (int i = 0; i < 300; ++i) REQUIRE(bench.db->Set(fmt::format("row{:03}", i), "v").ok());
  const auto transaction = bench.db->BeginTransaction({.bytes_max = 1000});
  std::unique_ptr<Iterator> rows = transaction->NewIterator();
  for (rows->Seek("row"); rows->Valid(); rows->Next()) {
    const std::string number(rows->key().substr(3));
    REQUIRE(transaction->Get("a" + number).ok());
    transaction->NewIterator({.prefix = "b" + number})->SeekToFirst();
  }
  REQUIRE(rows->status().ok());
  rows.reset();
  const std::string changed = GENERATE("a000", "a150", "b007x", "row299x", "other");
  REQUIRE(bench.db->Set(changed, "new").ok());
  transaction->Set("k", "1");
  REQUIRE(transaction->Commit().code() ==
          (changed == "other" ? absl::StatusCode::kOk : absl::StatusCode::kAborted));
}

TEST_CASE("a duration as an expiry date is refused", "[db]") {
  TestDatabase bench;
  bench.Open();
  REQUIRE(bench.db->Set("k", "old").ok());
  WriteBatch batch;
  batch.SetWithExpiry("k", "new", 3'600'000);
  CHECK(absl::IsInvalidArgument(bench.db->Write(batch)));
  const auto transaction = bench.db->BeginTransaction();
  transaction->SetWithExpiry("k", "new", bench.clock.WallMillis() / 1000 + 3600);
  CHECK(absl::IsInvalidArgument(transaction->Commit()));
  CHECK(absl::IsInvalidArgument((*bench.db->NewBulkLoad())->SetWithExpiry("k", "new", 1)));
  CHECK(bench.Get("k") == "old");
}

TEST_CASE("RunTransaction() begins again after a conflict", "[db]") {
  TestDatabase bench;
  bench.Open();
  int runs = 0;
  const auto increment = [&](Transaction& transaction) -> absl::Status {
    const int present = std::stoi(GetOr(transaction, "n", "0"));
    if (++runs <= 2) REQUIRE(bench.db->Set("n", std::to_string(10 * runs)).ok());
    transaction.Set("n", std::to_string(present + 1));
    return absl::OkStatus();
  };
  REQUIRE(bench.db->RunTransaction(increment).ok());
  REQUIRE(runs == 3);
  REQUIRE(bench.Get("n") == "21");
  const auto fail = [](Transaction& transaction) -> absl::Status {
    transaction.Set("n", "0");
    return NotFoundError("no such account");
  };
  REQUIRE(absl::IsNotFound(bench.db->RunTransaction(fail)));
  REQUIRE(bench.Get("n") == "21");
  const auto always = [&](Transaction& transaction) -> absl::Status {
    transaction.Set("n", "0");
    return bench.db->Set("n", "1");
  };
  REQUIRE(absl::IsAborted(bench.db->RunTransaction(always)));
}

TEST_CASE("transactions of several threads have the result of some order", "[db][threads]") {
  constexpr int kAccounts = 12;
  constexpr int kThreads = 4;
  constexpr int kSeats = 150;
  const vfs::ScratchDirectory scratch;
  // Little memory, so that flushes come between reads and commits.
  const std::unique_ptr<DB> db = *DB::Open({.directory = scratch.Path("db"),
                                            .durability = Durability::kProcess,
                                            .memory_bytes = 256 << 10});
  for (int i = 0; i < kAccounts; ++i) REQUIRE(db->Set(fmt::format("account{}", i), "100").ok());
  std::atomic<int> failures{0};

  const auto transfer = [&](Random& random) {
    const std::string from = fmt::format("account{}", random.Uniform(kAccounts));
    const std::string to = fmt::format("account{}", random.Uniform(kAccounts));
    return db->RunTransaction([&](Transaction& transaction) -> absl::Status {
      for (const auto& [account, change] : {std::pair(from, -1), std::pair(to, 1)}) {
        ASSIGN_OR_RETURN(const std::optional<std::string> balance, transaction.Get(account));
        transaction.Set(account, std::to_string(std::stoi(balance.value_or("0")) + change));
      }
      transaction.Set(fmt::format("receipt{}", random.Next()), std::string(100, 'x'));
      return absl::OkStatus();
    });
  };
  // Finds out by iterating whether a seat is free: two threads must not take the last one.
  const auto take_seat = [&](Random& random) {
    return db->RunTransaction([&](Transaction& transaction) -> absl::Status {
      const std::unique_ptr<Iterator> seats = transaction.NewIterator({.prefix = "seat"});
      int taken = 0;
      for (seats->SeekToFirst(); seats->Valid(); seats->Next()) ++taken;
      if (taken < kSeats) transaction.Set(fmt::format("seat{}", random.Next()), "");
      return seats->status();
    });
  };
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      Random random(static_cast<uint64_t>(t));
      for (int i = 0; i < 1500; ++i) {
        const absl::Status status = i % 10 == 0 ? take_seat(random) : transfer(random);
        if (!status.ok() && !absl::IsAborted(status)) ++failures;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  REQUIRE(failures == 0);
  REQUIRE(db->GetStats().flushes > 0);
  int total = 0;
  for (int i = 0; i < kAccounts; ++i) total += std::stoi(**db->Get(fmt::format("account{}", i)));
  REQUIRE(total == 100 * kAccounts);
  REQUIRE(ReadAll(*db->BeginTransaction(), {.prefix = "seat"}).size() == kSeats);
}

}  // namespace
}  // namespace nokv::transaction_test
