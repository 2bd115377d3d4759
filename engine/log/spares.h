// Files that will be the next segments of the log. Their pages are loaded into memory ahead, so
// that no append waits for a page fault under the write lock.
//
// Usually there is one spare. If writers fill segments faster than one thread prepares them, there
// are two, which two threads prepare at the same time.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/log/dead_files.h"
#include "engine/vfs/file_system.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::log {

class Spares {
 public:
  struct Spare {
    std::unique_ptr<vfs::SegmentFile> file;
    std::string path;
  };

  // `files` and `clock` must outlive the object. The capacity in `options` is not used.
  Spares(vfs::FileSystem& files, Clock& clock, std::string directory,
         const vfs::SegmentOptions& options)
      : files_(files), clock_(clock), directory_(std::move(directory)), options_(options) {}

  // Returns true if a spare is needed. The caller must then run Prepare() on an executor thread.
  bool Want();

  // Creates or reuses a file of `capacity_bytes` and loads its pages. Ignores errors such as a full
  // disk, because the next segment will meet them too. Does nothing if Await() has taken over.
  void Prepare(uint64_t capacity_bytes);

  // True if no spare is ready, but one is wanted or being prepared.
  bool is_late();

  // Returns when a preparation has ended, or at once if no spare is late. Prepares a spare on this
  // thread unless two others already do. So it never waits for the executor.
  void Await(uint64_t capacity_bytes);

  // Takes a spare of at least `room_bytes`. Its file is null if there is none.
  Spare Take(uint64_t room_bytes);

  // Turns an unused segment file into a spare, now or soon. If the log won't need it soon, or the
  // file is too large, removes it. It must have no other hard link.
  absl::Status RecycleOrRemove(const std::string& old_path, uint64_t capacity_bytes);

  // True if files wait to become spares, but the log has become slow.
  bool has_stale_files();

  // Removes the files that wait to become spares.
  void RemoveDeadFiles();

  // Removes these files and the spares that are ready, to free disk space.
  void Drop();

 private:
  static constexpr size_t kSparesMax = 2;
  static constexpr int kBurstSegments = 8;

  bool IsLate() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return ready_.empty() && (is_wanted_ || preparing_ > 0);
  }

  // Returns the path of a new spare, for which the caller must call Make() or MakeFrom().
  std::string Begin() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<std::string> BeginIfWanted();
  // Prepares the spare at `path`, from a dead file if one waits.
  void Make(const std::string& path, uint64_t capacity_bytes);
  void MakeFrom(const std::optional<std::string>& old_path, const std::string& path,
                uint64_t capacity_bytes);
  // Renames and opens the file. If that fails or gains nothing, removes it and returns null.
  std::unique_ptr<vfs::SegmentFile> Reuse(const std::string& old_path, const std::string& path,
                                          const vfs::SegmentOptions& options);

  vfs::FileSystem& files_;
  Clock& clock_;
  const std::string directory_;
  const vfs::SegmentOptions options_;

  Mutex mutex_;
  CondVar has_ended_;
  std::vector<Spare> ready_ ABSL_GUARDED_BY(mutex_);
  DeadFiles dead_ ABSL_GUARDED_BY(mutex_);
  bool is_wanted_ ABSL_GUARDED_BY(mutex_) = false;  // No thread has begun with it yet.
  size_t preparing_ ABSL_GUARDED_BY(mutex_) = 0;
  int burst_segments_ ABSL_GUARDED_BY(mutex_) = 0;  // Two spares are kept for so many segments.
  uint64_t ended_ ABSL_GUARDED_BY(mutex_) = 0;      // Preparations, with those that failed.
};

}  // namespace nokv::log
