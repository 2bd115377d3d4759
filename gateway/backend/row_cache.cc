#include "gateway/backend/row_cache.h"

#include "engine/base/prefetch.h"
#include "gateway/backend/key_encoding.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace nokv::backend {
namespace {

constexpr uint64_t kCacheBytesMin = 16 << 10;
constexpr uint64_t kCacheBytesMax = uint64_t{16} << 30;
constexpr size_t kLookupsKeptMax = 32 << 10;

// A batch may append this part of the ring.
constexpr uint64_t kBatchPart = 16;

// The bits of a slot: 20 of the hash | 12 of the round through the ring | 32 of the offset / 8. A
// position is the same without the hash. So positions grow, and tell the offset without a division.
constexpr int kOffsetBits = 32;
constexpr int kPositionBits = 44;
constexpr uint64_t kPositionMask = (uint64_t{1} << kPositionBits) - 1;
constexpr uint64_t kRound = uint64_t{1} << kOffsetBits;
constexpr uint64_t kUnitBytes = 8;

uint64_t HashOf(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

// The first byte of a record's own key says what the record is. All other keys count as 0.
uint8_t KindOf(std::string_view key) {
  const bool has_kind = key.size() > kRecordPrefixBytes && IsRecordKey(key);
  return has_kind ? static_cast<uint8_t>(key[kRecordPrefixBytes]) : 0;
}

uint64_t OffsetOf(uint64_t slot) { return slot % kRound * kUnitBytes; }

}  // namespace

// The key and the value follow.
struct RowCache::Row {
  static constexpr size_t kHeadBytes = 12;

  static uint64_t UnitsFor(size_t key_bytes, size_t value_bytes) {
    return (kHeadBytes + key_bytes + value_bytes + kUnitBytes - 1) / kUnitBytes;
  }

  char* bytes() { return reinterpret_cast<char*>(this) + kHeadBytes; }

  std::string_view key() { return {bytes(), key_bytes}; }

  std::string_view value() { return {bytes() + key_bytes, value_bytes}; }

  void SetValue(const Lookup& row) {
    expiry_ms = row.expiry_ms;
    has_value = HasSmallValue(row);
    value_bytes = has_value ? static_cast<uint8_t>(row.value.size()) : 0;
    if (value_bytes > 0) std::memcpy(bytes() + key_bytes, row.value.data(), row.value.size());
  }

  static bool HasSmallValue(const Lookup& row) {
    return row.wants_value && row.value.size() <= kValueBytesMax;
  }

  static uint64_t UnitsFor(const Lookup& row) {
    return UnitsFor(row.key.size(), HasSmallValue(row) ? row.value.size() : 0);
  }

  uint64_t expiry_ms;
  uint16_t key_bytes;
  uint8_t value_bytes;
  bool has_value;
};

void RowCache::Resize(uint64_t size_bytes) {
  if (std::exchange(size_bytes_, size_bytes) == size_bytes) return;
  memory_.reset();
  oldest_ = end_ = batch_end_ = 0;
  if (size_bytes < kCacheBytesMin) return;
  size_bytes = std::min(size_bytes, kCacheBytesMax);
  memory_ = ZeroedMemory::Allocate(size_bytes);
  if (memory_ == nullptr) return;
  const uint64_t bucket_bytes = std::bit_floor(size_bytes / 8);
  buckets_ = static_cast<Bucket*>(memory_->data());
  bucket_mask_ = bucket_bytes / sizeof(Bucket) - 1;
  ring_ = static_cast<char*>(memory_->data()) + bucket_bytes;
  ring_units_ = (size_bytes - bucket_bytes) / kUnitBytes;
  oldest_ = end_ = kRound;  // So an empty slot is older than all rows.
}

void RowCache::Begin(uint64_t now_ms) {
  now_ms_ = now_ms;
  pinned_.clear();
  if (missing_.capacity() > kLookupsKeptMax) {
    missing_ = std::vector<Lookup>();
    waiting_ = std::vector<Lookup*>();
  }
  if (memory_ == nullptr) return;
  const uint64_t batch_units = ring_units_ / kBatchPart;
  if (end_ % kRound + batch_units > ring_units_) end_ += kRound - end_ % kRound;
  if (end_ + kRound > kPositionMask) {
    std::fill_n(buckets_, bucket_mask_ + 1, Bucket{});
    oldest_ = end_ = kRound;
  }
  batch_end_ = end_ + batch_units;
  oldest_ = std::max(oldest_, batch_end_ - kRound);
}

RowCache::Row& RowCache::RowAt(uint64_t slot) const {
  return *reinterpret_cast<Row*>(ring_ + OffsetOf(slot));
}

uint64_t* RowCache::FindSlot(uint64_t hash) const {
  // A bucket has at most one slot with these bits of the hash. Which one can't be predicted, so the
  // loop has no branch.
  Bucket& bucket = BucketOf(hash);
  const uint64_t lowest = (hash & ~kPositionMask) + oldest_;
  unsigned bits = 0;
  for (size_t i = 0; i < bucket.slots.size(); ++i) {
    bits |= static_cast<unsigned>(bucket.slots[i] - lowest < end_ - oldest_) << i;
  }
  if (bits == 0) return nullptr;
  uint64_t* const found = &bucket.slots[static_cast<size_t>(std::countr_zero(bits))];
  PrefetchBytes(&RowAt(*found), kCacheLineBytes + kUnitBytes);
  return found;
}

absl::Status RowCache::Read(std::span<Lookup> lookups) {
  if (lookups.empty()) return absl::OkStatus();
  if (memory_ == nullptr) return db_.MultiGet(ReadOptions{}, lookups, &pinned_.emplace_back());
  missing_.clear();
  waiting_.clear();
  for (size_t i = 0; i < lookups.size(); i += kTogether) {
    ReadSome(lookups.subspan(i, std::min(kTogether, lookups.size() - i)));
  }
  return missing_.empty() ? absl::OkStatus() : ReadMissing();
}

RowCache::Slots RowCache::FindSlots(std::span<const Lookup> keys) const {
  Slots found;
  for (size_t i = 0; i < keys.size(); ++i) {
    found.hashes[i] = HashOf(keys[i].key);
    PrefetchLine(&BucketOf(found.hashes[i]));
  }
  for (size_t i = 0; i < keys.size(); ++i) found.slots[i] = FindSlot(found.hashes[i]);
  return found;
}

void RowCache::ReadSome(std::span<Lookup> lookups) {
  const auto [hashes, slots] = FindSlots(lookups);
  for (size_t i = 0; i < lookups.size(); ++i) {
    Lookup& lookup = lookups[i];
    // The engine decides whether a row has expired. It may drop the row for good, so the row must
    // not come back if the clock is set back.
    Row* row = slots[i] == nullptr || *slots[i] == 0 ? nullptr : &RowAt(*slots[i]);
    if (row != nullptr && row->expiry_ms != 0 && row->expiry_ms <= now_ms_) {
      *slots[i] = 0;
      row = nullptr;
    }
    if (row == nullptr || row->key() != lookup.key || (lookup.wants_value && !row->has_value)) {
      missing_.push_back(lookup);
      waiting_.push_back(&lookup);
      continue;
    }
    lookup.is_found = true;
    lookup.expiry_ms = row->expiry_ms;
    lookup.value = row->value();
  }
}

absl::Status RowCache::ReadMissing() {
  RETURN_IF_ERROR(db_.MultiGet(ReadOptions{}, missing_, &pinned_.emplace_back()));
  for (size_t i = 0; i < missing_.size(); ++i) {
    const Lookup& answer = missing_[i];
    *waiting_[i] = answer;
    // A large value would be read from the engine again anyway.
    if (answer.is_found && (!answer.wants_value || Row::HasSmallValue(answer))) {
      Append(HashOf(answer.key), answer);
    }
  }
  return absl::OkStatus();
}

// Takes the slot with the same bits of the hash, or else the one with the oldest row.
void RowCache::Append(uint64_t hash, const Lookup& row) {
  const uint64_t units = Row::UnitsFor(row);
  if (row.key.size() > kKeyBytesMax || end_ + units > batch_end_) return;
  uint64_t* chosen = nullptr;
  for (uint64_t& slot : BucketOf(hash).slots) {
    if ((slot ^ hash) >> kPositionBits == 0 && slot != 0) {
      chosen = &slot;
      break;
    }
    if (chosen == nullptr || (slot & kPositionMask) < (*chosen & kPositionMask)) chosen = &slot;
  }
  kinds_[KindOf(row.key)] = true;
  *chosen = (hash & ~kPositionMask) | end_;
  end_ += units;
  Row& appended = RowAt(*chosen);
  appended.key_bytes = static_cast<uint16_t>(row.key.size());
  std::memcpy(appended.bytes(), row.key.data(), row.key.size());
  appended.SetValue(row);
}

absl::Status RowCache::Write(const WriteBatch& batch, const WriteOptions& options) {
  if (options.only_replaces) pinned_.clear();  // It may wait until the old values are freed.
  absl::Status status = db_.Write(batch, options);
  // After a failed sync, readers of the engine may see the changes.
  if (!status.ok()) Clear();
  if (oldest_ >= end_) return status;
  std::array<Lookup, kTogether> changes;
  size_t count = 0;
  bool deletes_ranges = false;
  batch.ForEach([&](const Change& change) {
    deletes_ranges |= change.kind == ChangeKind::kDeleteRange;
    if (!kinds_[KindOf(change.key)]) return;
    Lookup& row = changes[count++];
    row.key = change.key;
    row.is_found = change.kind == ChangeKind::kSet;
    row.expiry_ms = change.expiry_ms;
    row.value = change.value;
    if (count == kTogether) Update(std::span(changes).first(std::exchange(count, 0)));
  });
  Update(std::span(changes).first(count));
  if (deletes_ranges) Clear();
  return status;
}

// Changes the rows that the cache has. It doesn't add others, because most are never read by key.
void RowCache::Update(std::span<const Lookup> changes) {
  const auto [hashes, slots] = FindSlots(changes);
  for (size_t i = 0; i < changes.size(); ++i) {
    // An earlier change may have emptied the slot, or given it to another key.
    uint64_t* const slot = slots[i] == nullptr ? nullptr : FindSlot(hashes[i]);
    const Lookup& change = changes[i];
    if (slot == nullptr || RowAt(*slot).key() != change.key) continue;
    Row& row = RowAt(*slot);
    if (change.is_found && Row::UnitsFor(change) <= Row::UnitsFor(row.key_bytes, row.value_bytes)) {
      row.SetValue(change);
      continue;
    }
    *slot = 0;
    if (change.is_found) Append(hashes[i], change);
  }
}

}  // namespace nokv::backend
