#include "gateway/backend/eviction/data_size.h"

#include "gateway/backend/engine_expiry.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/key_index.h"
#include "gateway/backend/object_encoding.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace nokv::backend {
namespace {

// The size of an empty keyspace. As in Redis, `maxmemory 1` refuses even the first write.
constexpr uint64_t kEmptyBytes = 64;
constexpr uint64_t kRowOverheadBytes = 16;
constexpr size_t kSizesTogether = 16;  // Their values may be in memory at the same time.
constexpr size_t kDeletedRangesMax = 4096;

}  // namespace

uint64_t RowBytes(std::string_view key, std::string_view value) {
  return kRowOverheadBytes + key.size() + value.size();
}

bool IsClientRow(std::string_view key) {
  return key.size() > 2 && key[0] == kSystemByte && key[1] == kObjectSpace &&
         DatabaseOf(key) < kDatabases;
}

std::vector<RowSize> ReadRowSizes(DB& db, std::span<const std::string_view> keys) {
  std::vector<RowSize> sizes;
  sizes.reserve(keys.size());
  std::array<Lookup, kSizesTogether> lookups;
  PinnedValues values;
  while (sizes.size() < keys.size()) {
    const auto some =
        std::span(lookups).first(std::min(kSizesTogether, keys.size() - sizes.size()));
    for (size_t i = 0; i < some.size(); ++i) some[i] = {.key = keys[sizes.size() + i]};
    const bool are_read = db.MultiGet({}, some, &values).ok();
    for (Lookup& row : some) {
      RowSize& size = sizes.emplace_back();
      size.is_unreadable = !are_read && !db.MultiGet({}, std::span(&row, 1), &values).ok();
      if (size.is_unreadable || !row.is_found) continue;
      size = {.bytes = RowBytes(row.key, row.value), .expiry_ms = row.expiry_ms};
      Object object;
      if (row.expiry_ms == 0 || !DecodeObject(row.value, &object).ok()) continue;
      size.is_volatile = object.key_expiry_ms() != 0;
      object.fields = {};  // So that HasRecords() is true only for a collection.
      size.expiry_ms = EngineExpiryOf(object);
    }
  }
  return sizes;
}

// The effects of a batch on the counted rows.
struct DataSize::Effects {
  std::array<bool, kDatabases> is_cleared{};
  std::vector<DeletedRange> ranges;
  KeyIndex index;  // A batch can change a record several times.
  std::vector<std::string_view> keys;
  std::vector<RowSize> sizes;
  std::vector<uint64_t> removed_expiries_ms;
};

DataSize::DataSize(DB& db, Clock& clock, KeySamplers& samplers)
    : db_(db),
      clock_(clock),
      samplers_(samplers),
      started_ms_(clock.WallMillis()),
      cursor_(SpaceStart(kObjectSpace, 0)) {}

uint64_t DataSize::bytes() const {
  return std::accumulate(bytes_.begin(), bytes_.end(), kEmptyBytes);
}

void DataSize::Replace(std::string_view key, const RowSize& before, const RowSize& after) {
  uint64_t& bytes = bytes_[static_cast<size_t>(DatabaseOf(key))];
  is_stale_ |= before.is_unreadable || before.bytes > bytes;
  bytes = bytes - std::min(bytes, before.bytes) + after.bytes;
  if (after.bytes == 0 || IsRecordKey(key)) return;
  if (before.bytes == 0) samplers_.all.Offer(key);
  const uint64_t expiry_ms = ObjectExpiryOf(after.expiry_ms);
  if (expiry_ms != 0 && ObjectExpiryOf(before.expiry_ms) == 0) {
    samplers_.expiring.Offer(ExpiryKey(expiry_ms, key));
  }
}

absl::Status DataSize::Count(uint64_t bytes_max) {
  if (!is_counting()) return absl::OkStatus();
  const std::string end = SpaceStart(kObjectSpace, kDatabases);
  const std::unique_ptr<Iterator> rows = db_.NewIterator({.upper_bound = end});
  uint64_t read_bytes = 0;
  for (rows->Seek(cursor_); rows->Valid(); rows->Next()) {
    cursor_ = rows->key();
    if (read_bytes >= bytes_max) return absl::OkStatus();
    const uint64_t bytes = RowBytes(cursor_, rows->value());
    if (!rows->Valid()) {
      if (!absl::IsDataLoss(rows->status())) return rows->status();
      cursor_ += '\0';  // A damaged value must not turn the limit off.
      return absl::OkStatus();
    }
    Replace(cursor_, {}, {.bytes = bytes, .expiry_ms = rows->expiry_ms()});
    read_bytes += bytes;
    cursor_ += '\0';
  }
  RETURN_IF_ERROR(rows->status());
  cursor_ = end;
  return absl::OkStatus();
}

void DataSize::Subtract(uint64_t bytes_max) {
  for (uint64_t read_bytes = 0; !deleted_.empty(); deleted_.pop_front()) {
    DeletedRange& range = deleted_.front();
    Iterator& rows = *range.rows;
    for (rows.Seek(range.start); rows.Valid() && rows.key() < range.end; rows.Next()) {
      range.start = rows.key();
      if (read_bytes >= bytes_max) return;
      const uint64_t bytes = RowBytes(range.start, rows.value());
      if (!rows.Valid()) break;
      Replace(range.start, {.bytes = bytes}, {});
      read_bytes += bytes;
    }
    is_stale_ |= !rows.status().ok();
  }
}

void DataSize::Collect(const Change& change, Effects& effects) {
  if (change.kind == ChangeKind::kDelete) {
    if (const std::optional<DecodedExpiry> record = DecodeExpiryKey(change.key)) {
      effects.removed_expiries_ms.push_back(record->expiry_ms);
    }
  }
  if (!IsClientRow(change.key) || change.key >= cursor_) return;
  if (change.kind != ChangeKind::kDeleteRange) {
    const uint32_t number = effects.index.NumberOf(change.key);
    if (number == effects.keys.size()) effects.keys.push_back(change.key);
    effects.sizes.resize(effects.keys.size());
    effects.sizes[number] = {
        .bytes = change.kind == ChangeKind::kSet ? RowBytes(change.key, change.value) : 0,
        .expiry_ms = change.expiry_ms};
  } else if (!IsRecordKey(change.key)) {
    effects.is_cleared[static_cast<size_t>(DatabaseOf(change.key))] = true;
  } else if (deleted_.size() + effects.ranges.size() == kDeletedRangesMax) {
    is_stale_ = true;
  } else {
    std::shared_ptr<Iterator> rows =
        effects.ranges.empty() ? db_.NewIterator() : effects.ranges[0].rows;
    effects.ranges.push_back({.rows = std::move(rows),
                              .start = std::string(change.key),
                              .end = std::min(std::string(change.value), cursor_)});
  }
}

absl::Status DataSize::Write(const WriteBatch& batch, absl::FunctionRef<absl::Status()> write) {
  Effects effects;
  batch.ForEach([&](const Change& change) { Collect(change, effects); });
  const std::vector<RowSize> before = ReadRowSizes(db_, effects.keys);
  RETURN_IF_ERROR(write());

  // The engine hides an object that the gateway removes too late, as after a jump of the clock.
  const uint64_t now_ms = clock_.WallMillis();
  for (const uint64_t expiry_ms : effects.removed_expiries_ms) {
    const uint64_t hidden_ms = expiry_ms + kEngineExpiryDelayMs;
    is_stale_ |= started_ms_ < hidden_ms && hidden_ms <= now_ms;
  }
  const auto is_cleared = [&](std::string_view key) {
    return effects.is_cleared[static_cast<size_t>(DatabaseOf(key))];
  };
  deleted_.insert(deleted_.end(), effects.ranges.begin(), effects.ranges.end());
  std::erase_if(deleted_, [&](const DeletedRange& range) { return is_cleared(range.start); });
  for (size_t i = 0; i < bytes_.size(); ++i) {
    if (effects.is_cleared[i]) bytes_[i] = 0;
  }
  for (size_t i = 0; i < before.size(); ++i) {
    Replace(effects.keys[i], is_cleared(effects.keys[i]) ? RowSize() : before[i], effects.sizes[i]);
  }
  return absl::OkStatus();
}

}  // namespace nokv::backend
