#include "engine/db/state/write_throttle.h"

#include "engine/base/clock.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

#include <string>

namespace nokv::write_throttle_test {
namespace {

// Two column families without tables, and their memtables.
struct Bench {
  vfs::MemFileSystem files;
  ManualClock clock;
  Options options{.directory = "/db"};
  DiskSpace space{options, files, clock};
  WriteThrottle throttle{options, space};
  lsm::Version version;
  std::vector<std::shared_ptr<MemtableSet>> sets;  // The active one first.
  Sequence sequence = 0;

  Bench() {
    lsm::VersionEdit edit;
    edit.new_families = {{0, "default"}, {1, "other"}};
    REQUIRE(version.Fold(edit).ok());
    Rotate();
  }

  void Rotate() {
    sets.insert(sets.begin(), std::make_shared<MemtableSet>(1, std::vector<uint16_t>{0, 1}, 0));
  }

  void Write(uint16_t family, int first, int count) {
    for (int i = first; i < first + count; ++i) {
      const std::string key = std::to_string(i);
      sets[0]->Add(*sets[0]->table(family), key, table::Table::HashKey(key),
                   {.sequence = ++sequence});
    }
  }

  // The active set then replaces all keys of a set that waits for its flush.
  void WriteTwice(int count) {
    Write(0, 0, count);
    Rotate();
    Write(0, 0, count);
  }

  double Sample() const {
    throttle.SampleActiveSet(version, sets, 0);
    return sets[0]->replaced_share();
  }
};

}  // namespace

TEST_CASE("column families count in the sample by their number of keys", "[throttle]") {
  Bench bench;
  bench.WriteTwice(100);
  bench.Write(1, 0, 300);
  CHECK(bench.Sample() == Approx(0.25));
}

TEST_CASE("a sample is renewed although no set waits any more", "[throttle]") {
  Bench bench;
  bench.WriteTwice(10);
  REQUIRE(bench.Sample() == Approx(1));

  bench.sets.pop_back();
  bench.Write(0, 10, 1000);

  CHECK(bench.Sample() < 0.1);
}

TEST_CASE("a database with groups takes no sample", "[throttle]") {
  Bench bench;
  bench.options.groups = true;
  bench.WriteTwice(100);
  CHECK(bench.Sample() == 0);
}

TEST_CASE("unflushed log counts as garbage by the share of the last flush or of its own sample",
          "[throttle]") {
  const double flushed_share = GENERATE(0.0, 0.5);
  const double sampled_share = GENERATE(0.0, 0.5);
  Bench bench;
  bench.sets[0]->add_log_bytes(uint64_t{10} << 30);
  bench.sets[0]->set_replaced_share(sampled_share);

  bench.throttle.Update(bench.version, bench.sets, flushed_share);

  const bool is_delayed = bench.throttle.DelayOf(1000) > absl::ZeroDuration();
  CHECK(is_delayed == (flushed_share + sampled_share > 0));
}

}  // namespace nokv::write_throttle_test
