// Removes the records of collections that no object owns any more.
//
// A write that drops a collection stores only a note with its ID (kDroppedSpace). So it takes the
// same time for any number of records. Each call of Remove() then removes some of the records. A
// collection with up to kRecordsByKey records is deleted record by record. A larger one is deleted
// as a range: that is cheap now, but makes later reads of the engine slower, so it must stay rare.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/collection.h"

#include <cstddef>
#include <deque>
#include <span>

namespace nokv::backend {

class Evictor;

class DroppedCollections {
 public:
  DroppedCollections(DB& db, Evictor& evictor) : db_(db), evictor_(evictor) {}

  // Call this if an earlier run of the process may have left notes.
  void ExpectNotes() { has_more_ = true; }

  // Call this after the notes of these collections are written.
  void Add(std::span<const Collection> dropped);

  bool empty() const { return waiting_.empty() && !has_more_; }

  // Removes one collection after the other until about `records_max` records are gone.
  absl::Status Remove(size_t records_max);

 private:
  absl::Status ReadNotes();
  // Returns how many records the batch deletes; kRecordsByKey if it deletes them as a range.
  static size_t AddRemoval(const Collection& collection, Iterator& records, WriteBatch* batch);

  DB& db_;
  Evictor& evictor_;
  std::deque<Collection> waiting_;
  bool has_more_ = false;  // There may be notes that are not in waiting_.
};

}  // namespace nokv::backend
