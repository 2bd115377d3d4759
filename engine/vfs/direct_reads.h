// Reads many pieces of segments with few system calls, past the page cache.
//
// If the cache is full, the system must free a page for each one that it reads. That takes three
// to five times the processor time of a direct read, and the page is in vain unless somebody reads
// it again soon. README.md has the figures.
//
// Thread-safety: none.
#pragma once

#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::vfs {

inline constexpr uint32_t kDirectReadBytesMax = 32 << 10;

struct DirectRead {
  const SegmentFile* file = nullptr;
  uint64_t offset = 0;
  uint32_t size = 0;             // From 1 to kDirectReadBytesMax.
  std::string* bytes = nullptr;  // The result. Empty after an error, which Read() then reports.
};

// Neighbours in a file share one request. Where a direct read is not possible, the bytes come
// through the page cache.
class DirectReads {
 public:
  // Starts the reads, or as many as one queue of the kernel takes.
  explicit DirectReads(std::vector<DirectRead> reads);

  ~DirectReads();

  DirectReads(const DirectReads&) = delete;
  DirectReads& operator=(const DirectReads&) = delete;

  // Waits for all reads and sets their results. Later calls do nothing.
  void Finish();

 private:
  struct Round;

  std::vector<DirectRead> reads_;
  std::unique_ptr<Round> round_;  // Null if no read is direct.
};

}  // namespace nokv::vfs
