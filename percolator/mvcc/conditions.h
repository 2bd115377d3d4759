// Checks the conditions of a one-phase write at its commit timestamp, in bounded time.
//
// The caller gets the commit timestamp first. Then it waits for all writes of the checked keys that
// may commit below it. Later writes get higher timestamps, so the keys need no latches.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/check_reads.h"

#include <cstddef>
#include <string_view>
#include <variant>
#include <vector>

namespace nokv::mvcc {

inline constexpr size_t kConditionsMax = 1024;

struct ExpectedVersion {
  std::string_view key = {};
  Timestamp version = {};  // The commit of the key's value; 0: it has none, or it has expired.
};

struct Conditions {
  std::vector<std::string_view> read_keys = {};  // Unchanged since the start of the write.
  std::vector<KeyRange> read_ranges = {};
  std::vector<ExpectedVersion> versions = {};

  size_t size() const { return read_keys.size() + read_ranges.size() + versions.size(); }
};

struct Fulfilled {};

// The check has met a lock, or is too long.
struct Undecided {};

using ConditionsAnswer = std::variant<Fulfilled, Conflict, Undecided>;

absl::StatusOr<ConditionsAnswer> CheckConditions(const Snapshot& snapshot,
                                                 const Conditions& conditions, Timestamp start,
                                                 Timestamp commit);

// In a conflict, `commit` is the version that was found.
absl::StatusOr<ConditionsAnswer> CheckVersion(const Snapshot& snapshot,
                                              const ExpectedVersion& expected,
                                              const ReadView& view);

}  // namespace nokv::mvcc
