// E11: how long a store's database takes to open after a power cut, compared with a sequential read
// of its log.
//
// Writes 1 GiB of log as a store does: entries of groups, and rows that refer to the values in the
// entries. The groups keep all entries, so opening the database replays the whole log. Each process
// ends without closing the database.
#include "benchmark/experiments/experiment.h"
#include "engine/db.h"

#include <fmt/format.h>

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <future>
#include <sys/wait.h>
#include <unistd.h>

namespace nokv::bench {
namespace {

constexpr uint64_t kLogBytes = 1 << 30;
constexpr size_t kValueBytes = 1000;
constexpr size_t kValuesPerEntry = 16;
constexpr uint64_t kRegions = 16;
constexpr size_t kReadBytes = 1 << 20;

void MustBeOk(const absl::Status& status, std::string_view what) {
  if (status.ok()) return;
  fmt::print(stderr, "failed to {}: {}\n", what, status.ToString());
  _exit(1);
}

std::unique_ptr<DB> OpenStore(const std::string& directory, RecoveryReport* report = nullptr) {
  Options options;
  options.directory = directory;
  options.groups = true;
  options.durability = Durability::kProcess;
  options.space_target = 2.0;
  absl::StatusOr<std::unique_ptr<DB>> db = DB::Open(options, report);
  MustBeOk(db.status(), "open the database");
  return *std::move(db);
}

// Writes one entry to each group, then applies it. Returns the size of the entries.
uint64_t WriteRound(DB& db, uint64_t index, const std::string& bytes) {
  std::vector<GroupEntry> entries;
  std::vector<GroupWrite> writes;
  std::vector<GroupMark> marks;
  entries.reserve(kRegions);  // Keeps the references in `writes` valid.
  for (uint64_t region = 1; region <= kRegions; ++region) {
    const size_t start = (index * 7919 + region * 104'729) % (bytes.size() / 2);
    const std::string_view payload =
        std::string_view(bytes).substr(start, kValueBytes * kValuesPerEntry);
    entries.push_back({.index = index, .term = 1, .payload = payload});
    writes.push_back({.group = region, .entries = std::span(&entries.back(), 1)});
    marks.push_back({.group = region, .index = index});
  }
  MustBeOk(db.groups().Append(writes).status(), "append entries");
  WriteBatch batch;
  for (uint64_t region = 1; region <= kRegions; ++region) {
    const std::string_view payload = entries[region - 1].payload;
    for (size_t i = 0; i < kValuesPerEntry; ++i) {
      const uint64_t row = (index * kValuesPerEntry + i) * 0x9e3779b97f4a7c15;
      const auto offset = static_cast<uint32_t>(i * kValueBytes);
      batch.SetFromEntry(fmt::format("{:02}{:021}", region, row),
                         payload.substr(offset, kValueBytes), {region, index, offset});
    }
  }
  MustBeOk(db.Write(batch, {.marks = marks}), "apply entries");
  return kRegions * kValuesPerEntry * kValueBytes;
}

void Fill(const std::string& directory) {
  const std::unique_ptr<DB> db = OpenStore(directory);
  std::string bytes(1 << 20, '\0');
  uint64_t state = 1;
  for (char& byte : bytes)
    byte = static_cast<char>((state = state * 6364136223846793005 + 1) >> 56);
  uint64_t written = 0;
  for (uint64_t index = 1; written < kLogBytes; ++index) written += WriteRound(*db, index, bytes);
  std::promise<absl::Status> synced;
  db->SyncLog([&synced](const absl::Status& status) { synced.set_value(status); });
  MustBeOk(synced.get_future().get(), "sync the log");
  _exit(0);
}

// Runs `body` in a process of its own and returns its result.
double InChild(const std::function<double()>& body) {
  int ends[2];
  Must(pipe(ends) == 0, "make a pipe");
  const pid_t child = fork();
  Must(child >= 0, "start a process");
  if (child == 0) {
    const double result = body();
    Must(write(ends[1], &result, sizeof(result)) == sizeof(result), "report a result");
    _exit(0);
  }
  close(ends[1]);
  double result = 0;
  const ssize_t size = read(ends[0], &result, sizeof(result));
  close(ends[0]);
  int status = 0;
  Must(waitpid(child, &status, 0) == child, "wait for a process");
  if (status != 0) std::exit(1);  // The child has printed the reason.
  return size == sizeof(result) ? result : 0;
}

std::vector<std::string> FilesIn(const std::string& directory) {
  std::vector<std::string> files;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    files.push_back(entry.path().string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

void DropFromPageCache(const std::string& directory) {
  for (const std::string& path : FilesIn(directory)) {
    const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    Must(fd >= 0 && fsync(fd) == 0, "sync a file");
    Must(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) == 0, "drop a file from the page cache");
    close(fd);
  }
}

double ReadLogInOrder(const std::string& directory) {
  std::string buffer(kReadBytes, '\0');
  const uint64_t start = MonotonicNanos();
  for (const std::string& path : FilesIn(directory)) {
    if (!path.ends_with(".log")) continue;
    const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    Must(fd >= 0, "open a file of the log");
    ssize_t size = 0;
    while ((size = read(fd, buffer.data(), buffer.size())) > 0) KeepAlive(buffer);
    Must(size == 0, "read a file of the log");
    close(fd);
  }
  return static_cast<double>(MonotonicNanos() - start) * 1e-9;
}

double TimeToOpen(const std::string& directory) {
  return InChild([&directory] {
    const uint64_t start = MonotonicNanos();
    RecoveryReport report;
    std::unique_ptr<DB> db = OpenStore(directory, &report);
    const uint64_t nanos = MonotonicNanos() - start;
    static_cast<void>(db.release());  // The process dies with an open database.
    return static_cast<double>(nanos) * 1e-9;
  });
}

}  // namespace
}  // namespace nokv::bench

int main(int argc, char** argv) {
  using namespace nokv::bench;
  Experiment experiment("e11_cold_start", "How long does opening 1 GiB of log take?");
  int exit_code = 0;
  if (!experiment.Parse(argc, argv, &exit_code)) return exit_code;
  const std::string directory = experiment.FileInScratch("store");
  InChild([&directory] {
    Fill(directory);
    return 0.0;
  });
  for (int round = 0; round < experiment.rounds(); ++round) {
    DropFromPageCache(directory);
    const double read = ReadLogInOrder(directory);
    DropFromPageCache(directory);
    const double open = TimeToOpen(directory);
    experiment.Record("sequential read of the log, not cached", "s", read);
    experiment.Record("open, nothing cached", "s", open);
    experiment.Record("open, everything cached", "s", TimeToOpen(directory));
    experiment.Record("open / sequential read, not cached", "times", open / read);
  }
  return experiment.Finish();
}
