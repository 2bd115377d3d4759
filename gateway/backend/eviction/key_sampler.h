// Takes samples of the stored keys, without a list of them in memory.
//
// A sample consists of short runs of neighbouring rows. Each run begins at a *hand*, which then
// moves on like that of a clock. Neighbours can be alike: they share a database, a hash tag or an
// expiry. So there are many hands, and reservoir sampling of new keys spreads them over the data.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "engine/db.h"

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backend {

class KeySampler {
 public:
  // `space` is kObjectSpace or kExpirySpace. All keys here are those of its rows.
  KeySampler(DB& db, char space, Random& random) : db_(db), space_(space), random_(random) {}

  // Sets how many keys the space has.
  void set_keys(uint64_t keys);

  // Call this once for each key.
  void Offer(std::string_view key);

  // Returns up to 512 different keys.
  absl::StatusOr<std::vector<std::string>> Sample();

  // Returns the first keys of each database.
  absl::StatusOr<std::vector<std::string>> First();

 private:
  std::unique_ptr<Iterator> NewIterator();
  // Moves past the records of collections. Returns false at the end.
  bool FindKey(Iterator& rows) const;

  DB& db_;
  const char space_;
  Random& random_;
  uint64_t offered_ = 0;
  std::array<std::string, 32> hands_;
};

}  // namespace nokv::backend
