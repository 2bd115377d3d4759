// Tests how readers and writers handle the locks of live and dead transactions.
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <map>

namespace nokv::client {
namespace {

using Fate = TestWorld::Fate;

TEST_CASE("a get of a key that stays locked is fast", "[client][txn]") {
  Wide f;
  f.Put("m", "old");
  const mvcc::Timestamp before = f.Now();
  f.DieAt([](const kv::v1::Command& command) { return command.has_commit(); });
  REQUIRE(f.world.data.Locked().size() == 3);
  for (int i = 0; i < 10; ++i) {
    REQUIRE(f.TimeOf([&] { REQUIRE(f.Get("m") == "old"); }) < absl::Milliseconds(10));
    REQUIRE(f.TimeOf([&] { REQUIRE(f.All(f.Now()) == "-old-"); }) < absl::Milliseconds(10));
    REQUIRE(f.All(before) == "-old-");
  }
  // The locks of a dead client expire. After that they block no other client.
  f.world.time.RunFor(absl::Seconds(4));
  REQUIRE(f.Get("m") == "old");
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().size() < 3);
  REQUIRE(f.TimeOf([&] { f.Put("m", "new"); }) < absl::Milliseconds(10));
  REQUIRE(f.Get("m") == "new");
}

TEST_CASE("readers of one transaction share the question about it", "[client][txn]") {
  Wide f;
  f.Put("m", "old");
  f.DieAt([](const kv::v1::Command& command) { return command.has_commit(); });
  int questions = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    questions += command.has_check_txn_status();
    return Fate::kArrives;
  };
  int answers = 0;
  for (int i = 0; i < 100; ++i) {
    f.client.Get({.key = "m"}, [&](const auto& value) { answers += (*value)->bytes == "old"; });
  }
  f.world.time.RunFor(absl::Milliseconds(50));
  REQUIRE(answers == 100);
  REQUIRE(questions <= 2);
}

TEST_CASE("once the primary is committed, readers see all keys, whoever is dead", "[client][txn]") {
  Wide f;
  std::vector<Mutation> mutations = kAcross;
  for (int i = 0; i < 30; ++i) mutations.push_back({.key = fmt::format("n{}", i), .value = "v"});
  const mvcc::Timestamp before = f.Now();
  f.DieAt([](const kv::v1::Command& command) { return command.has_resolve_lock(); }, mutations);
  REQUIRE(f.world.data.Locked().size() == 32);
  SECTION("a get") { REQUIRE(f.Get("m") == "2"); }
  SECTION("a batch") { REQUIRE(f.All(f.Now()) == "123"); }
  SECTION("a scan") {
    REQUIRE(f.blocking.Scan({.at = f.Now()})->rows.size() == 33);
    REQUIRE(f.world.data.Locked().empty());
  }
  SECTION("a scan backwards") {
    REQUIRE(f.blocking.Scan({.is_reverse = true, .at = f.Now()})->rows.size() == 33);
  }
  SECTION("a write") {
    REQUIRE(f.Commit(f.Now(), {{.key = "m", .value = "new"}}) == "committed");
    REQUIRE(f.Get("m") == "new");
  }
  REQUIRE(f.All(before) == "---");
  REQUIRE(f.Get("n7") == "v");
}

TEST_CASE("a read waits while a full disk keeps it from settling a lock", "[client][txn]") {
  const auto refused = GENERATE(kv::v1::Command::kCheckTxnStatus, kv::v1::Command::kResolveLock);
  Wide f;
  f.DieAt([](const kv::v1::Command& command) { return command.has_resolve_lock(); });
  int attempts = 0;
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_disk_full();
    const bool is_full = command.request_case() == refused && ++attempts <= 3;
    return is_full ? std::optional(error) : std::nullopt;
  };
  SECTION("a get") { REQUIRE(f.Get("m") == "2"); }
  SECTION("a batch") { REQUIRE(f.All(f.Now()) == "123"); }
  SECTION("a scan") { REQUIRE(f.blocking.Scan({.at = f.Now()}).value().rows.size() == 3); }
  REQUIRE(attempts > 3);
}

TEST_CASE("a lock with another transaction's start and hash decides nothing about it",
          "[client][txn]") {
  Wide f;
  kv::v1::Command forged;
  f.DieAt([&forged](const kv::v1::Command& command) {
    if (command.has_prewrite()) forged = command;
    return command.has_resolve_lock();
  });
  REQUIRE(f.world.data.Locked().size() == 2);
  kv::v1::PrewriteRequest& prewrite = *forged.mutable_prewrite();
  REQUIRE(prewrite.mutations_size() == 1);
  prewrite.mutable_mutations(0)->set_key("m-forged");
  prewrite.set_primary_key("m-forged");
  REQUIRE(f.world.data.Serve(forged, {}).prewrite().has_done());
  // The forged lock expires, so the reader rolls it back and cleans its region.
  f.world.time.RunFor(absl::Seconds(5));
  f.Get("m-forged");
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().size() == 2);
  REQUIRE(f.All(f.Now()) == "123");
}

TEST_CASE("locks that name each other as their primary stop no reader, and expire",
          "[client][txn]") {
  Wide f;
  f.Put("m", "old");
  kv::v1::Command command;
  kv::v1::PrewriteRequest& prewrite = *command.mutable_prewrite();
  f.DieAt([&prewrite](const kv::v1::Command& sent) {
    if (sent.has_prewrite()) prewrite = sent.prewrite();
    return sent.has_prewrite();
  });
  prewrite.set_start_ts(f.Now().bits());
  for (const bool is_first : {true, false}) {
    prewrite.mutable_mutations(0)->set_key(is_first ? "m" : "z");
    prewrite.set_primary_key(is_first ? "z" : "m");
    REQUIRE(f.world.data.Serve(command, {}).prewrite().has_done());
  }
  REQUIRE(f.Get("m") == "old");
  REQUIRE(f.world.data.Locked().size() == 2);
  f.world.time.RunFor(absl::Seconds(5));
  for (const char* key : {"m", "z"}) f.Put(key, "new");
  REQUIRE(f.world.data.Locked().empty());
}

TEST_CASE("a client that dies while it locks leaves nothing behind", "[client][txn]") {
  Wide f;
  int prewrites = 0;
  f.DieAt([&](const kv::v1::Command& command) {
    // The first prewrite locks the primary.
    return command.has_prewrite() && ++prewrites == 2;
  });
  SECTION("only the primary is locked") { REQUIRE(f.Get("a") == "(absent)"); }
  SECTION("readers don't wait, and later writers only for the lock's life") {
    REQUIRE(f.TimeOf([&] { f.Put("a", "new"); }) < absl::Milliseconds(4100));
    REQUIRE(f.All(f.Now()) == "new--");
  }
}

TEST_CASE("transactions that want each other's keys don't wait for each other", "[client][txn]") {
  Wide f;
  std::map<std::string, int> outcomes;
  const absl::Duration took = f.TimeOf([&] {
    for (int round = 0; round < 20; ++round) {
      for (int i = 0; i < 4; ++i) {
        f.client.GetTimestamp(absl::Seconds(1), [&](const auto& start) {
          f.client.Commit({.start = *start, .mutations = kAcross},
                          [&](const auto& outcome) { ++outcomes[f.Show(outcome).substr(0, 8)]; });
        });
      }
      f.world.time.RunFor(absl::Milliseconds(100));
    }
  });
  CAPTURE(outcomes);
  REQUIRE(took <= absl::Seconds(3));
  REQUIRE(outcomes["committe"] >= 20);
  REQUIRE(outcomes["committe"] + outcomes["conflict"] == 80);
}

}  // namespace
}  // namespace nokv::client
