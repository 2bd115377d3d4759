// Chooses the keys to evict: those of a sample that the policy ranks lowest.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "engine/db.h"
#include "gateway/backend/eviction/data_size.h"
#include "gateway/backend/eviction/size_limit.h"
#include "gateway/backend/eviction/usage_table.h"
#include "gateway/backend/key_encoding.h"

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::backend {

class Victims {
 public:
  // All arguments must outlive this object, and `settings` must not change.
  Victims(DB& db, const LimitSettings& settings, KeySamplers& samplers, UsageTable& usage,
          Random& random)
      : db_(db), settings_(settings), samplers_(samplers), usage_(usage), random_(random) {}

  // Returns some keys, but no more than are needed to free `bytes`. A key with records is the
  // last one, because their size is unknown. The caller must remove the keys before other writes.
  absl::StatusOr<std::vector<DecodedKey>> Take(uint64_t bytes);

  // True if the last sample had only keys that a volatile policy must keep.
  bool finds_only_persistent() const { return sampled_ > 0 && persistent_ == sampled_; }

 private:
  struct Candidate {
    std::string key;         // Of the object.
    uint64_t expiry_ms = 0;  // Only with a volatile policy.
    uint64_t rank = 0;
    uint64_t lot = 0;  // A random number that decides between equal ranks.
  };

  uint64_t RankOf(const Candidate& candidate);
  void Refill(std::vector<std::string> rows);
  bool has_waiting() const;
  bool Judge(Candidate& candidate, const RowSize& row);
  std::vector<DecodedKey> TakeWaiting(uint64_t bytes);

  DB& db_;
  const LimitSettings& settings_;
  KeySamplers& samplers_;
  UsageTable& usage_;
  Random& random_;
  std::vector<Candidate> waiting_;  // The lowest rank is last.
  size_t sampled_ = 0;
  size_t persistent_ = 0;  // Candidates of this sample that turned out to have no expiry.
};

}  // namespace nokv::backend
