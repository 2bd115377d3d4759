// Files of dead segments that wait to become spares.
//
// Garbage collection frees several segments at once, and the log needs one after another. A file
// that is used again keeps its blocks and its memory pages. But it takes disk space while it waits,
// so only those wait that the log will probably need within a second.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::log {

class DeadFiles {
 public:
  static constexpr size_t kFilesMax = 4;
  // One spare in so many is a new file. An old one may have small pages, and would keep them.
  static constexpr uint64_t kSparesPerNewFile = 8;

  // Call when the log starts a segment.
  void NoteSegment(uint64_t now_nanos) {
    if (started_nanos_.has_value()) segment_nanos_ = now_nanos - *started_nanos_;
    started_nanos_ = now_nanos;
  }

  // Returns false if the file should be removed instead.
  bool Add(const std::string& path, uint64_t now_nanos) {
    if (paths_.size() >= NeededSoon(now_nanos)) return false;
    paths_.push_back(path);
    return true;
  }

  // The file for the next spare, unless that should be a new one.
  std::optional<std::string> TakeForSpare() {
    if (paths_.empty() || ++spares_ % kSparesPerNewFile == 0) return std::nullopt;
    std::string path = std::move(paths_.front());
    paths_.erase(paths_.begin());
    return path;
  }

  // True if files wait although the log has become slow.
  bool are_stale(uint64_t now_nanos) const { return !paths_.empty() && NeededSoon(now_nanos) == 0; }

  std::vector<std::string> TakeAll() { return std::exchange(paths_, {}); }

 private:
  static constexpr uint64_t kSoonNanos = 1'000'000'000;

  uint64_t NeededSoon(uint64_t now_nanos) const {
    const uint64_t active_nanos = now_nanos - started_nanos_.value_or(0);
    return kSoonNanos / std::max({segment_nanos_, active_nanos, kSoonNanos / kFilesMax});
  }

  std::vector<std::string> paths_;
  std::optional<uint64_t> started_nanos_;  // When the active segment was started.
  uint64_t segment_nanos_ = UINT64_MAX;    // How long the one before it was active.
  uint64_t spares_ = 0;                    // Those for which a file was waiting.
};

}  // namespace nokv::log
