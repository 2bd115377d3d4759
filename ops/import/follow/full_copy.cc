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

class FullCopy::File final : public command::ByteSource {
 public:
  File(FullCopy& copy, Feed& feed) : copy_(copy), feed_(feed) {}

  absl::StatusOr<std::string_view> Read() override {
    while (rest_.empty() && !has_ended()) {
      ASSIGN_OR_RETURN(std::optional<Piece> next, feed_.Take());
      if (!next) {
        RETURN_IF_ERROR(copy_.Advance(0));
        Pause(copy_.options_);
      } else if (next->kind == Piece::Kind::kFileBegins && piece_.kind == Piece::Kind::kBytes) {
        copy_.is_outdated_ = true;
        return absl::AbortedError("a new file begins");
      } else {
        piece_ = *std::move(next);
        rest_ = piece_.bytes;
      }
    }
    const std::string_view bytes = rest_.substr(0, 256 << 10);
    rest_.remove_prefix(bytes.size());
    copy_.NoteRead(bytes.size());
    return bytes;
  }

  bool has_ended() const { return piece_.kind == Piece::Kind::kFileEnds; }

 private:
  FullCopy& copy_;
  Feed& feed_;
  Piece piece_{.kind = Piece::Kind::kFileBegins};
  std::string_view rest_;  // The unread part of `piece_`.
};

absl::StatusOr<bool> FullCopy::Store(CopyDirectory& directory, Unsupported* unsupported) {
  for (Feed& feed : feeds_) RETURN_IF_ERROR(feed.Rewind());
  RETURN_IF_ERROR(directory.Reset());
  const absl::Status status = Import(directory, unsupported);
  if (is_outdated_) return false;
  RETURN_IF_ERROR(status);
  return true;
}

absl::Status FullCopy::Import(CopyDirectory& directory, Unsupported* unsupported) {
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
  std::deque<File> files;
  std::vector<ImportedFile> inputs;
  for (Feed& feed : feeds_) {
    inputs.push_back({.bytes = &files.emplace_back(*this, feed),
                      .check_key = [&feed](std::string_view key) { return feed.CheckKey(key); }});
  }
  ASSIGN_OR_RETURN(const ImportReport report,
                   ImportRdb(inputs, copy.db,
                             {.is_for_cluster = copy.is_for_cluster,
                              .skips_unsupported = options_.skips_unsupported,
                              .scratch_directory = scratch,
                              .files = &options_.files,
                              .clock = &directory.clock()},
                             options_.skips_unsupported ? &listener : unsupported, *this));
  RETURN_IF_ERROR(noted);
  RETURN_IF_ERROR(skipped.KeepStoredKeys());
  Positions positions;
  for (size_t i = 0; i < feeds_.size(); ++i) {
    while (!files[i].has_ended()) RETURN_IF_ERROR(files[i].Read().status());
    positions.emplace_back(feeds_[i].file_position()).database = report.stream_databases[i];
  }
  return directory.SetPositions(positions);
}

void FullCopy::NoteRead(size_t bytes) {
  const uint64_t done_bytes = std::exchange(read_bytes_, read_bytes_ + bytes);
  if (unsized_step_.empty()) return;
  uint64_t total_bytes = 0;
  for (Feed& feed : feeds_) {
    const uint64_t size = feed.receiver().file_bytes();
    if (size == 0) return;
    total_bytes += size;
  }
  progress_.BeginStep(std::exchange(unsized_step_, {}), total_bytes, done_bytes);
}

void FullCopy::BeginStep(std::string_view name, uint64_t total_bytes, uint64_t done_bytes) {
  unsized_step_ = read_bytes_ == 0 ? name : "";
  progress_.BeginStep(name, total_bytes, done_bytes);
}

}  // namespace nokv::backup
