// Stores an object as a header and a sorted map of records. For types with several kinds of
// records, such as streams. It has two storage formats:
//
//   small: packed.h; the first entry is the header, then the key and the value of each record
//   large: payload = header, and the records are those of the object's collection
//
// The object becomes large when it no longer fits into kPackedBytesMax. It stays large until it is
// deleted. Callers don't see the difference. Keys and values can have any size, but long keys are
// ordered only by their heads (long_records.h).
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/long_records.h"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

class RecordMap {
 public:
  // `object` is the object at the key, or null if the key is absent.
  RecordMap(backend::Keyspace& keyspace, int database, std::string_view key,
            backend::ObjectType type, const backend::Object* object);

  // Returns an empty header for a new object.
  std::string_view header() const { return header_; }

  bool is_large() const { return static_cast<bool>(object_.collection); }

  // False if all keys are in their exact order.
  bool may_have_long_keys() const { return object_.has_chunks; }

  // Reads several records in one request, so that Find() needs none for them. On a cluster, each
  // request takes a round trip.
  absl::Status Load(std::span<const std::string> keys);

  // The value is valid until the object is stored.
  absl::StatusOr<std::optional<std::string_view>> Find(std::string_view key);

  // Returns for each key whether it has a record.
  absl::StatusOr<std::vector<bool>> Contains(std::span<const std::string> keys);

  // Works like Keyspace::VisitRecords(), but ignores RecordRange::collection. The visitor must not
  // change the records.
  absl::Status Visit(std::span<backend::RecordRange> ranges, backend::RecordVisitor visit);

  // Changes take effect when Store() is called.
  absl::Status Put(std::string_view key, std::string_view value);
  void Remove(std::string_view key);

  // Moves the records in the ranges to a new collection, so that the backend removes all others.
  // The object must be large. Returns false and changes nothing if the ranges have more than
  // kKeptRecordsMax records or 8 MiB.
  static constexpr size_t kKeptRecordsMax = 10'000;
  absl::StatusOr<bool> KeepOnly(std::span<backend::RecordRange> ranges);

  // Returns how many records were put so far.
  uint64_t put_count() const { return put_count_; }

  // Returns true if the last change of the object belongs to the same batch or transaction. Steps
  // of background work must then wait: on a cluster each would need the result of the one before,
  // so a block or a script with many commands would never end in time.
  bool has_changed() { return keyspace_.HasChanged(database_, key_); }

  size_t changes_max() const { return keyspace_.changes_max(); }

  absl::Status Store(std::string_view header);

  // As Store(), for an object that exists. Clients that watch or track the key don't notice the
  // change (Keyspace::PutQuietly()).
  absl::Status StoreQuietly(std::string_view header);

 private:
  using Records = std::vector<backend::Record>;

  Records::iterator LowerBound(std::string_view key);
  bool VisitPacked(size_t index, const backend::RecordRange& range, backend::RecordVisitor visit);
  absl::Status MakeLarge();
  absl::Status MakePayload(std::string_view header);

  backend::Keyspace& keyspace_;
  const int database_;
  const std::string_view key_;
  backend::Object object_;
  RecordWriter writer_;
  std::shared_ptr<const std::string> owner_;  // Owns the payload that `records_` refers to.
  std::string_view header_;
  Records records_;  // Used only if the object is small.
  size_t bytes_ = 0;
  uint64_t put_count_ = 0;
  // Used only if the object is large: the records that were read, or nullopt for absent ones.
  std::map<std::string, std::optional<std::string_view>, std::less<>> loaded_;
};

}  // namespace nokv::types
