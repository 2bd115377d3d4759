#include "raftstore/store/split/dead_bytes.h"

#include "raftstore/store/storage/rows.h"

#include <memory>

namespace nokv::store {
namespace {

constexpr uint64_t kRowsPerDeletion = 4;

}  // namespace

// While counts end early, they get rarer. Otherwise a trickle of deletions would cause ever longer
// ones.
bool HasNewDeletions(const DeadBytes& before, uint64_t deleted_rows) {
  return deleted_rows > before.deleted_rows + (before.bytes == 0 ? before.deleted_rows / 4 : 0);
}

absl::StatusOr<DeadBytes> FindDeadBytes(DB& db, const Families& families,
                                        const DeadSearch& search) {
  DeadBytes dead = search.before;
  dead.disk_bytes = search.disk_bytes;
  const bool was_compacted = dead.bytes != 0 && search.disk_bytes < search.before.disk_bytes;
  const bool counts_all = search.must_count || dead.bytes != 0;
  if (!search.must_count && !was_compacted &&
      !HasNewDeletions(search.before, search.deleted_rows)) {
    return dead;
  }
  dead.bytes = 0;
  dead.deleted_rows = search.deleted_rows;
  uint64_t rows_left = counts_all ? UINT64_MAX : kRowsPerDeletion * search.deleted_rows;
  uint64_t live_bytes = 0;
  for (const ColumnFamilyHandle family : families.data) {
    const std::unique_ptr<Iterator> rows =
        db.NewIterator({.column_family = family,
                        .lower_bound = EncodedBound(search.span.start),
                        .upper_bound = EncodedBound(search.span.end)});
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
      if (rows_left-- == 0) return dead;
      live_bytes += rows->key().size();
      live_bytes += rows->value().size();
      if (live_bytes > search.disk_bytes / 3 * 2) return DeadBytes{.disk_bytes = search.disk_bytes};
    }
    RETURN_IF_ERROR(rows->status());
  }
  dead.bytes = search.disk_bytes - live_bytes;
  return dead;
}

}  // namespace nokv::store
