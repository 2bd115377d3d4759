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
#include "engine/log/page_choice.h"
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

  // Creates a file of `capacity_bytes` and loads its pages. Ignores errors such as a full disk,
  // because the next segment will meet them too. Does nothing if Await() has taken over.
  void Prepare(uint64_t capacity_bytes);

  // True if no spare is ready, but one is wanted or being prepared.
  bool is_late();

  // Returns when a preparation has ended, or at once if no spare is late. Prepares a spare on this
  // thread unless two others already do. So it never waits for the executor.
  void Await(uint64_t capacity_bytes);

  // Takes a spare of at least `room_bytes`. Its file is null if there is none.
  Spare Take(uint64_t room_bytes);

  // Turns an unused segment file into a spare. If no spare is needed or the file is too
  // large, removes the file. It must have no other hard link.
  absl::Status RecycleOrRemove(const std::string& old_path, uint64_t capacity_bytes);

  // Removes the spares that are ready, to free disk space.
  void Drop();

 private:
  static constexpr size_t kSparesMax = 2;
  static constexpr int kBurstSegments = 8;

  bool IsLate() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return ready_.empty() && (is_wanted_ || preparing_ > 0);
  }

  // Returns the path of a new spare, for which the caller must call End().
  std::string Begin() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::optional<std::string> BeginIfWanted();
  void Create(const std::string& path, uint64_t capacity_bytes);
  // Loads the pages of `file` and makes it a spare. Null after a failure.
  void End(std::unique_ptr<vfs::SegmentFile> file, const std::string& path,
           vfs::SegmentPages pages);
  vfs::SegmentOptions NextFileOptions(uint64_t capacity_bytes);

  vfs::FileSystem& files_;
  Clock& clock_;
  const std::string directory_;
  const vfs::SegmentOptions options_;

  Mutex mutex_;
  CondVar has_ended_;
  std::vector<Spare> ready_ ABSL_GUARDED_BY(mutex_);
  PageChoice page_choice_ ABSL_GUARDED_BY(mutex_);  // Only used if `options_` ask for large pages.
  bool is_wanted_ ABSL_GUARDED_BY(mutex_) = false;  // No thread has begun with it yet.
  size_t preparing_ ABSL_GUARDED_BY(mutex_) = 0;
  int burst_segments_ ABSL_GUARDED_BY(mutex_) = 0;  // Two spares are kept for so many segments.
  uint64_t ended_ ABSL_GUARDED_BY(mutex_) = 0;      // Preparations, with those that failed.
};

}  // namespace nokv::log
