// Scans jump over rows that earlier scans found deleted, and never over a visible one.
#include "engine/base/random.h"
#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

#include <atomic>
#include <set>
#include <thread>

namespace nokv::gaps_test {
namespace {

std::string Job(uint64_t number) { return fmt::format("job/{:06}", number); }

// Without background work, so that no flush removes deletions.
struct Backlog : TestDatabase {
  explicit Backlog(int rows) {
    options.memory_bytes = 256 << 20;
    options.segment_bytes_max = 4 << 20;
    Open();
    for (int i = 0; i < rows; ++i) REQUIRE_OK(db->Set(Job(i), "v"));
    REQUIRE_OK(db->Flush());
  }
};

// `reader` is a database or a transaction.
std::string End(auto& reader, bool is_first) {
  const std::unique_ptr<Iterator> rows = reader.NewIterator({.prefix = "job/"});
  is_first ? rows->SeekToFirst() : rows->SeekToLast();
  return rows->Valid() ? std::string(rows->key()) : "";
}

void CompareSeeks(Iterator& rows, const std::set<std::string>& model, const std::string& key) {
  rows.Seek(key);
  auto place = model.lower_bound(key);
  REQUIRE((rows.Valid() ? rows.key() : "") == (place == model.end() ? "" : *place));
  rows.SeekForPrev(key);
  place = model.upper_bound(key);
  REQUIRE((rows.Valid() ? rows.key() : "") == (place == model.begin() ? "" : *std::prev(place)));
}

}  // namespace

TEST_CASE("work at the ends of a backlog doesn't pass the rows that are done", "[gaps]") {
  constexpr int kRows = 2'000;
  Backlog test(kRows);
  const bool is_stack = GENERATE(false, true);
  for (int i = 0; i < kRows / 2; ++i) {
    if (is_stack) {
      REQUIRE_OK(test.db->Set(Job(kRows + i), std::string(300, 'v')));
      REQUIRE(End(*test.db, false) == Job(kRows + i));
      REQUIRE_OK(test.db->Delete(Job(kRows + i)));
    }
    REQUIRE(End(*test.db, false) == Job(kRows - 1 - i));
    REQUIRE_OK(test.db->Delete(Job(kRows - 1 - i)));
    const std::unique_ptr<Transaction> worker = test.db->BeginTransaction();
    REQUIRE(End(*worker, true) == Job(i));
    worker->Delete(Job(i));
    REQUIRE_OK(worker->Commit());
  }
  CHECK(test.db->GetStats().skipped_rows < kRows);
}

TEST_CASE("a transaction doesn't pass its own deletions again and again", "[gaps]") {
  constexpr int kRows = 2'000;
  Backlog test(kRows);
  // A transaction that walks over its own deletions also skips these, which are counted.
  for (int i = 1; i < kRows; i += 2) REQUIRE_OK(test.db->Delete(Job(i)));
  const bool is_first = GENERATE(true, false);
  const std::unique_ptr<Transaction> worker = test.db->BeginTransaction();
  for (int i = 0; i < kRows; i += 2) {
    const std::string key = Job(is_first ? i : kRows - 2 - i);
    REQUIRE(End(*worker, is_first) == key);
    worker->Delete(key);
  }
  CHECK(test.db->GetStats().skipped_rows < kRows);
}

TEST_CASE("a write into a gap is found, and is a conflict", "[gaps]") {
  Backlog test(200);
  for (int i = 0; i < 199; ++i) REQUIRE_OK(test.db->Delete(Job(i)));
  const std::unique_ptr<Transaction> worker = test.db->BeginTransaction();
  REQUIRE(End(*worker, true) == Job(199));
  REQUIRE_OK(test.db->Set(Job(100), "v"));
  for (int i = GENERATE(0, 1'000); i > 0; --i) REQUIRE_OK(test.db->Set("other", "v"));
  if (GENERATE(false, true)) REQUIRE_OK(test.db->Flush());
  for (int i = 0; i < 3; ++i) {
    CHECK(End(*worker, true) == Job(199));
    CHECK(End(*test.db, true) == Job(100));
  }
  worker->Delete(Job(199));
  CHECK(absl::IsAborted(worker->Commit()));
}

TEST_CASE("seeks among many deletions agree with a model, at old and new bounds", "[gaps]") {
  constexpr int kRows = 400;
  Backlog test(kRows);
  Random random(GENERATE(1, 2, 3));
  std::set<std::string> now;
  for (int i = 0; i < kRows; ++i) now.insert(Job(i));
  std::unique_ptr<Transaction> old = test.db->BeginTransaction();
  std::set<std::string> seen = now;
  for (int step = 0; step < 1'500; ++step) {
    const uint64_t at = random.Uniform(kRows);
    const uint64_t choice = random.Uniform(100);
    if (choice < 15) {
      REQUIRE_OK(test.db->Set(Job(at), "v"));
      now.insert(Job(at));
    } else if (choice < 30) {
      old->Set(Job(at), "v");
      seen.insert(Job(at));
    } else if (choice < 50) {
      for (uint64_t i = at; i < at + 70; ++i) {
        if (choice < 40) REQUIRE_OK(test.db->Delete(Job(i % kRows)));
        if (choice >= 40) old->Delete(Job(i % kRows));
        (choice < 40 ? now : seen).erase(Job(i % kRows));
      }
    } else if (choice < 53) {
      old = test.db->BeginTransaction();
      seen = now;
    } else if (choice == 53) {
      REQUIRE_OK(test.db->Flush());
    } else if (choice == 54) {
      const std::unique_ptr<BulkLoad> load = *test.db->NewBulkLoad();
      REQUIRE_OK(load->Set(Job(at) + "+", "v"));
      REQUIRE_OK(load->Commit());
      now.insert(Job(at) + "+");
    }
    CompareSeeks(*old->NewIterator({}), seen, Job(random.Uniform(kRows)));
    CompareSeeks(*test.db->NewIterator({}), now, Job(random.Uniform(kRows)));
  }
}

TEST_CASE("threads always find a row that moves among deleted ones", "[gaps]") {
  Backlog test(1);
  std::atomic<bool> is_done{false};
  std::atomic<int> misses{0};
  const auto read = [&](bool is_first) {
    while (!is_done.load()) misses += End(*test.db, is_first).empty() ? 1 : 0;
  };
  std::thread forward(read, true);
  std::thread backward(read, false);
  for (uint64_t i = 0; i < 20'000; ++i) {
    WriteBatch batch;
    batch.Delete(Job(i * 101 % 300));
    batch.Set(Job((i + 1) * 101 % 300), "v");
    CHECK(test.db->Write(batch).ok());
  }
  is_done.store(true);
  forward.join();
  backward.join();
  CHECK(misses.load() == 0);
}

}  // namespace nokv::gaps_test
