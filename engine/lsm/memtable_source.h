// Iterates over the versions of a memtable for a flush. Small values are read from the log; large
// ones become handles.
//
// A version with a small value is skipped without reading it if every reader sees a newer version
// instead. So for a key that was overwritten a thousand times, one record is read instead of a
// thousand. Versions that refer to a part of a value count as small. Handles are never skipped,
// because most of them need no read.
//
// Thread-safety: none.
#pragma once

#include "engine/log/part.h"
#include "engine/log/record.h"
#include "engine/lsm/memtable.h"
#include "engine/table/table.h"

#include <functional>
#include <memory>
#include <vector>

namespace nokv::lsm {

// Reads the record of `version` from the log; views may point into `scratch`.
using RecordReader =
    std::function<absl::StatusOr<log::Record>(const MemVersion& version, std::string* scratch)>;

// Finds the record that holds the value of a version, given the version's reference.
using PartFinder =
    std::function<absl::StatusOr<table::ValueHandle>(const log::PartReference& reference)>;

// Prefetches the record of `version`, which will be read soon.
using RecordPrefetcher = std::function<void(const MemVersion& version)>;

// Gets the error of a version that can't be read. If it returns true, the iterator goes on, and the
// version refers to log::kLostOrdinal, so that reads of it still fail.
using LossHandler = std::function<bool(const MemVersion& version, const absl::Status& error)>;

struct SourceHooks {
  PartFinder find_part = nullptr;
  RecordPrefetcher prefetch = nullptr;
  LossHandler tolerate = nullptr;
};

// The iterator only moves forward, from SeekToFirst(). `memtable` must take no more writes and must
// outlive the iterator. `snapshots` must be ascending and the same as for VersionFilter.
std::unique_ptr<table::TableIterator> NewMemTableSource(const MemTable& memtable,
                                                        std::vector<Sequence> snapshots,
                                                        RecordReader reader,
                                                        SourceHooks hooks = {});

}  // namespace nokv::lsm
