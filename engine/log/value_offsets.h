// The offsets of the records of values in a file, and which of them have passed their checksum, so
// that later reads can skip the check. Records are aligned, so this mark fits into the lowest bit
// of an offset. A reader gets both with one cache miss.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/prefetch.h"

#include <atomic>
#include <bit>
#include <cstdint>
#include <span>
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

// Finds the offset of a value by its ordinal. A dense index has an offset for each ordinal. A
// sparse one has offsets only for the values that exist, and the *words* of a value file's index
// tell which these are. Both kinds take the same steps, because a scan meets them in random order,
// and would mispredict a branch between them.
class OffsetIndex {
 public:
  // A word: 64 bits for 64 ordinals, then the number of set bits in all words before it.
  static constexpr uint32_t kWordBytes = 16;

  OffsetIndex() = default;

  static OffsetIndex Dense(std::span<const ValueOffset> offsets) { return {offsets, kFullWord, 0}; }

  static OffsetIndex Sparse(std::span<const ValueOffset> offsets, const char* words) {
    return {offsets, words, ~uint32_t{0}};
  }

  // Null if the value has no offset. In a sparse index, the word of `ordinal` must exist.
  const ValueOffset* Find(uint32_t ordinal) const {
    const char* const word = WordOf(ordinal);
    const uint64_t bits = LoadFixed<uint64_t>(word) << (63 - ordinal % 64);  // Up to its own bit.
    const uint64_t before = LoadFixed<uint32_t>(word + 8) + (ordinal / 64 * 64 & ~sparse_mask_);
    const uint64_t at = before + static_cast<uint64_t>(std::popcount(bits << 1));
    return bits >> 63 != 0 && at < count_ ? offsets_ + at : nullptr;
  }

  // Prefetches the word of a sparse index, or the offset of a dense one.
  void Prefetch(uint32_t ordinal) const {
    PrefetchLine(WordOf(ordinal));
    PrefetchLine(offsets_ + (ordinal & ~sparse_mask_));
  }

 private:
  // Stands for all words of a dense index.
  static constexpr char kFullWord[kWordBytes] = "\xff\xff\xff\xff\xff\xff\xff\xff";

  OffsetIndex(std::span<const ValueOffset> offsets, const char* words, uint32_t sparse_mask)
      : offsets_(offsets.data()),
        words_(words),
        count_(static_cast<uint32_t>(offsets.size())),
        sparse_mask_(sparse_mask) {}

  const char* WordOf(uint32_t ordinal) const {
    return words_ + size_t{ordinal / 64 & sparse_mask_} * kWordBytes;
  }

  const ValueOffset* offsets_ = nullptr;
  const char* words_ = kFullWord;
  uint32_t count_ = 0;
  uint32_t sparse_mask_ = 0;  // All bits if the index is sparse, otherwise none.
};

}  // namespace nokv::log
