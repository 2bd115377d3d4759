// Merges tables, or writes a memtable to tables, in bounded steps. Keys, handles and small values
// are rewritten. Large values stay in the log, unless the job is told to move them.
//
// Thread-safety: none; one job, one thread at a time.
#pragma once

#include "engine/base/status.h"
#include "engine/lsm/level_iterator.h"
#include "engine/lsm/version_edit.h"
#include "engine/lsm/version_filter.h"
#include "engine/table/table_builder.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::lsm {

std::string TableFileName(uint64_t number);  // "000042.sst"

struct OutputOptions {
  vfs::FileSystem* files = nullptr;
  std::string directory;
  std::function<uint64_t()> next_number;
  table::BuilderOptions builder;
  uint64_t table_bytes_target = UINT64_MAX;
  uint64_t value_bytes_target = UINT64_MAX;  // Log bytes that one table may refer to.
  uint16_t column_family = 0;
  uint32_t level = 0;
};

// Writes the versions that the filter keeps, in order. Starts a new table only where the key
// changes, and splits range tombstones at table boundaries.
class TableOutputs {
 public:
  // `tombstones`: the fragments to write, ascending and not overlapping, each with the sequences to
  // keep.
  TableOutputs(const OutputOptions& options, std::vector<RangeTombstones::Fragment> tombstones)
      : options_(options), tombstones_(std::move(tombstones)) {}

  // Adds a fragment after all others. Requires that no entry at or after its start was added.
  void AddTombstone(RangeTombstones::Fragment tombstone) {
    tombstones_.push_back(std::move(tombstone));
  }

  absl::Status Add(const table::Entry& entry);
  absl::Status Finish();

  // Whether an entry with this key, if it is added now, goes to the first table.
  bool IsForFirstTable(std::string_view key) const { return tables_.empty() && !EndsBefore(key); }

  // Removes all tables written so far, after a failed or cancelled job.
  void Discard();

  const std::vector<NewTable>& tables() const { return tables_; }

  uint64_t bytes_written() const;  // Of finished tables.

 private:
  absl::Status Open();
  // Whether the open table is large enough to end before `key`.
  bool EndsBefore(std::string_view key) const;
  // Finishes the open table, whose keys are below `end`. Empty `end`: the last table.
  absl::Status Cut(std::string_view end);
  void AddTombstonesBefore(std::string_view end);

  const OutputOptions options_;
  std::vector<RangeTombstones::Fragment> tombstones_;
  size_t next_tombstone_ = 0;
  std::unique_ptr<vfs::WritableFile> file_;
  std::unique_ptr<table::TableBuilder> builder_;
  uint64_t open_number_ = 0;
  std::vector<NewTable> tables_;
};

// One flush or compaction.
class CompactionJob {
 public:
  // `inputs` are the versions to merge. The job sets `filter_options.range_tombstones` from
  // `tombstones`.
  CompactionJob(const OutputOptions& output,
                std::vector<std::unique_ptr<table::TableIterator>> inputs,
                std::vector<table::RangeTombstone> tombstones, VersionFilterOptions filter_options,
                const std::function<bool(std::string_view, std::string_view)>& is_bottom_for_range);

  // Calls `move` for each large value that the first new table refers to. `move` copies the value
  // and changes the entry's handle. Call MoveFirstValues() before the first step.
  void MoveFirstValues(std::function<absl::Status(table::Entry&)> move) { move_ = std::move(move); }

  // Processes up to `entries` versions. True when all outputs are complete and synced.
  absl::StatusOr<bool> Step(size_t entries);

  TableOutputs& outputs() { return outputs_; }

  uint64_t entries_read() const { return entries_read_; }

  uint64_t entries_dropped() const { return entries_dropped_; }

 private:
  const std::unique_ptr<const RangeTombstones> tombstones_;
  VersionFilter filter_;
  TableOutputs outputs_;
  MergingIterator inputs_;
  std::function<absl::Status(table::Entry&)> move_;  // Empty: all values stay where they are.
  bool started_ = false;
  uint64_t entries_read_ = 0;
  uint64_t entries_dropped_ = 0;
};

}  // namespace nokv::lsm
