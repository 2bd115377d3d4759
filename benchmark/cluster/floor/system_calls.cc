// The cheapest system call, and the most expensive one of a write: the sync of the log.
#include "benchmark/cluster/floor/descriptor.h"
#include "benchmark/cluster/floor/probe.h"

#include <cerrno>
#include <cstdlib>
#include <sys/syscall.h>

namespace nokv::bench {
namespace {

constexpr off_t kFileBytes = 16 << 20;
constexpr size_t kZerosBytes = 16 << 10;  // The engine prepares its segments in such pieces.

class SystemCallProbe final : public Probe {
 public:
  absl::StatusOr<int> Step() override {
    constexpr int kCalls = 1000;  // So many that the caller's look at the clock doesn't count.
    for (int i = 0; i < kCalls; ++i) ::syscall(SYS_getppid);
    return kCalls;
  }
};

class SyncProbe final : public Probe {
 public:
  SyncProbe(std::string path, Descriptor file, size_t record_bytes)
      : path_(std::move(path)), file_(std::move(file)), record_(record_bytes, 'x') {}

  // Writes the whole file to the disk, so that later syncs need not write any metadata.
  absl::Status Prepare() {
    const std::string zeros(kZerosBytes, '\0');
    while (offset_ < kFileBytes) RETURN_IF_ERROR(Append(zeros));
    return Sync();
  }

  absl::StatusOr<int> Step() override {
    if (offset_ + static_cast<off_t>(record_.size()) > kFileBytes) offset_ = 0;
    RETURN_IF_ERROR(Append(record_));
    RETURN_IF_ERROR(Sync());
    return 1;
  }

 private:
  absl::Status Append(const std::string& bytes) {
    const ssize_t written = ::pwrite(file_.get(), bytes.data(), bytes.size(), offset_);
    if (written < 0) return ErrnoStatus(errno, "write", path_);
    offset_ += written;
    return absl::OkStatus();
  }

  absl::Status Sync() {
    return ::fdatasync(file_.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "sync", path_);
  }

  const std::string path_;
  const Descriptor file_;
  const std::string record_;
  off_t offset_ = 0;
};

}  // namespace

ProbeOr NewSystemCallProbe() { return std::make_unique<SystemCallProbe>(); }

ProbeOr NewSyncProbe(const std::string& directory, size_t record_bytes) {
  std::string path = directory + "/floor-XXXXXX";
  Descriptor file(::mkstemp(path.data()));
  if (file.get() < 0) return ErrnoStatus(errno, "make a file in", directory);
  ::unlink(path.c_str());  // Nothing is left, however the program ends.
  auto probe = std::make_unique<SyncProbe>(std::move(path), std::move(file), record_bytes);
  RETURN_IF_ERROR(probe->Prepare());
  return probe;
}

}  // namespace nokv::bench
