// Gives small numbers to the files that a point table refers to, so that the position of a value
// fits into a slot.
//
// Invariant: until ReuseNumbers(), a number refers to only one file.
//
// Thread-safety: safe. Readers call Get() inside an EpochGuard and use the file until its end.
#pragma once

#include "engine/base/mutex.h"
#include "engine/log/value_file.h"
#include "engine/log/value_log_reader.h"
#include "engine/lsm/version.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

namespace nokv {

class PointFiles {
 public:
  static constexpr uint32_t kNumberBits = 14;
  static constexpr uint32_t kNone = 1 << kNumberBits;

  // A segment, and the reader of the file that contains its values now.
  struct File {
    uint32_t segment = 0;
    std::shared_ptr<const log::ValueLogReader> reader;
    std::string_view mapped = reader->mapped();

    // True if `version`, or one of its memtables, reads the segment's values from this file.
    bool IsUsedBy(const lsm::Version& version) const {
      if (version.reader(segment) == reader.get()) return true;
      // The segments from the log boundary on belong to memtables.
      return segment >= version.log_boundary() && segment < log::kFirstOwnSegment;
    }
  };

  ~PointFiles() {
    Forget([](const File&) { return true; });
  }

  // Null if Forget() or MoveTo() has removed the file.
  const File* Get(uint32_t number) const { return files_[number].load(std::memory_order_acquire); }

  // Returns the number of the file, and gives it one if it has none. Returns kNone if no number is
  // free, or while an older file with the same segment has the segment's number.
  uint32_t NumberOf(const File& file);

  void Forget(const std::function<bool(const File&)>& is_unused);

  // The numbers of the files that had the values of a segment before and after they moved.
  struct Move {
    uint32_t from = kNone;
    uint32_t to = kNone;
  };

  // Call when the values of a segment have moved from the file of `old` to this one. Gives the new
  // file a number of its own and removes the old one. Does nothing if the old file has no number,
  // or if none is free.
  Move MoveTo(const log::ValueLogReader* old, const File& file);

  // Makes the numbers of forgotten files available again. Call when no slot refers to them.
  void ReuseNumbers();

 private:
  // Returns kNone if no number is free.
  uint32_t TakeNumber() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::array<std::atomic<const File*>, kNone> files_{};

  Mutex mutex_;
  std::map<uint32_t, uint32_t> numbers_ ABSL_GUARDED_BY(mutex_);  // By segment.
  std::vector<uint32_t> free_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint32_t> forgotten_ ABSL_GUARDED_BY(mutex_);  // Available after ReuseNumbers().
  uint32_t next_ ABSL_GUARDED_BY(mutex_) = 0;                // Numbers from here on are unused.
};

}  // namespace nokv
