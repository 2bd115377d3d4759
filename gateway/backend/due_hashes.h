// An embedded database's index of the hashes with expiring fields. Each has one record under the
// expiry of its first field (DueHashKey()). The records of a flushed database stay until they are
// due, unless all databases are flushed.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/key_encoding.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

class DueHashes {
 public:
  explicit DueHashes(DB& db) : db_(db) {}

  // Moves the record of an object from the time `stored_ms`, which is 0 if it had none.
  void Move(std::string_view object_key, uint64_t stored_ms, const Object& object,
            WriteBatch* batch);

  static void Clear(WriteBatch* batch);

  // Returns the first hashes with fields that have expired at `now_ms`.
  absl::StatusOr<std::vector<DecodedKey>> Find(uint64_t now_ms);

 private:
  DB& db_;
  std::string first_ = DueHashBound(0);  // Only tombstones are before this key.
};

}  // namespace nokv::backend
