#include "engine/db/point/point_table.h"

#include "engine/base/check.h"
#include "engine/base/epoch.h"
#include "engine/base/injected_fault.h"
#include "engine/base/zeroed_memory.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace nokv {
namespace {

using points::Bucket;

constexpr size_t kBucketsMin = 16;
constexpr size_t kFirstBuckets = 16'384;  // 1 MiB, for 50,000 keys.
constexpr size_t kGrowthMax = 64;         // From the first buckets to the first limit.
constexpr size_t kBucketsPerPart = 128;

size_t BucketsIn(uint64_t bytes) { return std::bit_floor(bytes / sizeof(Bucket)); }

}  // namespace

PointTable::PointTable(uint64_t bytes_max)
    : buckets_max_(BucketsIn(bytes_max)),
      first_buckets_(std::min(BucketsIn(bytes_max),
                              std::max(kFirstBuckets, BucketsIn(bytes_max) / kGrowthMax))),
      low_bits_(std::countr_zero(first_buckets_ | size_t{1} << 32)) {}

PointTable::~PointTable() { Clear(); }

void PointTable::SetBytesMax(uint64_t bytes_max) {
  NOKV_CHECK(BucketsIn(bytes_max) >= first_buckets_);
  buckets_max_.store(BucketsIn(bytes_max), std::memory_order_relaxed);
}

PointTable::BucketsPtr PointTable::NewBuckets(uint64_t keys) const {
  if (first_buckets_ < kBucketsMin) return nullptr;
  const size_t count = std::clamp(std::bit_ceil(2 * keys / points::kSlotsPerBucket), first_buckets_,
                                  buckets_max_.load(std::memory_order_relaxed));
  std::unique_ptr<ZeroedMemory> memory = ZeroedMemory::Allocate(count * sizeof(Bucket));
  if (memory == nullptr) return nullptr;
  return BucketsPtr(new Buckets(std::move(memory), count, low_bits_));
}

void PointTable::Announce(const Buckets& buckets) {
  size_bytes_.store(buckets.size_bytes(), std::memory_order_relaxed);
}

void PointTable::LoadPages(Buckets& buckets) {
  constexpr size_t kBucketsPerPage = 4096 / sizeof(Bucket);
  for (size_t i = 0; i < buckets.count(); i += kBucketsPerPage) {
    buckets.at(i).newest.store(0, std::memory_order_relaxed);
  }
}

PointTable::BucketsPtr PointTable::Enlarge(BucketsPtr buckets, Sequence visible) {
  size_bytes_.store(buckets == nullptr ? 0 : buckets->size_bytes(), std::memory_order_relaxed);
  if (buckets != nullptr) buckets->begin = visible;
  wants_room_.store(false, std::memory_order_relaxed);
  if (buckets != nullptr) {
    first_address_.store(reinterpret_cast<uintptr_t>(&buckets->at(0)), std::memory_order_relaxed);
    bucket_mask_.store(buckets->count() - 1, std::memory_order_relaxed);
  }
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
      if (content == 0 || files_.Get(points::NumberIn(content)) == nullptr) continue;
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
    Bucket& bucket = buckets->Of(position.hash);
    if (bucket.newest.load(std::memory_order_relaxed) <= position.newest) {
      bucket.newest.store(position.newest, std::memory_order_relaxed);
    } else if (buckets->has_removals || bucket.MayHaveSeen(position.hash)) {
      continue;  // A later write may have been for this key.
    }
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
  Bucket& bucket = buckets.Of(hash);
  uint64_t content = 0;
  std::atomic<uint64_t>* slot = bucket.Find(hash, &content);
  if (fresh == 0) buckets.has_removals = true;
  if (slot == nullptr) {
    if (fresh == 0) return;
    const uint32_t empty = bucket.EmptySlots();
    if (empty != 0) slot = &bucket.slots[std::countr_zero(empty)];
  }
  if (slot == nullptr) {
    // The bucket is full: overwrite any slot.
    slot = &bucket.slots[(fresh >> points::kOffsetShift) % points::kSlotsPerBucket];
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
  Bucket& bucket = buckets->Of(hash);
  // Store the sequence before the slot, so that a reader who sees the new slot also sees the new
  // sequence.
  bucket.newest.store(sequence, std::memory_order_relaxed);
  const uint64_t offset = log::OffsetOf(sequence);
  const bool has_place =
      record_bytes > 0 && active_file_ != PointFiles::kNone && offset < points::kOffsetEnd;
  Store(*buckets, hash, has_place ? points::SlotFor(hash, active_file_, offset, record_bytes) : 0);
}

void PointTable::Remember(uint64_t hash, Sequence bound, const PointFiles::File& file,
                          uint64_t offset, uint32_t record_bytes) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr || bound < buckets->begin || offset >= points::kOffsetEnd) return;
  if (buckets->Of(hash).newest.load(std::memory_order_relaxed) > bound) return;
  const uint32_t number = files_.NumberOf(file);
  if (number == PointFiles::kNone) return;
  Store(*buckets, hash, points::SlotFor(hash, number, offset, record_bytes) | points::kChecked);
}

void PointTable::MoveValue(const PointFiles::Move& files, uint64_t hash, uint64_t from,
                           uint64_t to) {
  Buckets* const buckets = buckets_.load(std::memory_order_relaxed);
  if (buckets == nullptr || to >= points::kOffsetEnd) return;
  uint64_t content = 0;
  std::atomic<uint64_t>* const slot = buckets->Of(hash).Find(hash, &content);
  // The key may have a newer value, in another place.
  if (slot == nullptr || points::NumberIn(content) != files.from) return;
  if (points::OffsetIn(content) != from) return;
  slot->store(points::SlotFor(hash, files.to, to, points::BytesIn(content)) | points::kChecked,
              std::memory_order_release);
}

bool PointTable::Search::IsInDeletedRange(std::string_view key) const {
  for (const std::shared_ptr<MemtableSet>& memtables : state_.memtable_sets()) {
    const lsm::MemTable* const memtable = memtables->table(family_);
    if (memtable == nullptr) continue;
    const lsm::RangeTombstones* const tombstones = memtable->range_tombstones();
    if (tombstones != nullptr && tombstones->NewestCovering(key, bound_) != 0) return true;
  }
  return false;
}

bool PointTable::Place::has_size() const { return points::BytesIn(content_) < kPrefetchBytesMax; }

bool PointTable::Place::StartRead() const {
  // The header costs at most one page fault.
  const bool needs_header = !has_size() && bytes_.size() >= log::kRecordHeaderBytes;
  return file_->reader->StartReadAt(points::OffsetIn(content_),
                                    needs_header ? log::RecordLength(bytes_) : size_bytes());
}

bool PointTable::Place::Copy(std::string* scratch) {
  const absl::StatusOr<std::string_view> copy =
      file_->reader->CopyAt(points::OffsetIn(content_), size_bytes(), scratch);
  if (copy.ok()) UseCopy(*copy);
  return copy.ok();
}

vfs::DirectRead PointTable::Place::DirectReadTo(std::string* copy) const {
  return {&file_->reader->file(), points::OffsetIn(content_), size_bytes(), copy};
}

log::Position PointTable::Place::position() const {
  return log::MakePosition(file_->segment, points::OffsetIn(content_));
}

bool PointTable::Place::Check() {
  log::Record record;
  if (!log::DecodeRecord(bytes_, file_->reader->PositionAt(points::OffsetIn(content_)), &record)) {
    file_->reader->NoteDamage();
    return false;
  }
  if ((content_ & points::kChecked) != 0) return true;
  uint64_t expected = content_;  // A failed exchange must not move this place to a newer record.
  slot_->compare_exchange_strong(expected, content_ | points::kChecked, std::memory_order_relaxed);
  return true;
}

void PointTable::ForgetUnused(const lsm::Version& version) {
  files_.Forget([&version](const PointFiles::File& file) { return !file.IsUsedBy(version); });
}

void PointTable::Clear() {
  delete buckets_.exchange(nullptr);
  size_bytes_.store(0);
  files_.Forget([](const PointFiles::File&) { return true; });
}

}  // namespace nokv
