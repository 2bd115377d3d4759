// A keyspace with only one key, in which an import builds one value after the other.
//
// The object and its records are in memory, so most values cost no lookup and no write. If the
// records need too much memory, they move to a database in the scratch directory. This database is
// removed when its value is complete.
//
// Hashes, sets and sorted sets write the record of a member once, and read it only to find members
// that come twice. So these records are *appended*: they seem absent, and are passed on after each
// part. The caller must find repeated ones.
//
// Thread-safety: none. After an error, only destroy the object. It may leave files behind.
#pragma once

#include "engine/db.h"
#include "engine/vfs/file_system.h"
#include "gateway/backend/arena.h"
#include "gateway/backend/collection_caches.h"
#include "gateway/backend/key_encoding.h"
#include "gateway/backend/keyspace.h"
#include "gateway/backend/record_changes.h"
#include "gateway/types/field_expiries.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backup {

struct ValueKeyspaceOptions {
  vfs::FileSystem& files;
  std::string directory;  // For the database. It must not exist.
  size_t memory_bytes = 0;
  size_t payload_bytes_max = SIZE_MAX;
  size_t changes_max = SIZE_MAX;
};

class ValueKeyspace final : public backend::Keyspace {
 public:
  using Collection = backend::Collection;
  using Object = backend::Object;
  using RecordSink = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;

  explicit ValueKeyspace(ValueKeyspaceOptions options) : options_(std::move(options)) {}

  void set_now_ms(uint64_t now_ms) { now_ms_ = now_ms; }

  void BeginValue(backend::ObjectType type) {
    only_appends_ = type == backend::ObjectType::kHash || type == backend::ObjectType::kSet;
    appends_members_ = type == backend::ObjectType::kSortedSet;
  }

  // Call this between the parts of a value. It may end the batch, and pass on records.
  absl::Status LimitMemory(RecordSink sink);

  // Null if the key is absent.
  Object* object() { return has_object_ ? &object_ : nullptr; }

  // Passes on the object's remaining records with their encoded keys, and then forgets the value.
  absl::Status EndValue(RecordSink sink);

  uint64_t now_ms() const override { return now_ms_; }

  absl::StatusOr<const Object*> Find(int, std::string_view) override { return object(); }

  // Keeps the object even if it has expired.
  absl::Status Put(int, std::string_view, const Object& object) override;
  absl::StatusOr<bool> Remove(int, std::string_view) override;
  absl::StatusOr<Collection> NewCollection(int database, std::string_view key) override;
  absl::Status ReadRecords(std::span<backend::RecordRead> reads) override;
  absl::Status VisitRecords(std::span<const backend::RecordRange> ranges,
                            backend::RecordVisitor visit) override;

  void PutRecord(const Collection& collection, std::string_view key,
                 std::string_view value) override;

  void PutRecordCopy(const Collection& collection, std::string_view key,
                     std::string_view value) override {
    if (IsAppended(key)) return PutRecord(collection, key, Keep(value));
    changes_.SetCopy(arena_, collection, key, value);
  }

  void RemoveRecord(const Collection& collection, std::string_view key) override {
    if (IsAppended(key)) return;
    changes_.Set(arena_, collection, key, {.value = {}, .is_present = false});
  }

  std::unique_ptr<backend::CollectionCache>* CacheOf(const Collection& collection) override {
    return caches_.Of(collection);
  }

  absl::Status Finish(const Collection& collection) override {
    return caches_.Finish(*this, collection);
  }

  absl::Status Clear(std::optional<int>) override { return HasOnlyOneKey(); }

  absl::StatusOr<backend::KeyCounts> Count(int) override { return HasOnlyOneKey(); }

  absl::StatusOr<backend::KeyPage> List(const backend::ListRequest&) override {
    return HasOnlyOneKey();
  }

  absl::StatusOr<backend::KeyStamp> Stamp(int, std::string_view) override {
    return HasOnlyOneKey();
  }

  std::string_view Keep(std::string_view bytes) override { return arena_.Copy(bytes); }

  size_t payload_bytes_max() const override { return options_.payload_bytes_max; }

  size_t changes_max() const override { return options_.changes_max; }

 private:
  static absl::Status HasOnlyOneKey() { return InternalError("an import sees only one key"); }

  bool IsAppended(std::string_view key) const {
    if (only_appends_) return !key.starts_with(types::kExpiryNodeSpace);
    return appends_members_ && key.starts_with(backend::kMemberSpace);
  }

  // Returns the encoded key in reserved memory of the arena.
  std::string_view ReserveKey(const Collection& collection, std::string_view key);
  absl::Status PassAppended(RecordSink sink);
  absl::Status WriteChanges();
  absl::Status PassRecords(RecordSink sink);
  absl::Status RemoveDatabase();

  const ValueKeyspaceOptions options_;
  uint64_t now_ms_ = 0;
  uint64_t next_collection_ = 1;
  bool has_collections_ = false;  // The current value has created one.
  bool only_appends_ = false;
  bool appends_members_ = false;
  bool has_object_ = false;
  Object object_;
  backend::Arena arena_;
  std::vector<backend::Record> appended_;  // With encoded keys.
  backend::RecordChanges changes_;
  backend::CollectionCaches caches_;
  std::unique_ptr<DB> db_;              // Null while all records are in memory.
  std::unique_ptr<Iterator> iterator_;  // Over db_, until the batch ends.
};

}  // namespace nokv::backup
