// Functions on ranges of keys.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/joined_ranges.h"
#include "engine/base/status.h"
#include "percolator/client/commit.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::client {

inline bool IsInRange(const KeyRange& range, std::string_view key) {
  return key >= range.start && (range.end.empty() || key < range.end);
}

inline bool IsEmptyRange(const KeyRange& range) { return !IsInRange(range, range.start); }

void EndBeforeSystemKeys(KeyRange& range);

// The bound just after a key is the key with a zero byte appended. If that is longer than any key,
// replaces it with a shorter bound that lies between the same keys.
void ShortenBound(std::string& bound);

// Above kTransactionReadsMax keys and ranges, joins close ones until half as many are left.
void JoinManyReads(std::vector<std::string>& keys, std::vector<KeyRange>& ranges);

// `ranges` must have passed JoinRanges().
bool IsInRanges(const std::vector<KeyRange>& ranges, std::string_view key);

// InvalidArgument if a transaction that deletes `range` has too many keys or bytes.
absl::Status CheckDeletedRange(const KeyRange& range, size_t keys, size_t bytes);

}  // namespace nokv::client
