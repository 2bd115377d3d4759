// The references to all changes of some rows between two positions, found by one scan of their
// write records. A backlog serves watchers that are behind the index of recent commits.
//
// The scan yields key order. It sorts as many references as fit in memory, and appends this run to
// a temporary file. If it can't, it keeps the earliest references, and the backlog ends earlier.
//
// Thread-safety: a scan belongs to one thread at a time. A backlog is immutable.
#pragma once

#include "engine/vfs/file_system.h"
#include "percolator/mvcc/snapshot.h"
#include "raftstore/store/changes/reference.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::store {

// Adds the wanted references of `block` that lie in `rows`. Halves the sorter when it is full.
void CollectBlock(std::string_view block, const RowSet& rows, ReferenceSorter& sorter);

struct Backlog {
  struct FileBlock {
    std::string first;  // The first bytes of its first reference.
    uint64_t offset = 0;
    uint32_t size_bytes = 0;
    uint32_t checksum = 0;
  };

  using Run = std::vector<FileBlock>;

  // Like CollectBlock(), for all references.
  absl::Status Collect(const RowSet& wanted, ReferenceSorter& sorter) const;

  RowSet rows;
  std::string after;
  std::string through;
  std::unique_ptr<vfs::ReadableFile> file;  // It has no name any more. Null without runs.
  std::vector<Run> runs;
  std::string rest;  // A block with the references that are in no run.
  uint64_t memory_bytes = 0;
};

struct SpillFile {
  vfs::FileSystem* files = nullptr;  // Null for no file.
  std::string path = {};
  uint64_t free_bytes_min = 0;  // The file doesn't grow if the disk has less room.
};

class BacklogScan {
 public:
  // `sorter` must be empty. It gives the positions and the memory.
  BacklogScan(RowSet rows, ReferenceSorter sorter, SpillFile spill);

  // Reads up to `records_max` records. All steps need the same state of the database, in which the
  // changes between the positions are complete. Returns true at the end.
  absl::StatusOr<bool> Step(const mvcc::Snapshot& snapshot, uint64_t records_max);

  // Call once, also after a failure, because it removes the file's name.
  absl::StatusOr<std::shared_ptr<const Backlog>> Finish();

  uint64_t records() const { return records_; }

 private:
  absl::Status ScanRange(mvcc::Cursor& cursor, const RowRange& range, uint64_t records_end);
  bool Spill();
  absl::Status WriteRun();

  Backlog backlog_;
  ReferenceSorter sorter_;
  const SpillFile spill_;
  bool may_spill_;
  std::unique_ptr<vfs::WritableFile> file_;
  uint64_t file_bytes_ = 0;
  size_t range_ = 0;
  std::optional<std::string> resume_;  // The next row of this range, after a step has ended in it.
  uint64_t records_ = 0;
};

}  // namespace nokv::store
