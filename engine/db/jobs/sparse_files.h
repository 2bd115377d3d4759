// Finds files that are kept for records of which rows need only small parts, and the compaction
// that copies these parts out.
//
// Rows of a store refer to parts of group entries. One row keeps its whole entry, and garbage
// collection moves whole records. A table alone can't tell whether the rest of an entry is dead or
// belongs to other tables. So the bytes that all tables need are summed up for each file. They are
// not stored: each table is read once to count them.
//
// Invariant: a copied value has a record of its own, and is never chosen again.
//
// Thread-safety: none; used only by the running compaction.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/lsm/compaction_picker.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

namespace nokv {

class SparseFiles {
 public:
  struct Choice {
    bool is_counting = false;  // Tables are left to count: ask again.
    std::optional<lsm::Compaction> compaction = {};
    std::set<uint32_t> segments = {};  // The compaction copies the values that are in these.
  };

  explicit SparseFiles(const JobContext& context) : context_(context) {}

  // Reads about one table. Call it when no other compaction is due.
  absl::StatusOr<Choice> Choose(const std::shared_ptr<const lsm::Version>& version);

 private:
  // By segment: the bytes that are freed for each byte that is copied out of it.
  using Yields = std::map<uint32_t, double>;

  bool IsDue(const std::shared_ptr<const lsm::Version>& version);
  // True if all tables of `version` are counted.
  absl::StatusOr<bool> CountSome(const lsm::Version& version);
  Yields FindSparse(const lsm::Version& version) const;
  double FreedBy(const lsm::TableList& tables, const Yields& yields) const;
  Choice ChooseBest(const lsm::Version& version, uint64_t room_bytes) const;

  const JobContext context_;
  // By the number of a table: the bytes that it needs of each segment in its summary.
  std::map<uint64_t, std::vector<uint64_t>> needed_;
  std::weak_ptr<const lsm::Version> settled_;  // The last version in which nothing was found.
  std::optional<uint64_t> settled_nanos_;      // When that was, or the time of the first call.
};

}  // namespace nokv
