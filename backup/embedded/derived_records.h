// Writes the records that an embedded database needs beside its Redis objects: the expiry index,
// the numbers of keys, and the format (gateway/backend/key_encoding.h). For code that stores
// objects without backend::EmbeddedBackend, in a database that had no Redis data before.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/format_record.h"
#include "gateway/backend/keyspace.h"

#include <array>
#include <string_view>

namespace nokv::backup {

class DerivedRecords {
 public:
  // `db` must outlive this object.
  explicit DerivedRecords(DB& db) : db_(db) {}

  // Call this once for each stored object, in any order. `key` is encoded. The payload is not used.
  absl::Status AddObject(std::string_view key, const backend::Object& object);

  // Call this for a collection with stored records that no object owns. A gateway removes them.
  absl::Status AddDropped(const backend::Collection& collection);

  // Writes the rest, or nothing if nothing was added. This doesn't sync.
  absl::Status Finish();

 private:
  void NoteId(const backend::Collection& collection);
  absl::Status WriteIfFull();

  DB& db_;
  WriteBatch batch_;
  std::array<backend::KeyCounts, backend::kAllDatabases> counts_{};
  backend::FormatRecord format_;
  bool has_data_ = false;
};

}  // namespace nokv::backup
