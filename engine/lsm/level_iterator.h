// Combines table iterators: the tables of one sorted level in sequence, or several sources merged.
//
// Thread-safety: none.
#pragma once

#include "engine/lsm/version.h"
#include "engine/table/table.h"

#include <memory>
#include <vector>

namespace nokv::lsm {

// Iterates over `tables`, one at a time, and keeps them open. They must be in key order and must
// not overlap.
std::unique_ptr<table::TableIterator> NewLevelIterator(TableList tables, bool fill_cache);

// The same for a short scan, which fills the cache. `tables` must outlive the iterator: a copy of a
// long list would take longer than the scan.
std::unique_ptr<table::TableIterator> NewBorrowingLevelIterator(const TableList& tables);

// Iterates over all versions of all `sources` in the order of CompareVersions. Forward only.
class MergingIterator {
 public:
  explicit MergingIterator(std::vector<std::unique_ptr<table::TableIterator>> sources);

  void SeekToFirst();
  void Next();

  bool Valid() const { return !heap_.empty(); }

  const table::Entry& entry() const { return heap_.front()->entry(); }

  absl::Status status() const;

 private:
  void Rebuild();

  const std::vector<std::unique_ptr<table::TableIterator>> sources_;
  std::vector<table::TableIterator*> heap_;  // The iterator with the smallest version is first.
};

}  // namespace nokv::lsm
