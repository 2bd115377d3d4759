#include "engine/vfs/direct_reads.h"

#include "engine/base/random.h"
#include "engine/vfs/mem_file_system.h"
#include "engine/vfs/posix_io.h"
#include "engine/vfs/posix_read_queue.h"
#include "engine/vfs/scratch_directory.h"
#include "engine/vfs/test_waiters.h"
#include "tests/support/require_ok.h"
#include "tests/support/skip.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace nokv::vfs::direct_reads_test {
namespace {

// A finished file of random bytes, whose size is no multiple of a block.
struct File {
  File(FileSystem& files, std::string name, uint64_t seed, bool map = true)
      : path(std::move(name)) {
    Random random(seed);
    bytes.resize((3 << 20) + 1001);
    for (char& byte : bytes) byte = static_cast<char>(random.Uniform(256));
    REQUIRE_OK(ReplaceFile(files, path, bytes));
    auto opened = files.OpenSegment(path, {.read_only = true, .map = map});
    REQUIRE_OK(opened.status());
    segment = *std::move(opened);
  }

  std::string path;
  std::string bytes;
  std::unique_ptr<SegmentFile> segment;
};

// Reads random pieces, which may overlap, and the last bytes. Returns whether all were right.
bool ReadsRight(const File& first, const File& second, size_t count, uint64_t seed) {
  Random random(seed);
  std::vector<std::string> results(count, "left over");
  std::vector<std::string> expected;
  std::vector<DirectRead> reads;
  for (std::string& result : results) {
    const File& file = random.Uniform(2) == 0 ? first : second;
    const auto size = static_cast<uint32_t>(
        1 + random.Uniform(random.Uniform(8) == 0 ? kDirectReadBytesMax : 1500));
    const uint64_t last = file.bytes.size() - size;
    const uint64_t offset = reads.empty() ? last : random.Uniform(last + 1);
    reads.push_back({file.segment.get(), offset, size, &result});
    expected.push_back(file.bytes.substr(offset, size));
  }
  DirectReads(std::move(reads)).Finish();
  return results == expected;
}

struct MachineFiles {
  ScratchDirectory directory;
  File first{PosixFileSystem(), directory.Path("first"), 1};
  File second{PosixFileSystem(), directory.Path("second"), 2};

  // Takes the files out of the page cache. False if this system has no direct reads, or keeps
  // its files in memory.
  bool DropCache() const {
    directory.DropPageCache();
    return OpenDescriptor(first.path, O_RDONLY | O_DIRECT).ok() && !IsCached() &&
           ReadQueue::Take() != nullptr;
  }

  // ReadsRight() always reads the end of a file.
  bool IsCached() const { return first.segment->IsInMemory(first.bytes.size() - 1, 1); }

  // Whether reads are right, and leave the cache as it is if they can.
  bool ReadsDirectly(size_t count, uint64_t seed) const {
    return ReadsRight(first, first, count, seed) && !(can_be_direct && IsCached());
  }

  const bool can_be_direct = DropCache();
};

}  // namespace

TEST_CASE("direct reads return the bytes of the files", "[vfs][direct]") {
  const MachineFiles files;
  const size_t count = GENERATE(0, 1, 7, 150, 3000);
  for (uint64_t seed = 0; seed < 5; ++seed)
    REQUIRE(ReadsRight(files.first, files.second, count, seed));
}

TEST_CASE("direct reads leave the page cache as it is", "[vfs][direct][needs-direct_reads]") {
  const MachineFiles files;
  if (!files.can_be_direct) {
    tests::NoteSkipped("this system has no direct reads, or keeps its files in memory");
  }
  REQUIRE(files.ReadsDirectly(3000, 1));
  std::string bytes;
  REQUIRE_OK(files.first.segment->ReadCopy(files.first.bytes.size() - 1, 1, &bytes).status());
  REQUIRE(files.IsCached());
}

TEST_CASE("reads that can't be direct go through the page cache", "[vfs][direct]") {
  MachineFiles files;
  std::vector<ReadQueue::Lease> taken;
  SECTION("the file was removed") { REQUIRE_OK(PosixFileSystem().Remove(files.first.path)); }
  SECTION("the file is not mapped") {
    files.first = File(PosixFileSystem(), files.directory.Path("third"), 3, /*map=*/false);
  }
  SECTION("all queues are in use") {
    while (ReadQueue::Lease queue = ReadQueue::Take()) taken.push_back(std::move(queue));
    REQUIRE(taken.size() <= ReadQueue::kQueuesMax);
  }
  REQUIRE(ReadsRight(files.first, files.second, 300, 1));
}

TEST_CASE("a failed read has no bytes, and the others have theirs", "[vfs][direct]") {
  const MachineFiles machine;
  MemFileSystem memory;
  const File simulated(memory, "/file", 1);
  const File& file = GENERATE(true, false) ? machine.first : simulated;
  const uint64_t end = file.bytes.size();
  std::string inside;
  std::string across = "left over";
  std::string beyond = "left over";
  DirectReads({{file.segment.get(), end - 200, 100, &inside},
               {file.segment.get(), end - 50, 100, &across},
               {file.segment.get(), 2 * end, 100, &beyond}})
      .Finish();
  REQUIRE(inside == file.bytes.substr(end - 200, 100));
  REQUIRE(across.empty());
  REQUIRE(beyond.empty());
}

TEST_CASE("reads that are given up don't disturb later ones", "[vfs][direct]") {
  const MachineFiles files;
  for (uint64_t seed = 0; seed < 2 * ReadQueue::kQueuesMax; ++seed) {
    std::string unused;
    { const DirectReads reads({{files.first.segment.get(), 1000 * seed, 1000, &unused}}); }
    REQUIRE(files.ReadsDirectly(3, seed));
  }
}

TEST_CASE("many threads that read single pieces may poll for them", "[vfs][direct]") {
  const MachineFiles files;
  std::atomic<int> wrong{0};
  std::vector<std::jthread> threads;
  for (uint64_t seed = 0; seed < ReadQueue::kQueuesMax; ++seed) {
    threads.emplace_back([&, seed] {
      for (uint64_t i = 0; i < 100; ++i)
        wrong += ReadsRight(files.first, files.second, 1, 100 * seed + i) ? 0 : 1;
    });
  }
  threads.clear();
  REQUIRE(wrong == 0);
}

TEST_CASE("no read of a segment polls in the file system without polling", "[vfs][direct]") {
  const ScratchDirectory directory;
  const bool polls = GENERATE(true, false);
  FileSystem& files = polls ? PosixFileSystem() : PosixFileSystemWithoutPolling();
  const File file(files, directory.Path("file"), 1);
  const TestWaiters waiters;
  std::string bytes;
  SECTION("a copy") { REQUIRE_OK(file.segment->ReadCopy(5000, 1000, &bytes).status()); }
  SECTION("a direct read") { DirectReads({{file.segment.get(), 5000, 1000, &bytes}}).Finish(); }
  REQUIRE(bytes == file.bytes.substr(5000, 1000));
  REQUIRE(waiters.has_polled() == (polls && ProcessorsForPolling() > 0));
}

TEST_CASE("more threads than queues read at the same time", "[vfs][direct]") {
  const MachineFiles files;
  std::atomic<int> wrong{0};
  std::vector<std::thread> threads;
  for (uint64_t seed = 0; seed < ReadQueue::kQueuesMax + 8; ++seed) {
    threads.emplace_back(
        [&, seed] { wrong += ReadsRight(files.first, files.second, 50, seed) ? 0 : 1; });
  }
  for (std::thread& thread : threads) thread.join();
  REQUIRE(wrong == 0);
}

TEST_CASE("a forked child makes direct reads too", "[vfs][direct]") {
  const MachineFiles files;
  REQUIRE(files.ReadsDirectly(50, 1));
  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) ::_exit(files.ReadsDirectly(50, 2) ? 0 : 1);
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE(status == 0);
  REQUIRE(files.ReadsDirectly(50, 3));
}

#ifndef __SANITIZE_THREAD__  // This sanitizer ends the process if it can't map memory.
TEST_CASE("queues that were refused for a while can be made later",
          "[vfs][direct][needs-direct_reads]") {
  if (ReadQueue::Take() == nullptr) return tests::NoteSkipped("this system has no read queues");
  // A child begins without queues, and its limits don't disturb other tests.
  const auto recovers = [] {
    std::vector<ReadQueue::Lease> queues;
    queues.reserve(ReadQueue::kQueuesMax);
    queues.push_back(ReadQueue::Take());
    rlimit usual{};
    ::getrlimit(RLIMIT_AS, &usual);
    const rlimit none{0, usual.rlim_max};
    ::setrlimit(RLIMIT_AS, &none);
    bool are_refused = true;
    for (size_t i = 0; i < 2 * ReadQueue::kQueuesMax * ReadQueue::kCallsBeforeRetry; ++i) {
      are_refused &= ReadQueue::Take() == nullptr;
    }
    ::setrlimit(RLIMIT_AS, &usual);
    are_refused &= ReadQueue::Take() == nullptr;  // The system is not asked again at once.
    for (size_t i = 0; i < ReadQueue::kCallsBeforeRetry + ReadQueue::kQueuesMax; ++i) {
      if (ReadQueue::Lease queue = ReadQueue::Take()) queues.push_back(std::move(queue));
    }
    return are_refused && queues.size() == ReadQueue::kQueuesMax;
  };
  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) ::_exit(recovers() ? 0 : 1);
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE(status == 0);
}
#endif

}  // namespace nokv::vfs::direct_reads_test
