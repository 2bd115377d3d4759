// Finds the parts of an embedded database that a cluster must get in another form.
//
// A conversion changes rows in distant places: a long element gets pieces before its record, and
// its object gets a flag. Neither an object nor the engine knows the sizes of the records. So the
// whole database is read once before its first row is passed on.
//
// Thread-safety: a value.
#pragma once

#include "backup/embedded/row_forms.h"
#include "backup/rows/progress.h"
#include "backup/rows/row.h"
#include "engine/db.h"
#include "gateway/backend/collection.h"

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace nokv::backup {

// A range of keys whose rows are not the stored ones.
struct Rewrite {
  enum class Kind : uint8_t {
    kNothing,       // The records of a dropped collection.
    kCounts,        // The counts and the journal of the sorted set at `source`.
    kValuePieces,   // The pieces of the record at `source`.
    kStringPieces,  // The pieces of the string at `source`.
  };

  Kind kind = Kind::kNothing;
  std::string end = {};
  std::string source = {};
};

struct ClusterPlan {
  std::vector<Span> spans = {};
  std::map<std::string, Rewrite, std::less<>> rewrites = {};  // By their starts. None overlap.
  absl::flat_hash_set<backend::Collection> getting_pieces = {};
  std::map<std::string, backend::Collection, std::less<>> long_strings = {};  // By encoded keys.
  Misfits misfits = {};
};

// Reads the default column family.
absl::StatusOr<ClusterPlan> PlanForCluster(DB& db, const Snapshot& snapshot, Progress& progress);

// Returns an ID above those of all stored collections. Long strings get it.
absl::StatusOr<uint64_t> UnusedCollectionId(DB& db, const Snapshot* snapshot);

// Moves the iterator to the next key, or past the whole expiry index if it is in there.
void SkipKey(Iterator& rows, KeyKind kind);

}  // namespace nokv::backup
