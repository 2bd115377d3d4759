#include "engine/vfs/polled_read.h"

#include "engine/base/fork.h"
#include "engine/base/poller.h"

#include <atomic>
#include <cerrno>
#include <sys/uio.h>

namespace nokv::vfs {

absl::Status PolledRead(const FileDescriptor& file, uint64_t offset, std::span<char> buffer,
                        std::string_view path) {
  constexpr size_t kPolledBytesMax = 32 << 10;  // Longer reads mostly wait for the transfer.
  // A forked child would count the readers of its parent.
  if (buffer.size() > kPolledBytesMax || ForkCount() > 0) {
    return ReadAllAt(file, offset, buffer.size(), buffer.data(), path);
  }
  static Poller poller(SystemClock(), ProcessorsForPolling());
  static constinit std::atomic<uint32_t> readers{0};
  poller.Await(readers.fetch_add(1, std::memory_order_relaxed) + 1, [&] {
    // From Linux 5.9 on, this starts to read missing pages. On older kernels the poller gives up.
    const iovec rest{buffer.data(), buffer.size()};
    const ssize_t bytes = ::preadv2(file.get(), &rest, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    // ReadAllAt() reports errors and the end of the file.
    if (bytes <= 0) return bytes == 0 || errno != EAGAIN;
    offset += static_cast<uint64_t>(bytes);
    buffer = buffer.subspan(static_cast<size_t>(bytes));
    return buffer.empty();
  });
  absl::Status status = ReadAllAt(file, offset, buffer.size(), buffer.data(), path);
  readers.fetch_sub(1, std::memory_order_relaxed);
  return status;
}

}  // namespace nokv::vfs
