#include "engine/vfs/polled_read.h"

#include <cerrno>
#include <sys/uio.h>

namespace nokv::vfs {

std::atomic<uint32_t>& DiskWait::waiters() {
  static constinit std::atomic<uint32_t> count{0};
  return count;
}

Poller& DiskWait::poller() {
  static Poller poller(SystemClock(), ProcessorsForPolling());
  return poller;
}

absl::Status PolledRead(const FileDescriptor& file, uint64_t offset, std::span<char> buffer,
                        std::string_view path) {
  constexpr size_t kPolledBytesMax = 32 << 10;  // Longer reads mostly wait for the transfer.
  if (buffer.size() > kPolledBytesMax) {
    return ReadAllAt(file, offset, buffer.size(), buffer.data(), path);
  }
  const DiskWait wait;
  wait.Poll([&] {
    // From Linux 5.9 on, this starts to read missing pages. On older kernels the poller gives up.
    const iovec rest{buffer.data(), buffer.size()};
    const ssize_t bytes = ::preadv2(file.get(), &rest, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    // ReadAllAt() reports errors and the end of the file.
    if (bytes <= 0) return bytes == 0 || errno != EAGAIN;
    offset += static_cast<uint64_t>(bytes);
    buffer = buffer.subspan(static_cast<size_t>(bytes));
    return buffer.empty();
  });
  return ReadAllAt(file, offset, buffer.size(), buffer.data(), path);
}

}  // namespace nokv::vfs
