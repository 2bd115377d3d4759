// Simulates a stalled disk for a process that is started with this library in LD_PRELOAD. While the
// file named by NOKV_STALLED_WHILE exists, the process's writes and syncs of files wait. Sockets
// and its log on standard output go on. The first call that waits links the file to its name with
// ".felt" added, so that a test knows that the fault had an effect.
//
// A word in the file selects another fault:
//   syncs      only syncs wait
//   slow       each sync takes 0.7 s
//   read-only  writes and syncs fail with EROFS
//   full       writes fail with ENOSPC, also in preallocated files
//
// The functions call the kernel and not the C library's own versions. So they need no symbol
// lookup, which may not work yet when a process starts.
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <poll.h>
#include <string>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

namespace {

constexpr int kLookAgainMillis = 5;
constexpr int kSlowSyncMillis = 700;

enum class Call { kWrite, kSync };

std::string WordIn(const char* path) {
  const int file = ::open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return "";
  std::array<char, 16> word = {};
  const ssize_t size = ::read(file, word.data(), word.size());
  ::close(file);
  return {word.data(), size > 0 ? static_cast<size_t>(size) : 0};
}

// Returns false and sets errno if the call must fail.
bool WaitForDisk(int file, Call call) {
  static const char* const stalled_while = std::getenv("NOKV_STALLED_WHILE");
  if (stalled_while == nullptr || file <= STDERR_FILENO) return true;
  if (::access(stalled_while, F_OK) != 0) return true;
  struct stat status = {};
  if (::fstat(file, &status) != 0) return true;
  if (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode)) return true;
  [[maybe_unused]] const int ignored =
      ::link(stalled_while, (std::string(stalled_while) + ".felt").c_str());
  const std::string fault = WordIn(stalled_while);
  if (fault == "read-only" || (fault == "full" && call == Call::kWrite)) {
    errno = fault == "full" ? ENOSPC : EROFS;
    return false;
  }
  if (fault == "slow" && call == Call::kSync) ::poll(nullptr, 0, kSlowSyncMillis);
  if (fault.empty() || (fault == "syncs" && call == Call::kSync)) {
    while (::access(stalled_while, F_OK) == 0) ::poll(nullptr, 0, kLookAgainMillis);
  }
  return true;
}

}  // namespace

extern "C" {

ssize_t write(int file, const void* bytes, size_t size) {
  if (!WaitForDisk(file, Call::kWrite)) return -1;
  return ::syscall(SYS_write, file, bytes, size);
}

ssize_t pwritev(int file, const struct iovec* vectors, int count, off_t offset) {
  if (!WaitForDisk(file, Call::kWrite)) return -1;
  // The kernel takes the offset in two halves; on 64 bits the first holds all of it.
  return ::syscall(SYS_pwritev, file, vectors, count, offset, 0);
}

int fsync(int file) {
  if (!WaitForDisk(file, Call::kSync)) return -1;
  return static_cast<int>(::syscall(SYS_fsync, file));
}

int fdatasync(int file) {
  if (!WaitForDisk(file, Call::kSync)) return -1;
  return static_cast<int>(::syscall(SYS_fdatasync, file));
}

}  // extern "C"
