// Copies values of a table to value files of their own, in key order. engine/lsm/value_order.h says
// when that is worth it for scans, and sparse_files.h when it frees space.
//
// The old copies stay readable until garbage collection frees them: older versions of the database
// still refer to them.
//
// Thread-safety: none.
#pragma once

#include "engine/db/jobs/own_value_files.h"
#include "engine/db/jobs/records_ahead.h"
#include "engine/db/scan/read_ahead.h"
#include "engine/lsm/version.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv {

class ValueSorter {
 public:
  // `table` belongs to `column_family` of `version`. Keeps the files open that have its values.
  // `staging` may be null.
  ValueSorter(const JobContext& context, uint16_t column_family, const lsm::Version& version,
              const lsm::TableFile& table, ValueStaging* staging);

  // Makes Move() pass over the values in other segments, and over all after about `bytes_max`. Only
  // for a database with groups. Call it before the first Move().
  void LimitTo(const std::set<uint32_t>& segments, uint64_t bytes_max);

  // Copies the value of `entry`, and makes the entry refer to the copy. Call it in key order.
  absl::Status Move(table::Entry& entry);

  // The values that may have a place in the point table. Call it once, after the last Move().
  std::vector<MovedValues> TakeMoved();

  OwnValueFiles& files() { return files_; }

  const OwnValueFiles& files() const { return files_; }

 private:
  // How many of the next values the sorter looks at.
  static constexpr size_t kReadsAhead = 256;

  // The values are stored in another order than their keys. So reads of many values are started
  // before the first is needed: from the disk, or from memory to the processor's cache.
  void StartReadsAfter(std::string_view key);

  // Returns the checked value, in place or in `scratch_`.
  absl::StatusOr<std::string_view> Read(const table::Entry& entry);

  void NoteMove(const table::Entry& entry, const table::ValueHandle& to);

  const uint16_t column_family_;
  ValueStaging* const staging_;
  const std::shared_ptr<const table::Table> table_;
  const std::unique_ptr<table::TableIterator> ahead_;  // At the next value whose read is started.
  size_t started_ = 0;                                 // Reads started for values after this one.
  // The handles of these values: the next one is next_handles_[seen_ - started_], modulo its size.
  std::array<table::ValueHandle, kReadsAhead> next_handles_;
  size_t seen_ = 0;
  ReadAhead read_ahead_;
  ReadersBySegment readers_;  // Of the segments whose values are copied.
  uint64_t copied_bytes_ = 0;
  uint64_t copied_bytes_max_ = UINT64_MAX;
  std::optional<RecordsAhead> direct_;  // Replaces StartReadsAfter() if the page cache is bypassed.
  OwnValueFiles files_;
  std::map<std::pair<uint32_t, uint32_t>, MovedValues> moved_;  // By old and new segment.
  std::string scratch_;
};

}  // namespace nokv
