// Decides which versions of a key a flush or compaction keeps. Pure: a function of the versions in
// order, the snapshots and the clock.
//
// Snapshots divide the sequences into stripes. In each stripe, readers can see only the newest
// version of a key, so the older ones are dropped. A deletion is dropped only if no older version
// of its key is kept or can be in a lower level. An expired value counts as a deletion.
//
// Thread-safety: none.
#pragma once

#include "engine/base/key_buffer.h"
#include "engine/lsm/range_tombstones.h"
#include "engine/table/entry.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::lsm {

struct VersionFilterOptions {
  std::vector<Sequence> snapshots;  // Ascending.
  // Newer deletions stay even if they hide nothing, because the transaction must see a conflict.
  Sequence oldest_transaction = 0;
  uint64_t now_ms = 0;
  // Whether no table outside of the inputs can hold an older version of `key`. Called with
  // ascending keys. Empty: deletions are never dropped.
  std::function<bool(std::string_view key)> is_bottom;
  const RangeTombstones* range_tombstones = nullptr;  // Tombstones of the inputs.
};

class VersionFilter {
 public:
  explicit VersionFilter(VersionFilterOptions options) : options_(std::move(options)) {}

  // Call this with every version, in the order of CompareVersions. False: drop the version. May
  // turn an expired value into a deletion.
  bool Keep(table::Entry& entry);

  // Call this after Keep() has returned true. Returns a dropped deletion that must be written
  // before that version after all, because it hides the version from newer readers.
  std::optional<table::Entry> TakeNeededDeletion() {
    if (dropped_deletion_ == 0) return std::nullopt;
    table::Entry deletion;
    deletion.key = key_.view();
    deletion.sequence = std::exchange(dropped_deletion_, 0);
    return deletion;
  }

  // The tombstones of a fragment to keep, newest first: the newest of each stripe. With
  // `is_bottom`, the oldest stripe is omitted, because its tombstone no longer hides anything.
  std::vector<Sequence> KeepTombstones(const std::vector<Sequence>& sequences,
                                       bool is_bottom) const;

 private:
  // The number of snapshots older than `sequence`.
  size_t StripeOf(Sequence sequence) const;

  // The newest sequence that belongs to the stripe.
  Sequence EndOfStripe(size_t stripe) const {
    return stripe < options_.snapshots.size() ? options_.snapshots[stripe] : kSequenceMax;
  }

  const VersionFilterOptions options_;
  KeyBuffer key_;
  bool has_key_ = false;
  size_t newer_stripe_ = 0;        // The previous version's stripe, if it has the same key.
  Sequence dropped_deletion_ = 0;  // The last one of this key that a snapshot is older than, or 0.
};

}  // namespace nokv::lsm
