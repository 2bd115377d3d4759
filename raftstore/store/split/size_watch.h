// Measures how much disk space the regions take that this store leads, for the reports to PD.
// peer/region_size.h says when. Deleted rows are left out if they are many (dead_bytes.h).
//
// Thread-safety: used only by the loop. Measurements run in the background, because the engine may
// read the disk. They use the database, but no other state of the store.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace nokv::store {

class SizeWatch {
 public:
  explicit SizeWatch(const StoreParts& parts) : parts_(parts) {}

  // Begins the next measurements if some are due. Call it about every 100 ms.
  void Run();

 private:
  struct Measurement {
    RegionId region = 0;
    uint64_t version = 0;
    KeySpan span = {};
    bool has_one_key = false;            // Before the measurement, and then its result.
    std::optional<uint64_t> bytes = {};  // The result. Nothing after a failure.
    bool is_first = false;
    uint64_t deleted_rows = 0;
    DeadBytes dead = {};        // Before the measurement, and then its result.
    bool has_few_dead = false;  // A count has found that the deletions so far don't matter.
  };

  static void Measure(DB& db, const Families& families, uint64_t split_bytes,
                      Measurement& measurement);

  void Take(const std::vector<Measurement>& done);

  const StoreParts parts_;
  RegionId last_region_ = 0;
  bool is_measuring_ = false;
};

}  // namespace nokv::store
