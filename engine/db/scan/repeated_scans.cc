#include "engine/db/scan/repeated_scans.h"

#include "engine/table/table.h"

namespace nokv {

bool RepeatedScans::Note(std::string_view key, uint64_t value_bytes) {
  const uint64_t hash = table::Table::HashKey(key);
  uint32_t left = left_.load(std::memory_order_relaxed);
  const uint64_t bytes_per_sample = bytes_per_sample_.load(std::memory_order_relaxed);
  if (hash / kSamples % bytes_per_sample >= value_bytes) return left > 0;
  const uint32_t tag = static_cast<uint32_t>(hash >> 32) | 1;
  if (tags_[hash % kSamples].exchange(tag, std::memory_order_relaxed) == tag) {
    left = kSamplesAfterRepeat;
  } else if (left > 0) {
    --left;
  }
  left_.store(left, std::memory_order_relaxed);
  return left > 0;
}

}  // namespace nokv
