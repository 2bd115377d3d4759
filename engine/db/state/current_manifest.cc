#include "engine/db/state/current_manifest.h"

#include "engine/base/codec.h"
#include "engine/db/state/failures.h"

#include <algorithm>

namespace nokv {
namespace {

constexpr uint64_t kManifestBytesMin = 1 << 20;

}  // namespace

std::string ManifestEnd::Encode() const {
  std::string bytes;
  PutFixed(bytes, number);
  PutFixed(bytes, size_bytes);
  return bytes;
}

ManifestEnd ManifestEnd::Decode(std::string_view bytes) {
  ManifestEnd end;
  Decoder decoder(bytes);
  const bool is_whole =
      decoder.Fixed(&end.number) && decoder.Fixed(&end.size_bytes) && decoder.done();
  return is_whole ? end : ManifestEnd();
}

absl::Status CurrentManifest::Sync() {
  const std::string name = lsm::ManifestFileName(identity_.number);
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> manifest,
                   files_.OpenAppend(vfs::JoinPath(directory_, name)));
  RETURN_IF_ERROR(manifest->Sync());
  return files_.SyncDirectory(directory_);
}

absl::Status CurrentManifest::Check() const {
  if (!is_whole()) return absl::OkStatus();  // The next edit replaces both files.
  RETURN_IF_ERROR(lsm::ReadCurrent(files_, directory_).status());
  const std::string path = vfs::JoinPath(directory_, lsm::ManifestFileName(identity_.number));
  return lsm::CheckManifestFile(files_, path, writer_->size_bytes());
}

absl::Status CurrentManifest::Start(const lsm::Version& state) {
  lsm::ManifestIdentity identity = identity_;
  identity.number = live_files_.NextNumber();
  lsm::VersionEdit edit = state.ToEdit();
  edit.boot_id = identity.boot_id;
  edit.next_file_number = live_files_.next_number();
  auto started = lsm::ManifestWriter::Start(files_, directory_, identity, edit);
  // After a failure CURRENT may already name the new file, so don't remove it. If CURRENT doesn't
  // name it, the next open removes it.
  if (!started.ok()) return std::move(started).status();
  writer_ = *std::move(started);
  live_files_.RetireManifest(std::exchange(identity_, identity).number);
  return absl::OkStatus();
}

absl::Status CurrentManifest::Append(const lsm::VersionEdit& edit, const lsm::Version& before,
                                     const lsm::Version& after) {
  if (!is_whole()) RETURN_IF_ERROR(Start(before));
  if (writer_->size_bytes() > std::max(kManifestBytesMin, 4 * writer_->state_bytes())) {
    return Start(after);
  }
  const absl::Status status = writer_->Append(edit);
  if (IsShortage(status)) writer_.reset();
  return status;
}

}  // namespace nokv
