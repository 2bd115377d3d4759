// The offsets of the records of values in a file, and which of them have passed their checksum, so
// that later reads can skip the check. Records are aligned, so this mark fits into the lowest bit
// of an offset. A reader gets both with one cache miss.
//
// Thread-safety: safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

namespace nokv::log {

class ValueOffset {
 public:
  // Call before there are readers.
  void Set(uint32_t offset) { bits_.store(offset & ~kChecked, std::memory_order_relaxed); }

  // 0 if the value is not in the file.
  uint32_t offset() const { return bits_.load(std::memory_order_relaxed) & ~kChecked; }

  bool is_checked() const { return (bits_.load(std::memory_order_relaxed) & kChecked) != 0; }

  // A plain store is enough, because all threads store the same number.
  void MarkChecked() const { bits_.store(offset() | kChecked, std::memory_order_relaxed); }

 private:
  static constexpr uint32_t kChecked = 1;

  mutable std::atomic<uint32_t> bits_{0};
};

using ValueOffsets = std::vector<ValueOffset>;

}  // namespace nokv::log
