// Tells scans that come back to the same rows from a single pass over the data, such as an export.
//
// Sorting values pays only if they are scanned again. A small sample of the values is remembered
// when a scan reads them. Scans from random places meet one of these again after they have read a
// few percent of the data. A single pass never does, in whatever order and on however many threads.
//
// Thread-safety: safe. Threads may overwrite each other's changes, which only changes an answer.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace nokv {

class RepeatedScans {
 public:
  // Call this after each change of the version.
  void SetLiveValueBytes(uint64_t bytes) {
    bytes_per_sample_.store(bytes / kSamples + 1, std::memory_order_relaxed);
  }

  // Notes that a scan has read the value of `key`. Returns true if any scans have lately read
  // values that were scanned before.
  bool Note(std::string_view key, uint64_t value_bytes);

 private:
  static constexpr size_t kSamples = 2048;
  // Note() mostly returns true if more than one read in this many is a repeated one.
  static constexpr uint32_t kSamplesAfterRepeat = 32;

  std::atomic<uint64_t> bytes_per_sample_{1};
  std::atomic<uint32_t> left_{0};  // The answer is true for this many more new samples.
  std::array<std::atomic<uint32_t>, kSamples> tags_{};  // Bits of a hash, or 0.
};

}  // namespace nokv
