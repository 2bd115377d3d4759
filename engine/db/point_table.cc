#include "engine/db/point_table.h"

#include "engine/base/check.h"
#include "engine/base/epoch.h"
#include "engine/base/injected_fault.h"
#include "engine/base/key_compare.h"
#include "engine/base/prefetch.h"
#include "engine/base/zeroed_memory.h"
#include "engine/log/value_file.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace nokv {
namespace {

constexpr size_t kSlotsPerBucket = 7;
constexpr size_t kBucketsMin = 16;
constexpr size_t kFirstBuckets = 16'384;  // 1 MiB, for 50,000 keys.
constexpr size_t kGrowthMax = 64;         // From the first buckets to the first limit.
constexpr size_t kBucketsPerPart = 128;

// The bits of a slot: part of the key's hash | number of the file | offset / 8 | size | 1 if the
// record's checksum was checked. An empty slot is 0. No record is at offset 0, so a used slot is
// never 0.
//
// The size is rounded up, and at most kPrefetchBytesMax. It tells how much to prefetch. Without it,
// a read would wait for the record's header, and then once more for its value.
constexpr int kSizeShift = 1;
constexpr int kSizeBits = 4;
constexpr int kOffsetShift = kSizeShift + kSizeBits;
constexpr int kOffsetBits = 27;
constexpr int kNumberShift = kOffsetShift + kOffsetBits;
constexpr int kTagShift = kNumberShift + PointFiles::kNumberBits;
constexpr uint64_t kTagMask = ~uint64_t{0} << kTagShift;
constexpr uint64_t kChecked = 1;
constexpr uint64_t kOffsetEnd = uint64_t{8} << kOffsetBits;
constexpr uint32_t kSizeStepBytes = kPrefetchBytesMax >> kSizeBits;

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

}  // namespace

class PointTable::Buckets {
 public:
  struct alignas(64) Bucket {
    // The sequence of the newest write to any key of this bucket, even if that key has no slot.
    std::atomic<Sequence> newest;
    std::atomic<uint64_t> slots[kSlotsPerBucket];
  };

  static_assert(sizeof(Bucket) == 64 && std::atomic<uint64_t>::is_always_lock_free);

  Buckets(std::unique_ptr<ZeroedMemory> memory, size_t count, size_t count_min)
      : low_bits_(std::countr_zero(count_min)),
        memory_(std::move(memory)),
        first_(static_cast<Bucket*>(memory_->data())),
        mask_(count - 1) {}

  Buckets(const Buckets&) = delete;
  Buckets& operator=(const Buckets&) = delete;

  // The low bits of the hash choose the bucket. Large tables also use bits that are in the slots,
  // so that a slot can be copied to a larger table without the key.
  Bucket& Of(uint64_t hash) const { return first_[(LowBits(hash) | HighBits(hash)) & mask_]; }

  size_t count() const { return mask_ + 1; }

  uint64_t size_bytes() const { return count() * sizeof(Bucket); }

  Bucket& at(size_t i) const { return first_[i]; }

  // Returns what is known of the hash of the key in a slot of bucket `i`: enough for Of().
  uint64_t HashAt(size_t i, uint64_t content) const { return (content & kTagMask) | LowBits(i); }

  // With two slots for each key, few buckets are full. True if the table has fewer.
  bool is_crowded() const { return 2 * used > count() * kSlotsPerBucket; }

  Sequence begin = 0;  // Readers with a lower bound must not use the table.

 private:
  uint64_t LowBits(uint64_t hash) const { return hash & ((uint64_t{1} << low_bits_) - 1); }

  uint64_t HighBits(uint64_t hash) const { return hash >> kTagShift << low_bits_; }

  const int low_bits_;
  const std::unique_ptr<ZeroedMemory> memory_;
  Bucket* const first_;
  const size_t mask_;

 public:
  // Number of used slots. Writers change it, so it has a cache line of its own.
  alignas(64) size_t used = 0;
};

namespace {

size_t BucketsIn(uint64_t bytes) {
  return std::bit_floor(bytes / sizeof(PointTable::Buckets::Bucket));
}

// Returns a bit for each slot of the bucket for which `matches` is true. Which slot that is can't
// be predicted, so this has no branches.
template <typename Matches>
uint32_t SlotsWhere(const PointTable::Buckets::Bucket& bucket, const Matches& matches) {
  uint32_t bits = 0;
#pragma GCC unroll 7
  for (size_t i = kSlotsPerBucket; i > 0; --i) {
    bits +=
        bits + static_cast<uint32_t>(matches(bucket.slots[i - 1].load(std::memory_order_relaxed)));
  }
  return bits;
}

// Returns the slot for the key with this hash, or null. Sets `*content` to what the slot contains.
std::atomic<uint64_t>* FindSlot(PointTable::Buckets::Bucket& bucket, uint64_t hash,
                                uint64_t* content) {
  // A used slot has more than its tag.
  const auto is_wanted = [tag = hash & kTagMask](uint64_t slot) {
    return slot - tag - 1 < ~kTagMask;
  };
  const uint32_t found = SlotsWhere(bucket, is_wanted);
  if (found == 0) return nullptr;
  std::atomic<uint64_t>& slot = bucket.slots[std::countr_zero(found)];
  const uint64_t value = slot.load(std::memory_order_acquire);
  if (!is_wanted(value)) return nullptr;  // The writer has changed it meanwhile.
  *content = value;
  return &slot;
}

bool IsUsed(const lsm::Version& version, const PointFiles::File& file) {
  if (version.reader(file.segment) == file.reader.get()) return true;
  // The segments from the log boundary on belong to memtables.
  return file.segment >= version.log_boundary() && file.segment < log::kFirstOwnSegment;
}

bool IsInDeletedRange(const ReadState& state, const PointTable::Wanted& wanted) {
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    const lsm::MemTable* const memtable = memtables->table(wanted.family);
    if (memtable == nullptr) continue;
    const lsm::RangeTombstones* const tombstones = memtable->range_tombstones();
    if (tombstones != nullptr && tombstones->NewestCovering(wanted.key, wanted.bound) != 0) {
      return true;
    }
  }
  return false;
}

}  // namespace

void PointTable::DeleteBuckets::operator()(Buckets* buckets) const { delete buckets; }

PointTable::PointTable(uint64_t bytes_max)
    : buckets_max_(BucketsIn(bytes_max)),
      first_buckets_(std::min(BucketsIn(bytes_max),
                              std::max(kFirstBuckets, BucketsIn(bytes_max) / kGrowthMax))) {}

PointTable::~PointTable() { Clear(); }

void PointTable::SetBytesMax(uint64_t bytes_max) {
  NOKV_CHECK(BucketsIn(bytes_max) >= first_buckets_);
  buckets_max_.store(BucketsIn(bytes_max), std::memory_order_relaxed);
}

PointTable::BucketsPtr PointTable::NewBuckets(uint64_t keys) const {
  if (first_buckets_ < kBucketsMin) return nullptr;
  const size_t count = std::clamp(std::bit_ceil(2 * keys / kSlotsPerBucket), first_buckets_,
                                  buckets_max_.load(std::memory_order_relaxed));
  std::unique_ptr<ZeroedMemory> memory = ZeroedMemory::Allocate(count * sizeof(Buckets::Bucket));
  if (memory == nullptr) return nullptr;
  return BucketsPtr(new Buckets(std::move(memory), count, first_buckets_));
}

void PointTable::Announce(const Buckets& buckets) {
  size_bytes_.store(buckets.size_bytes(), std::memory_order_relaxed);
}

void PointTable::LoadPages(Buckets& buckets) {
  constexpr size_t kBucketsPerPage = 4096 / sizeof(Buckets::Bucket);
  for (size_t i = 0; i < buckets.count(); i += kBucketsPerPage) {
    buckets.at(i).newest.store(0, std::memory_order_relaxed);
  }
}

PointTable::BucketsPtr PointTable::Enlarge(BucketsPtr buckets, Sequence visible) {
  size_bytes_.store(buckets == nullptr ? 0 : buckets->size_bytes(), std::memory_order_relaxed);
  if (buckets != nullptr) buckets->begin = visible;
  wants_room_.store(false, std::memory_order_relaxed);
  return BucketsPtr(buckets_.exchange(buckets.release()));
}

PointTable::BucketsPtr PointTable::Replace(BucketsPtr buckets, Sequence visible) {
  BucketsPtr old = Enlarge(std::move(buckets), visible);
  wants_numbers_.store(false, std::memory_order_relaxed);
  files_.ReuseNumbers();
  return old;
}

bool PointTable::ReadPart(const Buckets& old, size_t part, std::vector<Position>* positions) const {
  positions->clear();
  const size_t begin = part * kBucketsPerPart;
  for (size_t i = begin; i < std::min(begin + kBucketsPerPart, old.count()); ++i) {
    const Sequence newest = old.at(i).newest.load(std::memory_order_relaxed);
    for (const std::atomic<uint64_t>& slot : old.at(i).slots) {
      const uint64_t content = slot.load(std::memory_order_relaxed);
      if (content == 0 || files_.Get(NumberIn(content)) == nullptr) continue;
      positions->push_back({old.HashAt(i, content), content, newest});
      Prefetch(positions->back().hash);
    }
  }
  return begin < old.count();
}

void PointTable::Copy(std::span<const Position> positions) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr) return;
  for (const Position& position : positions) {
    Buckets::Bucket& bucket = buckets->Of(position.hash);
    // A later write may have been for this key.
    const Sequence known = bucket.newest.load(std::memory_order_relaxed);
    if (known != 0 && known != position.newest) continue;
    bucket.newest.store(position.newest, std::memory_order_relaxed);
    Store(*buckets, position.hash, position.slot);
  }
}

uint64_t PointTable::CountPositions() const {
  const Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr) return 0;
  constexpr size_t kPartsRead = 16;
  uint64_t positions = 0;
  std::vector<Position> some;
  size_t parts = 0;
  while (parts < kPartsRead && ReadPart(*buckets, parts, &some)) {
    positions += some.size();
    ++parts;
  }
  return positions * buckets->count() / std::min(parts * kBucketsPerPart, buckets->count());
}

void PointTable::Retire(BucketsPtr buckets) {
  if (Buckets* const old = buckets.release(); old != nullptr) {
    EpochRetire([old] { delete old; });
  }
}

void PointTable::SetActive(const std::shared_ptr<const log::Segment>& segment) {
  active_file_ = PointFiles::kNone;
  if (segment->mapped().empty()) return;
  active_file_ = files_.NumberOf({.segment = segment->number(), .reader = segment});
  if (active_file_ == PointFiles::kNone) wants_numbers_.store(true, std::memory_order_relaxed);
}

// Stores a new slot for a key, or removes the old one if `fresh` is 0. A bucket never has two slots
// for one hash.
void PointTable::Store(Buckets& buckets, uint64_t hash, uint64_t fresh) {
  Buckets::Bucket& bucket = buckets.Of(hash);
  uint64_t content = 0;
  std::atomic<uint64_t>* slot = FindSlot(bucket, hash, &content);
  if (slot == nullptr) {
    if (fresh == 0) return;
    const uint32_t empty = SlotsWhere(bucket, [](uint64_t other) { return other == 0; });
    if (empty != 0) slot = &bucket.slots[std::countr_zero(empty)];
  }
  if (slot == nullptr) {
    // The bucket is full: overwrite any slot.
    slot = &bucket.slots[(fresh >> kOffsetShift) % kSlotsPerBucket];
  } else {
    buckets.used += (fresh != 0 ? 1 : 0) - (content != 0 ? 1 : 0);
  }
  slot->store(fresh, std::memory_order_release);
  if (buckets.is_crowded() && buckets.count() < buckets_max_.load(std::memory_order_relaxed)) {
    wants_room_.store(true, std::memory_order_relaxed);
  }
}

void PointTable::NoteWrite(uint64_t hash, Sequence sequence, uint32_t record_bytes) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr) return;
  if (Injected(Fault::kPointKeptAfterWrite)) return;
  Buckets::Bucket& bucket = buckets->Of(hash);
  // Store the sequence before the slot, so that a reader who sees the new slot also sees the new
  // sequence.
  bucket.newest.store(sequence, std::memory_order_relaxed);
  const uint64_t offset = log::OffsetOf(sequence);
  const bool has_place =
      record_bytes > 0 && active_file_ != PointFiles::kNone && offset < kOffsetEnd;
  Store(*buckets, hash, has_place ? SlotFor(hash, active_file_, offset, record_bytes) : 0);
}

void PointTable::Remember(uint64_t hash, Sequence bound, const PointFiles::File& file,
                          uint64_t offset, uint32_t record_bytes) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr || bound < buckets->begin || offset >= kOffsetEnd) return;
  if (buckets->Of(hash).newest.load(std::memory_order_relaxed) > bound) return;
  const uint32_t number = files_.NumberOf(file);
  if (number == PointFiles::kNone) return;
  Store(*buckets, hash, SlotFor(hash, number, offset, record_bytes) | kChecked);
}

void PointTable::MoveValue(const PointFiles::Move& files, uint64_t hash, uint64_t from,
                           uint64_t to) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr || to >= kOffsetEnd) return;
  uint64_t content = 0;
  std::atomic<uint64_t>* const slot = FindSlot(buckets->Of(hash), hash, &content);
  // The key may have a newer value, in another place.
  if (slot == nullptr || NumberIn(content) != files.from || OffsetIn(content) != from) return;
  slot->store(SlotFor(hash, files.to, to, BytesIn(content)) | kChecked, std::memory_order_release);
}

[[gnu::flatten]] bool PointTable::Find(const ReadState& state, const Wanted& wanted,
                                       Place* place) const {
  const Buckets* const buckets = buckets_.load(std::memory_order_acquire);
  if (buckets == nullptr || wanted.bound < buckets->begin) return false;
  Buckets::Bucket& bucket = buckets->Of(wanted.hash);
  place->slot_ = FindSlot(bucket, wanted.hash, &place->content_);
  // Load the sequence after the slot. If the slot was written after the reader's bound, the
  // sequence shows it.
  if (place->slot_ == nullptr || bucket.newest.load(std::memory_order_relaxed) > wanted.bound) {
    return false;
  }
  place->file_ = files_.Get(NumberIn(place->content_));
  if (place->file_ == nullptr) return false;
  const std::string_view mapped = place->file_->mapped;
  const uint64_t offset = OffsetIn(place->content_);
  if (offset >= mapped.size()) return false;
  place->bytes_ = mapped.substr(offset);
  place->size_bytes_ =
      static_cast<uint32_t>(std::min<size_t>(BytesIn(place->content_), place->bytes_.size()));
  return IsUsed(state.version(), *place->file_) && !IsInDeletedRange(state, wanted);
}

bool PointTable::Place::has_size() const { return BytesIn(content_) < kPrefetchBytesMax; }

bool PointTable::Place::StartRead() const {
  // The header costs at most one page fault.
  const bool needs_header = !has_size() && bytes_.size() >= log::kRecordHeaderBytes;
  return file_->reader->StartReadAt(OffsetIn(content_),
                                    needs_header ? log::RecordLength(bytes_) : size_bytes());
}

bool PointTable::Place::Copy(std::string* scratch) {
  const absl::StatusOr<std::string_view> copy =
      file_->reader->CopyAt(OffsetIn(content_), size_bytes(), scratch);
  if (copy.ok()) bytes_ = *copy;
  return copy.ok();
}

vfs::DirectRead PointTable::Place::DirectReadTo(std::string* copy) const {
  return {&file_->reader->file(), OffsetIn(content_), size_bytes(), copy};
}

bool PointTable::Place::Read(const Wanted& wanted, log::Record* record) {
  const bool needs_check = wanted.verify && (content_ & kChecked) == 0;
  const bool is_whole =
      needs_check
          ? log::DecodeRecord(bytes_, log::MakePosition(file_->segment, OffsetIn(content_)), record)
          : log::PeekRecordIn(bytes_, record);
  if (!is_whole || record->kind != log::RecordKind::kSet ||
      record->column_family != wanted.family || !AreEqualKeys(record->key, wanted.key)) {
    return false;
  }
  if (needs_check) {
    slot_->compare_exchange_strong(content_, content_ | kChecked, std::memory_order_relaxed);
  }
  return true;
}

void PointTable::Prefetch(uint64_t hash) const {
  const Buckets* const buckets = buckets_.load(std::memory_order_acquire);
  if (buckets != nullptr) PrefetchLine(&buckets->Of(hash));
}

void PointTable::ForgetUnused(const lsm::Version& version) {
  files_.Forget([&version](const PointFiles::File& file) { return !IsUsed(version, file); });
}

void PointTable::Clear() {
  delete buckets_.exchange(nullptr);
  size_bytes_.store(0);
  files_.Forget([](const PointFiles::File&) { return true; });
}

}  // namespace nokv
