// The keys of a turn as the stores get them: sorted, without overlaps, and of a bounded size.
//
// A region's part must fit into one command, because an owner that queued twice in a region could
// deadlock. So the closest neighbours among very many keys are joined to ranges.
//
// Thread-safety: immutable.
#pragma once

#include "percolator/client/commit.h"
#include "percolator/mvcc/key_codec.h"
#include "proto/kv.pb.h"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace nokv::client {

class TurnPlan {
 public:
  // Limits for the writes, and the same for the reads.
  static constexpr size_t kRangesMax = 16'384;
  static constexpr size_t kBytesMax = 2 << 20;

  TurnPlan(const TurnKeys& keys, mvcc::KeyOwner owner);

  // Returns the turn's first key in `part`.
  std::optional<std::string> FirstIn(const KeyRange& part) const;

  // Returns the key that stands for `part` at older stores: its first single written key, or null.
  const std::string* OldKeyIn(const KeyRange& part) const;

  // Adds the keys and ranges in `part` to the request.
  void Fill(const KeyRange& part, kv::v1::TakeTurnRequest& request) const;

 private:
  // Each range has an end.
  std::vector<KeyRange> writes_;
  std::vector<KeyRange> reads_;
};

}  // namespace nokv::client
