// A part of a source: the chosen keys and the users, without the ranges that are missing.
//
// A Redis key is included with all of its records, or not at all. After RENAME or MOVE, they lie in
// another slot or database. So Prepare() collects the IDs of the chosen collections, which takes
// about 30 bytes for each large value.
//
// Thread-safety: safe after Prepare().
#pragma once

#include "gateway/backend/keyspace.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

struct Selection {
  std::optional<int> redis_database = {};
  std::string prefix = {};  // With a database, it applies to the names of Redis keys.
  std::vector<KeyRange> missing = {};

  bool has_all_keys() const { return !redis_database && prefix.empty(); }

  // Returns the ranges that may have rows of the chosen keys, in order.
  std::vector<KeyRange> Ranges() const;

  // True if a missing range overlaps `range`.
  bool Lacks(const KeyRange& range) const;

  // Some users without the others could lock everybody out. So then none is included.
  bool LacksUsers() const;
};

class SelectedRows final : public RowSource {
 public:
  SelectedRows(RowSource& source, Selection selection)
      : source_(source), selection_(std::move(selection)) {}

  // Returns the number of keys. Tells `progress` of each Redis key whose records are missing.
  absl::StatusOr<uint64_t> Prepare(Progress& progress);

  absl::StatusOr<std::vector<Span>> Spans() override;

  // Derives the owner rows, because the stored ones may be missing.
  absl::Status Scan(const KeyRange& range, RowVisitor visit) override;

 private:
  absl::Status ScanChosen(const KeyRange& range, RowVisitor visit);
  bool IsChosen(std::string_view key) const;

  RowSource& source_;
  const Selection selection_;
  absl::flat_hash_set<backend::Collection> collections_;
};

}  // namespace nokv::backup
