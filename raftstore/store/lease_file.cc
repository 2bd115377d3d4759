#include "raftstore/store/lease_file.h"

#include <charconv>
#include <cstdint>
#include <string_view>

namespace nokv::store {
namespace {

constexpr std::string_view kLeaseFileName = "LEASES";
constexpr uint64_t kLeaseFileBytesMax = 64;
// The usual promise is a second. A start should not wait for a number that damage has made.
constexpr absl::Duration kLeaseWaitMax = absl::Minutes(1);

absl::StatusOr<absl::Duration> ReadPromise(const vfs::FileSystem& files, const std::string& path) {
  if (!files.Exists(path)) return absl::ZeroDuration();
  ASSIGN_OR_RETURN(const std::string text, vfs::ReadFile(files, path, kLeaseFileBytesMax));
  uint32_t millis = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), millis).ec != std::errc()) {
    return DataLossError("{} holds no number. Wait for an election timeout, then delete it", path);
  }
  return absl::Milliseconds(millis);
}

}  // namespace

absl::Status OutlastPromises(vfs::FileSystem& files, const std::string& directory,
                             absl::Duration promise, absl::FunctionRef<void(absl::Duration)> wait) {
  const std::string path = vfs::JoinPath(directory, kLeaseFileName);
  ASSIGN_OR_RETURN(const absl::Duration earlier, ReadPromise(files, path));
  if (earlier == promise) return absl::OkStatus();
  if (earlier > promise) {
    if (earlier > kLeaseWaitMax) {
      return DataLossError(
          "{} says that leases may last for {}, so it is probably damaged. Wait for the last "
          "process's election timeout, then delete it",
          path, absl::FormatDuration(earlier));
    }
    wait(earlier);
  }
  return vfs::ReplaceFile(files, path, fmt::format("{}\n", absl::ToInt64Milliseconds(promise)));
}

}  // namespace nokv::store
