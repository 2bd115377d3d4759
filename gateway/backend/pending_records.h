// The records of collections in one batch of commands over the engine: reads them, and keeps the
// changes in memory until the batch is written.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "gateway/backend/arena.h"
#include "gateway/backend/collection.h"
#include "gateway/backend/record_changes.h"
#include "gateway/backend/row_cache.h"

#include <absl/container/flat_hash_set.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

using CollectionSet = absl::flat_hash_set<Collection>;

class PendingRecords {
 public:
  // `arena` must keep its bytes until Begin().
  PendingRecords(DB& db, RowCache& rows, Arena& arena) : db_(db), rows_(rows), arena_(arena) {}

  // Drops all changes and starts again from the engine's state.
  void Begin();

  // Names a record of a member that Read() will probably be asked for. Call Fetch() after the last
  // one.
  void Expect(const Collection& collection, std::string_view member, bool wants_value);

  // The number of calls of Expect() since Begin().
  size_t expected() const { return fetched_.size(); }

  // Reads all expected records together, so that their cache misses overlap.
  absl::Status Fetch();

  // Hint: the next command uses the expected records from this number on.
  void Await(size_t number) { command_fetched_ = number; }

  // These work like Keyspace::ReadRecords() and Keyspace::VisitRecords(). Read() is fastest if it
  // is asked for the expected records in their order.
  absl::Status Read(std::span<RecordRead> reads);
  absl::Status Visit(std::span<const RecordRange> ranges, RecordVisitor visit);

  void Set(const Collection& collection, std::string_view key,
           const RecordChanges::Change& change) {
    changes_.Set(arena_, collection, key, change);
  }

  void SetCopy(const Collection& collection, std::string_view key, std::string_view value) {
    changes_.SetCopy(arena_, collection, key, value);
  }

  size_t changes() const { return changes_.size(); }

  // Adds the changes of records in these collections to the batch.
  void Build(const CollectionSet& collections, WriteBatch* batch) const;

 private:
  // Returns the answer for a record if Fetch() has read it, otherwise null.
  const Lookup* FindFetched(std::string_view encoded, bool wants_value);

  // Returns an iterator over the stored records. All ranges of a batch share it, because the
  // engine's state doesn't change while the batch runs.
  Iterator& iterator();

  DB& db_;
  RowCache& rows_;
  Arena& arena_;
  RecordChanges changes_;
  std::unique_ptr<Iterator> iterator_;
  std::vector<Lookup> lookups_;       // For Read().
  std::vector<RecordRead*> waiting_;  // For Read(): the requests that lookups_ answers.
  std::vector<Lookup> fetched_;       // The expected records.
  size_t command_fetched_ = 0;        // From Await().
  size_t next_fetched_ = 0;           // The index of the one that will probably be needed next.
  Lookup last_;  // The last record that was read. A busy list reads the same one many times.
};

}  // namespace nokv::backend
