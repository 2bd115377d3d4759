#include "raftstore/store/storage/lock_index.h"

#include "raftstore/store/storage/rows.h"

#include <memory>

namespace nokv::store {
namespace {

constexpr size_t kKeyOverheadBytes = 40;

}  // namespace

absl::Status LockIndex::Load(DB& db, ColumnFamilyHandle locks, const RegionRanges& regions) {
  if (absl::Status status = LoadSpan(db, locks, {}); !absl::IsDataLoss(status)) return status;
  for (const RegionId region : regions.OwnersOf({}, SIZE_MAX)) {
    missing_.push_back({.span = *regions.Find(region)});
  }
  LoadMissing(db, locks);
  return absl::OkStatus();
}

void LockIndex::LoadMissing(DB& db, ColumnFamilyHandle locks) {
  for (Missing& missing : missing_) missing.why = LoadSpan(db, locks, missing.span);
  std::erase_if(missing_, [](const Missing& missing) { return missing.why.ok(); });
}

absl::Status LockIndex::CheckComplete(const Region& region) const {
  for (const auto& [span, why] : missing_) {
    const bool is_before = !span.end.empty() && span.end <= region.start_key;
    const bool is_after = !region.end_key.empty() && region.end_key <= span.start;
    if (!is_before && !is_after) return why;
  }
  return absl::OkStatus();
}

absl::Status LockIndex::LoadSpan(DB& db, ColumnFamilyHandle locks, const KeySpan& span) {
  IteratorOptions options;
  options.lower_bound = EncodedBound(span.start);
  options.upper_bound = EncodedBound(span.end);
  options.column_family = locks;
  options.keys_only = true;
  const std::unique_ptr<Iterator> rows = db.NewIterator(options);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) Set(rows->key());
  return rows->status();
}

void LockIndex::DeleteRange(std::string_view start, std::string_view end) {
  const auto last = end.empty() ? keys_.end() : keys_.lower_bound(end);
  const auto first = keys_.lower_bound(start);
  for (auto key = first; key != last; ++key) bytes_ -= key->first.size() + kKeyOverheadBytes;
  keys_.erase(first, last);
}

void LockIndex::Set(std::string_view key) {
  const bool is_new = keys_.insert_or_assign(std::string(key), Floor()).second;
  if (is_new) bytes_ += key.size() + kKeyOverheadBytes;
}

void LockIndex::Delete(std::string_view key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  bytes_ -= key.size() + kKeyOverheadBytes;
  keys_.erase(found);
}

}  // namespace nokv::store
