#include "raftstore/store/storage/lock_index.h"

#include <memory>

namespace nokv::store {
namespace {

constexpr size_t kKeyOverheadBytes = 40;

}  // namespace

absl::Status LockIndex::Load(DB& db, ColumnFamilyHandle locks) {
  IteratorOptions options;
  options.column_family = locks;
  options.keys_only = true;
  const std::unique_ptr<Iterator> rows = db.NewIterator(options);
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) Set(rows->key());
  return rows->status();
}

void LockIndex::DeleteRange(std::string_view start, std::string_view end) {
  const auto last = end.empty() ? keys_.end() : keys_.lower_bound(end);
  const auto first = keys_.lower_bound(start);
  for (auto key = first; key != last; ++key) bytes_ -= key->size() + kKeyOverheadBytes;
  keys_.erase(first, last);
}

void LockIndex::Set(std::string_view key) {
  if (keys_.emplace(key).second) bytes_ += key.size() + kKeyOverheadBytes;
}

void LockIndex::Delete(std::string_view key) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  bytes_ -= key.size() + kKeyOverheadBytes;
  keys_.erase(found);
}

}  // namespace nokv::store
