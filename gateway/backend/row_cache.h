// Reads and writes rows of the engine, and remembers the small ones that were read.
//
// The engine finds a large value through a hash table, but a small one usually through the filter,
// the index and a block of a table. That takes as long as the rest of a simple command. This cache
// finds it with two memory accesses, which overlap for the keys of a batch.
//
// Rows are appended to a ring, which overwrites the oldest. A hash table has their positions. The
// cache knows a large row without its value, and nothing about absent keys.
//
// Invariant: a row in the cache is the same as in the engine. So all changes of keys that may be
// read again must go through Write().
//
// Thread-safety: none.
#pragma once

#include "engine/base/zeroed_memory.h"
#include "engine/db.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

namespace nokv::backend {

class RowCache {
 public:
  static constexpr size_t kKeyBytesMax = 256;
  static constexpr size_t kValueBytesMax = 255;  // The engine finds larger values quickly.

  // Uses at most `size_bytes` of memory. Remembers nothing if that is less than 16 KiB, or if the
  // system refuses the memory.
  RowCache(DB& db, uint64_t size_bytes) : db_(db) { Resize(size_bytes); }

  // Forgets all rows if the size changes. Call this only between batches.
  void Resize(uint64_t size_bytes);

  // Begins a batch. `now_ms` is the time in Unix milliseconds.
  void Begin(uint64_t now_ms);

  // As DB::MultiGet(). The values are valid until Begin(), or until a write has succeeded.
  absl::Status Read(std::span<Lookup> lookups);

  // As DB::Write(), for changes of the default column family without a TTL. With `only_replaces`,
  // the values of Read() become invalid even if it fails.
  absl::Status Write(const WriteBatch& batch, const WriteOptions& options);

 private:
  static constexpr size_t kTogether = 32;  // So many keys wait for memory at the same time.

  // A slot has bits of the key's hash, and the position of its row.
  struct alignas(32) Bucket {
    std::array<uint64_t, 4> slots;
  };

  struct Row;

  struct Slots {
    std::array<uint64_t, kTogether> hashes;
    std::array<uint64_t*, kTogether> slots;
  };

  Bucket& BucketOf(uint64_t hash) const { return buckets_[hash & bucket_mask_]; }

  Row& RowAt(uint64_t slot) const;
  // Returns the slot that probably belongs to the key with this hash, or null. Prefetches its row.
  uint64_t* FindSlot(uint64_t hash) const;
  // The same for up to kTogether keys, whose cache misses overlap.
  Slots FindSlots(std::span<const Lookup> keys) const;
  void ReadSome(std::span<Lookup> lookups);
  absl::Status ReadMissing();
  void Append(uint64_t hash, const Lookup& row);
  void Update(std::span<const Lookup> changes);

  void Clear() { oldest_ = end_; }

  DB& db_;
  uint64_t size_bytes_ = 0;
  std::unique_ptr<ZeroedMemory> memory_;  // Null if the cache is off.
  Bucket* buckets_ = nullptr;
  uint64_t bucket_mask_ = 0;
  char* ring_ = nullptr;
  uint64_t ring_units_ = 0;  // Its size in units of 8 bytes.

  // Positions go on growing when the ring wraps around. Rows in [oldest_, end_) are valid. A batch
  // appends only up to `batch_end_`, so it overwrites no row that it has read.
  uint64_t oldest_ = 0;
  uint64_t end_ = 0;
  uint64_t batch_end_ = 0;
  uint64_t now_ms_ = 0;

  // The kinds of records that were ever appended. Many kinds are only read as ranges, and their
  // changes need no search here.
  std::array<bool, 256> kinds_{};

  std::vector<Lookup> missing_;   // For Read(): what the engine is asked.
  std::vector<Lookup*> waiting_;  // For Read(): the requests that `missing_` answers.
  std::vector<PinnedValues> pinned_;
};

}  // namespace nokv::backend
