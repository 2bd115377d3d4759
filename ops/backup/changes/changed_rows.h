// The rows of a full backup with later changes applied. A scratch database sorts the changes in
// bounded memory, and keeps the newest of each key.
//
// Thread-safety: safe after the last Apply().
#pragma once

#include "engine/db.h"
#include "ops/backup/changes/segment.h"

#include <cstdint>
#include <vector>

namespace nokv::backup {

class ChangedRows final : public RowSource {
 public:
  // `scratch` must be empty. Scans leave out the rows that have expired at `at_ts`.
  ChangedRows(RowSource& base, DB& scratch, uint64_t at_ts)
      : base_(base), scratch_(scratch), at_ts_(at_ts) {}

  absl::Status Apply(const CommittedRow& change);

  // Divides the backup's spans further where the changes have added much.
  absl::StatusOr<std::vector<Span>> Spans() override;

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override;

 private:
  absl::Status Put(const Row& row);

  RowSource& base_;
  DB& scratch_;  // A value is empty for a deletion, and otherwise expiry_ms(8) value.
  const uint64_t at_ts_;
  uint64_t applied_bytes_ = 0;
  bool replaces_users_ = false;
};

}  // namespace nokv::backup
