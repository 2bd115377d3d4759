// Finds the parts of an embedded database that a cluster must get in another form.
//
// A conversion changes rows in distant places: a long element gets chunks before its record, and
// its object gets a flag. Neither an object nor the engine knows the sizes of the records. So the
// whole database is read once before its first row is passed on.
//
// Thread-safety: the plan is a value; DroppedRecords has none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/collection.h"
#include "gateway/backend/key_encoding.h"
#include "ops/backup/embedded/row_forms.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <absl/container/flat_hash_set.h>

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

// A range of keys whose rows are not the stored ones.
struct Rewrite {
  enum class Kind : uint8_t {
    kCounts,        // The counts and the journal of a sorted set at or shortly after `source`.
    kValueChunks,   // The chunks of the record at `source`.
    kStringChunks,  // The chunks of the string at `source`.
  };

  Kind kind = Kind::kCounts;
  std::string start = {};
  std::string end = {};
  std::string source = {};
};

// A sorted set with a journal. There may be millions, so this has a small, fixed size.
struct JournaledSet {
  std::array<char, backend::kRecordPrefixBytes> prefix = {};  // Names the records.
  uint8_t database = 0;  // With `place`, this locates the object, which may have been renamed.
  uint64_t place = 0;
};

struct ClusterPlan {
  // Returns the first rewrite that ends after `key`. Rewrites don't overlap.
  std::optional<Rewrite> NextRewrite(std::string_view key) const;

  std::vector<Span> spans = {};
  std::map<std::string, Rewrite, std::less<>> chunks = {};  // By their starts.
  std::deque<JournaledSet> journals = {};                   // Sorted by their prefixes.
  absl::flat_hash_set<backend::Collection> getting_chunks = {};
  std::map<std::string, backend::Collection, std::less<>> long_strings = {};  // By encoded keys.
  Misfits misfits = {};
};

// Recognizes the records of dropped collections, with one lookup for each collection.
class DroppedRecords {
 public:
  DroppedRecords(DB& db, const Snapshot& snapshot) : db_(db), snapshot_(snapshot) {}

  // `rows` must be at a record. If its collection is dropped, this moves `rows` past the collection
  // and returns true.
  absl::StatusOr<bool> Skip(Iterator& rows);

 private:
  DB& db_;
  const Snapshot& snapshot_;
  std::string kept_prefix_;  // Names the last collection that was not dropped.
};

// Reads the default column family.
absl::StatusOr<ClusterPlan> PlanForCluster(DB& db, const Snapshot& snapshot, Progress& progress);

// Returns an ID above those of all stored collections. Long strings get it.
absl::StatusOr<uint64_t> UnusedCollectionId(DB& db, const Snapshot* snapshot);

// Moves the iterator to the next key, or past the whole expiry index if it is in there.
void SkipKey(Iterator& rows, KeyKind kind);

}  // namespace nokv::backup
