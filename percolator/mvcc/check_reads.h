// Checks whether a transaction would read the same at its commit timestamp as at its start. This
// makes a commit serializable.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/key_past.h"
#include "percolator/mvcc/reader.h"
#include "percolator/mvcc/skipped_keys.h"
#include "percolator/mvcc/snapshot.h"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

// User keys [start, end); an empty end has no bound.
struct KeyRange {
  std::string start;
  std::string end;
};

struct ReadCheck {
  Timestamp start = {};  // Locks with this start are ignored.
  Timestamp commit = {};
  std::span<const uint64_t> ignored = {};  // These two are the same as in ReadView.
  std::span<const uint64_t> ignored_tags = {};
  std::vector<std::string_view> keys = {};
  std::vector<KeyRange> ranges = {};
  uint64_t records_max = 64 << 10;  // Approximate limit of records to read.
  uint64_t locks_max = 64 << 10;    // Limit of locks to read in all ranges together.
  // As `ScanRequest::empty`, for a reader at `start`.
  std::span<const EmptyRange> empty = {};
  SkippedKeys skipped = {};  // Only for `ranges`.
  bool ignores_expiry = false;
};

// All reads checked so far are unchanged. If a limit was reached, `keys` and `ranges` count only
// the finished ones.
struct Unchanged {
  size_t keys = 0;
  size_t ranges = 0;
  std::string next_key;  // Where to continue in the first unfinished range; empty: at its start.
};

using ReadCheckAnswer = std::variant<Unchanged, Blocked, Conflict>;

absl::StatusOr<ReadCheckAnswer> CheckReads(const Snapshot& snapshot, const ReadCheck& check);

}  // namespace nokv::mvcc
