#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"

#include <algorithm>
#include <utility>

namespace nokv::vfs {
namespace {

absl::Status WriteWhole(FileSystem& files, const std::string& path, std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::unique_ptr<WritableFile> file, files.Create(path));
  RETURN_IF_ERROR(file->Append(bytes));
  return file->Sync();
}

}  // namespace

absl::StatusOr<std::string> ReadFile(const FileSystem& files, const std::string& path,
                                     uint64_t size_max) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ReadableFile> file, files.OpenRead(path));
  const uint64_t size = file->size_bytes();
  if (size > size_max) {
    return DataLossError("{}: has {} bytes, but such a file has at most {}", path, size, size_max);
  }
  std::string bytes(size, '\0');
  RETURN_IF_ERROR(file->Read(0, bytes.size(), bytes.data()));
  return bytes;
}

absl::Status ReplaceWithoutDirectorySync(FileSystem& files, const std::string& path,
                                         std::string_view bytes) {
  const std::string temporary = path + ".tmp";
  // If an earlier attempt ended before its rename, it has left this file.
  if (absl::Status removed = files.Remove(temporary); !removed.ok() && !absl::IsNotFound(removed)) {
    return removed;
  }
  absl::Status status = WriteWhole(files, temporary, bytes);
  if (status.ok()) status = files.Rename(temporary, path);
  if (!status.ok()) {
    files.Remove(temporary).IgnoreError();  // The caller gets the error from above.
  }
  return status;
}

absl::Status ReplaceFile(FileSystem& files, const std::string& path, std::string_view bytes) {
  RETURN_IF_ERROR(ReplaceWithoutDirectorySync(files, path, bytes));
  return files.SyncDirectory(std::string(DirectoryOf(path)));
}

absl::Status SyncFailure(std::string_view name, const absl::Status& failed) {
  if (!absl::IsResourceExhausted(failed)) return failed;
  return InternalError("sync of {}: {}", name, StdView(failed.message()));
}

absl::Status WriteAgain(SegmentFile& file, uint64_t begin, uint64_t end) {
  constexpr uint64_t kPageBytes = 4096;
  constexpr uint64_t kPieceBytes = 256 << 10;
  std::string scratch;
  std::string copy;  // Read() may return the mapped bytes themselves.
  for (uint64_t at = begin / kPageBytes * kPageBytes; at < end; at += kPieceBytes) {
    ASSIGN_OR_RETURN(copy, file.Read(at, std::min(kPieceBytes, end - at), &scratch));
    RETURN_IF_ERROR(file.MappingStatus());  // A page that couldn't be read shows zeros.
    const std::string_view piece = copy;
    RETURN_IF_ERROR(file.Write(at, std::span(&piece, 1)));
  }
  return absl::OkStatus();
}

}  // namespace nokv::vfs
