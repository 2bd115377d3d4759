// Writes the rows that another store has sent, as bulk loads.
//
// This is for ranges without rows here, as in a new replica. Each row is then written once, and is
// usually never merged. If many of the rows are here already, write only Difference() (rows.h).
//
// Rows are visible and durable after each load of `load_bytes`, and after Commit(). A copy that is
// interrupted finds them, and continues behind them.
//
// Thread-safety: none. The calls wait for the disk, so make them in the background.
#pragma once

#include "engine/db.h"
#include "raftstore/store/storage/rows.h"

#include <cstdint>
#include <memory>
#include <string_view>

namespace nokv::store {

class RowIngest {
 public:
  static constexpr uint64_t kLoadBytes = 64 << 20;

  // `db` must outlive the object.
  explicit RowIngest(DB& db, uint64_t load_bytes = kLoadBytes) : db_(db), load_bytes_(load_bytes) {}

  // Adds the rows of `range`, as ReadRows() returns them. The ranges of a family must follow each
  // other. DataLoss, without any effect, if `rows` is malformed, out of order or has keys outside
  // the range. After any other error the rows since the last load are lost.
  absl::Status Add(const RowRange& range, std::string_view rows);

  // Makes all rows visible and durable. After an error, those since the last load are lost.
  absl::Status Commit();

 private:
  absl::Status AddChecked(const RowRange& range, std::string_view rows);

  DB& db_;
  const uint64_t load_bytes_;
  std::unique_ptr<BulkLoad> load_;  // Null if there are no rows since the last load.
};

}  // namespace nokv::store
