// Reads the records that a table refers to past the page cache, in key order, before they are
// needed. Several batches are in progress, so the disk works while the caller does.
//
// Thread-safety: none.
#pragma once

#include "engine/db/jobs/value_staging.h"
#include "engine/db/state/stored_value.h"
#include "engine/log/value_log_reader.h"
#include "engine/table/table.h"
#include "engine/vfs/direct_reads.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace nokv {

using ReadersBySegment = std::map<uint32_t, std::shared_ptr<const log::ValueLogReader>>;

class RecordsAhead {
 public:
  // All must outlive this object. `readers` must have all segments that `table` refers to.
  // `staging` may be null.
  RecordsAhead(const table::Table& table, const ReadersBySegment& readers,
               const ValueStaging* staging)
      : readers_(readers), staging_(staging), ahead_(table.NewIterator(/*fill_cache=*/false)) {}

  // Sets `record` to the unchecked record of `entry`. Returns false if the caller must read it: it
  // is in memory, staged or large, or the read has failed. Call it in the order of the table.
  // Entries may be left out.
  bool Take(const table::Entry& entry, std::string* record);

 private:
  static constexpr size_t kBatches = 3;
  static constexpr size_t kValuesPerBatch = 120;
  static constexpr uint64_t kBytesPerBatch = 512 << 10;

  struct Value {
    table::ValueHandle handle;
    std::string record;
  };

  struct Planned {
    StoredValue stored;  // Without its key.
    const log::ValueLogReader* reader;
    bool is_staged = false;
  };

  struct Batch {
    std::deque<Value> values;
    std::optional<vfs::DirectReads> reads;
  };

  // Drops the values before `handle`. Returns false if none is left.
  bool SkipTo(const table::ValueHandle& handle);
  void StartBatches();
  // Fills `planned_` with enough values for a batch.
  void PlanBatch();

  const ReadersBySegment& readers_;
  const ValueStaging* const staging_;
  const std::unique_ptr<table::TableIterator> ahead_;  // At the first entry after `planned_`.
  std::deque<Batch> batches_;
  std::deque<Planned> planned_;  // The values after the batches.
};

}  // namespace nokv
