// Tests of the parts that find references, against simple models.
#include "engine/vfs/mem_file_system.h"
#include "pd/timestamp.h"
#include "percolator/mvcc/test_store.h"
#include "raftstore/store/changes/interval_tree.h"
#include "raftstore/store/changes/page_reader.h"

#include <map>
#include <set>
#include <tuple>

namespace nokv::store::references_test {
namespace {

using mvcc::Unwrap;
using Changed = std::tuple<uint64_t, uint64_t, std::string>;  // Commit, start and key.

std::shared_ptr<const RowSet> AllRows() {
  auto rows = std::make_shared<RowSet>();
  rows->Append({});
  return rows;
}

std::shared_ptr<const Backlog> ScanFrom(const mvcc::TestStore& store, const std::string& after,
                                        uint64_t through_ts, const SpillFile& spill) {
  BacklogScan scan(*AllRows(), ReferenceSorter(after, PositionAfter(through_ts), 40'000), spill);
  while (!Unwrap(scan.Step(store, 97))) continue;
  return Unwrap(scan.Finish());
}

bool Never() { return false; }

}  // namespace

TEST_CASE("backlogs give each change once and in order, with one scan if they have a file",
          "[store][changes]") {
  const std::string stem(GENERATE(0U, 100U), '\0');
  const int disk = GENERATE(0, 1, 2);  // It works, is full, or is missing.
  mvcc::TestStore store;
  std::set<Changed> expected;
  Random random(1);
  for (uint64_t commit = 10; commit <= 1000; commit += 10) {
    for (uint64_t i = 0; i < (commit == 700 ? 900U : 30U); ++i) {
      const std::string key = stem + std::to_string(i);
      const uint64_t start = commit - 1 - random.Uniform(2);
      random.Uniform(4) == 0 ? store.Delete(key, start, commit)
                             : store.Put(key, start, commit, "v");
      store.RollBack(key, commit + 1);
      if (commit > 300 && commit <= 900) expected.emplace(commit, start, key);
    }
  }
  vfs::MemFileSystem files;
  const SpillFile spill{.files = disk == 2 ? nullptr : &files,
                        .path = "/backlogs/1",
                        .free_bytes_min = disk == 1 ? UINT64_MAX : 0};
  PagePlan plan{.rows = AllRows(), .after = PositionAfter(300), .through = {}, .bytes_max = 5000};
  std::vector<Changed> found;
  int scans = 0;
  while (plan.after < PositionAfter(900)) {
    if (plan.after >= plan.through) {
      plan.backlogs = {ScanFrom(store, plan.after, 900, spill)};
      plan.through = plan.backlogs[0]->through;
      REQUIRE(plan.backlogs[0]->memory_bytes < 80'000);
      ++scans;
    }
    kv::v1::ChangesPage page;
    plan.after = Unwrap(ReadChanges(store, plan, Never, page));
    for (const auto& each : page.changes()) {
      found.emplace_back(each.commit_ts(), each.start_ts(), each.key());
    }
  }
  CHECK((found == std::vector<Changed>(expected.begin(), expected.end())));
  CHECK((scans == 1) == (disk == 0));
  CHECK_FALSE(files.Exists(spill.path));
}

TEST_CASE("a previous value is what a snapshot just before the commit sees", "[store][changes]") {
  const auto ms = [](uint64_t millis) { return pd::MakeTimestamp(millis, 5); };
  mvcc::TestStore store;
  store.PutBeside("k", ms(1), ms(2), "large");
  store.RollBack("k", ms(3));
  store.Put("k", ms(4), ms(5), "brief", /*expiry_ms=*/7);
  store.Put("k", ms(6), ms(7), "last");
  store.Delete("k", ms(8), ms(9));
  store.Put("k", ms(10), ms(11), "");
  const PagePlan plan{.rows = AllRows(),
                      .after = PositionAfter(0),
                      .through = PositionAfter(ms(11)),
                      .bytes_max = 5000,
                      .key_only = GENERATE(false, true),
                      .with_previous = true,
                      .backlogs = {ScanFrom(store, PositionAfter(0), ms(11), {})}};
  kv::v1::ChangesPage page;
  Unwrap(ReadChanges(store, plan, Never, page));
  std::string text;
  for (const auto& each : page.changes()) {
    text += fmt::format("{}>{} ", each.has_previous() ? each.previous().value() : "-",
                        each.is_delete() ? "-" : each.value());
  }
  CHECK(text == (plan.key_only ? "-> > -> >- -> " : "->large large>brief ->last last>- -> "));
  CHECK(page.changes(1).expiry_ms() == 7);
}

TEST_CASE("the index of recent commits is bounded, and keeps a commit of the future",
          "[store][changes]") {
  RecentCommits recent(4096);
  std::string reference;
  for (uint64_t ts = 1; ts <= 1000; ++ts) {
    SetReference(reference, ts == 1 ? 5000 : ts, 1, "key");
    recent.Add(reference);
    recent.Evict(2000);
    REQUIRE(recent.size_bytes() <= 4096);
  }
  REQUIRE(recent.evicted_ts() < 900);
  uint64_t count = 0;
  for (const RecentBlock& block : recent.Find(recent.evicted_ts() + 1, 5000)) {
    ForEachReference(block.references, [&](std::string_view) { ++count; });
  }
  CHECK(count == 1000 - recent.evicted_ts() + 1);
  for (int i = 0; i < 1000; ++i) recent.Add(reference);
  recent.Evict(0);
  CHECK(recent.size_bytes() <= 4096);
}

TEST_CASE("the interval tree finds exactly the ranges with a key", "[store][changes]") {
  Random random(1);
  const auto some_key = [&random] { return std::to_string(random.Uniform(300)); };
  std::map<uint64_t, KeySpan> model;
  IntervalTree tree;
  for (int i = 0; i < 3000; ++i) {
    const uint64_t id = random.Uniform(200);
    if (model.contains(id)) {
      tree.Erase(model[id].start, id);
      model.erase(id);
    } else {
      const KeySpan& span = model[id] = {.start = some_key(), .end = id < 9 ? "" : some_key()};
      tree.Insert(span.start, span.end, id);
    }
    const std::string key = some_key();
    std::multiset<uint64_t> expected;
    for (const auto& [each, span] : model) {
      if (span.start <= key && EndsBefore(key, span.end)) expected.insert(each);
    }
    std::multiset<uint64_t> found;
    tree.Find(key, [&found](uint64_t each) { found.insert(each); });
    REQUIRE(found == expected);
  }
}

}  // namespace nokv::store::references_test
