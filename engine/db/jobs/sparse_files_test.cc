// An idle store frees the space of deleted rows that share their entries with live ones.
#include "engine/db/test_groups.h"

#include <functional>
#include <numeric>
#include <utility>

namespace nokv::sparse_files_test {
namespace {

constexpr size_t kRows = 2048;
constexpr size_t kRowsPerEntry = 64;
constexpr size_t kValueBytes = 4096;
constexpr uint64_t kDataBytes = kRows * kValueBytes;

std::string Key(size_t row) { return fmt::format("key{:05}", row); }

std::string ValueOf(size_t row) {
  std::string value = Key(row);
  value.resize(kValueBytes, static_cast<char>('a' + row % 26));
  return value;
}

struct BatchedRows : GroupBench {
  BatchedRows() {
    options.background_work = true;
    options.space_target = 2;
    options.segment_bytes_max = 1 << 20;
    options.log_distance_bytes_max = 2 << 20;
    options.memory_bytes = 16 << 20;
    options.table_bytes_target = 4 << 10;  // Scattered rows of an entry are in many tables.
    options.block_bytes_target = 1 << 10;
    Open();
  }

  void Load(bool is_scattered) {
    std::vector<size_t> rows(kRows);
    std::iota(rows.begin(), rows.end(), size_t{0});
    Random random(1);
    for (size_t i = kRows; is_scattered && i > 1; --i) {
      std::swap(rows[i - 1], rows[random.Uniform(i)]);
    }
    for (size_t first = 0; first < kRows; first += kRowsPerEntry) {
      const uint64_t index = first / kRowsPerEntry + 1;
      std::string payload;
      WriteBatch batch;
      for (size_t i = first; i < first + kRowsPerEntry; ++i) {
        const std::string value = ValueOf(rows[i]);
        batch.SetFromEntry(Key(rows[i]), value, {1, index, static_cast<uint32_t>(payload.size())});
        payload += value;
      }
      REQUIRE_OK(AppendTo(1, index, 1, {payload}));
      REQUIRE_OK(db->Write(batch));
      executor.RunUntilIdle();
    }
    REQUIRE_OK(Append({{.group = 1, .compact_to = kRows / kRowsPerEntry}}));
    // Like a sleeping region, this group never drops its last entry.
    REQUIRE_OK(AppendTo(2, 1, 1, {"stays"}));
    REQUIRE_OK(db->Flush());
    Idle();
  }

  // Does what the loop of a store does in half a minute without requests.
  void Idle() {
    for (int i = 0; i < 15; ++i) {
      clock.Advance(absl::Seconds(2));
      groups().FlushIfQuiet();
      REQUIRE_OK(db->WaitForBackgroundWork());
    }
  }

  uint64_t CopiedBytes() {
    const Stats stats = db->GetStats();
    return stats.collected_bytes_written + stats.sorted_bytes_written;
  }

  // `is_kept` tells which rows exist. Also checks that the work has come to an end.
  void ExpectOnly(const std::function<bool(size_t)>& is_kept) {
    const uint64_t compactions = db->GetStats().compactions;
    Idle();
    CHECK(db->GetStats().compactions == compactions);
    PowerCut();
    Open();
    REQUIRE_OK(db->Verify());
    for (size_t row = 0; row < kRows; ++row) {
      const auto found = db->Get(Key(row));
      REQUIRE(found.ok());
      REQUIRE(found->has_value() == is_kept(row));
      if (is_kept(row)) REQUIRE(**found == ValueOf(row));
    }
    CHECK(Read(2) == "1/1:stays");
  }
};

}  // namespace

TEST_CASE("batched values are written once, and their space returns after most are deleted",
          "[parts]") {
  BatchedRows store;
  store.Load(/*is_scattered=*/GENERATE(false, true));
  CHECK(store.CopiedBytes() < kDataBytes / 10);
  const uint64_t loaded = store.db->GetStats().disk_bytes;
  REQUIRE(store.db->GetStats().segment_bytes > kDataBytes);

  const auto is_kept = [](size_t row) { return row % 20 == 0; };
  for (size_t row = 0; row < kRows; ++row) {
    if (!is_kept(row)) REQUIRE_OK(store.db->Del(Key(row)));
  }
  store.Idle();
  CHECK(store.db->GetStats().segment_bytes < kDataBytes / 8);
  CHECK(store.db->GetStats().disk_bytes < loaded - kDataBytes * 3 / 4);
  store.ExpectOnly(is_kept);
}

TEST_CASE("the space of a deleted range returns, although the other rows share its entries",
          "[parts]") {
  BatchedRows store;
  store.Load(/*is_scattered=*/true);
  WriteBatch batch;
  batch.DeleteRange(Key(kRows / 2), Key(kRows));
  REQUIRE_OK(store.db->Write(batch));
  REQUIRE_OK(store.db->Flush());
  store.db.reset();  // What was counted is lost.
  store.Open();
  store.Idle();
  CHECK(store.db->GetStats().segment_bytes < kDataBytes * 2 / 3);
  store.ExpectOnly([](size_t row) { return row < kRows / 2; });
}

}  // namespace nokv::sparse_files_test
