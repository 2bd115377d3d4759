// Tests the thread of a save beside a backend that keeps writing.
#include "gateway/backend/test_fixture.h"
#include "gateway/server/exports.h"

#include <catch2/catch.hpp>

#include <memory>
#include <string>

namespace nokv::server::exports_threads_test {
namespace {

// Flushes and compactions run on the engine's own threads.
std::unique_ptr<DB> OpenWithThreads(vfs::FileSystem& files) {
  Options options;
  options.directory = "/db";
  options.durability = Durability::kProcess;
  options.memory_bytes = 8 << 20;
  options.reserve_bytes = 0;
  options.segment_bytes_max = 1 << 20;
  options.environment = {.files = &files};
  return DB::Open(options).value();
}

struct Saving {
  Saving() {
    exports.SetFile(files, "/db/dump.rdb");
    for (int i = 0; i < 2000; ++i) Run({backend::Put(0, std::to_string(i), std::string(500, 'v'))});
    Write();
  }

  void Run(std::vector<backend::Body> bodies) const {
    backend::TestBatch batch(std::move(bodies));
    embedded->Execute(batch, [] {});
  }

  // One batch gives the same value to a key at each end of the file.
  void Write() {
    const std::string value = fmt::format("<{:09}>", ++writes);
    Run({backend::Put(0, "first", value), backend::Put(15, "last", value)});
  }

  void BeginSave() {
    REQUIRE(exports.saves().Request(1, command::SaveKind::kScheduled));
    exports.BeginSave(1);
  }

  std::string ValueInFile(const std::string& key) {
    const std::string file = vfs::ReadFile(files, "/db/dump.rdb", 1 << 30).value();
    return file.substr(file.find(key + "\x0b<") + key.size() + 1, 11);
  }

  vfs::MemFileSystem files;
  const std::unique_ptr<DB> db = OpenWithThreads(files);
  const std::unique_ptr<backend::EmbeddedBackend> embedded =
      backend::EmbeddedBackend::Create(*db, SystemClock(), /*cache_bytes=*/64 << 10).value();
  command::Host host{SystemClock(), *embedded};
  Exports exports{host, *embedded, [](const std::string&) {}, [] {}};
  uint64_t writes = 0;
};

TEST_CASE_METHOD(Saving, "a save beside writes has one moment", "[rdb][threads]") {
  for (int i = 0; i < 5; ++i) {
    const std::string before = fmt::format("<{:09}>", writes);
    BeginSave();
    while (exports.saves().is_saving()) {
      Write();
      exports.Advance();
    }
    REQUIRE_FALSE(exports.saves().has_failed());
    CHECK(ValueInFile("first") == ValueInFile("last"));
    CHECK(ValueInFile("first") >= before);
  }
}

TEST_CASE_METHOD(Saving, "a stop ends a running save, and later ones fail", "[rdb][threads]") {
  BeginSave();
  exports.Stop();
  CHECK_FALSE(exports.saves().is_saving());
  BeginSave();
  exports.Stop();
  CHECK(exports.saves().has_failed());
  CHECK_FALSE(files.Exists("/db/.dump.rdb.tmp"));
}

}  // namespace
}  // namespace nokv::server::exports_threads_test
