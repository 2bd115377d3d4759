// Tests the client of a user, who sees neither the primary keys of locks nor foreign boundaries.
#include "percolator/client/cause.h"
#include "percolator/client/operations/prepare_commit.h"
#include "percolator/client/testing/as_user.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace nokv::client {
namespace {

users::Grant ReadOf(const char* prefix) { return {.prefix = prefix, .may_read = true}; }

users::Grant AllOf(const char* prefix) {
  return {.prefix = prefix, .may_read = true, .may_write = true};
}

// The fixture's own client is a node. The primary of kAcross is "a".
struct WithUser : Wide {
  explicit WithUser(std::vector<users::Grant> grants)
      : as_user({.network = world,
                 .pd = world,
                 .timer = world.time,
                 .clock = world.time,
                 .executor = world.time},
                client, UserWith(std::move(grants))),
        own(as_user.dependencies(), {.seed = 3}),
        user(own, world.time) {}

  std::string Read(const std::string& key) {
    const auto value = user.Get({.key = key});
    if (!value.ok()) return std::string(StdView(value.status().message()));
    return *value ? (*value)->bytes : "(absent)";
  }

  std::string Keys(ScanRequest request) {
    request.at = Now();
    const auto page = user.Scan(request);
    if (!page.ok()) return std::string(StdView(page.status().message()));
    std::string keys;
    for (const Row& row : page->rows) keys += row.key;
    return keys;
  }

  AsUser as_user;
  Client own;
  BlockingClient user;
};

bool IsCommitCommand(const kv::v1::Command& command) { return command.has_commit(); }

TEST_CASE("a reader gets past the locks of a dead client whose primary is foreign",
          "[client][users]") {
  WithUser f({ReadOf("m")});
  f.Put("m", "old");
  SECTION("before the commit") {
    f.DieAt(IsCommitCommand);
    REQUIRE(f.TimeOf([&] { REQUIRE(f.Read("m") == "old"); }) < absl::Milliseconds(20));
    REQUIRE(f.world.data.Locked().size() == 3);
    f.world.time.RunFor(absl::Seconds(4));
    REQUIRE(f.Read("m") == "old");
    REQUIRE(f.world.data.Locked() == std::vector<std::string>{"z"});
  }
  SECTION("after the commit") {
    f.DieAt([](const kv::v1::Command& command) { return command.has_resolve_lock(); });
    REQUIRE(f.Keys({.start = "m", .end = "n", .is_reverse = true}) == "m");
    REQUIRE(f.Read("m") == "2");
  }
  REQUIRE(f.as_user.denials == 0);
}

TEST_CASE("a lock that names a secondary key as its primary holds no watch back",
          "[client][users]") {
  Wide f;
  errors::v1::KeyError error;
  error.set_key("z");
  error.mutable_locked()->set_primary_key("m");
  f.DieAt([&error](const kv::v1::Command& command) {
    if (command.has_commit()) error.mutable_locked()->set_start_ts(command.commit().start_ts());
    return command.has_commit();
  });
  const mvcc::Timestamp now = f.Now();
  absl::StatusOr<SettledLock> settled;
  f.client.SettleLock(error, {.reader = now}, [&](const auto& answer) { settled = answer; });
  f.world.time.RunFor(absl::Milliseconds(100));
  REQUIRE(settled.ok());
  REQUIRE(settled->min_commit > now);
  REQUIRE(f.world.data.Locked().size() == 3);
}

TEST_CASE("a user's write waits for a hidden lock only while it lives", "[client][users]") {
  WithUser f({{.prefix = "m", .may_write = true}});
  f.DieAt(IsCommitCommand);
  const absl::Duration took = f.TimeOf([&] { REQUIRE(f.user.Write({.key = "m"}).ok()); });
  REQUIRE(took > absl::Seconds(2));
  REQUIRE(took < absl::Seconds(5));
  REQUIRE(f.All(f.Now()) == "--");
  REQUIRE(f.as_user.denials == 0);
}

TEST_CASE("a lock that was met before checking began is settled by the store", "[client][users]") {
  WithUser f({ReadOf("m")});
  f.DieAt([](const kv::v1::Command& command) { return command.has_resolve_lock(); });
  const users::Caller restricted = std::exchange(f.as_user.caller, users::Caller::Unchecked(false));
  const bool is_at_status = GENERATE(false, true);
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (is_at_status ? command.has_check_txn_status() : command.has_get()) {
      f.as_user.caller = restricted;
    }
    return TestWorld::Fate::kArrives;
  };
  REQUIRE(f.Read("m") == "2");
  REQUIRE(f.as_user.denials == 1);
}

TEST_CASE("a user commits, repeats, ends and asks for its own transactions", "[client][users]") {
  WithUser f({AllOf("b"), AllOf("m")});
  const std::vector<Mutation> both = {{.key = "b", .value = "1"}, {.key = "m", .value = "2"}};
  const CommitRequest request{.start = f.Now(),
                              .mutations = both,
                              .is_serializable = true,
                              .read_ranges = {{.start = "m", .end = "n"}}};
  REQUIRE(f.Show(f.user.Commit(request)) == "committed");
  REQUIRE(f.Show(f.user.Commit(request)) == "committed");
  REQUIRE(std::holds_alternative<Committed>(
      *f.user.GetStatus({.primary = "b", .start = request.start})));

  const mvcc::Timestamp ended = f.Now();
  REQUIRE(std::holds_alternative<Aborted>(
      *f.user.GetStatus({.primary = "b", .start = ended, .must_end = true})));
  REQUIRE(f.Show(f.user.Commit({.start = ended, .mutations = both})) == "aborted");
  f.world.time.RunFor(absl::Milliseconds(100));
  REQUIRE(f.world.data.Locked().empty());
  REQUIRE(f.as_user.denials == 0);
}

TEST_CASE("a denial is final at once, and leaves no locks", "[client][users]") {
  WithUser f({AllOf("a")});
  const absl::Duration took = f.TimeOf([&] {
    REQUIRE_THAT(f.Read("z"), Catch::Contains("may not read the key \"z\""));
    REQUIRE_THAT(f.Keys({.start = "a"}), Catch::Contains("may not read all keys"));
    REQUIRE(absl::IsPermissionDenied(f.user.Write({.key = "z"}).status()));
    REQUIRE(
        absl::IsPermissionDenied(f.user.Commit({.start = f.Now(), .mutations = kAcross}).status()));
  });
  REQUIRE(took < absl::Milliseconds(100));
  f.world.time.RunFor(absl::Milliseconds(100));
  REQUIRE(f.world.data.Locked().empty());
  REQUIRE(f.All(f.Now()) == "---");
}

TEST_CASE("a write whose repeat is denied has an unknown outcome", "[client][users]") {
  WithUser f({AllOf("")});
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (!command.has_commit() && !command.prewrite().is_one_phase()) {
      return TestWorld::Fate::kArrives;
    }
    f.as_user.caller = UserWith({});
    return TestWorld::Fate::kUnknown;
  };
  absl::Status status;
  SECTION("a single write") { status = f.user.Write({.key = "a", .value = "1"}).status(); }
  SECTION("one phase") {
    status = f.user.Commit({.start = f.Now(), .mutations = {{.key = "a", .value = "1"}}}).status();
  }
  SECTION("two phases") {
    status = f.user.Commit({.start = f.Now(), .mutations = kAcross}).status();
  }
  REQUIRE(IsUndetermined(status));
  REQUIRE_THAT(std::string(StdView(status.message())), Catch::Contains("may not write"));
  REQUIRE(f.Get("a") == "1");
}

TEST_CASE("routes from before a new grant don't make a scan miss keys", "[client][users]") {
  WithUser f({ReadOf("m")});
  for (const char* const key : {"a", "m", "z"}) f.Put(key, "v");
  REQUIRE(f.Keys({.start = "m", .end = "n"}) == "m");
  f.as_user.caller = UserWith({ReadOf("")});
  SECTION("forwards") { REQUIRE(f.Keys({.start = "m"}) == "mz"); }
  SECTION("backwards") { REQUIRE(f.Keys({.end = "n", .is_reverse = true}) == "ma"); }
}

TEST_CASE("a user finds the new leader while the old one is silent", "[client][users]") {
  WithUser f({{.prefix = "m", .may_write = true}});
  REQUIRE(f.user.Write({.key = "m"}).ok());
  const std::string silent = TestWorld::AddressOf(f.world.RegionOf("m").leader_store);
  f.world.RegionOf("m").leader_store = 1;
  f.world.fate = [&](const std::string& address, const kv::v1::Command&) {
    return address == silent ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
  };
  REQUIRE(f.TimeOf([&] { REQUIRE(f.user.Write({.key = "m"}).ok()); }) < absl::Seconds(1));
  REQUIRE(f.as_user.denials == 0);
}

TEST_CASE("a lock with the start of another transaction doesn't hide its commit from readers",
          "[client][users]") {
  WithUser f({ReadOf("")});
  f.DieAt([](const kv::v1::Command& command) { return command.has_resolve_lock(); });
  kv::v1::Command twin;
  kv::v1::PrewriteRequest& prewrite = *twin.mutable_prewrite();
  prewrite.add_mutations()->set_key("b");
  prewrite.mutable_mutations(0)->set_kind(kv::v1::MUTATION_KIND_PUT);
  prewrite.set_primary_key("b");
  prewrite.set_start_ts(f.world.data.Versions("a").back().start);
  prewrite.set_mutations_hash(5);
  prewrite.set_lock_ttl_ms(60'000);
  REQUIRE(f.world.data.Serve(twin, {}).prewrite().has_done());
  SECTION("a node") { REQUIRE(f.blocking.Scan({.at = f.Now()})->rows.size() == 3); }
  SECTION("a user") { REQUIRE(f.Keys({}) == "amz"); }
}

// A node commits for Bob, as a store does. Alice knows the start and the hash.
struct WithTwoAuthors : WithUser {
  WithTwoAuthors() : WithUser({AllOf("a"), AllOf("m")}) {}

  template <typename Request>
  Request& AboutBobs(Request* request) const {
    request->set_start_ts(bobs.start.bits());
    request->set_mutations_hash(HashOf(bobs.mutations));
    request->mutable_context()->set_author(bobs.author);
    return *request;
  }

  kv::v1::CommandResult RunAsAlice(kv::v1::Command command) {
    REQUIRE(access::CheckCommand(as_user.caller, command).ok());
    access::SetAuthor(as_user.caller, command);
    return world.data.Serve(command, {});
  }

  void PrewriteAsAlice(const char* key) {
    kv::v1::Command command;
    kv::v1::PrewriteRequest& request = AboutBobs(command.mutable_prewrite());
    request.set_primary_key("a");
    request.set_txn_size(3);
    request.add_mutations()->set_key(key);
    request.mutable_mutations(0)->set_kind(kv::v1::MUTATION_KIND_DELETE);
    REQUIRE(RunAsAlice(command).prewrite().has_done());
  }

  bool CommitAsAlice(const char* key) {
    kv::v1::Command command;
    AboutBobs(command.mutable_commit()).add_keys(key);
    command.mutable_commit()->set_commit_ts(Now().bits());
    return RunAsAlice(command).commit().has_done();
  }

  void LockAsBob() {
    world.fate = [](const std::string&, const kv::v1::Command& command) {
      return command.has_prewrite() ? TestWorld::Fate::kArrives : TestWorld::Fate::kLost;
    };
    REQUIRE_FALSE(blocking.Commit(bobs).ok());
    world.fate = nullptr;
  }

  const CommitRequest bobs{.start = Now(),
                           .mutations = {{.key = "a", .value = "1"},
                                         {.key = "m", .value = "2"},
                                         {.key = "z", .value = "3"}},
                           .timeout = absl::Milliseconds(150),
                           .author = access::AuthorOf("bob")};
};

TEST_CASE("a user who knows the hash can't end the locks of another", "[client][users][author]") {
  WithTwoAuthors f;
  f.LockAsBob();
  for (const char* const key : {"a", "m"}) {
    REQUIRE_FALSE(f.CommitAsAlice(key));
    kv::v1::Command command;
    f.AboutBobs(command.mutable_resolve_lock()).add_keys(key);
    f.RunAsAlice(command);
    f.AboutBobs(command.mutable_batch_rollback()).add_keys(key);
    f.RunAsAlice(command);
    f.AboutBobs(command.mutable_txn_heart_beat()).set_primary_key(key);
    REQUIRE_FALSE(f.RunAsAlice(command).txn_heart_beat().has_done());
  }
  // A reader settles her lock, which has the same primary key, with all its like in the region.
  f.PrewriteAsAlice("m2");
  REQUIRE(f.Keys({.start = "m2", .end = "n"}).empty());
  REQUIRE(f.world.data.Locked() == std::vector<std::string>{"a", "m", "z"});
  REQUIRE(f.Show(f.blocking.Commit(f.bobs)) == "committed");
  REQUIRE(f.All(f.Now()) == "123");
}

TEST_CASE("a user's records with the same hash commit no key of another",
          "[client][users][author]") {
  WithTwoAuthors f;
  const char* const key = GENERATE(true, false) ? "a" : "m";
  f.PrewriteAsAlice(key);
  if (GENERATE(true, false)) REQUIRE(f.CommitAsAlice(key));
  REQUIRE(CauseOf(f.blocking.Commit(f.bobs).status()) == Cause::kOtherMutations);
  REQUIRE(f.All(f.Now()) == "---");
}

TEST_CASE("a commit is repeated with or without its author", "[client][users][author]") {
  WithUser f({AllOf("")});
  CommitRequest request{.start = f.Now(), .mutations = kAcross};
  const bool is_first_checked = GENERATE(false, true);
  const users::Caller alice = f.as_user.caller;
  const users::Caller unchecked = users::Caller::Unchecked(false);
  const int prewrites_before_change = GENERATE(1, 2, 3);
  int prewrites = 0;
  f.as_user.caller = is_first_checked ? alice : unchecked;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite() && ++prewrites == prewrites_before_change) {
      f.as_user.caller = is_first_checked ? unchecked : alice;
    }
    return command.has_resolve_lock() ? TestWorld::Fate::kLost : TestWorld::Fate::kArrives;
  };
  REQUIRE(f.Show(f.user.Commit(request)) == "committed");
  f.world.fate = nullptr;
  REQUIRE(f.All(f.Now()) == "123");
  REQUIRE(f.Show(f.user.Commit(request)) == "committed");
  request.author = access::AuthorOf("alice");
  REQUIRE(f.Show(f.blocking.Commit(request)) == "committed");
  REQUIRE(f.Commits("z").size() == 1);
}

// Store 1 refuses the connection, for example because its certificate has expired.
struct WithRefusingStore final : KvNetwork {
  explicit WithRefusingStore(TestWorld& inner) : world(inner) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override {
    if (address != TestWorld::AddressOf(1)) {
      return world.Call(address, std::move(command), timeout, std::move(done));
    }
    world.time.Submit(Priority::kHigh, [done] { done(absl::UnauthenticatedError("expired")); });
  }

  TestWorld& world;
};

TEST_CASE("a store's refusal does not keep later operations from the other stores",
          "[client][users]") {
  TestWorld world;
  WithRefusingStore network(world);
  Client client({.network = network,
                 .pd = world,
                 .timer = world.time,
                 .clock = world.time,
                 .executor = world.time},
                {.seed = 3});
  BlockingClient blocking(client, world.time);
  REQUIRE(absl::IsUnauthenticated(blocking.Get({.key = "a"}).status()));
  world.RegionOf("a").leader_store = 2;
  REQUIRE(blocking.Get({.key = "a"}).ok());
}

TEST_CASE("the hash of a transaction that nobody repeats can't be computed by others",
          "[client][users]") {
  Wide f({.seed = 9});
  std::vector<uint64_t> hashes;
  f.world.fate = [&](const std::string&, const kv::v1::Command& command) {
    if (command.has_prewrite()) hashes.push_back(command.prewrite().mutations_hash());
    return TestWorld::Fate::kArrives;
  };
  for (const bool is_secret : {false, true}) {
    const auto outcome = f.blocking.Commit(
        {.start = f.Now(), .mutations = {{.key = "a"}}, .has_secret_hash = is_secret});
    REQUIRE(f.Show(outcome) == "committed");
  }
  REQUIRE(hashes.size() == 2);
  REQUIRE(hashes[0] != hashes[1]);
}

}  // namespace
}  // namespace nokv::client
