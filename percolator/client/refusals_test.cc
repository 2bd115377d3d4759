// Tests misleading refusals, and writes that use the start timestamp of another write.
#include "percolator/client/calls/operation.h"
#include "percolator/client/calls/used_starts.h"
#include "percolator/client/cause.h"
#include "percolator/client/routing/commands.h"
#include "percolator/client/testing/test_fixture.h"

#include <catch2/catch.hpp>

namespace nokv::client {
namespace {

using errors::v1::RegionError;

TEST_CASE("a store that is busy for ever hides no new leader", "[client]") {
  Fixture f;
  f.Put("k", "v");
  f.world.RegionOf("k").leader_store = 3;
  f.world.refuse = [](uint64_t store, const kv::v1::Command&) -> std::optional<RegionError> {
    if (store != 1) return std::nullopt;
    RegionError error;
    error.mutable_server_is_busy()->set_wait_ms(20);
    return error;
  };
  const uint64_t before = f.world.time.MonotonicNanos();
  REQUIRE(f.Get("k") == "v");
  REQUIRE(f.world.time.MonotonicNanos() - before < 500'000'000);
}

TEST_CASE("a snapshot that was used for one write is refused for another", "[client]") {
  Fixture f;
  const mvcc::Timestamp snapshot = f.Now();
  const auto write = [&](const std::string& key, const std::string& value) {
    return f.blocking.Write({.key = key, .value = value, .snapshot = snapshot}).status();
  };
  REQUIRE(write("k", "v").ok());
  REQUIRE(absl::IsInvalidArgument(write("k", "w")));
  REQUIRE(absl::IsInvalidArgument(write("l", "v")));
  REQUIRE(f.Get("k") == "v");
  REQUIRE(write("k", "v").ok());  // Repeating the same write succeeds without writing again.
  REQUIRE(f.world.data.Versions("k").size() == 1);
}

// Refuses reads and prewrites like stores that have this restore, or 0.
void CloseStores(TestWorld& world, uint64_t restore_id) {
  world.refuse = [restore_id](uint64_t, kv::v1::Command command) {
    std::optional<RegionError> error;
    const uint64_t wanted = ContextOf(command).restore_id();
    if ((command.has_get() || command.has_prewrite()) && wanted != restore_id) {
      error.emplace().mutable_being_restored()->set_is_other_restore(wanted != 0);
    }
    return error;
  };
}

TEST_CASE("a closed cluster fails reads and writes at once, and nothing is written", "[client]") {
  Wide f;
  CloseStores(f.world, 7);
  const absl::Status status = f.blocking.Get({.key = "a"}).status();
  CHECK(f.world.commands == 1);
  CHECK(IsBeingRestored(status));
  CHECK(absl::IsFailedPrecondition(status));
  CHECK_THAT(status.ToString(), Catch::Contains("not complete") && Catch::Contains("run it again"));
  CHECK(IsBeingRestored(f.blocking.Write({.key = "a"}).status()));
  CHECK(IsBeingRestored(f.blocking.Commit({.start = f.Now(), .mutations = kAcross}).status()));
  CHECK_FALSE(IsBeingRestored(absl::FailedPreconditionError("other")));
  f.world.refuse = nullptr;
  CHECK(f.All(f.Now()) == "---");
}

TEST_CASE("a write whose reply was lost before the cluster closed is undetermined", "[client]") {
  Fixture f;
  f.world.fate = [&f](const std::string&, const kv::v1::Command&) {
    if (f.world.commands == 1) return TestWorld::Fate::kReplyLost;
    CloseStores(f.world, 7);
    return TestWorld::Fate::kArrives;
  };
  const absl::Status status = f.blocking.Write({.key = "k"}).status();
  CHECK(IsUndetermined(status));
  CHECK_FALSE(IsBeingRestored(status));
}

TEST_CASE("the restoring client waits until the stores know of it", "[client]") {
  Fixture f({}, {.restore_id = 7});
  CloseStores(f.world, 0);
  CHECK(absl::IsUnavailable(f.blocking.Get({.key = "k", .timeout = absl::Seconds(1)}).status()));
  f.world.time.After(absl::Seconds(1), [&f] { CloseStores(f.world, 7); });
  f.Put("k", "v");
  CHECK(f.Get("k") == "v");
}

TEST_CASE("failures with the same code tell their causes apart", "[client]") {
  Fixture f;
  f.world.refuse = [](uint64_t, const kv::v1::Command&) {
    RegionError error;
    error.mutable_disk_full();
    return error;
  };
  CHECK(CauseOf(f.blocking.Write({.key = "k"}).status()) == Cause::kDiskFull);
  f.world.is_pd_down = true;
  CHECK(CauseOf(f.blocking.GetTimestamp(absl::Seconds(1)).status()) == Cause::kPdUnavailable);

  errors::v1::KeyError error;
  CHECK(CauseOf(StatusOf(error)) == Cause::kOther);
  error.mutable_snapshot_too_old();
  CHECK(CauseOf(StatusOf(error)) == Cause::kSnapshotTooOld);
  error.mutable_outcome_forgotten();
  CHECK(CauseOf(StatusOf(error)) == Cause::kOutcomeForgotten);
  error.mutable_other_mutations();
  CHECK(CauseOf(StatusOf(error)) == Cause::kOtherMutations);
}

// Refuses prewrites of key z while `refusals` is above 0.
void RefuseHotKey(Fixture& f, int& refusals) {
  f.world.refuse = [&refusals](uint64_t, const kv::v1::Command& command) {
    std::optional<RegionError> error;
    for (const kv::v1::Mutation& mutation : command.prewrite().mutations()) {
      if (mutation.key() != "z" || refusals == 0) continue;
      --refusals;
      error.emplace().mutable_key_too_hot()->set_key("z");
      error->mutable_key_too_hot()->set_writes_per_second_max(50);
    }
    return error;
  };
}

TEST_CASE("a write to a key that is too hot fails at once, and names the key", "[client]") {
  Wide f;
  int refusals = 1;
  RefuseHotKey(f, refusals);
  absl::Status status;
  SECTION("alone") { status = f.blocking.Add({.key = "z", .delta = 1}).status(); }
  SECTION("in one phase") {
    status =
        f.blocking.Commit({.start = f.Now(), .mutations = {{.key = "y"}, {.key = "z"}}}).status();
  }
  SECTION("in two phases") {
    status = f.blocking.Commit({.start = f.Now(), .mutations = kAcross}).status();
  }
  REQUIRE(absl::IsResourceExhausted(status));
  CHECK(CauseOf(status) == Cause::kKeyTooHot);
  CHECK(TooHotKeyOf(status).value().key == "z");
  CHECK(TooHotKeyOf(status).value().writes_per_second_max == 50);
  f.world.time.RunFor(absl::Seconds(1));
  CHECK(f.world.data.Locked().empty());
  CHECK(f.All(f.Now()) == "---");
}

TEST_CASE("a hot key doesn't leave a write undetermined whose reply was lost", "[client]") {
  Fixture f({}, {.attempt_timeout = absl::Milliseconds(300)});
  int refusals = 0;
  RefuseHotKey(f, refusals);
  int attempts = 0;
  f.world.fate = [&](const std::string&, const kv::v1::Command&) {
    if (++attempts == 2) refusals = 3;
    return attempts == 1 ? TestWorld::Fate::kReplyLost : TestWorld::Fate::kArrives;
  };
  REQUIRE(f.blocking.Add({.key = "z", .delta = 1}).ok());
  CHECK(refusals == 0);
  CHECK(f.Get("z") == "1");
}

// Stores refuse prewrites for the reason with this number, and with `is_total` all commands.
void RefuseFor(TestWorld& world, int reason, bool is_total = false) {
  RegionError error;
  if (reason != RegionError::REASON_NOT_SET) {
    RegionError::GetReflection()->MutableMessage(
        &error, RegionError::GetDescriptor()->FindFieldByNumber(reason));
  }
  world.refuse = [error, is_total](uint64_t, const kv::v1::Command& command) {
    return is_total || command.has_prewrite() ? std::optional(error) : std::nullopt;
  };
}

TEST_CASE("a refusal of a commit is true for all its attempts", "[client]") {
  const int reason =
      GENERATE(RegionError::kKeyTooHot, RegionError::kDiskFull, RegionError::kBeingRestored,
               RegionError::kRaftEntryTooLarge, RegionError::REASON_NOT_SET);
  Wide f;
  CommitRequest request{.start = f.Now(), .mutations = kAcross};
  request.mutations.resize(GENERATE(size_t{1}, size_t{3}));
  SECTION("an earlier attempt has committed") {
    REQUIRE(Wide::Show(f.blocking.Commit(request)) == "committed");
    RefuseFor(f.world, reason);
    CHECK(Wide::Show(f.blocking.Commit(request)) == "committed");
    RefuseFor(f.world, reason, /*is_total=*/true);
    CHECK(IsUndetermined(f.blocking.Commit(request).status()));
  }
  SECTION("another attempt arrives after the refusal") {
    RefuseFor(f.world, reason);
    const absl::Status refusal = f.blocking.Commit(request).status();
    CHECK((!refusal.ok() && !IsUndetermined(refusal)));
    f.world.refuse = nullptr;
    CHECK(Wide::Show(f.blocking.Commit(request)) == "aborted");
  }
}

TEST_CASE("a refused commit that nobody repeats costs one command", "[client]") {
  Fixture f;
  RefuseFor(f.world, RegionError::kDiskFull, /*is_total=*/true);
  const auto outcome =
      f.blocking.Commit({.start = f.Now(), .mutations = kAcross, .is_only_call = true});
  CHECK(CauseOf(outcome.status()) == Cause::kDiskFull);
  CHECK(f.world.commands == 1);
}

TEST_CASE("a repeated write is not refused for a full disk", "[client]") {
  Fixture f;
  const WriteRequest request{.key = "k", .snapshot = f.Now()};
  REQUIRE(f.blocking.Write(request).ok());
  RefuseFor(f.world, RegionError::kDiskFull);
  CHECK(IsUndetermined(f.blocking.Write(request).status()));
}

// Loses the reply to the first command. By the next one, GC has deleted the transaction's records.
class Forgetting final : public KvNetwork {
 public:
  explicit Forgetting(TestWorld& world) : world_(world) {}

  void Call(const std::string&, kv::v1::Command command, absl::Duration, Done done) override {
    absl::StatusOr<kv::v1::CommandResult> reply = kv::v1::CommandResult();
    (command.has_prewrite() ? reply->mutable_prewrite()->mutable_key_errors()->add_errors()
                            : reply->mutable_batch_rollback()->mutable_key_error())
        ->mutable_outcome_forgotten();
    if (++world_.commands == 1) reply = UnavailableError("the reply is lost");
    world_.time.After(absl::Milliseconds(1), [done, reply] { done(reply); });
  }

 private:
  TestWorld& world_;
};

// The gateway would run its commands again after any other status.
TEST_CASE("a commit without a reply is undetermined once its records are gone", "[client]") {
  Fixture f;
  Forgetting network(f.world);
  TestTime& time = f.world.time;
  Client client({.network = network, .pd = f.world, .timer = time, .clock = time, .executor = time},
                {});
  const auto outcome = BlockingClient(client, time)
                           .Commit({.start = f.Now(), .mutations = kAcross, .is_only_call = true});
  CHECK(IsUndetermined(outcome.status()));
  CHECK(CauseOf(outcome.status()) == Cause::kOutcomeForgotten);
}

// A recovered replica has a lock, and GC has deleted the record of its primary key long ago.
struct RevivedLock final : KvNetwork {
  explicit RevivedLock(TestTime& test_time) : time(test_time) {}

  void Call(const std::string&, kv::v1::Command command, absl::Duration, Done done) override {
    kv::v1::CommandResult reply;
    if (command.has_scan_locks()) {
      errors::v1::KeyError& lock = *reply.mutable_scan_locks()->mutable_page()->add_locks();
      lock.set_key("b");
      lock.mutable_locked()->set_primary_key("a");
      lock.mutable_locked()->set_start_ts(5);
    } else if (command.has_check_txn_status()) {
      reply.mutable_check_txn_status()->mutable_key_error()->mutable_outcome_forgotten();
    } else {
      is_rolled_back = command.has_resolve_lock() && command.resolve_lock().commit_ts() == 0;
      reply.mutable_resolve_lock()->mutable_done();
    }
    time.After(absl::Milliseconds(1), [done, reply] { done(reply); });
  }

  TestTime& time;
  bool is_rolled_back = false;
};

TEST_CASE("a lock whose outcome is forgotten does not stay for ever", "[client]") {
  Fixture f;
  TestTime& time = f.world.time;
  RevivedLock network(time);
  Client client({.network = network, .pd = f.world, .timer = time, .clock = time, .executor = time},
                {});
  bool is_done = false;
  client.ResolveOldLocks({.started_before = f.Now()}, [&is_done](const auto&) { is_done = true; });
  while (!is_done) REQUIRE(time.HelpOnce());
  CHECK(network.is_rolled_back);
}

TEST_CASE("the scan of a restore ends transactions that could still commit", "[client]") {
  Wide f({.restore_id = 7});
  f.DieAt([](const kv::v1::Command& command) { return command.has_commit(); });
  CHECK(f.blocking.Scan({.at = f.Now()}).value().rows.empty());
  CHECK(f.world.data.Locked() ==
        std::vector<std::string>{"m", "z"});  // The primary is rolled back.
}

TEST_CASE("starts are remembered up to a number", "[client]") {
  UsedStarts starts;
  for (uint64_t i = 1; i <= UsedStarts::kStartsMax + 1; ++i) {
    REQUIRE(starts.Take(mvcc::Timestamp(i), 1));
  }
  REQUIRE_FALSE(starts.Take(mvcc::Timestamp(2), 2));
  REQUIRE(starts.Take(mvcc::Timestamp(1), 2));
}

}  // namespace
}  // namespace nokv::client
