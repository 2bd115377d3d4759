#include "cmd/nokv/certs/pem_files.h"

#include "engine/vfs/file_system.h"

#include <cerrno>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace nokv::cli {
namespace {

constexpr uint64_t kPemBytesMax = 4 << 20;
constexpr mode_t kKeyMode = 0600;
constexpr mode_t kCertificateMode = 0644;

struct NewPemFile {
  std::string path;
  std::string_view bytes;
  mode_t mode;
  std::string predecessor = {};  // If this file exists, the new one gets its owner and mode.
};

absl::Status FillPemFile(int descriptor, const NewPemFile& file) {
  struct stat old = {};
  if (!file.predecessor.empty() && stat(file.predecessor.c_str(), &old) == 0) {
    if (fchown(descriptor, old.st_uid, old.st_gid) != 0 ||
        fchmod(descriptor, old.st_mode & 0777) != 0) {
      return ErrnoStatus(errno, "keep the owner and the mode of", file.predecessor);
    }
  }
  for (std::string_view rest = file.bytes; !rest.empty();) {
    const ssize_t size = write(descriptor, rest.data(), rest.size());
    if (size < 0 && errno != EINTR) return ErrnoStatus(errno, "write", file.path);
    if (size > 0) rest.remove_prefix(static_cast<size_t>(size));
  }
  return fsync(descriptor) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "sync", file.path);
}

// This doesn't use vfs::FileSystem, which can't set the mode. A failure leaves no file behind.
absl::Status CreatePemFile(const NewPemFile& file) {
  const int descriptor =
      open(file.path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file.mode);
  if (descriptor < 0) return ErrnoStatus(errno, "create", file.path);
  absl::Status status = FillPemFile(descriptor, file);
  close(descriptor);
  if (!status.ok()) unlink(file.path.c_str());
  return status;
}

absl::Status CreateBothPemFiles(const PemPaths& paths, const tls::CertifiedKey& content,
                                const PemPaths& predecessors) {
  RETURN_IF_ERROR(CreatePemFile({paths.key, content.key_pem, kKeyMode, predecessors.key}));
  absl::Status status =
      CreatePemFile({paths.cert, content.cert_pem, kCertificateMode, predecessors.cert});
  if (!status.ok()) unlink(paths.key.c_str());
  return status;
}

absl::Status SyncFolderOf(const PemPaths& paths) {
  return vfs::PosixFileSystem().SyncDirectory(std::string(vfs::DirectoryOf(paths.cert)));
}

}  // namespace

PemPaths PemPathsOf(const std::string& directory, std::string_view name) {
  return {.cert = vfs::JoinPath(directory, fmt::format("{}.pem", name)),
          .key = vfs::JoinPath(directory, fmt::format("{}-key.pem", name))};
}

absl::StatusOr<std::string> ReadPemFile(const std::string& path) {
  return vfs::ReadFile(vfs::PosixFileSystem(), path, kPemBytesMax);
}

absl::Status CreatePemFiles(const PemPaths& paths, const tls::CertifiedKey& content) {
  RETURN_IF_ERROR(CreateBothPemFiles(paths, content, {}));
  return SyncFolderOf(paths);
}

absl::Status ReplacePemFiles(const PemPaths& paths, const tls::CertifiedKey& content) {
  const PemPaths temporary = {.cert = paths.cert + ".tmp", .key = paths.key + ".tmp"};
  const auto remove_temporary = [&] {
    unlink(temporary.key.c_str());
    unlink(temporary.cert.c_str());
  };
  remove_temporary();  // An interrupted call may have left them.
  RETURN_IF_ERROR(CreateBothPemFiles(temporary, content, paths));
  // A daemon that reads the files between these two calls keeps its old pair for another second.
  vfs::FileSystem& files = vfs::PosixFileSystem();
  absl::Status status = files.Rename(temporary.key, paths.key);
  if (status.ok()) status = files.Rename(temporary.cert, paths.cert);
  if (status.ok()) return SyncFolderOf(paths);
  remove_temporary();
  return status;
}

}  // namespace nokv::cli
