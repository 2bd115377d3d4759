#include "ops/import/follow/skipped_keys.h"

#include "gateway/backend/key_encoding.h"

namespace nokv::backup {
namespace {

constexpr size_t kSkippedPrefixBytes = 9;

// A key that is cut here is too long to be stored, so it can't be confused with one that is stored.
std::string SkippedKey(uint64_t database, std::string_view key) {
  return NumberedKey(kSkippedKeySpace, database).append(key, 0, kKeyBytesMax - kSkippedPrefixBytes);
}

// One key may lack several things, so `what` is a part of the record's key.
std::string KeptKey(uint64_t database, std::string_view what, std::string_view key) {
  return NumberedKey(kKeptKeySpace, database).append(what).append(key).substr(0, kKeyBytesMax);
}

std::unique_ptr<Iterator> RecordsIn(const CopyDatabase& copy, char space) {
  std::unique_ptr<Iterator> records =
      copy.db.NewIterator({.column_family = copy.family, .prefix = std::string(1, space)});
  records->SeekToFirst();
  return records;
}

}  // namespace

absl::Status SkippedKeys::Load() {
  const std::unique_ptr<Iterator> keys = RecordsIn(copy_, kSkippedKeySpace);
  may_have_keys_ = keys->Valid();
  return keys->status();
}

absl::StatusOr<std::optional<std::string>> SkippedKeys::Find(uint64_t database,
                                                             std::string_view key) {
  if (!may_have_keys_) return std::nullopt;
  const std::string record = SkippedKey(database, key);
  if (const auto changed = changes_.find(record); changed != changes_.end()) return changed->second;
  for (const auto& [start, end] : cleared_) {
    if (record >= start && record < end) return std::nullopt;
  }
  return copy_.db.Get(record, {.column_family = copy_.family});
}

void SkippedKeys::Add(std::string_view what, const std::optional<Unsupported::Key>& key) {
  if (!key) {
    changes_[std::string(1, kSkippedContentSpace).append(what)] = "";
    return;
  }
  changes_[SkippedKey(key->database, key->name)] = std::string(what);
  may_have_keys_ = true;
}

void SkippedKeys::AddKept(std::string_view what, const Unsupported::Key& key) {
  changes_[KeptKey(key.database, what, key.name)] = std::string(what);
}

void SkippedKeys::Remove(uint64_t database, std::string_view key) {
  changes_[SkippedKey(database, key)] = std::nullopt;
}

void SkippedKeys::Clear(std::optional<uint64_t> database) {
  if (!may_have_keys_) return;
  std::string start = NumberedKey(kSkippedKeySpace, database.value_or(0));
  std::string end = NumberedKey(kSkippedKeySpace, database ? *database + 1 : UINT64_MAX);
  changes_.erase(changes_.lower_bound(start), changes_.lower_bound(end));
  cleared_.emplace_back(std::move(start), std::move(end));
}

void SkippedKeys::AddTo(WriteBatch* batch) const {
  for (const auto& [start, end] : cleared_) batch->DeleteRange(start, end, copy_.family);
  for (const auto& [record, what] : changes_) {
    if (what) {
      batch->Set(record, *what, copy_.family);
    } else {
      batch->Delete(record, copy_.family);
    }
  }
}

void SkippedKeys::DropChanges() {
  cleared_.clear();
  changes_.clear();
}

absl::Status SkippedKeys::KeepStoredKeys() {
  const std::unique_ptr<Iterator> keys = RecordsIn(copy_, kSkippedKeySpace);
  for (; keys->Valid(); keys->Next()) {
    const uint64_t database = NumberOfKey(keys->key());
    const std::string_view key = keys->key().substr(kSkippedPrefixBytes);
    if (database >= uint64_t{backend::kDatabases} || !backend::KeyFits(key)) continue;
    const std::string object_key = backend::EncodeObjectKey(static_cast<int>(database), key);
    uint64_t expiry_ms = 0;
    ASSIGN_OR_RETURN(const bool is_stored, copy_.db.GetExpiry({}, object_key, &expiry_ms));
    if (!is_stored) continue;
    WriteBatch batch;
    batch.Set(KeptKey(database, keys->value(), key), keys->value(), copy_.family);
    batch.Delete(keys->key(), copy_.family);
    RETURN_IF_ERROR(copy_.db.Write(batch));
  }
  return keys->status();
}

absl::Status SkippedKeys::Report(Unsupported* unsupported) {
  for (const char space : {kSkippedKeySpace, kKeptKeySpace}) {
    const std::unique_ptr<Iterator> keys = RecordsIn(copy_, space);
    for (; keys->Valid(); keys->Next()) {
      const size_t start =
          kSkippedPrefixBytes + (space == kKeptKeySpace ? keys->value().size() : 0);
      const Unsupported::Key key{.database = NumberOfKey(keys->key()),
                                 .name = std::string(keys->key().substr(start))};
      unsupported->Add(keys->value(), key);
    }
    RETURN_IF_ERROR(keys->status());
  }
  const std::unique_ptr<Iterator> others = RecordsIn(copy_, kSkippedContentSpace);
  for (; others->Valid(); others->Next()) unsupported->Add(others->key().substr(1), std::nullopt);
  return others->status();
}

}  // namespace nokv::backup
