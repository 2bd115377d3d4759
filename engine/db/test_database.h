// A small database over simulated files and a simulated clock, for tests on one thread.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/db.h"
#include "engine/vfs/mem_file_system.h"

#include <catch2/catch.hpp>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv {

struct TestDatabase {
  vfs::MemFileSystem files;
  ManualClock clock;
  ManualExecutor executor;
  Options options;
  std::unique_ptr<DB> db;

  TestDatabase() {
    options.directory = "/db";
    options.durability = Durability::kProcess;
    options.segment_bytes_max = 64 << 10;
    options.memory_bytes = 4 << 20;
    options.reserve_bytes = 0;
    options.background_work = false;
    options.environment = {&files, &clock, &executor};
  }

  void Open() {
    db.reset();
    auto opened = DB::Open(options);
    INFO(opened.status());
    REQUIRE(opened.ok());
    db = *std::move(opened);
  }

  std::optional<std::string> Get(std::string_view key) const {
    auto value = db->Get(key);
    INFO(value.status());
    REQUIRE(value.ok());
    return *value;
  }
};

}  // namespace nokv
