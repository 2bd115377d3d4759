// An open table. Its sections are in memory, and its blocks are read through the cache.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/table/block.h"
#include "engine/table/block_cache.h"
#include "engine/table/filter.h"
#include "engine/table/index.h"
#include "engine/table/liveness.h"
#include "engine/table/table_builder.h"
#include "engine/table/table_format.h"
#include "engine/vfs/file_system.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::table {

// The sections that an open table keeps in memory. Each has passed its checksum and its grammar.
struct Sections {
  Footer footer;
  std::vector<RangeTombstone> tombstones;
  LivenessDirectory directory;
  Filter filter;
  Index index;
  TableSummary summary;
  // The sequence of all versions, if the file was built without sequences. Otherwise 0.
  Sequence sequence = 0;
};

absl::StatusOr<Sections> ReadSections(const vfs::ReadableFile& file, std::string_view name);

// The same without the filter and the summary, which readers can do without.
absl::StatusOr<Sections> ReadEssentialSections(const vfs::ReadableFile& file,
                                               std::string_view name);

class TableFile {
 public:
  TableFile(std::unique_ptr<vfs::ReadableFile> file, std::string name, Sections sections,
            BlockCache& cache);
  ~TableFile();

  // Returns a data block from the cache or the file. Valid while the caller's EpochGuard is open.
  absl::StatusOr<Block*> Load(size_t number) const {
    Block* const block = slots_[number].load();
    if (block == nullptr) return LoadMissing(number);
    block->MarkUsed();
    cache_.CountHit();
    return block;
  }

  // The same, but returns null if the block is not in the cache. Loads its beginning into the CPU
  // cache instead of using it.
  const Block* LoadCached(size_t number) const {
    const Block* const block = slots_[number].load();
    if (block == nullptr) return nullptr;
    block->Prefetch();
    cache_.CountHit();
    return block;
  }

  // Loads the beginning of a cached block into the CPU cache. Needs no guard, because the block is
  // not accessed.
  void Prefetch(size_t number) const {
    const Block* const block = slots_[number].load(std::memory_order_relaxed);
    if (block != nullptr) PrefetchBytesForLater(block, 4 * kCacheLineBytes);
  }

  // Returns the block if it is in the cache, otherwise none. Doesn't mark the block as used.
  BlockRef Peek(size_t number) const;

  // Reads a block from the file, and doesn't cache it.
  absl::StatusOr<BlockRef> Read(size_t number) const;

  // Checks and parses the bytes of a block that were read from the file.
  absl::StatusOr<BlockRef> Parse(size_t number, std::string_view bytes) const;

  const vfs::ReadableFile& file() const { return *file_; }

  const std::string& name() const { return name_; }

  const Sections& sections() const { return sections_; }

  // For size_estimate.h, which measures it once: bytes in the log that the entries need.
  static constexpr uint64_t kUnknown = UINT64_MAX;
  mutable std::atomic<uint64_t> referred_bytes{kUnknown};

 private:
  absl::StatusOr<Block*> LoadMissing(size_t number) const;

  const std::unique_ptr<vfs::ReadableFile> file_;
  const std::string name_;
  const Sections sections_;
  BlockCache& cache_;
  int64_t charged_bytes_ = 0;
  const std::unique_ptr<BlockSlot[]> slots_;  // One per data block.
};

}  // namespace nokv::table
