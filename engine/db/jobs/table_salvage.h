// Finds out what a table has lost, and writes a table with the rest in its place.
//
// A table loses the versions in its unreadable blocks, and those whose values can't be read. A
// damaged entry of a group may still contain intact values, because each has its own checksum.
// These are copied, so that the new table refers to no damaged record.
//
// Thread-safety: none. No compaction may run at the same time.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/db/jobs/own_value_files.h"

#include <set>
#include <span>
#include <utility>
#include <vector>

namespace nokv {

struct PlacedTable {
  uint16_t family = 0;
  uint32_t level = 0;
  lsm::TableRef file;
};

using DamagedRecords = std::set<std::pair<uint32_t, uint32_t>>;  // Segment and ordinal.

struct LostVersions {
  LostKeys keys;
  Sequence sequence = 0;  // Of a single value. 0 for a block.
  uint64_t expiry_ms = 0;

  // False if no reader can ask for the value any more.
  bool IsNeeded(const JobContext& context) const;
};

class TableSalvage {
 public:
  // All arguments must outlive the object.
  TableSalvage(const JobContext& context, const lsm::Version& version, const PlacedTable& table,
               const DamagedRecords& damaged)
      : context_(context), version_(version), table_(table), damaged_(damaged), values_(context) {}

  absl::StatusOr<std::vector<LostVersions>> Examine();

  // Installs the new table. Changes nothing and returns false if that would drop needed versions
  // outside `discardable`.
  absl::StatusOr<bool> Rewrite(std::span<const LostKeys> discardable);

 private:
  // Fills `lost_`. Adds the other versions to `outputs`, unless it is null.
  absl::Status Walk(lsm::TableOutputs* outputs);
  absl::Status RescueValue(table::Entry& entry, bool copies);
  absl::StatusOr<bool> Write(std::span<const LostKeys> discardable, lsm::TableOutputs& outputs);

  const JobContext& context_;
  const lsm::Version& version_;
  const PlacedTable& table_;
  const DamagedRecords& damaged_;
  OwnValueFiles values_;
  std::vector<LostVersions> lost_;
};

}  // namespace nokv
