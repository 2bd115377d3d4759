// The memory of a point table (point_table.h): buckets of one cache line each, and their slots.
//
// Thread-safety: one thread at a time changes the buckets, and others may read them meanwhile.
#pragma once

#include "engine/base/prefetch.h"
#include "engine/base/zeroed_memory.h"
#include "engine/db/point/point_files.h"
#include "engine/table/entry.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdint>
#include <memory>
#include <utility>

namespace nokv::points {

inline constexpr size_t kSlotsPerBucket = 7;

// The bits of a slot: part of the key's hash | number of the file | offset / 8 | size | 1 if the
// record's checksum was checked. An empty slot is 0. No record is at offset 0, so a used slot is
// never 0.
//
// The size is rounded up, and at most kPrefetchBytesMax. It tells how much to prefetch. Without it,
// a read would wait for the record's header, and then once more for its value.
inline constexpr int kSizeShift = 1;
inline constexpr int kSizeBits = 4;
inline constexpr int kOffsetShift = kSizeShift + kSizeBits;
inline constexpr int kOffsetBits = 27;
inline constexpr int kNumberShift = kOffsetShift + kOffsetBits;
inline constexpr int kTagShift = kNumberShift + PointFiles::kNumberBits;
inline constexpr uint64_t kTagMask = ~uint64_t{0} << kTagShift;
inline constexpr uint64_t kChecked = 1;
inline constexpr uint64_t kOffsetEnd = uint64_t{8} << kOffsetBits;
inline constexpr uint32_t kSizeStepBytes = kPrefetchBytesMax >> kSizeBits;

constexpr uint64_t SlotFor(uint64_t hash, uint32_t number, uint64_t offset, uint32_t record_bytes) {
  const uint64_t size = (std::min<uint64_t>(record_bytes, kPrefetchBytesMax) - 1) / kSizeStepBytes;
  return (hash & kTagMask) | uint64_t{number} << kNumberShift | offset / 8 << kOffsetShift |
         size << kSizeShift;
}

constexpr uint32_t NumberIn(uint64_t slot) {
  return static_cast<uint32_t>(slot >> kNumberShift) & (PointFiles::kNone - 1);
}

constexpr uint64_t OffsetIn(uint64_t slot) {
  return (slot >> kOffsetShift) % (uint64_t{1} << kOffsetBits) * 8;
}

constexpr uint32_t BytesIn(uint64_t slot) {
  return static_cast<uint32_t>((slot >> kSizeShift) % (1 << kSizeBits) + 1) * kSizeStepBytes;
}

// The low `low_bits` of the hash choose the bucket. Larger tables also use bits that are in the
// slots, so that a slot can be copied to a larger table without the key. `mask` is the number of
// buckets less one.
constexpr size_t BucketNumber(uint64_t hash, int low_bits, size_t mask) {
  return ((hash & ((uint64_t{1} << low_bits) - 1)) | hash >> kTagShift << low_bits) & mask;
}

struct alignas(kCacheLineBytes) Bucket {
  // The sequence of the newest write to any key of this bucket, even if that key has no slot.
  std::atomic<Sequence> newest;
  std::atomic<uint64_t> slots[kSlotsPerBucket];

  // Returns a bit for each slot for which `matches` is true. Which slot that is can't be predicted,
  // so this has no branches.
  template <typename Matches>
  [[gnu::always_inline]] uint32_t SlotsWhere(const Matches& matches) const {
    uint32_t bits = 0;
#pragma GCC unroll 7
    for (size_t i = kSlotsPerBucket; i > 0; --i) {
      bits += bits + static_cast<uint32_t>(matches(slots[i - 1].load(std::memory_order_relaxed)));
    }
    return bits;
  }

  // Returns the slot for the key with this hash, or null. Sets `*content` to what it contains.
  [[gnu::always_inline]] std::atomic<uint64_t>* Find(uint64_t hash, uint64_t* content) {
    // A used slot has more than its tag.
    const auto is_wanted = [tag = hash & kTagMask](uint64_t slot) {
      return slot - tag - 1 < ~kTagMask;
    };
    const uint32_t found = SlotsWhere(is_wanted);
    if (found == 0) return nullptr;
    std::atomic<uint64_t>& slot = slots[std::countr_zero(found)];
    const uint64_t value = slot.load(std::memory_order_acquire);
    if (!is_wanted(value)) return nullptr;  // The writer has changed it meanwhile.
    *content = value;
    return &slot;
  }

  uint32_t EmptySlots() const {
    return SlotsWhere([](uint64_t slot) { return slot == 0; });
  }

  // If this returns false, no slot for this hash was ever stored here. Requires that no slot was
  // removed: then a slot can only be lost in a full bucket, which stays full.
  bool MayHaveSeen(uint64_t hash) {
    uint64_t content = 0;
    return EmptySlots() == 0 || Find(hash, &content) != nullptr;
  }
};

static_assert(sizeof(Bucket) == kCacheLineBytes && std::atomic<uint64_t>::is_always_lock_free);

class Buckets {
 public:
  // `low_bits` as for BucketNumber().
  Buckets(std::unique_ptr<ZeroedMemory> memory, size_t count, int low_bits)
      : low_bits_(low_bits),
        memory_(std::move(memory)),
        first_(static_cast<Bucket*>(memory_->data())),
        mask_(count - 1) {}

  Buckets(const Buckets&) = delete;
  Buckets& operator=(const Buckets&) = delete;

  Bucket& Of(uint64_t hash) const { return first_[BucketNumber(hash, low_bits_, mask_)]; }

  size_t count() const { return mask_ + 1; }

  uint64_t size_bytes() const { return count() * sizeof(Bucket); }

  Bucket& at(size_t i) const { return first_[i]; }

  // Returns what is known of the hash of the key in a slot of bucket `i`: enough for Of().
  uint64_t HashAt(size_t i, uint64_t content) const {
    return (content & kTagMask) | (i & ((uint64_t{1} << low_bits_) - 1));
  }

  // With two slots for each key, few buckets are full. True if the table has fewer.
  bool is_crowded() const { return 2 * used > count() * kSlotsPerBucket; }

  Sequence begin = 0;  // Readers with a lower bound must not use the table.

 private:
  const int low_bits_;
  const std::unique_ptr<ZeroedMemory> memory_;
  Bucket* const first_;
  const size_t mask_;

 public:
  // Writers change the following fields, so they have a cache line of their own.
  alignas(kCacheLineBytes) size_t used = 0;  // Number of used slots.
  bool has_removals = false;  // A write, such as a deletion, has left its key without a slot.
};

}  // namespace nokv::points
