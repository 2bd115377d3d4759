// A checked data block in memory, and the searches in it.
//
// Parse() checks every length, tag and restart once, so searches check nothing and can't fail. For
// each restart the block also keeps its offset and its *head*: the eight key bytes after the prefix
// that all keys of the block share, as a number. A search compares these numbers in one or two
// cache lines, and then walks at most one restart interval.
//
// Lifetime: reference counts. A slot of the cache holds one reference, and releases it through the
// epoch. So a reader inside an EpochGuard may use a block from a slot without counting. To keep the
// block for longer, the reader takes a BlockRef.
//
// Thread-safety: safe; the content never changes.
#pragma once

#include "engine/base/prefetch.h"
#include "engine/table/entry.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace nokv::table {

class Block;

// A counted reference to a block, or none. Thread-safety: none, but threads may share the block.
class BlockRef {
 public:
  BlockRef() = default;

  // Adds a reference. The caller must keep `block` alive during this call, by a guard, a slot or
  // another reference.
  explicit BlockRef(Block* block);

  BlockRef(BlockRef&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}

  BlockRef& operator=(BlockRef&& other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }

  ~BlockRef();

  Block* get() const { return block_; }

  // Returns the block together with its reference, which the caller must release.
  Block* Release() { return std::exchange(block_, nullptr); }

  Block* operator->() const { return block_; }

  explicit operator bool() const { return block_ != nullptr; }

 private:
  Block* block_ = nullptr;
};

class Block {
 public:
  // Copies and checks `content`. Returns no block if the content breaks the grammar.
  static BlockRef Parse(std::string_view content);

  // Finds the newest version of `key` with sequence <= `bound`. False if there is none. Call this
  // on the block that Index::Find() chose. entry->key becomes the view `key`.
  bool Find(std::string_view key, Sequence bound, Entry* entry) const;

  // Load into the CPU cache what Find() will read: first the object with the heads, then the
  // entries. The second function also marks the block as used.
  void Prefetch() const {
    PrefetchLine(this);
    PrefetchLine(reinterpret_cast<const char*>(this) + kCacheLineBytes);
  }

  void PrefetchEntries(std::string_view key, Sequence bound) const;

  struct Place {
    uint32_t offset = 0;    // Offset of an entry, or of the end of the entries.
    uint32_t shared = 0;    // The entry's key starts with this many bytes of the wanted key.
    bool same_key = false;  // The entry's key is the wanted key.
  };

  // The first version at or after (key, sequence) in the order of CompareVersions.
  Place Seek(std::string_view key, Sequence sequence) const;

  // The last restart at or before an entry.
  uint32_t RestartBefore(uint32_t entry_offset) const;

  std::string_view entries() const { return {bytes_, entries_bytes_}; }

  uint32_t restarts() const { return restarts_; }

  uint32_t restart_offset(uint32_t restart) const { return offsets_[restart]; }

  // The size of the block's allocation.
  size_t memory_bytes() const { return memory_bytes_; }

  // Sets the CLOCK mark, which says that the block was used. Writes only if the mark changes, so
  // that the cache lines of hot blocks stay shared between cores.
  void MarkUsed() const {
    if (!used_.load(std::memory_order_relaxed)) used_.store(true, std::memory_order_relaxed);
  }

  // Clears the CLOCK mark and returns whether it was set.
  bool TakeUsed() const { return used_.exchange(false, std::memory_order_relaxed); }

  void Ref() const { references_.fetch_add(1, std::memory_order_relaxed); }

  void Unref() const;

 private:
  friend class BlockCache;

  Block() = default;
  ~Block() = default;

  bool IndexEntries();
  std::string_view RestartKey(uint32_t restart) const;
  bool RestartIsAtOrBefore(uint32_t restart, std::string_view key, Sequence sequence) const;
  // The last restart at or before (key, sequence). The first restart if there is none.
  uint32_t RestartFor(std::string_view key, Sequence sequence) const;
  uint32_t RestartAmongHeads(std::string_view key, Sequence sequence) const;
  // Walks from `restart` to the first version at or after (key, sequence). Decodes the version if
  // it belongs to `key`.
  Place Walk(uint32_t restart, std::string_view key, Sequence sequence, Entry* entry) const;

  mutable std::atomic<uint32_t> references_{1};
  mutable std::atomic<bool> used_{false};
  uint32_t clock_position_ = 0;  // Guarded by the mutex of the cache that holds the block.
  uint32_t restarts_ = 0;
  uint32_t common_bytes_ = 0;  // Length of the prefix that all keys share.
  size_t entries_bytes_ = 0;
  size_t memory_bytes_ = 0;
  uint64_t* heads_ = nullptr;  // The three arrays follow the object in the same allocation.
  uint32_t* offsets_ = nullptr;
  char* bytes_ = nullptr;
};

inline BlockRef::BlockRef(Block* block) : block_(block) { block_->Ref(); }

inline BlockRef::~BlockRef() {
  if (block_ != nullptr) block_->Unref();
}

}  // namespace nokv::table
