#include "ops/import/follow/full_copy.h"

#include "ops/import/follow/skipped_keys.h"
#include "ops/import/rdb/rdb_import.h"

#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

absl::Status RemoveContent(vfs::FileSystem& files, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) {
    const std::string path = vfs::JoinPath(directory, name);
    if (files.Remove(path).ok()) continue;
    RETURN_IF_ERROR(RemoveContent(files, path));
    RETURN_IF_ERROR(files.Remove(path));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<Piece>> FullCopy::Store(const Piece& start, CopyDirectory& directory,
                                                     Unsupported* unsupported) {
  RETURN_IF_ERROR(directory.Reset());
  const absl::Status status = Import(start, directory, unsupported);
  if (piece_.kind == Piece::Kind::kFileBegins) return piece_;
  RETURN_IF_ERROR(status);
  return std::nullopt;
}

absl::Status FullCopy::Import(const Piece& start, CopyDirectory& directory,
                              Unsupported* unsupported) {
  const CopyDatabase copy = directory.copy();
  SkippedKeys skipped(copy);
  absl::Status noted;
  Unsupported listener([&](std::string_view what, const std::optional<Unsupported::Key>& key) {
    skipped.Add(what, key);
    WriteBatch batch;
    skipped.AddTo(&batch);
    skipped.DropChanges();
    noted.Update(copy.db.Write(batch));
  });
  const std::string scratch = vfs::JoinPath(directory.scratch_path(), "file");
  RETURN_IF_ERROR(options_.files.CreateDirectory(scratch));
  RETURN_IF_ERROR(RemoveContent(options_.files, scratch));  // An interrupted import leaves files.
  ASSIGN_OR_RETURN(const ImportReport report,
                   ImportRdb(*this, copy.db,
                             {.is_for_cluster = copy.is_for_cluster,
                              .skips_unsupported = options_.skips_unsupported,
                              .scratch_directory = scratch,
                              .files = &options_.files,
                              .clock = &directory.clock()},
                             options_.skips_unsupported ? &listener : unsupported, *this));
  RETURN_IF_ERROR(noted);
  RETURN_IF_ERROR(skipped.KeepStoredKeys());
  while (piece_.kind != Piece::Kind::kFileEnds) RETURN_IF_ERROR(Read().status());
  return directory.SetPosition(
      {.id = start.id, .offset = start.offset, .database = report.stream_database});
}

absl::StatusOr<std::string_view> FullCopy::Read() {
  while (rest_.empty() && piece_.kind == Piece::Kind::kBytes) {
    ASSIGN_OR_RETURN(std::optional<Piece> next, receiver_.Take());
    if (next) {
      piece_ = *std::move(next);
      rest_ = piece_.bytes;
    } else {
      RETURN_IF_ERROR(progress_.Advance(0));
      Pause(options_);
    }
  }
  if (piece_.kind == Piece::Kind::kFileBegins) return absl::AbortedError("a new file begins");
  if (const uint64_t size = receiver_.file_bytes(); size > 0 && !unsized_step_.empty()) {
    progress_.BeginStep(std::exchange(unsized_step_, {}), size, read_bytes_);
  }
  const std::string_view bytes = rest_.substr(0, 256 << 10);
  rest_.remove_prefix(bytes.size());
  read_bytes_ += bytes.size();
  return bytes;
}

void FullCopy::BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) {
  unsized_step_ = read_bytes_ == 0 ? name : "";
  progress_.BeginStep(name, total_bytes, done_bytes);
}

}  // namespace nokv::backup
