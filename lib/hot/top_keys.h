// Estimates how often the most frequent keys occur, in bounded memory.
//
// A new key replaces the one with the lowest rank, and continues from that rank (Metwally et al.:
// "Efficient Computation of Frequent and Top-k Elements", 2005). So a key with more than 1/kKeysMax
// of all occurrences is never missed. Its rate has only the occurrences since it came in, so rare
// keys don't look frequent. Occurrences lose weight exponentially, with the time constant kMemory.
//
// The caller passes the time, in monotonic nanoseconds.
//
// Thread-safety: none.
#pragma once

#include "lib/hot/key.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::hot {

class TopKeys {
 public:
  static constexpr size_t kKeysMax = 256;
  static constexpr size_t kKeyBytesMax = 256;  // Longer keys are shown cut.
  static constexpr absl::Duration kMemory = absl::Seconds(5);

  struct Found {
    std::string key = {};
    uint32_t space = 0;
    uint64_t hash = 0;
    double per_second = 0;
  };

  // Counts a sample that stands for `weight` occurrences. The weight is at least 1.
  void Add(const Key& key, double weight, uint64_t now_nanos);

  // Returns the keys with the highest rate first. Leaves out those that have faded, and those that
  // a few samples may have hit by chance.
  std::vector<Found> List(uint64_t now_nanos) const;

 private:
  struct Count {
    uint64_t hash = 0;
    double rank = 0;
    double own = 0;        // The part of `rank` that surely belongs to this key.
    uint64_t samples = 0;  // Since the key came in.
  };

  struct Name {
    std::string key = {};
    uint32_t space = 0;
  };

  // Returns the part of the counts that is left at this time.
  double LeftAt(uint64_t now_nanos) const;

  std::vector<Count> counts_;
  std::vector<Name> names_;   // In the same order. Kept apart, so that searches are quick.
  uint64_t faded_nanos_ = 0;  // The counts are those of this time.
};

}  // namespace nokv::hot
