#include "engine/db/test_database.h"
#include "engine/vfs/scratch_directory.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

namespace nokv::merge_test {
namespace {

absl::StatusOr<std::string> Add(const MergeInput& input) {
  if (input.operand == "bad") return InvalidArgumentError("not a number: {}", input.operand);
  const int64_t present = input.value.has_value() ? std::stoll(std::string(*input.value)) : 0;
  return std::to_string(present + std::stoll(std::string(input.operand)));
}

TEST_CASE("Merge() combines the present value with the operand", "[db]") {
  TestDatabase bench;
  bench.Open();
  REQUIRE(absl::IsFailedPrecondition(bench.db->Merge("n", "1").status()));
  bench.options.merge = Add;
  bench.Open();
  REQUIRE(*bench.db->Merge("n", "5") == "5");
  REQUIRE(bench.db->Flush().ok());
  REQUIRE(*bench.db->Merge("n", "-7") == "-2");
  REQUIRE(absl::IsInvalidArgument(bench.db->Merge("n", "bad").status()));
  REQUIRE(absl::IsInvalidArgument(bench.db->Merge("", "1").status()));
  REQUIRE(bench.Get("n") == "-2");
  const ColumnFamilyHandle family = *bench.db->CreateColumnFamily("other");
  REQUIRE(*bench.db->Merge("n", "1", {}, family) == "1");
  REQUIRE(absl::IsInvalidArgument(bench.db->Merge("n", "1", {}, {77}).status()));

  // The key keeps its expiry, and begins again after it.
  REQUIRE(bench.db->SetWithTTL("hits", "1", absl::Seconds(1)).ok());
  REQUIRE(*bench.db->Merge("hits", "1") == "2");
  bench.clock.Advance(absl::Seconds(1));
  REQUIRE(*bench.db->Merge("hits", "1") == "1");
  bench.Open();
  REQUIRE(bench.Get("n") == "-2");
}

TEST_CASE("a write between the read and the write of Merge() is not lost", "[db]") {
  TestDatabase bench;
  int calls = 0;
  std::function<void()> meanwhile;
  bench.options.merge = [&](const MergeInput& input) {
    if (++calls == 1) meanwhile();
    return Add(input);
  };
  const auto change = GENERATE(0, 1, 2, 3, 4);
  meanwhile = [&] {
    if (change == 0) REQUIRE(bench.db->Set("n", "100").ok());
    if (change == 1) REQUIRE(bench.db->Delete("n").ok());
    if (change == 2) REQUIRE(bench.db->DeleteRange("m", "o").ok());
    if (change == 3) {
      // Nothing is left of the deletion and of the deleted value.
      REQUIRE(bench.db->Delete("n").ok());
      REQUIRE(bench.db->CompactRange(kDefaultColumnFamily, "", "").ok());
    }
    if (change == 4) {
      const auto load = *bench.db->NewBulkLoad();
      REQUIRE(load->Set("n", "100").ok());
      REQUIRE(load->Commit().ok());
    }
  };
  bench.Open();
  REQUIRE(bench.db->Set("n", "10").ok());
  REQUIRE(bench.db->Flush().ok());
  const std::string expected = change == 0 || change == 4 ? "101" : "1";
  REQUIRE(*bench.db->Merge("n", "1") == expected);
  REQUIRE(bench.Get("n") == expected);
  REQUIRE(calls == 2);
}

TEST_CASE("counters that many threads share lose no update", "[db][threads]") {
  const vfs::ScratchDirectory scratch;
  Options options{
      .directory = scratch.Path("db"), .durability = Durability::kProcess, .memory_bytes = 1 << 20};
  options.merge = Add;
  const std::unique_ptr<DB> db = *DB::Open(options);
  constexpr int kThreads = 8;
  constexpr int kMerges = 4000;
  std::atomic<int> failures{0};
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < kMerges; ++i) {
        const std::string key = fmt::format("counter{}", i % 3);
        if (!db->Merge(key, "1").ok()) ++failures;
        // Enough other rows for flushes while the threads count.
        const std::string other = fmt::format("row{}", i * kThreads + t);
        if (!db->Set(other, std::string(200, 'x')).ok()) ++failures;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  REQUIRE(failures == 0);
  REQUIRE(db->GetStats().flushes > 0);
  int64_t total = 0;
  for (int i = 0; i < 3; ++i) total += std::stoll(**db->Get(fmt::format("counter{}", i)));
  REQUIRE(total == int64_t{kThreads} * kMerges);
}

}  // namespace
}  // namespace nokv::merge_test
