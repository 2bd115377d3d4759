// Turns objects into the rows of a new embedded database, without reading anything. The rows are
// those that EmbeddedBackend would have written. Restores and imports use this.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/format_record.h"
#include "gateway/backend/keyspace.h"

#include <absl/functional/function_ref.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::backend {

// Gets a row for the engine, which is valid only during the call. The rows come in no order.
using EngineRowSink = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value,
                                                     uint64_t engine_expiry_ms)>;

class ObjectRows {
 public:
  // Passes on the object's row and its record in the expiry index. `object_key` is encoded, and
  // each may come only once. The caller stores the records of the object's collection.
  absl::Status Add(std::string_view object_key, const Object& object, EngineRowSink sink);

  // For a collection whose records are stored, but which no object owns. A gateway removes them.
  absl::Status AddDropped(const Collection& collection, EngineRowSink sink);

  // For a database with rows of users, which the caller stores.
  void NoteUsers() { format_.has_chunks_or_users = true; }

  // Passes on the counts and the format record. Call this after the last object.
  absl::Status Finish(EngineRowSink sink) const;

 private:
  std::array<KeyCounts, kAllDatabases> counts_{};
  FormatRecord format_;
  std::string encoded_;
};

}  // namespace nokv::backend
