// A hash table that maps keys to the positions of their newest values in mapped log segments and
// value files. A read that finds its key here needs no other index. All other keys are searched in
// memtables and tables.
//
// Invariant: a search only returns the newest version of a key that is visible at the reader's
// bound. ../README.md explains why.
//
// Thread-safety: changes need the lock of WriteBuffer. Readers take no lock. They load the state
// first, then the bound, and search inside the same EpochGuard.
#pragma once

#include "engine/base/key_compare.h"
#include "engine/base/prefetch.h"
#include "engine/db/point/point_buckets.h"
#include "engine/db/point/point_files.h"
#include "engine/db/state/read_state.h"
#include "engine/log/record_view.h"
#include "engine/table/entry.h"
#include "engine/vfs/direct_reads.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

class PointTable {
 public:
  // Combines the hash of a key with its column family.
  static uint64_t HashOf(uint64_t key_hash, uint16_t family) {
    return key_hash + family * 0x9e3779b97f4a7c15;
  }

  // The memory of a table. It is replaced as a whole, to empty the table or to enlarge it.
  using Buckets = points::Buckets;
  using BucketsPtr = std::unique_ptr<Buckets>;

  // Uses at most `bytes_max` of memory, until SetBytesMax().
  explicit PointTable(uint64_t bytes_max);

  ~PointTable();

  PointTable(const PointTable&) = delete;
  PointTable& operator=(const PointTable&) = delete;

  // --- Replacing the buckets. Pass the old ones to Retire(), without holding the lock.

  // Sets the limit for later buckets: from one to four times the first limit. Needs no lock.
  void SetBytesMax(uint64_t bytes_max);

  // Creates empty buckets for about this many keys. Returns null if there is no memory for them.
  BucketsPtr NewBuckets(uint64_t keys) const;

  // Call under the lock. `visible` is the current bound of readers. If `buckets` is null, the table
  // stays empty.
  BucketsPtr Replace(BucketsPtr buckets, Sequence visible);

  // Call these before Enlarge(), without the write lock. The first lets size_bytes() count the new
  // buckets. The second gives them their memory, so that no writer waits for it under the lock.
  void Announce(const Buckets& buckets);
  static void LoadPages(Buckets& buckets);

  // As Replace(), but the positions may be copied from the old buckets afterwards, a part at a
  // time.
  BucketsPtr Enlarge(BucketsPtr buckets, Sequence visible);

  struct Position {
    uint64_t hash = 0;    // All that is known of it.
    uint64_t slot = 0;    // The content of the slot.
    Sequence newest = 0;  // Of its old bucket.
  };

  // Returns the positions in a part of replaced buckets that still have a file. Needs no lock.
  // Count `part` from 0. Returns false after the last part.
  bool ReadPart(const Buckets& old, size_t part, std::vector<Position>* positions) const;

  // Call under the lock.
  void Copy(std::span<const Position> positions);

  // An estimate of how many positions still have a file.
  uint64_t CountPositions() const;

  static void Retire(BucketsPtr buckets);

  // True if the buckets are crowded and should be enlarged.
  bool wants_room() const { return wants_room_.load(std::memory_order_relaxed); }

  // True if no file number is free. Replace() frees the numbers of forgotten files.
  bool wants_numbers() const { return wants_numbers_.load(std::memory_order_relaxed); }

  // The size of the buckets. Parts that were never used take no memory.
  uint64_t size_bytes() const { return size_bytes_.load(std::memory_order_relaxed); }

  // --- Changes, under the lock.

  // Call when records are appended to a new segment.
  void SetActive(const std::shared_ptr<const log::Segment>& segment);

  // Call when a record for a key was appended at `sequence`, before it becomes visible.
  // `record_bytes` is 0 if the record has no value. Then the key is removed from the table.
  void NoteWrite(uint64_t hash, Sequence sequence, uint32_t record_bytes);

  // Adds the position of a value that a reader with this bound has found and checked. The reader's
  // state must still be the current one.
  void Remember(uint64_t hash, Sequence bound, const PointFiles::File& file, uint64_t offset,
                uint32_t record_bytes);

  // Call MoveFile() when the values of a segment have moved from the file of `old` to this one. It
  // needs no lock. Then call MoveValue() for each value, unless Move::to is kNone. Replace() must
  // not be called before the last one. The checksums of the records must have been checked.
  PointFiles::Move MoveFile(const log::ValueLogReader* old, const PointFiles::File& file) {
    return files_.MoveTo(old, file);
  }

  // Like MoveFile(), if only some values have moved, and now belong to another segment.
  PointFiles::Move MoveBetween(const PointFiles::File& from, const PointFiles::File& to) {
    return {.from = files_.NumberOf(from), .to = files_.NumberOf(to)};
  }

  void MoveValue(const PointFiles::Move& files, uint64_t hash, uint64_t from, uint64_t to);

  // --- Readers.

  struct Wanted {
    std::string_view key;
    uint16_t family = 0;
    uint64_t hash = 0;  // HashOf() the key.
    Sequence bound = 0;
    bool verify = true;  // Check the record when it is first read, and each copy of it.
    bool again = false;  // With `verify`: check it at each read.
  };

  // Where the newest record of a key is, unless it belongs to another key with a similar hash.
  class Place {
   public:
    // If the record is not in memory, starts to read it from the disk and returns true.
    bool StartRead() const;

    // False if the record may be longer than the slot can tell.
    bool has_size() const;

    // The size of the record, rounded up.
    uint32_t size_bytes() const { return size_bytes_; }

    // Makes Read() use a copy in `scratch` instead of the mapping. Needs has_size(). Returns false
    // if the file can't be read.
    bool Copy(std::string* scratch);

    // The record's segment, and its offset in the file that has it now.
    log::Position position() const;

    // A read of the record into `copy`. Needs has_size().
    vfs::DirectRead DirectReadTo(std::string* copy) const;

    // Makes Read() use the result of that read. Earlier checks don't count for it.
    void UseCopy(std::string_view copy) {
      bytes_ = copy;
      content_ &= ~points::kChecked;
    }

    // The bytes to prefetch before Read().
    std::string_view bytes() const { return {bytes_.data(), size_bytes()}; }

    // Returns false if the record is damaged or belongs to another key.
    [[gnu::always_inline]] bool Read(const Wanted& wanted, log::Record* record) {
      const bool is_checked = (content_ & points::kChecked) != 0 && !file_->reader->is_damaged();
      if (wanted.verify && (wanted.again || !is_checked) && !Check()) return false;
      return log::PeekRecordIn(bytes_, record) && record->kind == log::RecordKind::kSet &&
             record->column_family == wanted.family && AreEqualKeys(record->key, wanted.key);
    }

   private:
    friend class PointTable;

    // Verifies the checksum of the record, and notes in its slot that it is right.
    bool Check();

    const PointFiles::File* file_ = nullptr;
    std::string_view bytes_;  // From the record to the end of the mapping, or of the copy.
    std::atomic<uint64_t>* slot_ = nullptr;
    uint64_t content_ = 0;  // Of the slot.
    uint32_t size_bytes_ = 0;
  };

  // Searches for keys of one column family, with one state and bound. Create it after the bound was
  // loaded.
  class Search {
   public:
    Search(const PointTable& table, const ReadState& state, uint16_t family, Sequence bound);

    // `hash` is HashOf() the key. Returns false if the table doesn't have the key, or must not be
    // used with this state and bound. After true, check that the state is still the current one:
    // otherwise the record may be in a file that the state doesn't keep open.
    bool Find(std::string_view key, uint64_t hash, Place* place) const;

   private:
    bool IsInDeletedRange(std::string_view key) const;

    const PointFiles& files_;
    const ReadState& state_;
    const Buckets* buckets_;  // Null if they must not be used.
    const uint16_t family_;
    const Sequence bound_;
    bool has_deleted_ranges_ = false;  // In the memtables of the family.
  };

  // Loads the bucket of a key into the CPU cache. Needs no EpochGuard, because it only computes an
  // address. So a reader can call it before everything else.
  void Prefetch(uint64_t hash) const {
    const size_t number =
        points::BucketNumber(hash, low_bits_, bucket_mask_.load(std::memory_order_relaxed));
    const uintptr_t first = first_address_.load(std::memory_order_relaxed);
    PrefetchLine(reinterpret_cast<const void*>(first + number * sizeof(points::Bucket)));
  }

  // --- Files.

  // Releases the files that contain no values of `version` or of its memtables.
  void ForgetUnused(const lsm::Version& version);

  // Call before the database is destroyed.
  void Clear();

 private:
  void Store(Buckets& buckets, uint64_t hash, uint64_t fresh);

  std::atomic<size_t> buckets_max_;  // A power of two, or 0.
  const size_t first_buckets_;
  const int low_bits_;  // For points::BucketNumber().
  std::atomic<Buckets*> buckets_{nullptr};
  // For Prefetch(). They may belong to buckets that no longer exist.
  std::atomic<uintptr_t> first_address_{0};
  std::atomic<size_t> bucket_mask_{0};
  std::atomic<bool> wants_room_{false};
  std::atomic<bool> wants_numbers_{false};
  std::atomic<uint64_t> size_bytes_{0};
  PointFiles files_;
  // The number of the active segment's file. Changes under the lock.
  uint32_t active_file_ = PointFiles::kNone;
};

inline PointTable::Search::Search(const PointTable& table, const ReadState& state, uint16_t family,
                                  Sequence bound)
    : files_(table.files_),
      state_(state),
      buckets_(table.buckets_.load(std::memory_order_acquire)),
      family_(family),
      bound_(bound) {
  if (buckets_ != nullptr && bound < buckets_->begin) buckets_ = nullptr;
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    const lsm::MemTable* const memtable = memtables->table(family);
    has_deleted_ranges_ |= memtable != nullptr && memtable->range_tombstones() != nullptr;
  }
}

[[gnu::always_inline]] inline bool PointTable::Search::Find(std::string_view key, uint64_t hash,
                                                            Place* place) const {
  if (buckets_ == nullptr) return false;
  points::Bucket& bucket = buckets_->Of(hash);
  uint64_t content = 0;
  place->slot_ = bucket.Find(hash, &content);
  // Load the sequence after the slot. If the slot was written after the reader's bound, the
  // sequence shows it.
  if (place->slot_ == nullptr || bucket.newest.load(std::memory_order_relaxed) > bound_) {
    return false;
  }
  const PointFiles::File* const file = files_.Get(points::NumberIn(content));
  const uint64_t offset = points::OffsetIn(content);
  if (file == nullptr || offset >= file->mapped.size()) return false;
  place->content_ = content;
  place->file_ = file;
  place->bytes_ = {file->mapped.data() + offset, file->mapped.size() - offset};
  place->size_bytes_ =
      static_cast<uint32_t>(std::min<size_t>(points::BytesIn(content), place->bytes_.size()));
  return file->IsUsedBy(state_.version()) && !(has_deleted_ranges_ && IsInDeletedRange(key));
}

}  // namespace nokv
