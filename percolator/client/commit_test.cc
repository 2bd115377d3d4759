// Tests commits of several keys.
#include "percolator/client/cause.h"
#include "percolator/client/operations/prepare_commit.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <algorithm>
#include <set>

namespace nokv::client {
namespace {

using Fate = TestWorld::Fate;
using Kind = Mutation::Kind;

TEST_CASE("keys of several regions are committed at one timestamp", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp before = f.Now();
  const auto outcome = f.blocking.Commit({.start = f.Now(), .mutations = kAcross});
  REQUIRE(f.Show(outcome) == "committed");
  const mvcc::Timestamp at = std::get<Committed>(*outcome).at;
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
  for (const char* key : {"a", "m", "z"}) REQUIRE(f.Commits(key) == std::vector{at.bits()});
  REQUIRE(f.All(before) == "---");
  REQUIRE(f.All(at) == "123");
}

TEST_CASE("keys of one region are committed by one command", "[client][txn]") {
  Wide f;
  f.Put("a", "0");
  const mvcc::Timestamp start = f.Now();
  const int commands = f.world.commands;
  REQUIRE(f.Commit(start, {{.key = "b", .value = "2"}, {.kind = Kind::kDelete, .key = "a"}}) ==
          "committed");
  f.world.time.RunFor(absl::Seconds(5));
  REQUIRE(f.world.commands == commands + 1);
  REQUIRE(f.Get("a") == "(absent)");
  REQUIRE(f.Get("b") == "2");
}

TEST_CASE("a commit that is sent again gives the same answer and writes nothing", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  const auto first = f.blocking.Commit({.start = start, .mutations = kAcross});
  f.Put("m", "newer");
  const auto second = f.blocking.Commit({.start = start, .mutations = kAcross});
  REQUIRE(std::get<Committed>(*first).at == std::get<Committed>(*second).at);
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
  REQUIRE(f.Commits("a").size() == 1);
  REQUIRE(f.Get("m") == "newer");
}

TEST_CASE("the same start with other mutations is refused", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  REQUIRE(f.Commit(start, kAcross) == "committed");
  // The second transaction shares one key with the first: its primary or a secondary key. The
  // second transaction's keys are in one region or in two.
  for (const char* key : {"a", "m"}) {
    for (const char* other : {"b", "x"}) {
      const std::vector<Mutation> others = {{.key = key, .value = "new"}, {.key = other}};
      const absl::Status status = f.blocking.Commit({.start = start, .mutations = others}).status();
      INFO(status);
      REQUIRE(absl::IsInvalidArgument(status));
      REQUIRE(CauseOf(status) == Cause::kOtherMutations);
    }
  }
  REQUIRE(f.All(f.Now()) == "123");
  REQUIRE(f.Get("x") == "(absent)");
}

TEST_CASE("a conflict is told when the primary has a rollback record", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  f.Put("m", "other");
  REQUIRE(f.Commit(start, kAcross) == "conflict on m");
  const auto status = f.blocking.GetStatus({.primary = "a", .start = start});
  REQUIRE(std::holds_alternative<Aborted>(*status));
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
  REQUIRE(f.All(f.Now()) == "-other-");
  REQUIRE(f.Commit(start, kAcross) != "committed");
}

TEST_CASE("inserts, locks and checks fail as they should", "[client][txn]") {
  Wide f;
  f.Put("m", "old");
  const auto with = [&](Mutation mutation, mvcc::Timestamp start) {
    return f.Commit(start, {{.key = "a", .value = "1"}, std::move(mutation)});
  };
  const mvcc::Timestamp before = f.Now();
  REQUIRE(with({.kind = Kind::kInsert, .key = "m", .value = "2"}, f.Now()) == "m exists");
  REQUIRE(with({.kind = Kind::kCheckAbsent, .key = "m"}, f.Now()) == "m exists");
  REQUIRE(f.Get("a") == "(absent)");
  REQUIRE(with({.kind = Kind::kLock, .key = "m"}, f.Now()) == "committed");
  REQUIRE(f.Get("m") == "old");
  REQUIRE(with({.kind = Kind::kLock, .key = "m"}, before) == "conflict on a");
  REQUIRE(f.blocking.Write({.kind = WriteRequest::Kind::kDelete, .key = "m"}).ok());
  REQUIRE(with({.kind = Kind::kInsert, .key = "m", .value = "new"}, f.Now()) == "committed");
  REQUIRE(f.Get("m") == "new");
}

TEST_CASE("what can't be committed is refused before anything is sent", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  const int commands = f.world.commands;
  const auto refused = [&](CommitRequest request) {
    const absl::Status status = f.blocking.Commit(std::move(request)).status();
    INFO(status);
    return absl::IsInvalidArgument(status);
  };
  REQUIRE(refused({.start = start}));
  REQUIRE(refused({.mutations = kAcross}));
  REQUIRE(refused({.start = start, .mutations = {{.key = "\xff"}}}));
  REQUIRE(refused({.start = start, .mutations = {{.key = ""}}}));
  REQUIRE(refused({.start = start, .mutations = {{.key = "a"}, {.key = "b"}, {.key = "a"}}}));
  REQUIRE(
      refused({.start = start, .mutations = {{.kind = Kind::kDelete, .key = "a", .value = "v"}}}));
  REQUIRE(refused(
      {.start = start, .mutations = {{.key = "a", .value = std::string(kValueBytesMax, 'v')}}}));
  REQUIRE(refused({.start = start, .mutations = std::vector<Mutation>(kTransactionKeysMax + 1)}));
  std::vector<Mutation> large;
  for (char c = 'a'; c < 'l'; ++c) {
    large.push_back({.key = std::string(1, c), .value = std::string(6'000'000, c)});
  }
  large.push_back({.key = "x", .value = std::string(2'000'000, 'x')});
  REQUIRE(refused({.start = start, .mutations = std::move(large)}));
  // A start timestamp one hour in the future is refused too.
  const mvcc::Timestamp late(start.bits() + (uint64_t{3'600'000} << 18));
  REQUIRE(refused({.start = late, .mutations = kAcross}));
  REQUIRE(f.world.commands == commands);
}

TEST_CASE("a large transaction is sent in commands of bounded size", "[client][txn]") {
  Fixture f({"k0500", "k2500"});
  std::vector<Mutation> mutations;
  for (int i = 0; i < 3000; ++i) {
    const size_t size = i == 1000 ? 5'000'000 : 1000;
    mutations.push_back({.key = fmt::format("k{:04}", i), .value = std::string(size, 'v')});
  }
  int prewrites = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite()) {
      ++prewrites;
      const int keys = command.prewrite().mutations_size();
      CHECK(keys <= 1024);
      CHECK((keys == 1 || command.ByteSizeLong() < 1'200'000));
      CHECK_FALSE(command.prewrite().is_one_phase());
    }
    return Fate::kArrives;
  };
  REQUIRE(f.Commit(f.Now(), mutations) == "committed");
  REQUIRE(prewrites >= 5);
  REQUIRE(prewrites < 12);
  const auto page = f.blocking.Scan({.is_keys_only = true, .at = f.Now(), .rows_max = 5000});
  REQUIRE(page->rows.size() == 3000);
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
}

TEST_CASE("a lost reply to any step changes nothing", "[client][txn]") {
  const auto step = GENERATE(kv::v1::Command::kPrewrite, kv::v1::Command::kCommit,
                             kv::v1::Command::kResolveLock, kv::v1::Command::kBatchRollback);
  const Fate fate = GENERATE(Fate::kLost, Fate::kReplyLost, Fate::kUnknown);
  const bool conflicts = GENERATE(false, true);
  Wide f({.attempt_timeout = absl::Milliseconds(300)});
  const mvcc::Timestamp start = f.Now();
  if (conflicts) f.Put("z", "other");
  int lost = 3;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    return command.request_case() == step && lost-- > 0 ? fate : Fate::kArrives;
  };
  REQUIRE(f.Commit(start, kAcross) == (conflicts ? "conflict on z" : "committed"));
  f.world.time.RunFor(absl::Seconds(2));
  REQUIRE(f.All(f.Now()) == (conflicts ? "--other" : "123"));
  REQUIRE(f.Commits("a").size() == (conflicts ? 0 : 1));
  REQUIRE(f.world.data.Locked().empty());
}

TEST_CASE("a region that splits before the retry of one phase makes no second transaction",
          "[client][txn]") {
  const Fate fate = GENERATE(Fate::kLost, Fate::kReplyLost, Fate::kArrives);
  Fixture f({}, {.attempt_timeout = absl::Milliseconds(300)});
  f.Put("x", "0");
  const mvcc::Timestamp start = f.Now();
  bool is_first = true;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (!command.has_prewrite() || !std::exchange(is_first, false)) return Fate::kArrives;
    REQUIRE(command.prewrite().is_one_phase());
    f.world.time.After(absl::Milliseconds(fate == Fate::kArrives ? 0 : 100),
                       [&f] { f.world.Split("m"); });
    return fate;
  };
  REQUIRE(f.Commit(start, kAcross) == "committed");
  REQUIRE_FALSE(is_first);
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
  REQUIRE(f.Commits("a").size() == 1);
  REQUIRE(f.Commits("a") == f.Commits("m"));
  REQUIRE(f.Commits("a") == f.Commits("z"));
}

TEST_CASE("a commit is undetermined only if it may have been done", "[client][txn]") {
  Wide f({.attempt_timeout = absl::Milliseconds(300)});
  const mvcc::Timestamp start = f.Now();
  const auto commit = [&](const std::vector<Mutation>& mutations) {
    return f.blocking.Commit({.start = start, .mutations = mutations, .timeout = absl::Seconds(2)})
        .status();
  };
  kv::v1::Command::RequestCase lost = kv::v1::Command::kCommit;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    return command.request_case() == lost ? Fate::kReplyLost : Fate::kArrives;
  };
  SECTION("two phases, the commit") {
    REQUIRE(IsUndetermined(commit(kAcross)));
    f.world.fate = nullptr;
    REQUIRE(f.Commit(start, kAcross) == "committed");
  }
  SECTION("two phases, before the commit") {
    lost = kv::v1::Command::kPrewrite;
    REQUIRE(absl::IsUnavailable(commit(kAcross)));
    f.world.fate = nullptr;
    f.world.time.RunFor(absl::Seconds(4));
    REQUIRE(f.All(f.Now()) == "---");
  }
  SECTION("one phase") {
    lost = kv::v1::Command::kPrewrite;
    REQUIRE(IsUndetermined(commit({{.key = "a"}, {.key = "b"}})));
  }
  SECTION("no timestamp to commit at") {
    REQUIRE(f.All(f.Now()) == "---");  // Fills the region cache.
    f.world.fate = [&](const std::string&, const kv::v1::Command&) {
      f.world.is_pd_down = true;
      return Fate::kArrives;
    };
    const absl::Status status = commit(kAcross);
    REQUIRE(absl::IsUnavailable(status));
    REQUIRE(CauseOf(status) == Cause::kPdUnavailable);
  }
}

TEST_CASE("a refusal while an attempt of one phase is open is settled", "[client][txn]") {
  Wide f({.attempt_timeout = absl::Milliseconds(300)});
  const mvcc::Timestamp start = f.Now();
  const Fate first = GENERATE(Fate::kLost, Fate::kReplyLost);
  int prewrites = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    return command.has_prewrite() && prewrites++ == 0 ? first : Fate::kArrives;
  };
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_disk_full();
    return command.has_prewrite() && prewrites > 1 ? std::optional(error) : std::nullopt;
  };
  const auto outcome =
      f.blocking.Commit({.start = start, .mutations = {{.key = "a"}, {.key = "b"}}});
  if (first == Fate::kReplyLost) {
    REQUIRE(f.Show(outcome) == "committed");
  } else {
    REQUIRE(absl::IsResourceExhausted(outcome.status()));
    REQUIRE(
        std::holds_alternative<Aborted>(*f.blocking.GetStatus({.primary = "a", .start = start})));
  }
}

TEST_CASE("a commit is undetermined if neither it nor its rollback gets an answer",
          "[client][txn]") {
  Wide f({.attempt_timeout = absl::Milliseconds(300)});
  const mvcc::Timestamp start = f.Now();
  int prewrites = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_batch_rollback()) return Fate::kLost;
    return command.has_prewrite() && prewrites++ == 0 ? Fate::kReplyLost : Fate::kArrives;
  };
  f.world.refuse = [&](uint64_t, const kv::v1::Command& command) {
    errors::v1::RegionError error;
    error.mutable_disk_full();
    return command.has_prewrite() && prewrites > 1 ? std::optional(error) : std::nullopt;
  };
  const auto outcome = f.blocking.Commit(
      {.start = start, .mutations = {{.key = "a"}, {.key = "b"}}, .timeout = absl::Seconds(2)});
  REQUIRE(IsUndetermined(outcome.status()));
  REQUIRE(f.Commits("a").size() == 1);
}

TEST_CASE("a commit that takes long keeps its locks alive", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  f.world.regions.back().leader_store = 0;
  f.world.time.After(absl::Seconds(12), [&] { f.world.regions.back().leader_store = 1; });
  std::string outcome;
  f.client.Commit({.start = start, .mutations = kAcross, .timeout = absl::Seconds(20)},
                  [&](const auto& done) { outcome = f.Show(done); });
  for (int i = 0; i < 11; ++i) {
    f.world.time.RunFor(absl::Seconds(1));
    REQUIRE(f.Get("a") == "(absent)");
    REQUIRE(std::holds_alternative<InProgress>(
        *f.blocking.GetStatus({.primary = "a", .start = start})));
  }
  f.world.time.RunFor(absl::Seconds(3));
  REQUIRE(outcome == "committed");
}

TEST_CASE("a late answer of PD does not shorten the life of locks", "[client][txn]") {
  Wide f;
  f.Now();
  f.world.time.RunFor(absl::Seconds(11));  // The client no longer trusts this first answer.
  // The next one arrives 2 s after PD has read its clock.
  f.world.driver_ahead_ms = -2'000;
  f.world.time.After(absl::Microseconds(1), [&] { f.world.time.Pass(absl::Seconds(2)); });
  const mvcc::Timestamp start = f.Now();
  f.world.driver_ahead_ms = 0;
  f.world.time.RunFor(absl::Seconds(2));
  uint64_t ttl_ms = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite() && ttl_ms == 0) ttl_ms = command.prewrite().lock_ttl_ms();
    return Fate::kArrives;
  };
  const uint64_t now_ms = f.world.time.WallMillis();
  REQUIRE(now_ms - start.millis() >= 4'000);
  REQUIRE(f.Commit(start, kAcross) == "committed");
  REQUIRE(start.millis() + ttl_ms >= now_ms + 3'000);
}

TEST_CASE("a transaction can be ended by whoever asks for it", "[client][txn]") {
  Wide f;
  const mvcc::Timestamp start = f.Now();
  const auto status = [&](bool must_end) {
    return *f.blocking.GetStatus({.primary = "a", .start = start, .must_end = must_end});
  };
  REQUIRE(std::holds_alternative<InProgress>(status(false)));
  REQUIRE(std::holds_alternative<Aborted>(status(true)));
  REQUIRE(f.Commit(start, kAcross) == "aborted");
  REQUIRE(std::holds_alternative<Aborted>(status(false)));
  REQUIRE(absl::IsInvalidArgument(f.blocking.GetStatus({.primary = "a"}).status()));
}

TEST_CASE("a serializable commit fails if anything that was read has changed", "[client][txn]") {
  Wide f;
  f.Put("b", "1");
  f.Put("q", "1");
  const mvcc::Timestamp start = f.Now();
  const auto commit = [&](std::vector<std::string> keys, std::vector<KeyRange> ranges) {
    return f.Show(f.blocking.Commit({.start = start,
                                     .mutations = {{.key = "w", .value = "1"}},
                                     .is_serializable = true,
                                     .read_keys = std::move(keys),
                                     .read_ranges = std::move(ranges)}));
  };
  SECTION("nothing has changed") {
    f.Put("c", "not read");
    REQUIRE(commit({"q", "b"}, {{.start = "d"}, {.start = "a", .end = "c"}}) == "committed");
    REQUIRE(f.Get("w") == "1");
  }
  SECTION("a key") {
    f.Put("b", "2");
    REQUIRE(commit({"q", "b"}, {}) == "conflict on b");
  }
  SECTION("a range that ends just after a key of the greatest length") {
    const std::string longest(mvcc::kUserKeyBytesMax, 'c');
    const bool has_changed = GENERATE(false, true);
    f.Put(has_changed ? longest : longest.substr(1) + 'd', "2");
    REQUIRE(commit({}, {{.start = "c", .end = longest + '\0'}})
                .starts_with(has_changed ? "conflict" : "committed"));
    const auto rest = f.blocking.Scan({.start = longest + '\0', .end = "d", .at = f.Now()});
    REQUIRE(rest->rows.empty() == has_changed);
  }
  SECTION("a range, by a new key") {
    f.Put("r", "2");
    REQUIRE(commit({}, {{.start = "a"}}) == "conflict on r");
  }
  SECTION("a range, by a delete") {
    REQUIRE(f.blocking.Write({.kind = WriteRequest::Kind::kDelete, .key = "q"}).ok());
    REQUIRE(commit({}, {{.start = "a"}}) == "conflict on q");
  }
}

TEST_CASE("of two serializable transactions that read what the other writes one fails",
          "[client][txn]") {
  Wide f;
  for (int round = 0; round < 30; ++round) {
    const mvcc::Timestamp one = f.Now();
    const mvcc::Timestamp two = f.Now();
    int committed = 0;
    int ended = 0;
    const auto commit = [&](mvcc::Timestamp start, const std::string& writes,
                            const std::string& reads) {
      f.client.Commit({.start = start,
                       .mutations = {{.key = writes, .value = "x"}},
                       .is_serializable = true,
                       .read_keys = {reads}},
                      [&](const auto& outcome) {
                        ++ended;
                        committed += f.Show(outcome) == "committed";
                      });
    };
    commit(one, "a", "z");
    f.world.time.RunFor(absl::Microseconds(200 * round));
    commit(two, "z", "a");
    f.world.time.RunFor(absl::Seconds(1));
    REQUIRE(ended == 2);
    REQUIRE(committed == 1);
  }
}

TEST_CASE("the hash of a transaction is the same everywhere", "[client][txn]") {
  std::vector<Mutation> mutations = {{.key = "a", .value = "1"},
                                     {.kind = Kind::kInsert, .key = "b", .value = "2"},
                                     {.kind = Kind::kDelete, .key = "c"},
                                     {.kind = Kind::kLock, .key = "d"},
                                     {.key = "e", .value = "5", .expiry_ms = 1'700'000'000'000}};
  REQUIRE(HashOf(mutations) == 1849800014728344767);
  std::set<uint64_t> hashes = {HashOf(mutations)};
  for (Mutation& mutation : mutations) {
    mutation.key += "x";
    REQUIRE(hashes.insert(HashOf(mutations)).second);
  }
}

}  // namespace
}  // namespace nokv::client
