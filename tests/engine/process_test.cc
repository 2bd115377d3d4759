// Programs that fork, change their working directory or use up their file descriptors while a
// database is open, or keep it on a volume that is not quite empty.
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/db.h"
#include "engine/integrity.h"
#include "engine/vfs/fault_file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "tests/support/require_ok.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <optional>
#include <string>
#include <sys/resource.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace nokv::process_test {
namespace {

// Uses level 1, because these tests make thousands of single writes to a real disk.
std::unique_ptr<DB> OpenOrDie(Options options, Durability level = Durability::kProcess) {
  options.durability = level;
  auto db = DB::Open(options);
  REQUIRE_OK(db.status());
  return *std::move(db);
}

void Fill(DB& db, int begin, int end, size_t value_bytes = 300) {
  for (int i = begin; i < end; ++i) {
    REQUIRE_OK(db.Set(std::to_string(i), std::string(value_bytes, 'v')));
  }
}

int CountKeys(DB& db, int keys) {
  int count = 0;
  for (int i = 0; i < keys; ++i) count += (*db.Get(std::to_string(i))).has_value() ? 1 : 0;
  return count;
}

void WriteFirstValues(DB& db) { Fill(db, 0, 200, 1000); }

bool HasFirstValues(DB& db) {
  for (int i = 0; i < 200; ++i) {
    if (db.Get(std::to_string(i)).value_or(std::nullopt) != std::string(1000, 'v')) return false;
  }
  return true;
}

// Frees the segments of the first values, and fills many more.
void Overwrite(DB& db) {
  for (int round = 0; round < 10; ++round) {
    Fill(db, 0, 200, 900);
    REQUIRE_OK(db.CompactRange({}, "", ""));
  }
}

// Runs `body` in a forked child, and returns the child's exit code.
template <typename Body>
int RunForked(Body body) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(20);  // Ends the child if it hangs.
    ::_exit(body());
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

// Takes file descriptors until none are left.
class Crowd {
 public:
  Crowd() {
    for (int number = 0; (number = ::dup(STDOUT_FILENO)) >= 0;) numbers_.push_back(number);
  }

  ~Crowd() {
    for (const int number : numbers_) ::close(number);
  }

 private:
  std::vector<int> numbers_;
};

class DescriptorLimit {
 public:
  explicit DescriptorLimit(rlim_t limit) {
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before_) == 0);

    const struct rlimit low { limit, before_.rlim_max };

    REQUIRE(::setrlimit(RLIMIT_NOFILE, &low) == 0);
  }

  ~DescriptorLimit() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  struct rlimit before_ {};
};

}  // namespace

// The thread sanitizer does not support threads in a forked child.
#ifndef __SANITIZE_THREAD__
TEST_CASE("a forked child can neither change nor close its parent's database", "[process]") {
  const vfs::ScratchDirectory scratch;
  std::unique_ptr<DB> db = OpenOrDie({.directory = scratch.Path("db")});
  Fill(*db, 0, 1000);
  REQUIRE_OK(db->WaitForBackgroundWork());
  std::unique_ptr<BulkLoad> load = db->NewBulkLoad().value();
  REQUIRE_OK(load->Set("loaded1", std::string(300, 'v')));
  const int code = RunForked([&] {
    const bool is_refused = absl::IsFailedPrecondition(db->Set("child", "value")) &&
                            absl::IsFailedPrecondition(db->Flush()) &&
                            absl::IsFailedPrecondition(db->WaitForBackgroundWork()) &&
                            absl::IsFailedPrecondition(load->Set("loaded2", "value")) &&
                            absl::IsFailedPrecondition(load->Commit());
    load.reset();
    db.reset();
    return is_refused ? 0 : 1;
  });
  REQUIRE(code == 0);
  REQUIRE_OK(load->Set("loaded2", "value"));
  REQUIRE_OK(load->Commit());
  load.reset();
  Fill(*db, 1000, 20'000);
  db = nullptr;
  db = OpenOrDie({.directory = scratch.Path("db")});
  REQUIRE(CountKeys(*db, 20'000) == 20'000);
  REQUIRE_FALSE((*db->Get("child")).has_value());
  REQUIRE((*db->Get("loaded1")).has_value());
  REQUIRE((*db->Get("loaded2")).has_value());
}

TEST_CASE("a forked child can scan although a thread of its parent was writing", "[process]") {
  const vfs::ScratchDirectory scratch;
  const std::unique_ptr<DB> db = OpenOrDie({.directory = scratch.Path("db")});
  REQUIRE_OK(db->Set("first", "value"));
  std::atomic<bool> stops = false;
  std::thread writer([&] {
    // Few enough keys for one memtable, so that the child needs no table.
    for (uint64_t i = 0; i < 100'000 && !stops; ++i) {
      db->Set(std::to_string(i * 0x9e3779b97f4a7c15), "value").IgnoreError();
    }
  });
  int code = 0;
  for (int i = 0; i < 30 && code == 0; ++i) {
    code = RunForked([&] {
      const std::unique_ptr<Iterator> rows = db->NewIterator();
      rows->Seek("first");
      return rows->Valid() && rows->value() == "value" ? 0 : 1;
    });
  }
  stops = true;
  writer.join();
  REQUIRE(code == 0);
}

TEST_CASE("a forked child reads its values although the parent has freed their segments",
          "[process]") {
  const vfs::ScratchDirectory scratch;
  Options options{.directory = scratch.Path("db")};
  options.segment_bytes_max = 64 << 10;
  const bool reopens = GENERATE(false, true);
  std::unique_ptr<DB> db = OpenOrDie(options);
  WriteFirstValues(*db);
  REQUIRE_OK(db->WaitForBackgroundWork());
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(300);
    char byte = 0;
    ::_exit(::read(ends[0], &byte, 1) == 1 && HasFirstValues(*db) ? 0 : 1);
  }

  if (reopens) {
    db = nullptr;
    db = OpenOrDie(options);
  }
  Overwrite(*db);

  REQUIRE(::write(ends[1], "x", 1) == 1);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  ::close(ends[0]);
  ::close(ends[1]);
}

TEST_CASE("a forked child may open a database of its own", "[process]") {
  const vfs::ScratchDirectory scratch;
  Fill(*OpenOrDie({.directory = scratch.Path("parent")}), 0, 10);
  const int code = RunForked([&] {
    auto db = DB::Open({.directory = scratch.Path("child")});
    return db.ok() && (*db)->Set("key", "value").ok() && (*db)->Flush().ok() ? 0 : 1;
  });
  REQUIRE(code == 0);
}

TEST_CASE("a child that lives longer than its parent does not keep the database locked",
          "[process]") {
  const vfs::ScratchDirectory scratch;
  std::unique_ptr<DB> db = OpenOrDie({.directory = scratch.Path("db")});
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    char byte = 0;
    ::_exit(::read(ends[0], &byte, 1) == 1 ? 0 : 1);
  }
  db = nullptr;
  db = OpenOrDie({.directory = scratch.Path("db")});
  REQUIRE_OK(db->Set("key", "value"));
  REQUIRE(::write(ends[1], "x", 1) == 1);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE(status == 0);
  ::close(ends[0]);
  ::close(ends[1]);
}
#endif

TEST_CASE("an open checkpoint keeps its values after its directory was removed", "[process]") {
  const vfs::ScratchDirectory scratch;
  const std::unique_ptr<DB> db =
      OpenOrDie({.directory = scratch.Path("db"), .segment_bytes_max = 64 << 10});
  WriteFirstValues(*db);
  REQUIRE_OK(db->Checkpoint(scratch.Path("copy")));
  const std::unique_ptr<DB> copy =
      OpenOrDie({.directory = scratch.Path("copy"), .read_only = true});
  std::filesystem::remove_all(scratch.Path("copy"));

  Overwrite(*db);

  CHECK(HasFirstValues(*copy));
}

TEST_CASE("a database goes on when its program changes the working directory", "[process]") {
  const vfs::ScratchDirectory scratch;
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(scratch.path());
  std::unique_ptr<DB> db = OpenOrDie({.directory = "a/new/db"});
  std::filesystem::current_path(before);
  Fill(*db, 0, 500, 100'000);
  REQUIRE_OK(db->CompactRange({}, "", ""));
  db = nullptr;
  db = OpenOrDie({.directory = scratch.Path("a/new/db")});
  REQUIRE(CountKeys(*db, 500) == 500);
}

TEST_CASE("a database whose directory was renamed leaves alone what took its place", "[process]") {
  const vfs::ScratchDirectory scratch;
  std::unique_ptr<DB> old = OpenOrDie({.directory = scratch.Path("db")});
  Fill(*old, 0, 10);
  std::filesystem::rename(scratch.Path("db"), scratch.Path("moved"));
  std::unique_ptr<DB> db = OpenOrDie({.directory = scratch.Path("db")});
  Fill(*db, 0, 1000);
  old = nullptr;
  Fill(*db, 1000, 1100);
  db = nullptr;
  REQUIRE(CountKeys(*OpenOrDie({.directory = scratch.Path("db")}), 1100) == 1100);
  REQUIRE(CountKeys(*OpenOrDie({.directory = scratch.Path("moved")}), 10) == 10);
}

TEST_CASE("writes go on when the program has used all file descriptors", "[process]") {
  const vfs::ScratchDirectory scratch;
  std::unique_ptr<DB> db = OpenOrDie({.directory = scratch.Path("db"), .memory_bytes = 4 << 20});
  Fill(*db, 0, 100);
  {
    const DescriptorLimit limit(200);
    const Crowd crowd;
    Fill(*db, 100, 600, 100'000);
    REQUIRE_OK(db->Flush());
  }
  REQUIRE(CountKeys(*db, 600) == 600);
  REQUIRE_OK(db->Set("after", "value"));
}

TEST_CASE("a lack of descriptors passes, at whichever call it begins", "[process]") {
  using Kind = vfs::OperationKind;
  for (int first = 1, calls = 1; first <= calls; ++first) {
    CAPTURE(first);
    const vfs::ScratchDirectory scratch;
    vfs::FaultFileSystem files(vfs::PosixFileSystem());
    ManualClock clock;
    ManualExecutor executor;
    Options options{.directory = scratch.Path("db")};
    options.segment_bytes_max = 64 << 10;
    options.reserve_bytes = 0;
    options.environment = {&files, &clock, &executor};
    std::optional<DescriptorLimit> limit;
    std::unique_ptr<DB> db = OpenOrDie(options, Durability::kPower);
    // After a failed append, the next edit replaces the manifest.
    files.FailNth(Kind::kAppend, 1, ResourceExhaustedError("the disk is full"));
    REQUIRE_FALSE(db->CreateColumnFamily("other").ok());
    calls = 0;
    files.SetHook([&](const vfs::Operation& call) {
      const bool opens = call.kind == Kind::kCreate || call.kind == Kind::kAllocate ||
                         call.kind == Kind::kOpen || call.kind == Kind::kDirectorySync;
      if (opens && ++calls == first) limit.emplace(0);  // Then even the reserve is useless.
      return vfs::FaultAction::Pass();
    });
    const auto passes = [](const absl::Status& status) {
      if (!absl::IsUnavailable(status)) REQUIRE_OK(status);
      return status.ok();
    };
    int written = 0;
    for (int i = 0; i < 4; ++i) {
      written += passes(db->Set(std::to_string(i), std::string(15'000, 'v'))) ? 1 : 0;
      passes(db->Set("replaced", std::string(20'000, 'v')));
      if (i % 2 == 1) passes(db->CompactRange({}, "", ""));
    }
    passes(db->RunValueLogGC(0).status());
    passes(db->integrity()->Scrub("", 1 << 20).status());
    files.ClearFaults();
    limit.reset();
    clock.Advance(absl::Seconds(1));
    REQUIRE_OK(db->Set("after", "value"));
    REQUIRE_OK(db->CompactRange({}, "", ""));
    REQUIRE_OK(db->Verify());
    db.reset();
    REQUIRE(CountKeys(*OpenOrDie(options, Durability::kPower), 4) == written);
  }
}

TEST_CASE("a database may have more tables than its process may have file descriptors",
          "[process]") {
  const vfs::ScratchDirectory scratch;
  const DescriptorLimit limit(80);
  Options options{.directory = scratch.Path("db"), .memory_bytes = 1 << 20};
  options.table_bytes_target = 16 << 10;
  std::unique_ptr<DB> db = OpenOrDie(options);
  constexpr int kKeys = 40'000;
  Fill(*db, 0, kKeys, 100);
  REQUIRE_OK(db->CompactRange({}, "", ""));
  REQUIRE(db->ListTables().size() > 200);
  REQUIRE(CountKeys(*db, kKeys) == kKeys);
  db = nullptr;
  db = OpenOrDie(options);
  REQUIRE(CountKeys(*db, kKeys) == kKeys);
}

TEST_CASE("a volume with what file systems put there is an empty directory", "[process]") {
  const vfs::ScratchDirectory scratch;
  for (const char* name : {"lost+found", ".snapshot", ".Trash-1000"}) {
    REQUIRE(std::filesystem::create_directories(scratch.Path(std::string("volume/") + name)));
  }
  OpenOrDie({.directory = scratch.Path("volume")});
  REQUIRE(std::filesystem::exists(scratch.Path("volume/lost+found")));
  std::filesystem::create_directories(scratch.Path("other/photos"));
  REQUIRE(absl::IsFailedPrecondition(DB::Open({.directory = scratch.Path("other")}).status()));
}

TEST_CASE("several may read a database at once, and nobody writes meanwhile", "[process]") {
  const vfs::ScratchDirectory scratch;
  const Options options{.directory = scratch.Path("db")};
  Fill(*OpenOrDie(options), 0, 10);
  Options reading = options;
  reading.read_only = true;
  {
    const std::unique_ptr<DB> one = OpenOrDie(reading);
    const std::unique_ptr<DB> other = OpenOrDie(reading);
    REQUIRE(CountKeys(*other, 10) == 10);
    REQUIRE(absl::IsFailedPrecondition(DB::Open(options).status()));
  }
  const std::unique_ptr<DB> writer = OpenOrDie(options);
  REQUIRE(absl::IsFailedPrecondition(DB::Open(reading).status()));
}

}  // namespace nokv::process_test
