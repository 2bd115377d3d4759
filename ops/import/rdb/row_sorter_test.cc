#include "ops/import/rdb/row_sorter.h"

#include "engine/base/random.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/mem_file_system.h"
#include "tests/support/require_ok.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

namespace nokv::backup::row_sorter_test {
namespace {

using OwnedRow = std::tuple<std::string, std::string, uint64_t>;

// Keys share prefixes of all lengths, and have zeros at their ends.
std::vector<OwnedRow> RandomRows(Random& random, size_t count) {
  std::vector<OwnedRow> rows;
  for (size_t i = 0; i < count; ++i) {
    std::string key(random.Uniform(4) * 13, '\xff');
    for (uint64_t left = random.Uniform(7); left > 0; --left) {
      key.push_back(static_cast<char>(random.Uniform(2) * random.Uniform(256)));
    }
    if (random.Uniform(2000) == 0) key.resize(60'000, 'k');
    const size_t size = random.Uniform(2000) == 0 ? 300'000 : random.Uniform(40);
    rows.emplace_back(key, std::string(size, static_cast<char>(i)), random.Uniform(2) << (i % 64));
  }
  return rows;
}

absl::Status AddRows(RowSorter& sorter, const std::vector<OwnedRow>& rows) {
  for (const auto& [key, value, expiry_ms] : rows) {
    RETURN_IF_ERROR(sorter.Add({.key = key, .value = value, .expiry_ms = expiry_ms}));
  }
  return absl::OkStatus();
}

TEST_CASE("rows come out in order with any amount of memory, and no file remains", "[sorter]") {
  const size_t memory_bytes = GENERATE(16 << 10, 300 << 10, 1 << 20, 16 << 20);
  const size_t count = GENERATE(0, 1, 20'000);
  Random random(memory_bytes + count);
  vfs::MemFileSystem files;
  REQUIRE_OK(files.CreateDirectory("/scratch"));
  const std::unique_ptr<Executor> executor = NewThreadPool(1);
  std::vector<OwnedRow> rows = RandomRows(random, count);
  RowSorter sorter(files, "/scratch", *executor, memory_bytes);
  REQUIRE_OK(AddRows(sorter, rows));

  std::vector<OwnedRow> sorted;
  REQUIRE_OK(sorter.Finish("", NoProgress(), [&](const Row& row) {
    sorted.emplace_back(row.key, row.value, row.expiry_ms);
    return absl::OkStatus();
  }));
  REQUIRE(std::is_sorted(sorted.begin(), sorted.end(), [](const OwnedRow& a, const OwnedRow& b) {
    return std::get<0>(a) < std::get<0>(b);
  }));
  std::sort(sorted.begin(), sorted.end());
  std::sort(rows.begin(), rows.end());
  REQUIRE((sorted == rows));
  REQUIRE(files.List("/scratch")->empty());
}

TEST_CASE("rows leave memory when it is full, and the disk as they are merged", "[sorter]") {
  constexpr size_t kMemoryBytes = 1 << 20;
  constexpr uint64_t kRows = 60'000;
  const std::string value(200, 'v');
  vfs::MemFileSystem files;
  REQUIRE_OK(files.CreateDirectory("/scratch"));
  ManualExecutor executor;
  RowSorter sorter(files, "/scratch", executor, kMemoryBytes);
  Random random(1);
  uint64_t held_bytes_max = 0;
  for (uint64_t i = 1; i <= kRows; ++i) {
    const std::string key = std::to_string(random.Uniform(UINT32_MAX));
    if (!sorter.Add({.key = key, .value = value}).ok()) FAIL("row " << i);
    const uint64_t added = i * value.size();
    held_bytes_max = std::max(held_bytes_max, added - std::min(added, files.UsedBytes()));
  }
  REQUIRE(held_bytes_max <= kMemoryBytes);

  const uint64_t all_bytes = files.UsedBytes();
  uint64_t visited = 0;
  REQUIRE_OK(sorter.Finish("", NoProgress(), [&](const Row&) {
    if (++visited == kRows / 2) CHECK(files.UsedBytes() < all_bytes * 2 / 3);
    return absl::OkStatus();
  }));
  REQUIRE(visited == kRows);
}

TEST_CASE("a changed scratch file is noticed", "[sorter]") {
  Random random(7);
  const std::vector<OwnedRow> rows = RandomRows(random, 1000);
  for (int round = 0; round < 100; ++round) {
    vfs::MemFileSystem files;
    REQUIRE_OK(files.CreateDirectory("/scratch"));
    ManualExecutor executor;
    RowSorter sorter(files, "/scratch", executor, 32 << 10);
    REQUIRE_OK(AddRows(sorter, rows));
    const std::vector<std::string> names = *files.List("/scratch");
    const std::string path = "/scratch/" + names[random.Uniform(names.size())];
    REQUIRE_OK(files.FlipBit(path, random.Uniform(*files.FileSize(path)), round % 8));
    const absl::Status status =
        sorter.Finish("", NoProgress(), [](const Row&) { return absl::OkStatus(); });
    REQUIRE_THAT(status.ToString(), Catch::Contains("have changed"));
  }
}

}  // namespace
}  // namespace nokv::backup::row_sorter_test
