#include "gateway/server/rdb_file.h"
#include "gateway/server/rdb_stream.h"
#include "gateway/server/test_embedded.h"
#include "gateway/server/test_exported_values.h"

#include <catch2/catch.hpp>

#include <array>
#include <sys/socket.h>
#include <unistd.h>

namespace nokv::server::exports_test {
namespace {

struct Exporting {
  std::shared_ptr<backend::Snapshot> Open() {
    return server.storage.backend->OpenSnapshot(is_cancelled).value();
  }

  bool Has(std::string_view bytes, const command::RdbContent& content = {}) {
    return ExportOf(*Open(), content).bytes.find(bytes) != std::string::npos;
  }

  EmbeddedServer server;
  std::atomic<bool> is_cancelled = false;
};

TEST_CASE_METHOD(Exporting, "an RDB file has all values as they were at its snapshot", "[rdb]") {
  const ExportedValues values([&](const auto& words) { return server(words); });
  const std::shared_ptr<backend::Snapshot> snapshot = Open();
  server({"FLUSHALL"});
  server({"SET", "later key", "1"});
  REQUIRE(server.storage.db->CompactRange(kDefaultColumnFamily, "", "").ok());
  const ExportedFile file = ExportOf(*snapshot);
  values.Check(file);
  CHECK(file.bytes.find("later key") == std::string::npos);
}

TEST_CASE_METHOD(Exporting, "an RDB file has no expired keys, and only what is wanted", "[rdb]") {
  server({"SET", "brief key", "1", "PX", "10"});
  server({"FUNCTION", "LOAD", "#!lua name=mine\nredis.register_function('f', function() end)"});
  CHECK(Has("brief key"));
  CHECK_FALSE(Has("brief key", {.has_keys = false}));
  CHECK(Has("name=mine", {.has_keys = false}));
  CHECK_FALSE(Has("name=mine", {.has_functions = false}));
  server.storage.clock.SleepFor(absl::Milliseconds(11));
  CHECK_FALSE(Has("brief key"));
}

TEST_CASE_METHOD(Exporting, "a list that is read in several steps keeps its order", "[rdb]") {
  constexpr uint64_t kElements = 140'000;
  command::DumpWriter expected(command::DumpType::kList);
  expected.AddString("list");
  expected.AddLength(kElements);
  for (uint64_t next = 0; next < kElements;) {
    EmbeddedServer::Words words = {"RPUSH", "list"};
    while (words.size() < 10'002) {
      expected.AddString(words.emplace_back("element " + std::to_string(next++)));
    }
    server(words);
  }
  const bool has_list = Has(expected.bytes());
  CHECK(has_list);
}

TEST_CASE_METHOD(Exporting, "an export names a key that has lost an element", "[rdb]") {
  server({"HSET", "damaged\n", "a", std::string(5000, 'v'), "b", "v"});
  server.storage.Run({[](backend::Keyspace& keyspace) -> absl::Status {
    ASSIGN_OR_RETURN(const backend::Object* hash, keyspace.Find(0, "damaged\n"));
    std::string key(backend::kMemberPrefixBytes + 1, '\0');
    backend::EncodeMemberKey("b", key.data());
    keyspace.RemoveRecord(hash->collection, key);
    return keyspace.Put(0, "damaged\n", backend::Object(*hash));
  }});
  const absl::Status status =
      command::WriteRdb(*Open(), {}, [](std::string_view) { return absl::OkStatus(); });
  CHECK(StdView(status.message()) ==
        "key \"damaged\\n\" of database 0: a value has 1 elements instead of 2");
}

TEST_CASE_METHOD(Exporting, "a power cut during a save leaves the old or the new file", "[rdb]") {
  const auto content = [](vfs::FileSystem& files) {
    return vfs::ReadFile(files, "/out/dump.rdb", 1 << 30).value();
  };
  server({"SETRANGE", "key", "1000000", "old"});
  const std::shared_ptr<backend::Snapshot> before = Open();
  server({"SETRANGE", "key", "1000000", "new"});
  const std::array<std::string, 2> whole = {ExportOf(*before).bytes, ExportOf(*Open()).bytes};
  bool is_saved = false;
  for (uint64_t step = 1; !is_saved; ++step) {
    vfs::MemFileSystem memory;
    REQUIRE(memory.CreateDirectory("/out").ok());
    REQUIRE(memory.SyncDirectory("/").ok());
    REQUIRE(RdbFile(memory, "/out/dump.rdb").Replace(*before).ok());
    vfs::FaultFileSystem faults(memory);
    faults.CrashAt({.mutation = step, .then = {}});
    is_saved = RdbFile(faults, "/out/dump.rdb").Replace(*Open()).ok();
    Random random(step);
    memory.PowerCut(random, vfs::PowerCutMode::kRandom);
    const bool is_whole = content(memory) == whole[1] || (!is_saved && content(memory) == whole[0]);
    CHECK(is_whole);
    RdbFile(memory, "/out/dump.rdb").RemoveUnfinished();
    CHECK_FALSE(memory.Exists("/out/.dump.rdb.tmp"));
  }
}

TEST_CASE_METHOD(Exporting, "a save that fails keeps the old file and leaves no other", "[rdb]") {
  vfs::MemFileSystem files;
  REQUIRE(files.CreateDirectory("/out").ok());
  const RdbFile file(files, "/out/dump.rdb");
  REQUIRE(file.Replace(*Open()).ok());
  const uint64_t old_bytes = files.FileSize("/out/dump.rdb").value();
  server({"SETRANGE", "key", "1000000", "new"});
  SECTION("on a full disk") {
    files.SetCapacityBytes(500'000);
    CHECK(absl::IsResourceExhausted(file.Replace(*Open())));
  }
  SECTION("while another process saves") {
    const auto lock = files.Lock("/out/.dump.rdb.lock");
    CHECK(absl::IsFailedPrecondition(file.Replace(*Open())));
  }
  SECTION("at a shutdown") {
    is_cancelled = true;
    CHECK(absl::IsCancelled(file.Replace(*Open())));
  }
  CHECK(files.FileSize("/out/dump.rdb").value() == old_bytes);
  CHECK_FALSE(files.Exists("/out/.dump.rdb.tmp"));
}

TEST_CASE_METHOD(Exporting, "the reply to SYNC ends if its reader stalls or is gone", "[rdb]") {
  server({"SETRANGE", "key", "100000000", "end"});
  std::array<int, 2> ends{};
  REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
  const bool is_gone = GENERATE(false, true);
  if (is_gone) shutdown(ends[1], SHUT_RD);
  const absl::Status status = SendRdb({.socket = ends[0], .stall_ms_max = 1},
                                      *server.storage.backend, SystemClock(), is_cancelled);
  CHECK_THAT(status.ToString(), Catch::Contains(is_gone ? "cannot send" : "has read nothing"));
  close(ends[1]);
}

}  // namespace
}  // namespace nokv::server::exports_test
