// Keeps the most read and the most written keys of the last seconds. Reads and writes are counted
// apart, so that many reads can't hide the written keys.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "lib/hot/key.h"
#include "lib/hot/top_keys.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace nokv::hot {

enum class Use : uint8_t { kRead, kWrite };

// A rate is 0 if the key is not among the most frequent ones for that use.
struct KeyRates {
  std::string key = {};  // At most TopKeys::kKeyBytesMax of it.
  uint32_t space = 0;
  double reads_per_second = 0;
  double writes_per_second = 0;
};

struct Hottest {
  std::vector<KeyRates> most_read = {};  // The highest rate first.
  std::vector<KeyRates> most_written = {};
};

class HotKeys {
 public:
  // `clock` must outlive this object.
  explicit HotKeys(Clock& clock) : clock_(clock) {}

  // Counts a sample that stands for `weight` uses (sampler.h). It is too slow for every operation.
  void Note(const Key& key, Use use, double weight);

  // Each list has at most `keys_max` keys.
  Hottest List(size_t keys_max) const;

 private:
  Clock& clock_;
  mutable Mutex mutex_;
  TopKeys reads_ ABSL_GUARDED_BY(mutex_);
  TopKeys writes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::hot
