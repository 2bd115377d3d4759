// Decides which values are staged before they are sorted (value_staging.h), and divides them into
// *buckets*: ranges of keys whose values fit into memory.
//
// Thread-safety: none.
#pragma once

#include "engine/lsm/version.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <vector>

namespace nokv {

struct StagingLimits {
  uint64_t bucket_bytes = 0;  // Also the size of the buffer for writing.
  uint32_t buckets_max = 0;
  uint64_t plan_bytes_max = 0;  // Memory for the plan. Further values are left out.

  static StagingLimits For(uint64_t memory_bytes);
};

// Returns the bottom tables that are worth sorting or nearly so, until they fill all buckets.
// Returns none if reading each of their values by itself costs less than staging them. Otherwise
// adds the tables with a quarter of the scans, unless they are too many.
lsm::TableList TablesToStage(const lsm::Version& version, const lsm::Family& family, uint32_t scans,
                             const StagingLimits& limits);

class StagingPlan {
 public:
  struct Place {
    uint16_t bucket = 0;
    uint16_t record_bytes = 0;  // 0 if the value is not staged.
  };

  // Indexed by ordinal. Not a vector: the allocator would keep its old buffers for seconds.
  using Places = std::deque<Place>;

  StagingPlan(const lsm::TableList& tables, const StagingLimits& limits);

  // Reads some entries of the tables. Returns true when the plan is complete.
  absl::StatusOr<bool> Step();

  uint32_t buckets() const { return bucket_ + 1; }

  // The segments that have values to stage, in ascending order. Empty until the plan is complete.
  const std::vector<uint32_t>& segments() const { return segments_; }

  const Places& PlacesOf(uint32_t segment) const { return places_.at(segment); }

  uint64_t memory_bytes() const { return memory_bytes_; }

  // Null if the value is not staged.
  const Place* Find(const table::ValueHandle& handle) const;

 private:
  // Returns false if all buckets are full.
  bool Add(const table::ValueHandle& handle);

  const StagingLimits limits_;
  std::unique_ptr<table::TableIterator> entries_;
  std::unordered_map<uint32_t, Places> places_;  // By segment.
  std::vector<uint32_t> segments_;
  uint64_t memory_bytes_ = 0;
  uint32_t bucket_ = 0;
  uint64_t bytes_in_bucket_ = 0;
};

}  // namespace nokv
