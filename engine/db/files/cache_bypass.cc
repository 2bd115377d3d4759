#include "engine/db/files/cache_bypass.h"

#include <algorithm>

namespace nokv {
namespace {

constexpr uint64_t kMemoryBytesPerSlot = 8 << 10;  // Programs leave the cache about half.
constexpr uint64_t kPageBytes = 4096;
constexpr uint64_t kSlotsMin = 256;
constexpr uint64_t kSlotsMax = 4 << 20;

// Scans that begin so near to each other count as the same, and a scan reads about so many pages.
constexpr uint32_t kValuesPerPlace = 32;
constexpr size_t kSlotsPerScan = 16;

}  // namespace

void CacheBypass::SetLiveValueBytes(uint64_t bytes) {
  const bool is_on = bytes / 2 > memory_bytes_;
  if (is_on) {
    std::call_once(has_slots_, [this] {
      slots_ = std::vector<std::atomic<uint8_t>>(
          std::clamp(memory_bytes_ / kMemoryBytesPerSlot, kSlotsMin, kSlotsMax));
    });
  }
  is_on_.store(is_on, std::memory_order_release);
}

bool CacheBypass::NoteReadAt(log::Position position) {
  const uint64_t page = position / kPageBytes;
  return is_on() && NoteNew(page, 1) && !Has(MarkOf(page - 1, 1)) && !Has(MarkOf(page + 1, 1));
}

bool CacheBypass::NoteScanFrom(const table::ValueHandle& first) {
  const uint64_t place = uint64_t{first.segment} << 32 | first.ordinal / kValuesPerPlace;
  return is_on() && NoteNew(place, kSlotsPerScan);
}

CacheBypass::Mark CacheBypass::MarkOf(uint64_t hash, size_t slots) const {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  hash *= kGoldenRatio;
  hash = (hash ^ hash >> 32) * kGoldenRatio;
  return {.first_slot = (hash >> 24) % (slots_.size() / slots) * slots,
          .tag = static_cast<uint8_t>((hash >> 56) % 255 + 1)};  // An unused slot is 0.
}

bool CacheBypass::NoteNew(uint64_t hash, size_t slots) {
  const Mark mark = MarkOf(hash, slots);
  if (Has(mark)) return false;
  for (size_t i = 0; i < slots; ++i) {
    slots_[mark.first_slot + i].store(mark.tag, std::memory_order_relaxed);
  }
  return true;
}

}  // namespace nokv
