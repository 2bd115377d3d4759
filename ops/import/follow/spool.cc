#include "ops/import/follow/spool.h"

#include <utility>

namespace nokv::backup {

Spool::Spool(vfs::FileSystem& files, std::string directory, size_t piece_bytes)
    : files_(files), directory_(std::move(directory)), piece_bytes_(piece_bytes) {}

bool Spool::has_room() const {
  MutexLock lock(mutex_);
  return memory_bytes_ < 5 * piece_bytes_;
}

void Spool::AddBytes(std::string_view bytes) {
  {
    MutexLock lock(mutex_);
    tail_ += bytes;
  }
  Seal(piece_bytes_);
}

void Spool::AddEvent(Piece event) {
  Seal(1);
  MutexLock lock(mutex_);
  entries_.push_back({.piece = std::move(event)});
}

// Makes an entry of the tail. While its file is written, Take() finds nothing after the older ones.
void Spool::Seal(size_t bytes_min) {
  Entry entry;
  bool fits_memory = false;
  uint64_t used_bytes = 0;
  {
    MutexLock lock(mutex_);
    if (tail_.size() < bytes_min) return;
    entry.piece.bytes = std::exchange(tail_, {});
    fits_memory = memory_bytes_ < 2 * piece_bytes_;
    used_bytes = file_bytes_;
  }
  entry.size_bytes = entry.piece.bytes.size();
  if (!fits_memory) {
    std::string path = vfs::JoinPath(directory_, fmt::format("spool-{}", next_file_++));
    if (WriteFile(path, entry.piece.bytes, used_bytes).ok()) {
      entry.path = std::move(path);
      std::string().swap(entry.piece.bytes);
    } else {
      files_.Remove(path).IgnoreError();
    }
  }
  MutexLock lock(mutex_);
  (entry.path.empty() ? memory_bytes_ : file_bytes_) += entry.size_bytes;
  entries_.push_back(std::move(entry));
}

absl::Status Spool::WriteFile(const std::string& path, std::string_view bytes,
                              uint64_t used_bytes) {
  ASSIGN_OR_RETURN(const uint64_t free_bytes, files_.FreeBytes(directory_));
  if (used_bytes + 2 * bytes.size() > free_bytes) return ResourceExhaustedError("no space");
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> file, files_.Create(path));
  return file->Append(bytes);
}

void Spool::Clear() {
  std::deque<Entry> entries;
  {
    MutexLock lock(mutex_);
    entries.swap(entries_);
    tail_.clear();
    memory_bytes_ = file_bytes_ = 0;
  }
  for (const Entry& entry : entries) {
    if (!entry.path.empty()) files_.Remove(entry.path).IgnoreError();
  }
}

absl::StatusOr<std::optional<Piece>> Spool::Take() {
  Entry entry;
  {
    MutexLock lock(mutex_);
    if (entries_.empty()) {
      if (tail_.empty()) return std::nullopt;
      return Piece{.bytes = std::exchange(tail_, {})};
    }
    entry = std::move(entries_.front());
    entries_.pop_front();
    (entry.path.empty() ? memory_bytes_ : file_bytes_) -= entry.size_bytes;
  }
  if (entry.path.empty()) return std::move(entry.piece);
  ASSIGN_OR_RETURN(entry.piece.bytes, vfs::ReadFile(files_, entry.path, entry.size_bytes));
  if (entry.piece.bytes.size() != entry.size_bytes) {
    return DataLossError("{} has {} bytes instead of {}", entry.path, entry.piece.bytes.size(),
                         entry.size_bytes);
  }
  RETURN_IF_ERROR(files_.Remove(entry.path));
  return std::move(entry.piece);
}

}  // namespace nokv::backup
