// Commits with checks, deleted ranges, times to live and a snapshot of their own.
#include "percolator/client/cause.h"
#include "percolator/client/operations/prepare_commit.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

namespace nokv::client {
namespace {

struct Planning : Wide {
  std::string Run(const CommitRequest& request) {
    const auto outcome = blocking.Commit(request);
    const auto* conflict = outcome.ok() ? std::get_if<Conflict>(&*outcome) : nullptr;
    if (conflict != nullptr && conflict->is_failed_check) return "check of " + conflict->key;
    return Show(outcome);
  }

  bool HasCommitted(const CommitRequest& request) {
    const auto status = blocking.GetStatus({.primary = PrimaryOf(request), .start = request.start});
    return status.ok() && std::holds_alternative<Committed>(*status);
  }
};

TEST_CASE("a check holds from the start to the commit", "[client][plan]") {
  Planning f;
  CommitRequest request{.checks = {{.key = "a", .version = f.Put("a", "1")}, {.key = "m"}}};
  const std::string written = GENERATE("", "a", "z");
  if (!written.empty()) request.mutations = {{.key = written, .value = "2"}};
  const std::string changed = GENERATE("a", "m");
  request.start = f.Now();
  SECTION("a repeat succeeds after a later change") {
    CHECK(f.Run(request) == "committed");
    f.Put(changed, "3");
    CHECK(f.Run(request) == "committed");
    CHECK(f.HasCommitted(request));
  }
  SECTION("a change is a conflict, and fails the check of the next transaction") {
    f.Put(changed, "3");
    CHECK(f.Run(request) == "conflict on " + changed);
    request.start = f.Now();
    CHECK(f.Run(request) == "check of " + changed);
    CHECK(f.Get("z") == "(absent)");
  }
}

TEST_CASE("checks of large values are read in smaller batches", "[client][plan]") {
  Planning f;
  CommitRequest request{.takes_snapshot = true};
  for (const char* key : {"a", "b"}) {
    request.checks.push_back({.key = key, .version = f.Put(key, std::string(5 << 20, 'v'))});
  }
  CHECK(f.Run(request) == "committed");
}

TEST_CASE("a commit deletes its ranges before its mutations apply", "[client][plan]") {
  Planning f;
  REQUIRE(f.Commit(f.Now(), kAcross) == "committed");
  CommitRequest request{.start = f.Now(), .delete_ranges = {{"c", "q"}, {"", "n"}}};
  SECTION("a repeat leaves newer keys alone") {
    request.mutations = {{.kind = Mutation::Kind::kInsert, .key = "m", .value = "9"},
                         {.kind = Mutation::Kind::kLock, .key = "a"}};
    CHECK(f.Run(request) == "committed");
    f.Put("d", "new");
    CHECK(f.Run(request) == "committed");
    CHECK(f.HasCommitted(request));
    CHECK(f.All(f.Now()) + f.Get("d") == "-93new");
  }
  SECTION("an insert after the start is a conflict") {
    f.Put("o", "new");
    CHECK(f.Run(request) == "conflict on o");
    CHECK(f.All(f.Now()) == "123");
  }
  SECTION("a range without keys") {
    request.delete_ranges = {{"zz", ""}};
    CHECK(f.Run(request) == "committed");
    CHECK(f.HasCommitted(request));
  }
  SECTION("bounds in the wrong order") {
    request.delete_ranges = {{"z", "a"}};
    CHECK(absl::IsInvalidArgument(f.blocking.Commit(request).status()));
  }
  SECTION("too many keys") {
    for (size_t i = 2; i < kTransactionKeysMax; ++i) {
      request.mutations.push_back({.key = fmt::format("z{:06}", i)});
    }
    CHECK(CauseOf(f.blocking.Commit(request).status()) == Cause::kTooLarge);
    CHECK(f.All(f.Now()) == "123");
  }
}

TEST_CASE("commits that delete ranges share a limit of memory", "[client][plan]") {
  Planning f;
  for (int i = 0; i < 60; ++i) f.Put(fmt::format("a{:060000}", i), "v");
  const CommitRequest request{.start = f.Now(), .delete_ranges = {{"a", "z"}}};
  f.world.fate = [](const std::string&, const kv::v1::Command& command) {
    return command.has_prewrite() ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
  };
  int refused = 0;
  for (int i = 0; i < 40; ++i) {
    f.client.Commit(request, [&](const auto& outcome) {
      refused += absl::IsResourceExhausted(outcome.status()) ? 1 : 0;
    });
  }
  f.world.time.RunFor(absl::Seconds(11));
  CHECK(refused > 0);
  f.world.fate = nullptr;
  CHECK(f.Run(request) == "committed");
}

TEST_CASE("a later repeat of a commit with a time to live is the same commit", "[client][plan]") {
  Planning f;
  CommitRequest request{.start = f.Now(),
                        .mutations = {{.key = "a", .value = "1", .ttl_ms = 9000}}};
  f.world.time.RunFor(absl::Seconds(20));
  CHECK(f.Run(request) == "committed");
  f.world.time.RunFor(absl::Seconds(8));
  CHECK(f.Run(request) == "committed");
  CHECK(f.Get("a") == "1");
  const CommitRequest late{.start = f.Now(),
                           .checks = {{.key = "a", .version = mvcc::Timestamp(f.Commits("a")[0])}}};
  f.world.time.RunFor(absl::Seconds(2));
  CHECK(f.Get("a") == "(absent)");
  CHECK(f.Run(late) == "conflict on a");
  CHECK(HashOf(request.mutations) != HashOf({{.key = "a", .value = "1", .expiry_ms = 9000}}));
  request.mutations[0] = {.key = "a", .value = "1", .expiry_ms = request.start.millis() + 9000};
  CHECK(CauseOf(f.blocking.Commit(request).status()) == Cause::kOtherMutations);
}

TEST_CASE("a commit with its own snapshot takes a turn after two losses", "[client][plan]") {
  Planning f;
  int losses = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite() && command.prewrite().turn_owner() == 0) {
      const uint64_t start = f.world.NextTimestamp();
      f.world.data.Add("a", {.commit = f.world.NextTimestamp(), .start = start, .value = "rival"});
      ++losses;
    }
    return TestWorld::Fate::kArrives;
  };
  CHECK(f.Run({.mutations = {{.key = "a", .value = "1"}}, .takes_snapshot = true}) == "committed");
  CHECK(losses == kLossesBeforeTurn);
  CHECK(f.Get("a") == "1");
}

TEST_CASE("a deleted range leaves no delete of a key that was not there", "[client][plan]") {
  Planning f;
  const bool is_there = GENERATE(false, true);
  if (is_there) f.Put("m/", "1");
  f.Put("m/1", "1");
  uint64_t hash = 0;
  std::vector<std::string> deleted;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
      hash = command.prewrite().mutations_hash();
      if (mutation.kind() == kv::v1::MUTATION_KIND_DELETE) deleted.push_back(mutation.key());
    }
    return TestWorld::Fate::kArrives;
  };
  const CommitRequest request{.start = f.Now(), .delete_ranges = {PrefixRange("m/")}};
  CHECK(f.Run(request) == "committed");
  CHECK(f.HasCommitted(request));
  CHECK(deleted ==
        (is_there ? std::vector<std::string>{"m/", "m/1"} : std::vector{std::string("m/1")}));
  // A repeat at an older store, which deletes both keys, is the same transaction.
  constexpr Mutation::Kind kDelete = Mutation::Kind::kDelete;
  CHECK(hash == HashOf({{.kind = kDelete, .key = "m/"}, {.kind = kDelete, .key = "m/1"}}));
}

TEST_CASE("a commit timestamp identifies nothing, unless an older store may have issued it",
          "[client][plan]") {
  Planning f;
  const auto outcome = f.blocking.Commit({.start = f.Now(), .mutations = kAcross});
  const mvcc::Timestamp version = std::get<Committed>(*outcome).at;
  const bool is_old = GENERATE(false, true);
  f.world.commit_marks_ts = version.bits() + (is_old ? 1 : 0);
  f.Now();
  const auto is_refused = [](const auto& result) {
    return absl::IsInvalidArgument(result.status());
  };
  CHECK(is_refused(f.blocking.Commit({.start = version, .mutations = {{.key = "b"}}})) != is_old);
  CHECK(is_refused(f.blocking.Write({.key = "c", .snapshot = version})) != is_old);
  CHECK(is_refused(f.blocking.Write({.key = "d", .id = version})) != is_old);
  CHECK(is_refused(f.blocking.GetStatus({.primary = "b", .start = version})) != is_old);
}

}  // namespace
}  // namespace nokv::client
