// Values that were right when they were first read, and come back from the disk damaged.
#include "engine/db/test_database.h"
#include "tests/support/require_ok.h"

#include <vector>

namespace nokv::disk_damage_test {
namespace {

constexpr int kKeys = 600;
constexpr int kDamaged = 301;

enum class Home { kMemtable, kSegment, kCollected, kSorted };
enum class Reader { kGet, kMultiGet, kScan };

std::string Key(int i) { return fmt::format("key{:05}", i); }

struct ColdDatabase : TestDatabase {
  size_t value_bytes = 1000;

  std::string ValueOf(int i) const {
    return fmt::format("{:.<{}}", fmt::format("value of {}", i), value_bytes);
  }

  // Writes all keys, and reads each value once with each reader.
  void Load(Home home) {
    options.sorted_after_scans = home == Home::kSorted ? 0 : UINT32_MAX;
    options.segment_bytes_max = home == Home::kMemtable ? 4 << 20 : 64 << 10;
    Open();
    for (int i = 0; i < kKeys; ++i) {
      const int key = i * 137 % kKeys;
      WriteBatch batch;
      batch.Set(Key(key), ValueOf(key));
      batch.Set("small", "value");
      REQUIRE_OK(key % 2 == 0 ? db->Set(Key(key), ValueOf(key)) : db->Write(batch));
      if (home == Home::kCollected) REQUIRE_OK(db->Set("overwritten", std::string(2000, 'x')));
    }
    if (home != Home::kMemtable) REQUIRE_OK(db->CompactRange(kDefaultColumnFamily, "", ""));
    if (home == Home::kCollected) REQUIRE_OK(db->RunValueLogGC(0.3).status());
    executor.RunUntilIdle();
    const Stats stats = db->GetStats();
    REQUIRE((stats.flushes == 0) == (home == Home::kMemtable));
    REQUIRE((stats.collected_bytes_written > 0) == (home == Home::kCollected));
    REQUIRE((stats.sorted_bytes_written > 0) == (home == Home::kSorted));
    for (const Reader reader : {Reader::kGet, Reader::kMultiGet, Reader::kScan}) {
      for (int i = 0; i + 1 < kKeys; ++i) REQUIRE(Read(reader, i).value() == ValueOf(i));
    }
  }

  // Empties the page cache, and lets the database notice that.
  void MakeCold() {
    for (int round = 0; round < 20; ++round) {
      files.DropPageCache();
      for (int i = 0; i < 200; ++i) REQUIRE(Get(Key(i)) == ValueOf(i));
    }
    files.DropPageCache();
  }

  // Flips a bit in each copy of the value that the files have.
  void Damage(int i) {
    const std::vector<std::string> names = files.List("/db").value();
    for (const std::string& name : names) {
      const std::string path = "/db/" + name;
      const size_t at = vfs::ReadFile(files, path, 8 << 20).value().find(ValueOf(i));
      if (at != std::string::npos) REQUIRE_OK(files.FlipBit(path, at + 500, 1));
    }
  }

  absl::StatusOr<std::string> Read(Reader reader, int i) {
    const std::string key = Key(i);
    if (reader == Reader::kGet) {
      ASSIGN_OR_RETURN(const std::optional<std::string> value, db->Get(key));
      return value.value();
    }
    if (reader == Reader::kMultiGet) {
      const std::string next = Key(i + 1);
      const std::string_view keys[] = {key, next};
      ASSIGN_OR_RETURN(const auto values, db->MultiGet({}, keys));
      return values.at(0).value();
    }
    const std::unique_ptr<Iterator> it = db->NewIterator({.expected_rows = 10});
    it->Seek(key);
    std::string value(it->value());
    RETURN_IF_ERROR(it->status());
    return value;
  }
};

}  // namespace

TEST_CASE("a value is checked again when it comes back from the disk", "[read][disk][damage]") {
  const Home home = GENERATE(Home::kMemtable, Home::kSegment, Home::kCollected, Home::kSorted);
  const Reader reader = GENERATE(Reader::kGet, Reader::kMultiGet, Reader::kScan);
  const bool bypasses_cache = GENERATE(false, true);
  CAPTURE(home, reader, bypasses_cache);
  ColdDatabase d;
  d.options.paranoid_reads = GENERATE(false, true);
  d.files.SetMemoryBytes(bypasses_cache ? 64 << 10 : 1 << 30);
  d.Load(home);
  d.MakeCold();

  d.Damage(kDamaged);

  REQUIRE(absl::IsDataLoss(d.Read(reader, kDamaged).status()));
  REQUIRE(d.Read(reader, kDamaged + 1).value() == d.ValueOf(kDamaged + 1));
}

TEST_CASE("damage stays known when values are in memory again", "[read][disk][damage]") {
  const Home home = GENERATE(Home::kMemtable, Home::kSegment, Home::kCollected, Home::kSorted);
  const Reader first = GENERATE(Reader::kGet, Reader::kMultiGet, Reader::kScan);
  ColdDatabase d;
  d.options.paranoid_reads = false;
  d.value_bytes = GENERATE(1000u, 2100u);  // The point table can't tell the larger size.
  CAPTURE(home, first, d.value_bytes);
  d.Load(home);
  d.MakeCold();
  d.Damage(kDamaged);
  REQUIRE(absl::IsDataLoss(d.Read(first, kDamaged).status()));

  for (int i = 0; i < 5000; ++i) REQUIRE(d.Get(Key(0)) == d.ValueOf(0));

  const uint64_t copies = d.files.disk_reads().copies;
  for (const Reader reader : {Reader::kGet, Reader::kMultiGet, Reader::kScan}) {
    REQUIRE(absl::IsDataLoss(d.Read(reader, kDamaged).status()));
  }
  REQUIRE(d.files.disk_reads().copies == copies);
}

TEST_CASE("readers know of damage that garbage collection has found", "[read][damage]") {
  ColdDatabase d;
  d.options.paranoid_reads = false;
  d.Load(Home::kSegment);
  for (int i = 0; i < kKeys; i += 2) REQUIRE_OK(d.db->Delete(Key(i)));
  REQUIRE_OK(d.db->CompactRange(kDefaultColumnFamily, "", ""));
  d.Damage(kDamaged);

  REQUIRE(absl::IsDataLoss(d.db->RunValueLogGC(0.1).status()));

  REQUIRE(absl::IsDataLoss(d.Read(Reader::kGet, kDamaged).status()));
}

TEST_CASE("by default, each read finds damage in a value that was right before", "[read][damage]") {
  const Home home = GENERATE(Home::kMemtable, Home::kSegment, Home::kCollected, Home::kSorted);
  const Reader reader = GENERATE(Reader::kGet, Reader::kMultiGet, Reader::kScan);
  CAPTURE(home, reader);
  ColdDatabase d;
  d.Load(home);

  d.Damage(kDamaged);

  REQUIRE(absl::IsDataLoss(d.Read(reader, kDamaged).status()));
  REQUIRE(d.Read(reader, kDamaged + 1).value() == d.ValueOf(kDamaged + 1));
}

TEST_CASE("reads find damage in a memtable, and no flush hides it", "[read][damage]") {
  ColdDatabase d;
  d.Open();
  REQUIRE_OK(d.db->SetWithTTL(Key(1), d.ValueOf(1), absl::Hours(1)));

  d.Damage(1);

  REQUIRE(absl::IsDataLoss(d.Read(Reader::kGet, 1).status()));
  REQUIRE_FALSE(d.db->Flush().ok());
}

TEST_CASE("moved values pass their check in the point table", "[read][disk]") {
  ColdDatabase d;
  d.Load(GENERATE(Home::kCollected, Home::kSorted));
  d.MakeCold();
  const uint64_t before = d.db->GetStats().point_reads;

  for (int i = 0; i < kKeys; ++i) REQUIRE(d.Get(Key(i)) == d.ValueOf(i));

  REQUIRE(d.db->GetStats().point_reads - before > kKeys * 9 / 10);
}

TEST_CASE("without verify_reads, values from the disk are not checked", "[read][disk][damage]") {
  ColdDatabase d;
  d.options.verify_reads = false;
  d.Load(GENERATE(Home::kMemtable, Home::kSegment));
  d.MakeCold();

  d.Damage(kDamaged);

  for (const Reader reader : {Reader::kGet, Reader::kMultiGet, Reader::kScan}) {
    REQUIRE(d.Read(reader, kDamaged).value() != d.ValueOf(kDamaged));
  }
}

}  // namespace nokv::disk_damage_test
