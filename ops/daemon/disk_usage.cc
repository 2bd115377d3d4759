#include "ops/daemon/disk_usage.h"

#include <cerrno>
#include <sys/statvfs.h>

namespace nokv::daemon {

absl::StatusOr<DiskUsage> ReadDiskUsage(const std::string& path) {
  struct statvfs disk = {};
  if (::statvfs(path.c_str(), &disk) != 0) return ErrnoStatus(errno, "free space of", path);
  const uint64_t used_bytes = uint64_t{disk.f_blocks - disk.f_bfree} * disk.f_frsize;
  const uint64_t available_bytes = uint64_t{disk.f_bavail} * disk.f_frsize;
  return DiskUsage{.size_bytes = used_bytes + available_bytes, .available_bytes = available_bytes};
}

}  // namespace nokv::daemon
