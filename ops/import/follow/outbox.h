// The durable list of the changes that a cluster still lacks.
//
// Each write of the replica adds one record with its keys and deleted ranges, but without values.
// The reader takes the values from the database, so a key that changes often is shipped rarely.
//
// Thread-safety: none. A writer and a reader may run at the same time.
#pragma once

#include "ops/backup/rows/row.h"
#include "ops/import/follow/records.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::backup {

class OutboxWriter {
 public:
  explicit OutboxWriter(const CopyDatabase& copy) : copy_(copy) {}

  absl::Status Load();

  // Adds the record for the changes in `batch` to it. They bring the replica to `offset`.
  void AddRecord(uint64_t offset, WriteBatch* batch);

 private:
  const CopyDatabase copy_;
  uint64_t next_number_ = 0;
};

// The oldest records. Delete the ranges first, and then ship the present state of the keys.
struct OutboxPage {
  std::vector<KeyRange> ranges = {};
  std::vector<std::string> keys = {};  // Sorted, and different from each other.
  std::vector<uint64_t> numbers = {};  // The numbers of the records.
  uint64_t offset = 0;                 // The offset in the last record.
  bool is_last = true;
};

// Reads a bounded page, from the record with the number `first` on.
absl::StatusOr<OutboxPage> ReadOutbox(const CopyDatabase& copy, uint64_t first);

absl::Status RemoveFromOutbox(const CopyDatabase& copy, const OutboxPage& page);

}  // namespace nokv::backup
