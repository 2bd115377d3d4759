#include "engine/vfs/polled_read.h"

#include "engine/base/poller.h"
#include "engine/base/random.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/scratch_directory.h"
#include "tests/support/require_ok.h"

#include <catch2/catch.hpp>

#include <atomic>
#include <fcntl.h>
#include <latch>
#include <thread>
#include <vector>

namespace nokv::vfs::polled_read_test {
namespace {

// Reads a piece whose last pages are not in the page cache. It may reach past the end of the file.
bool ReadsRight(const FileDescriptor& file, std::string_view content, Random& random) {
  std::string bytes(1 + random.Uniform(12'000), '\0');
  const uint64_t offset =
      content.size() - random.Uniform(random.Uniform(8) == 0 ? 12'000 : content.size());
  ::posix_fadvise(file.get(), static_cast<off_t>(offset), 32 << 10, POSIX_FADV_DONTNEED);
  const absl::Status status = PolledRead(file, offset, bytes, "file");
  if (offset + bytes.size() > content.size()) return absl::IsDataLoss(status);
  return status.ok() && bytes == content.substr(offset, bytes.size());
}

TEST_CASE("many threads that wait for the disk get their bytes, or the end of the file", "[vfs]") {
  const ScratchDirectory scratch;
  Random filler(1);
  std::string content((4 << 20) + 77, '\0');
  for (char& byte : content) byte = static_cast<char>(filler.Next());
  REQUIRE_OK(ReplaceFile(PosixFileSystem(), scratch.Path("file"), content));
  const absl::StatusOr<FileDescriptor> file = OpenDescriptor(scratch.Path("file"), O_RDONLY);
  REQUIRE_OK(file.status());
  ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_RANDOM);
  ::posix_fadvise(file->get(), 0, 0, POSIX_FADV_DONTNEED);

  const uint32_t count = 3 * Poller::kWaitersPerProcessorMin * std::thread::hardware_concurrency();
  std::latch start(count);
  std::atomic<int> wrong{0};
  std::vector<std::jthread> threads;
  for (uint32_t seed = 0; seed < count; ++seed) {
    threads.emplace_back([&, seed] {
      Random random(seed);
      start.arrive_and_wait();
      for (int i = 0; i < 200; ++i) wrong += ReadsRight(*file, content, random) ? 0 : 1;
    });
  }
  threads.clear();
  REQUIRE(wrong == 0);
}

}  // namespace
}  // namespace nokv::vfs::polled_read_test
