// Tests of serializable commits in one phase, of writes with IDs, and of WriteIf.
#include "percolator/client/cause.h"
#include "percolator/client/testing/test_fixture.h"

namespace nokv::client::one_phase_test {
namespace {

using kv::v1::Command;
using Fate = TestWorld::Fate;

void SetNextFate(Fixture& f, Fate fate) {
  f.world.fate = [fate](const std::string&, const Command&) mutable {
    return std::exchange(fate, Fate::kArrives);
  };
}

mvcc::Timestamp NewId(Fixture& f) {
  const auto got = Await<WriteIds>(
      f.world.time, [&](auto done) { f.client.GetWriteIds(300, kDefaultTimeout, done); });
  REQUIRE(got->ids.size() == 300);
  const uint64_t id = got->ids.back().bits();
  REQUIRE(static_cast<uint64_t>(static_cast<double>(id)) == id);
  return got->ids.back();
}

absl::StatusOr<WriteOutcome> PutIf(Fixture& f, const std::string& key, const VersionCheck& check) {
  return Await<WriteOutcome>(f.world.time, [&](auto done) {
    f.client.WriteIf({.mutations = {{.key = key, .value = "new"}}, .checks = {check}}, done);
  });
}

TEST_CASE("a serializable commit in one region is one command", "[client][one-phase]") {
  Wide f;
  f.world.data.is_old = GENERATE(false, true);
  const bool has_phantom = GENERATE(false, true);
  f.Put("b", "1");
  const CommitRequest request{.start = f.Now(),
                              .mutations = {{.key = "a", .value = "1"}},
                              .is_serializable = true,
                              .read_keys = {"a", "b"},
                              .read_ranges = {{.start = "c", .end = "h"}}};
  if (has_phantom) f.Put("d", "1");
  const std::string outcome = has_phantom ? "conflict on d" : "committed";
  const int before = f.world.commands;
  REQUIRE(f.Show(f.blocking.Commit(request)) == outcome);
  REQUIRE((f.world.commands - before > 1) == f.world.data.is_old);
  f.Put("b", "2");
  REQUIRE((f.Show(f.blocking.Commit(request)) == "committed") == !has_phantom);
  f.world.time.RunFor(absl::Seconds(1));
  REQUIRE(f.world.data.Locked().empty());
}

TEST_CASE("a split between reads and writes commits once", "[client][one-phase]") {
  Fixture f;
  f.Put("x", "1");
  SetNextFate(f, GENERATE(Fate::kLost, Fate::kReplyLost, Fate::kLate));
  f.world.time.After(absl::Milliseconds(100), [&] { f.world.Split("m"); });
  REQUIRE(f.Show(f.blocking.Commit({.start = f.Now(),
                                    .mutations = {{.key = "a", .value = "1"}},
                                    .is_serializable = true,
                                    .read_keys = {"x"}})) == "committed");
  f.world.time.RunFor(absl::Seconds(5));
  REQUIRE(f.Commits("a").size() == 1);
}

TEST_CASE("two phases check written keys only if they may expire", "[client][one-phase]") {
  Wide f;
  f.world.data.is_old = GENERATE(false, true);
  const uint64_t ttl_ms = GENERATE(0U, 500U);
  REQUIRE(f.blocking.Write({.key = "m", .value = "1", .ttl_ms = ttl_ms}).ok());
  const CommitRequest request{
      .start = f.Now(), .mutations = kAcross, .is_serializable = true, .read_keys = {"a", "m"}};
  f.world.time.RunFor(absl::Seconds(1));
  bool has_checked = false;
  f.world.fate = [&](const std::string&, const Command& command) {
    has_checked |= command.has_check_reads();
    return Fate::kArrives;
  };
  REQUIRE(f.Show(f.blocking.Commit(request)) == (ttl_ms == 0 ? "committed" : "conflict on m"));
  REQUIRE(has_checked == (ttl_ms != 0 || f.world.data.is_old));
}

TEST_CASE("a write with an ID is done once", "[client][one-phase]") {
  Fixture f;
  const AddRequest add{.key = "n", .delta = 5, .id = NewId(f)};
  const WriteRequest put{.key = "k", .value = "1", .ttl_ms = 60'000, .id = NewId(f)};
  f.client.Add(add, [](const auto&) {});
  const mvcc::Timestamp commit = std::get<Committed>(*f.blocking.Write(put)).at;
  f.Put("k", "2");
  f.Put("n", "text");
  f.world.time.RunFor(absl::Seconds(20));
  REQUIRE(std::get<Sum>(*f.blocking.Add(add)).value == 5);
  REQUIRE(std::get<Committed>(*f.blocking.Write(put)).at == commit);
  REQUIRE(f.Get("k") == "2");

  REQUIRE(CauseOf(f.blocking.Add({.key = "n", .delta = 6, .id = add.id}).status()) ==
          Cause::kOtherMutations);
  REQUIRE(CauseOf(f.blocking.Write({.key = "k", .id = put.id}).status()) == Cause::kOtherMutations);
  const mvcc::Timestamp invented(2 * put.id.bits());
  REQUIRE(CauseOf(f.blocking.Write({.key = "k", .id = invented}).status()) == Cause::kFromFuture);
}

TEST_CASE("a refusal of a write with an ID is true", "[client][one-phase]") {
  Fixture f;
  const AddRequest add{.key = "n", .delta = 5, .id = NewId(f)};
  int refusals = 0;
  f.world.refuse = [&](uint64_t, const Command&) {
    std::optional<errors::v1::RegionError> error;
    if (refusals-- > 0) error.emplace().mutable_disk_full();
    return error;
  };
  f.Put("n", "1");
  SECTION("it was done before") {
    REQUIRE(f.blocking.Add(add).ok());
    refusals = 1;
    REQUIRE(std::get<Sum>(*f.blocking.Add(add)).value == 6);
    refusals = 2;
    REQUIRE(absl::IsUnknown(f.blocking.Add(add).status()));
  }
  SECTION("a full disk") {
    refusals = 1;
    REQUIRE(CauseOf(f.blocking.Add(add).status()) == Cause::kDiskFull);
    REQUIRE(CauseOf(f.blocking.Add(add).status()) == Cause::kRolledBack);
  }
  SECTION("no integer") {
    f.Put("n", "text");
    REQUIRE(std::get<CannotAdd>(*f.blocking.Add(add)) == CannotAdd::kNotAnInteger);
    f.Put("n", "1");
    REQUIRE(CauseOf(f.blocking.Add(add).status()) == Cause::kRolledBack);
  }
}

TEST_CASE("a start that was prefetched before a restore is replaced", "[client][one-phase]") {
  Fixture f;
  f.Put("k", "1");
  f.world.time.RunFor(absl::Seconds(5));
  f.world.refuse = [opened = f.world.NextTimestamp()](uint64_t, const Command& command) {
    std::optional<errors::v1::RegionError> error;
    if (command.prewrite().start_ts() < opened) error.emplace().mutable_being_restored();
    return error;
  };
  f.Put("k", "2");
}

TEST_CASE("a write with an old start says that PD is away", "[client][one-phase]") {
  Fixture f;
  f.Put("k", "1");
  f.world.time.RunFor(absl::Seconds(5));
  f.world.is_pd_down = true;
  REQUIRE(CauseOf(f.blocking.Write({.key = "k"}).status()) == Cause::kPdUnavailable);
}

TEST_CASE("WriteIf writes only if the version is unchanged", "[client][one-phase]") {
  Wide f;
  f.Put("a", "old");
  const VersionCheck check{
      .key = "a", .version = (*f.blocking.Get({.key = "a", .is_unconfirmed = true}))->commit};
  const ScanRequest scan{.start = "a", .end = "c", .is_unconfirmed = true, .guard = check};
  REQUIRE(f.blocking.Scan(scan)->rows.size() == 1);
  REQUIRE(absl::IsUnimplemented(PutIf(f, "z", check).status()));
  f.world.data.is_old = true;
  REQUIRE(absl::IsUnimplemented(PutIf(f, "a", check).status()));
  f.world.data.is_old = false;

  SetNextFate(f, Fate::kReplyLost);
  REQUIRE(std::holds_alternative<Committed>(*PutIf(f, "a", check)));
  REQUIRE(std::get<Conflict>(*PutIf(f, "a", check)).is_failed_check);
  REQUIRE_FALSE(f.blocking.Scan(scan).ok());
  REQUIRE(f.Commits("a").size() == 2);
}

TEST_CASE("a failed check stops a late attempt for which it would hold", "[client][one-phase]") {
  Fixture f;
  f.Put("k", "taken");
  SetNextFate(f, Fate::kLate);
  REQUIRE(std::holds_alternative<Conflict>(*PutIf(f, "k", {.key = "k"})));
  REQUIRE(f.blocking.Write({.kind = WriteRequest::Kind::kDelete, .key = "k"}).ok());
  f.world.time.RunFor(absl::Seconds(5));
  REQUIRE(f.Get("k") == "(absent)");
}

}  // namespace
}  // namespace nokv::client::one_phase_test
