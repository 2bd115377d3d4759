// Tests each command of two-phase transactions: its results, also when the command is repeated.
#include "percolator/mvcc/check_reads.h"
#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/heartbeat.h"
#include "percolator/mvcc/lock_tag.h"
#include "percolator/mvcc/one_phase.h"
#include "percolator/mvcc/prewrite.h"
#include "percolator/mvcc/resolve.h"
#include "percolator/mvcc/rollback.h"
#include "percolator/mvcc/test_store.h"
#include "percolator/mvcc/txn_status.h"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc::two_phase_test {
namespace {

constexpr uint64_t kHash = 77;

TransactionName Name(uint64_t start, uint64_t hash = kHash) {
  return {.start = Ts(start), .mutations_hash = hash};
}

Prewrite Puts(uint64_t start, std::vector<std::string_view> keys, std::string_view value = "v") {
  Prewrite prewrite{.transaction = Name(start), .primary = keys.front(), .ttl_ms = 3000};
  for (const std::string_view key : keys)
    prewrite.mutations.push_back({.key = key, .value = value});
  return prewrite;
}

// Applies the changes of `answer`, which must have the type `Wanted`.
template <typename Wanted, typename Answer>
Wanted Apply(TestStore& store, const Answer& answer) {
  const Wanted* const wanted = std::get_if<Wanted>(&answer);
  REQUIRE(wanted != nullptr);
  if constexpr (requires { wanted->changes; }) store.Apply(wanted->changes);
  return *wanted;
}

Prewritten Lock(TestStore& store, const Prewrite& prewrite) {
  return Apply<Prewritten>(store, Unwrap(EvaluatePrewrite(store, prewrite)));
}

Timestamp CommitAt(TestStore& store, uint64_t start, uint64_t commit,
                   std::vector<std::string_view> keys) {
  const Commit request{.transaction = Name(start), .commit = Ts(commit), .keys = std::move(keys)};
  return Apply<CommitChanges>(store, Unwrap(EvaluateCommit(store, request))).commit;
}

std::string Read(const TestStore& store, std::string_view key, uint64_t at) {
  MvccReader reader(store);
  const GetAnswer answer = Unwrap(reader.Get(key, ReadView::At(Ts(at))));
  if (std::holds_alternative<Blocked>(answer)) return "(locked)";
  const Found* const found = std::get_if<Found>(&answer);
  return found == nullptr ? "(none)" : found->value;
}

}  // namespace

TEST_CASE("two keys are locked, committed and read back", "[mvcc][two-phase]") {
  TestStore store;
  const std::string large(5000, 'x');
  Lock(store, Puts(10, {"a", "b"}, large));
  REQUIRE(Read(store, "a", 20) == "(locked)");
  REQUIRE(Read(store, "a", 9) == "(none)");
  REQUIRE(CommitAt(store, 10, 15, {"a"}) == Ts(15));
  REQUIRE(Read(store, "a", 20) == large);
  REQUIRE(Read(store, "a", 14) == "(none)");
  REQUIRE(Read(store, "b", 20) == "(locked)");
  REQUIRE(CommitAt(store, 10, 15, {"b"}) == Ts(15));
  REQUIRE(Read(store, "b", 20) == large);
}

TEST_CASE("a transaction that was found dead can't lock its primary when the other one has failed",
          "[mvcc][two-phase]") {
  // Both transactions start at 10. "b" is the primary of one transaction and a secondary key of the
  // other.
  TestStore store;
  Prewrite dead = Puts(10, {"b", "c"});
  dead.transaction.mutations_hash = kHash + 1;
  Prewrite only_c = dead;
  only_c.mutations.erase(only_c.mutations.begin());
  Lock(store, only_c);
  Lock(store, Puts(10, {"a", "b"}));

  // Either a reader of "c" asks for the status, or the owner rolls the transaction back.
  const bool is_asked = GENERATE(true, false);
  if (is_asked) {
    const StatusQuestion question{
        .primary = "b", .transaction = dead.transaction, .current = Ts(20)};
    REQUIRE_FALSE(Apply<Ended>(store, Unwrap(EvaluateStatus(store, question))).changes.empty());
    REQUIRE(Apply<Ended>(store, Unwrap(EvaluateStatus(store, question))).changes.empty());
  } else {
    Apply<RollbackChanges>(
        store, Unwrap(EvaluateRollback(
                   store, {.transaction = dead.transaction, .primary = "b", .keys = {"b"}})));
  }
  SECTION("the other one fails") {
    for (const std::string_view key : {"a", "b"}) {
      Apply<RollbackChanges>(store,
                             Unwrap(EvaluateRollback(
                                 store, {.transaction = Name(10), .primary = "a", .keys = {key}})));
    }
    REQUIRE(std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, dead))));
  }
  SECTION("the other one is not disturbed") {
    REQUIRE(Lock(store, Puts(10, {"a", "b"})).changes.empty());
    REQUIRE(CommitAt(store, 10, 15, {"a", "b"}) == Ts(15));
    REQUIRE(Read(store, "b", 20) == "v");
    REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluatePrewrite(store, dead))));
    REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluateRollback(
        store, {.transaction = dead.transaction, .primary = "b", .keys = {"b"}}))));
  }
}

TEST_CASE("each request may be repeated, at any time, and gives the same answer",
          "[mvcc][two-phase]") {
  TestStore store;
  Lock(store, Puts(10, {"a", "b"}));
  REQUIRE(Lock(store, Puts(10, {"a", "b"})).changes.empty());
  CommitAt(store, 10, 15, {"a", "b"});
  // Many later versions make no difference.
  for (uint64_t i = 20; i < 2000; i += 10) {
    store.Put("a", i, i + 1, "later");
    store.RollBack("a", i + 5);
  }
  const int64_t before = store.operations();
  REQUIRE(CommitAt(store, 10, 99, {"a", "b"}) == Ts(15));
  const PrewriteAnswer again = Unwrap(EvaluatePrewrite(store, Puts(10, {"a", "b"})));
  REQUIRE(std::get<Committed>(again).commit == Ts(15));
  REQUIRE(store.operations() - before < 40);
  const RollbackAnswer rollback =
      Unwrap(EvaluateRollback(store, {.transaction = Name(10), .primary = "a", .keys = {"a"}}));
  REQUIRE(std::get<Committed>(rollback).commit == Ts(15));
}

TEST_CASE("a transaction that was rolled back can neither lock nor commit", "[mvcc][two-phase]") {
  TestStore store;
  const Rollback rollback{.transaction = Name(10), .primary = "a", .keys = {"a", "b"}};
  const bool was_locked = GENERATE(true, false);
  if (was_locked) Lock(store, Puts(10, {"a", "b"}, std::string(300, 'x')));
  Apply<RollbackChanges>(store, Unwrap(EvaluateRollback(store, rollback)));
  REQUIRE(store.family(Family::kLock).empty());
  REQUIRE(store.family(Family::kDefault).empty());
  REQUIRE(std::get<RollbackChanges>(Unwrap(EvaluateRollback(store, rollback))).changes.empty());
  REQUIRE(std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, Puts(10, {"a"})))));
  const CommitAnswer commit =
      Unwrap(EvaluateCommit(store, {.transaction = Name(10), .commit = Ts(15), .keys = {"a"}}));
  REQUIRE(std::get<NoLock>(commit).is_rolled_back);
  // Only the primary has a rollback record. On a secondary key a late prewrite can still leave a
  // lock, which readers remove.
  Lock(store, Puts(10, {"b"}));
}

TEST_CASE("a transaction that was ended for another one with its start stays ended",
          "[mvcc][two-phase]") {
  TestStore store;
  Prewrite twin = Puts(10, {"a"});
  twin.transaction = Name(10, 5);
  Lock(store, twin);
  Apply<Ended>(store, Unwrap(EvaluateStatus(store, {.primary = "a", .transaction = Name(10)})));
  const Rollback disguised{.transaction = twin.transaction, .primary = "other", .keys = {"a"}};
  Apply<RollbackChanges>(store, Unwrap(EvaluateRollback(store, disguised)));
  REQUIRE(std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, Puts(10, {"a"})))));
}

TEST_CASE("a tag limits an ignored start to one transaction", "[mvcc][two-phase]") {
  const LockRecord own{.primary = "a", .start = Ts(10), .mutations_hash = kHash};
  const LockRecord other_hash{.primary = "a", .start = Ts(10), .mutations_hash = 5};
  const LockRecord other_primary{.primary = "b", .start = Ts(10), .mutations_hash = kHash};
  const auto blocks = [](const LockRecord& lock, const std::vector<uint64_t>& tags) {
    const std::vector<uint64_t> starts = {9, 10};
    const ReadView view{.at = Ts(20), .now_ms = 0, .ignored = starts, .ignored_tags = tags};
    return view.IsBlockedBy(lock);
  };
  REQUIRE_FALSE(blocks(own, {0, TagOf(own)}));
  REQUIRE(blocks(other_hash, {0, TagOf(own)}));
  REQUIRE(blocks(other_primary, {0, TagOf(own)}));
  REQUIRE_FALSE(blocks(other_hash, {}));      // An older client sends no tags.
  REQUIRE_FALSE(blocks(other_hash, {1, 0}));  // The client has met the lock on an older store.
}

TEST_CASE("SipHash gives the result in its paper", "[mvcc]") {
  std::string message;
  for (char byte = 0; byte < 15; ++byte) message.push_back(byte);
  REQUIRE(SipHash({0x0706050403020100, 0x0f0e0d0c0b0a0908}, message) == 0xa129ca6149be45e5);
}

TEST_CASE("what was committed since the start, or is locked, stands in the way",
          "[mvcc][two-phase]") {
  TestStore store;
  store.Put("a", 11, 12, "theirs");
  const PrewriteAnswer conflict = Unwrap(EvaluatePrewrite(store, Puts(10, {"b", "a"})));
  REQUIRE(std::get<Conflict>(conflict).key == "a");
  REQUIRE(std::get<Conflict>(conflict).start == Ts(11));
  REQUIRE(std::get<Conflict>(conflict).commit == Ts(12));
  REQUIRE(store.family(Family::kLock).empty());

  Lock(store, Puts(20, {"a"}));
  const PrewriteAnswer blocked = Unwrap(EvaluatePrewrite(store, Puts(30, {"a"})));
  REQUIRE(std::get<Blocked>(blocked).lock.start == Ts(20));
  REQUIRE(std::holds_alternative<Conflict>(Unwrap(EvaluatePrewrite(store, Puts(10, {"a"})))));
}

TEST_CASE("a key that must be absent is judged at the snapshot", "[mvcc][two-phase]") {
  TestStore store;
  Prewrite insert = Puts(Timestamp::FromParts(1000, 0).bits(), {"a"});
  insert.mutations[0].must_be_absent = true;
  store.Put("a", 5, 6, "there", /*expiry_ms=*/1001);
  REQUIRE(std::holds_alternative<Exists>(Unwrap(EvaluatePrewrite(store, insert))));
  store.Put("a", 7, 8, "expired", /*expiry_ms=*/1000);
  Lock(store, insert);
}

TEST_CASE("one start with two sets of mutations never commits a mix of them", "[mvcc][two-phase]") {
  TestStore store;
  Lock(store, Puts(10, {"a", "b"}));
  Prewrite other = Puts(10, {"a", "c"});
  other.transaction.mutations_hash = kHash + 1;
  REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluatePrewrite(store, other))));

  // The second attempt leaves a lock on a key that the first attempt does not write.
  Prewrite only_c = other;
  only_c.mutations.erase(only_c.mutations.begin());
  Lock(store, only_c);
  CommitAt(store, 10, 15, {"a", "b"});
  REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluatePrewrite(store, other))));
  const Commit commit{.transaction = other.transaction, .commit = Ts(16), .keys = {"a"}};
  REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluateCommit(store, commit))));

  // A reader of that key asks the primary. The reply is that the lock's transaction never commits.
  const StatusAnswer status = Unwrap(
      EvaluateStatus(store, {.primary = "a", .transaction = other.transaction, .current = Ts(20)}));
  REQUIRE(std::get<Ended>(status).changes.empty());
  const RollbackAnswer rollback = Unwrap(
      EvaluateRollback(store, {.transaction = other.transaction, .primary = "a", .keys = {"a"}}));
  REQUIRE(std::holds_alternative<OtherMutations>(rollback));
  Apply<RollbackChanges>(
      store, Unwrap(EvaluateRollback(
                 store, {.transaction = other.transaction, .primary = "a", .keys = {"c"}})));
  REQUIRE(store.family(Family::kLock).empty());
  REQUIRE(Read(store, "c", 99) == "(none)");
}

TEST_CASE("a key that another set of mutations has committed is not taken for the own commit",
          "[mvcc][two-phase]") {
  TestStore store;
  Lock(store, Puts(10, {"a", "c"}));
  CommitAt(store, 10, 15, {"a", "c"});
  Prewrite other = Puts(10, {"b", "c"});
  other.transaction.mutations_hash = kHash + 1;
  REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(EvaluatePrewrite(store, other))));
  const OnePhase write{
      .start = Ts(10), .mutations = other.mutations, .mutations_hash = kHash + 1, .primary = "b"};
  REQUIRE(std::holds_alternative<OtherMutations>(Unwrap(CheckOnePhase(store, write))));
}

TEST_CASE("a reader keeps a live transaction from committing at its snapshot",
          "[mvcc][two-phase]") {
  TestStore store;
  Lock(store, Puts(10, {"a", "b"}));
  const StatusQuestion question{
      .primary = "a", .transaction = Name(10), .reader = Ts(20), .current = Ts(25)};
  const Alive alive = Apply<Alive>(store, Unwrap(EvaluateStatus(store, question)));
  REQUIRE(alive.min_commit == Ts(25));
  REQUIRE(Read(store, "a", 20) == "(none)");
  REQUIRE(Read(store, "b", 20) == "(locked)");  // Only the primary's min_commit was raised.
  const std::vector<uint64_t> ignored = {10};
  MvccReader reader(store);
  REQUIRE(std::holds_alternative<Absent>(
      Unwrap(reader.Get("b", {.at = Ts(20), .now_ms = 0, .ignored = ignored}))));

  // The transaction got its commit timestamp, 15, before the reader raised `min_commit`.
  Commit exact{.transaction = Name(10), .commit = Ts(15), .is_exact = true, .keys = {"a"}};
  REQUIRE(std::get<CommitTooEarly>(Unwrap(EvaluateCommit(store, exact))).min_commit == Ts(25));
  REQUIRE(CommitAt(store, 10, 15, {"a"}) == Ts(25));
  REQUIRE(CommitAt(store, 10, 25, {"b"}) == Ts(25));
  REQUIRE(Read(store, "b", 24) == "(none)");
  REQUIRE(Read(store, "b", 25) == "v");
}

TEST_CASE("the status of a transaction is told, and made final if it is dead",
          "[mvcc][two-phase]") {
  TestStore store;
  const uint64_t start = Timestamp::FromParts(1000, 0).bits();
  StatusQuestion question{.primary = "a", .transaction = Name(start)};
  REQUIRE(std::holds_alternative<Missing>(Unwrap(EvaluateStatus(store, question))));
  Lock(store, Puts(start, {"a"}));
  question.current = Timestamp::FromParts(3999, 9);
  REQUIRE(std::get<Alive>(Unwrap(EvaluateStatus(store, question))).changes.empty());

  SECTION("a heartbeat makes it live longer, and never shorter") {
    const Heartbeat heartbeat{.primary = "a", .transaction = Name(start), .ttl_ms = 5000};
    REQUIRE(Apply<Extended>(store, Unwrap(EvaluateHeartbeat(store, heartbeat))).ttl_ms == 5000);
    Heartbeat shorter = heartbeat;
    shorter.ttl_ms = 1;
    REQUIRE(std::get<Extended>(Unwrap(EvaluateHeartbeat(store, shorter))).ttl_ms == 5000);
    question.current = Timestamp::FromParts(5999, 0);
    REQUIRE(std::holds_alternative<Alive>(Unwrap(EvaluateStatus(store, question))));
  }
  SECTION("it expires by time, and is over for ever") {
    question.current = Timestamp::FromParts(4000, 0);
    Apply<Ended>(store, Unwrap(EvaluateStatus(store, question)));
    REQUIRE(std::get<Ended>(Unwrap(EvaluateStatus(store, question))).changes.empty());
    REQUIRE(
        std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, Puts(start, {"a"})))));
    const Heartbeat late{.primary = "a", .transaction = Name(start), .ttl_ms = 9000};
    REQUIRE(std::holds_alternative<NoLock>(Unwrap(EvaluateHeartbeat(store, late))));
  }
  SECTION("it is ended while it is alive, if that is wanted") {
    question.must_end = true;
    REQUIRE_FALSE(Apply<Ended>(store, Unwrap(EvaluateStatus(store, question))).changes.empty());
    REQUIRE(store.family(Family::kLock).empty());
  }
  SECTION("committed, it says when") {
    CommitAt(store, start, start + 7, {"a"});
    REQUIRE(std::get<Committed>(Unwrap(EvaluateStatus(store, question))).commit == Ts(start + 7));
  }
}

TEST_CASE("without a trace of a transaction, a mark makes sure that it never commits",
          "[mvcc][two-phase]") {
  TestStore store;
  store.Put("a", 3, 10, "fell on the start");
  const StatusQuestion question{
      .primary = "a", .transaction = Name(10), .rolls_back_missing = true};
  Apply<Ended>(store, Unwrap(EvaluateStatus(store, question)));
  REQUIRE(std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, Puts(10, {"a"})))));
  REQUIRE(Read(store, "a", 10) == "fell on the start");
}

TEST_CASE("locks are listed and resolved by transaction", "[mvcc][two-phase]") {
  TestStore store;
  Lock(store, Puts(10, {"a", "b", "d"}));
  Lock(store, Puts(20, {"c"}));
  const LockPage page = Unwrap(ScanLocks(store, {.transaction = Name(10), .locks_max = 2}));
  REQUIRE(page.locks.size() == 2);
  REQUIRE(page.locks[1].key == "b");
  REQUIRE(page.resume == "c");
  REQUIRE(Unwrap(ScanLocks(store, {.start = "b", .start_max = Ts(15)})).locks.size() == 2);

  const Resolve commit{.transaction = Name(10), .commit = Ts(30), .keys = {"b", "c", "x"}};
  const Resolved resolved = Unwrap(EvaluateResolve(store, commit));
  REQUIRE(resolved.locks == 1);
  store.Apply(resolved.changes);
  REQUIRE(Read(store, "b", 30) == "v");
  REQUIRE(Read(store, "c", 30) == "(locked)");
  store.Apply(Unwrap(EvaluateResolve(store, {.transaction = Name(20), .keys = {"c"}})).changes);
  REQUIRE(Read(store, "c", 30) == "(none)");
  REQUIRE(std::holds_alternative<RolledBack>(Unwrap(EvaluatePrewrite(store, Puts(20, {"c"})))));
}

TEST_CASE("reads are checked again at the commit timestamp", "[mvcc][two-phase]") {
  TestStore store;
  store.Put("a", 1, 2, "1");
  store.Put("c", 1, 2, "1");
  ReadCheck check{.start = Ts(10), .commit = Ts(20), .keys = {"a", "b"}, .ranges = {{"b", "d"}}};
  const auto checked = [&] { return Unwrap(CheckReads(store, check)); };
  REQUIRE(std::get<Unchanged>(checked()).keys == 2);
  REQUIRE(std::get<Unchanged>(checked()).ranges == 1);

  SECTION("a key that was read has changed") {
    store.Put("b", 11, 12, "new");
    REQUIRE(std::get<Conflict>(checked()).key == "b");
  }
  SECTION("a row came into the range, or left it") {
    if (GENERATE(true, false)) {
      store.Put("bb", 11, 12, "new");
      REQUIRE(std::get<Conflict>(checked()).key == "bb");
    } else {
      store.Delete("c", 11, 12);
      REQUIRE(std::get<Conflict>(checked()).key == "c");
    }
  }
  SECTION("what is committed later, elsewhere, or by nobody does not matter") {
    store.Put("bb", 11, 21, "later");
    store.Put("d", 11, 12, "behind the range");
    store.RollBack("a", 15);
    REQUIRE(std::get<Unchanged>(checked()).ranges == 1);
  }
  SECTION("a lock of another transaction may still commit in between") {
    store.Lock("cc", 15);
    REQUIRE(std::get<Blocked>(checked()).key == "cc");
    const std::vector<uint64_t> ignored = {15};
    check.ignored = ignored;
    REQUIRE(std::get<Unchanged>(checked()).ranges == 1);
  }
  SECTION("own locks don't") {
    store.Lock("cc", 10);
    REQUIRE(std::get<Unchanged>(checked()).ranges == 1);
  }
  SECTION("a value that expires in between was read and is gone") {
    check.start = Timestamp::FromParts(5, 0);
    check.commit = Timestamp::FromParts(9, 0);
    store.Put("b", 1, 3, "short-lived", /*expiry_ms=*/7);
    REQUIRE(std::get<Conflict>(checked()).key == "b");
  }
  SECTION("a range with many locks is checked in pages") {
    for (const char* key : {"b0", "b1", "b2", "b3", "b4"}) store.Lock(key, 10);
    store.Lock("b5", 15);
    check.locks_max = 4;
    REQUIRE(std::get<Unchanged>(checked()).ranges == 0);
    REQUIRE(std::get<Unchanged>(checked()).next_key == "b4");
    check.ranges = {{"b", "b4"}, {"b4", "d"}};
    REQUIRE(std::get<Unchanged>(checked()).ranges == 1);
    REQUIRE(std::get<Unchanged>(checked()).next_key.empty());
    check.ranges = {{"b4", "d"}};
    REQUIRE(std::get<Blocked>(checked()).key == "b5");
  }
  SECTION("a large range is checked in pages") {
    for (uint64_t i = 0; i < 50; ++i) store.Put("b" + std::to_string(100 + i), 1, 2, "1");
    check.records_max = 7;
    std::string next;
    int pages = 0;
    while (true) {
      const Unchanged page = std::get<Unchanged>(checked());
      ++pages;
      check.keys.clear();
      if (page.ranges == 1) break;
      REQUIRE(page.next_key > next);
      next = page.next_key;
      check.ranges[0].start = next;
    }
    REQUIRE(pages >= 7);
  }
}

}  // namespace nokv::mvcc::two_phase_test
