#include "engine/shared_memory.h"

#include "engine/db/test_database.h"

#include <catch2/catch.hpp>

#include <memory>
#include <string>
#include <vector>

namespace nokv::shared_memory_test {
namespace {

constexpr uint64_t kBudget = 2 << 20;

std::string Key(int i) { return fmt::format("key{:05}", i); }

void Fill(DB& db) {
  for (int i = 0; i < 12'000; ++i) REQUIRE(db.Set(Key(i), std::string(200, 'x')).ok());
  REQUIRE(db.Flush().ok());
}

void ReadAll(DB& db) {
  for (int i = 0; i < 12'000; ++i) REQUIRE((*db.Get(Key(i))).has_value());
}

TEST_CASE("databases that share memory stay within one budget", "[db]") {
  vfs::MemFileSystem files;
  ManualClock clock;
  ManualExecutor executor;
  Options options;
  options.memory_bytes = 1 << 20;
  options.durability = Durability::kProcess;
  options.reserve_bytes = 0;
  options.background_work = false;
  options.environment = {&files, &clock, &executor};
  options.shared_memory = NewSharedMemory(kBudget);
  std::vector<std::unique_ptr<DB>> databases;
  for (int i = 0; i < 3; ++i) {
    options.directory = fmt::format("/db{}", i);
    databases.push_back(*DB::Open(options));
    Fill(*databases.back());
  }
  // A busy database gets nearly everything, and gives it back to the next one.
  for (const std::unique_ptr<DB>& db : databases) {
    ReadAll(*db);
    REQUIRE(options.shared_memory->used_bytes() > kBudget / 2);
    REQUIRE(options.shared_memory->used_bytes() <= kBudget);
    const uint64_t misses = db->GetStats().block_cache_misses;
    for (int i = 0; i < 1000; ++i) REQUIRE(db->Get(Key(11'000 + i)).ok());
    REQUIRE(db->GetStats().block_cache_misses == misses);
  }
  REQUIRE(databases[0]->GetStats().block_cache_capacity_bytes == kBudget);
  databases.clear();
  REQUIRE(options.shared_memory->used_bytes() == 0);
}

TEST_CASE("the shared cache gives way to memtables", "[db]") {
  TestDatabase bench;
  bench.options.memory_bytes = 4 << 20;
  bench.options.shared_memory = NewSharedMemory(kBudget);
  bench.Open();
  Fill(*bench.db);
  ReadAll(*bench.db);
  // A set of memtables is full after 256 KiB, and waits for a flush. Others fill up meanwhile.
  for (int i = 0; i < 4000; ++i) REQUIRE(bench.db->Set(Key(i), std::string(20, 'y')).ok());
  REQUIRE(bench.db->CreateColumnFamily("installs an edit").ok());
  REQUIRE(bench.db->GetStats().memtable_bytes > 100'000);
  REQUIRE(bench.options.shared_memory->used_bytes() <= kBudget);
  REQUIRE(bench.options.shared_memory->used_bytes() > bench.db->GetStats().memtable_bytes);
}

}  // namespace
}  // namespace nokv::shared_memory_test
