// The work of a command doesn't grow with the records that were deleted or that hide nothing.
#include "percolator/mvcc/check_reads.h"
#include "percolator/mvcc/commit.h"
#include "percolator/mvcc/garbage.h"
#include "percolator/mvcc/history.h"
#include "percolator/mvcc/prewrite.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/rollback.h"
#include "percolator/mvcc/test_store.h"
#include "percolator/mvcc/txn_status.h"

namespace nokv::mvcc::skipping_test {
namespace {

// The gap of one key.
struct OneGap final : VersionGaps {
  std::optional<VersionGap> Find(std::string_view) const override { return gap; }

  void Add(std::string_view, const VersionGap& added) override { gap = added; }

  std::optional<VersionGap> gap;
};

std::string Read(const TestStore& store, uint64_t at, uint64_t* records = nullptr) {
  MvccReader reader(store);
  const GetAnswer answer = Unwrap(reader.Get("k", ReadView::At(Ts(at))));
  if (records != nullptr) *records = reader.records();
  const Found* const found = std::get_if<Found>(&answer);
  return found == nullptr ? "(none)" : found->value;
}

Timestamp NextLimit(const TestStore& store, uint64_t limit) {
  return Unwrap(FindGarbage(store, {.limit = Ts(limit)})).next_limit;
}

}  // namespace

TEST_CASE("no lookup uses a cursor that can leave its key", "[mvcc]") {
  TestStore store;
  const TransactionName name{.start = Ts(5), .mutations_hash = 1};
  const std::vector<Mutation> mutations = {{.key = "k", .value = "v", .must_be_absent = true}};
  Prewrite prewrite;
  prewrite.transaction = name;
  prewrite.primary = "k";
  prewrite.mutations = mutations;
  OnePhase one_phase;
  one_phase.start = Ts(5);
  one_phase.mutations = mutations;
  Commit commit;
  commit.transaction = name;
  commit.commit = Ts(6);
  commit.keys = {"k"};
  Rollback rollback;
  rollback.transaction = name;
  rollback.keys = {"k"};
  StatusQuestion question;
  question.transaction = name;
  question.primary = "k";
  question.must_end = true;
  Unwrap(EvaluatePrewrite(store, prewrite));
  Unwrap(CheckOnePhase(store, one_phase));
  Unwrap(EvaluateCommit(store, commit));
  Unwrap(EvaluateRollback(store, rollback));
  Unwrap(EvaluateStatus(store, question));
  Unwrap(RollBackMissing(store, "k", Ts(5)));
  Unwrap(ReadHistory(store, {.key = "k"}));
  Unwrap(CheckReads(store, {.start = Ts(5), .commit = Ts(6), .keys = {"k"}}));
  Read(store, 5);
  REQUIRE(store.write_bounds.size() >= 9);
  for (const CursorBounds& bounds : store.write_bounds) {
    CHECK(bounds.start == KeyPrefix("k"));
    CHECK(bounds.end == KeyEnd("k"));
  }
}

TEST_CASE("reads skip the records of a key that is often locked or rolled back", "[mvcc]") {
  const bool is_locked_often = GENERATE(true, false);
  TestStore store;
  OneGap gaps;
  store.version_gaps = &gaps;
  store.Put("k", 1, 2, "old");
  store.Put("k", 3, 4, "v");
  uint64_t records = 0;
  for (uint64_t at = 10; at < 2'000; at += 2) {
    is_locked_often ? store.Write("k", at, {.kind = WriteKind::kLockOnly, .start = Ts(at - 1)})
                    : store.RollBack("k", at);
    REQUIRE(Read(store, at, &records) == "v");
    REQUIRE(records < 20);
  }
  CHECK(Read(store, 3) == "old");
  CHECK(Read(store, 1'000, &records) == "v");
  CHECK(records < 20);
}

TEST_CASE("a commit below rollback records is not skipped", "[mvcc]") {
  TestStore store;
  OneGap gaps;
  store.version_gaps = &gaps;
  store.Put("k", 1, 2, "old");
  store.Lock("k", 5, LockKind::kPut, /*min_commit=*/101);
  for (uint64_t at = 10; at < 200; at += 2) store.RollBack("k", at);
  const uint64_t ignored = 5;
  MvccReader reader(store);
  Unwrap(reader.Get("k", {.at = Ts(300), .now_ms = 0, .ignored = {&ignored, 1}}));
  store.Unlock("k");
  store.Put("k", 5, 101, "new");
  CHECK(Read(store, 400) == "new");
}

TEST_CASE("scans report empty ranges, and skip them like checks of reads", "[mvcc]") {
  const Direction direction = GENERATE(Direction::kForward, Direction::kBackward);
  TestStore store;
  for (int i = 100; i < 400; ++i) {
    const std::string key = std::to_string(i);
    store.Put(key, 1, 2, "v");
    if (i != 200 && i != 300) store.Delete(key, 3, 4);
  }
  store.Put("250", 20, 21, "after the scan");
  ScanRequest request{.start = "1", .end = "4", .direction = direction};
  const ReadView view = ReadView::At(Ts(10));
  Page first = Unwrap(MvccReader(store).Scan(request, view));
  if (direction == Direction::kBackward) std::reverse(first.empty.begin(), first.empty.end());
  REQUIRE(first.empty.size() == 4);
  CHECK(first.empty[0].start == "1");
  CHECK(first.empty[1].start == NextUserKey("200"));
  CHECK(first.empty[1].end == "250");
  CHECK(first.empty[3].end == "4");
  CHECK(first.empty[3].since.commit == Ts(4));

  request.empty = first.empty;
  MvccReader reader(store);
  CHECK(Unwrap(reader.Scan(request, view)).rows.size() == 2);
  CHECK(reader.records() < 10);

  const int64_t before = store.operations();
  ReadCheck check{.start = Ts(10), .commit = Ts(15), .ranges = {{"1", "4"}}, .empty = first.empty};
  CHECK(std::holds_alternative<Unchanged>(Unwrap(CheckReads(store, check))));
  CHECK(store.operations() - before < 30);
  check.commit = Ts(30);
  CHECK(std::holds_alternative<Conflict>(Unwrap(CheckReads(store, check))));

  store.Lock("150", 7);
  CHECK(Unwrap(reader.Scan(request, view)).blocked.has_value());
}

TEST_CASE("a search for garbage says when the next one is needed", "[mvcc][gc]") {
  TestStore store;
  store.Put("a", 1, 2, "stays");
  store.Put("b", 20, 21, "replaces nothing");
  CHECK(NextLimit(store, 10) == Timestamp::Max());
  store.Put("c", 1, 2, "expires", /*expiry_ms=*/7);
  CHECK(NextLimit(store, 10) == Timestamp::FromParts(7, 0));
  store.Put("b", 40, 41, "replaces");
  CHECK(NextLimit(store, 10) == Ts(41));
  store.Delete("a", 30, 31);
  CHECK(NextLimit(store, 10) == Ts(31));

  for (uint64_t at = 100; at < 2'000; ++at) store.RollBack("d", at);
  const int64_t before = store.operations();
  CHECK(NextLimit(store, 10) <= Ts(31));
  CHECK(store.operations() - before < 100);
}

}  // namespace nokv::mvcc::skipping_test
