// Remembers the keys that the source has, but the copy leaves out. Later commands on such a key
// would otherwise create a part of its value.
//
// Changes stay in memory until AddTo() puts them into a write batch.
//
// Thread-safety: none.
#pragma once

#include "ops/import/follow/records.h"
#include "ops/import/rdb/unsupported.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backup {

class SkippedKeys {
 public:
  explicit SkippedKeys(const CopyDatabase& copy) : copy_(copy) {}

  // Call this first if the database may have records.
  absl::Status Load();

  // False if no key is skipped.
  bool may_have_keys() const { return may_have_keys_; }

  // Returns why the key is skipped, or nullopt if it isn't.
  absl::StatusOr<std::optional<std::string>> Find(uint64_t database, std::string_view key);

  void Add(std::string_view what, const std::optional<Unsupported::Key>& key);

  // Notes a key that the copy has, but without `what`. It is only reported.
  void AddKept(std::string_view what, const Unsupported::Key& key);

  void Remove(uint64_t database, std::string_view key);

  // Removes the keys of one database, or of all.
  void Clear(std::optional<uint64_t> database);

  void AddTo(WriteBatch* batch) const;

  // Forgets the changes, because they were written or have failed.
  void DropChanges();

  // Call this after an RDB file. Keys that the database has lack only an addition to their values.
  // They are still reported, but no longer skipped.
  absl::Status KeepStoredKeys();

  // Names all that is stored.
  absl::Status Report(Unsupported* unsupported);

 private:
  const CopyDatabase copy_;
  bool may_have_keys_ = false;
  std::vector<std::pair<std::string, std::string>> cleared_;  // Ranges; before `changes_`.
  std::map<std::string, std::optional<std::string>> changes_;
};

}  // namespace nokv::backup
