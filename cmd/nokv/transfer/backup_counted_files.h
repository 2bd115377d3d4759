// Wraps a file system, and reports the bytes that one thread reads as progress. So the engine's
// backups show their progress, keep a rate and can be stopped, although they know nothing of that.
//
// Thread-safety: safe.
#pragma once

#include "engine/vfs/file_system.h"
#include "ops/backup/rows/progress.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::cli {

class CountedFiles final : public vfs::FileSystem {
 public:
  CountedFiles(vfs::FileSystem& base, backup::Progress& progress)
      : base_(base), progress_(progress) {}

  // Counts the reads of the calling thread, from the files that it opens from now on. The
  // background work of a database is thus neither slowed down nor stopped.
  void StartCounting();

  void StopCounting() { counted_thread_ = nullptr; }

  absl::StatusOr<std::unique_ptr<vfs::ReadableFile>> OpenRead(
      const std::string& path) const override;

  // The check of a copied file is not counted a second time.
  absl::StatusOr<std::unique_ptr<vfs::ReadableFile>> OpenUncached(
      const std::string& path) const override {
    return base_.OpenUncached(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::WritableFile>> Create(const std::string& path) override {
    return base_.Create(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::WritableFile>> OpenAppend(const std::string& path) override {
    return base_.OpenAppend(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::SegmentFile>> CreateSegment(
      const std::string& path, const vfs::SegmentOptions& options) override {
    return base_.CreateSegment(path, options);
  }

  absl::StatusOr<std::unique_ptr<vfs::SegmentFile>> OpenSegment(
      const std::string& path, const vfs::SegmentOptions& options) override {
    return base_.OpenSegment(path, options);
  }

  absl::Status Rename(const std::string& from, const std::string& to) override {
    return base_.Rename(from, to);
  }

  absl::Status Remove(const std::string& path) override { return base_.Remove(path); }

  absl::Status Link(const std::string& from, const std::string& to) override {
    return base_.Link(from, to);
  }

  absl::StatusOr<uint64_t> LinkCount(const std::string& path) const override {
    return base_.LinkCount(path);
  }

  absl::Status CreateDirectory(const std::string& path) override {
    return base_.CreateDirectory(path);
  }

  absl::Status SyncDirectory(const std::string& path) override { return base_.SyncDirectory(path); }

  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const override {
    return base_.List(path);
  }

  absl::StatusOr<uint64_t> FileSize(const std::string& path) const override {
    return base_.FileSize(path);
  }

  bool Exists(const std::string& path) const override { return base_.Exists(path); }

  absl::StatusOr<std::unique_ptr<vfs::DirectoryLock>> Lock(const std::string& path) override {
    return base_.Lock(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::DirectoryLock>> LockToRead(const std::string& path) override {
    return base_.LockToRead(path);
  }

  std::string AbsolutePath(const std::string& path) const override {
    return base_.AbsolutePath(path);
  }

  absl::StatusOr<uint64_t> FreeBytes(const std::string& path) const override {
    return base_.FreeBytes(path);
  }

  uint64_t MemoryBytes() const override { return base_.MemoryBytes(); }

  uint64_t BootId() const override { return base_.BootId(); }

  void RecountFreeBytes(const std::string& directory) override {
    base_.RecountFreeBytes(directory);
  }

 private:
  class File;

  bool IsCounting() const;

  vfs::FileSystem& base_;
  backup::Progress& progress_;
  std::atomic<const void*> counted_thread_ = nullptr;
};

}  // namespace nokv::cli
