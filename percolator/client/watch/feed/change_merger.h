// Merges the pages of stores into one sequence of transactions.
//
// Each watched key has a position, up to which the merger has taken its changes. Progress belongs
// to keys, not to regions or stores, so splits and elections need no rules of their own. Keys with
// the same position and stores form a *group*. A page costs time for each group, not each region.
//
// Thread-safety: none.
#pragma once

#include "percolator/client/watch/watch.h"
#include "proto/kv.pb.h"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::client {

// The place just after a change. With only `commit`, it lies after all changes of that timestamp.
struct ChangePosition {
  static constexpr uint64_t kAfterAll = UINT64_MAX;

  uint64_t commit = 0;
  uint64_t start = kAfterAll;
  std::string key = {};

  // The highest timestamp that has no change after this position.
  uint64_t resolved() const { return start == kAfterAll ? commit : commit - 1; }

  std::strong_ordering operator<=>(const ChangePosition&) const = default;
};

class ChangeMerger {
 public:
  struct Group {
    std::vector<KeyRange> ranges;  // Sorted, and not empty.
    ChangePosition position;
    std::set<uint64_t> stores = {};  // Several if a deposed leader doesn't know it yet.
  };

  // `ranges` must be sorted and disjoint, here and in Cover().
  ChangeMerger(std::vector<KeyRange> ranges, mvcc::Timestamp after, size_t batch_bytes_max);

  // Sets the keys for which the next pages of the store count.
  void Cover(uint64_t store, const std::vector<KeyRange>& ranges);

  // Takes the new changes out of a page that begins at `after`.
  void Add(uint64_t store, const ChangePosition& after, kv::v1::ChangesPage& page);

  // The position for the store's next page. Nullopt if it covers nothing.
  std::optional<ChangePosition> PositionOf(uint64_t store) const;

  // All changes up to the position of this group have arrived.
  const Group& slowest() const { return groups_.front(); }

  // Null if each key has a store.
  const Group* FindUncovered() const;

  // The lowest commit timestamp that waits for a store at `position`, or 0.
  uint64_t AwaitedAfter(const ChangePosition& position) const;

  // `limit` must not be after slowest(). Only a transaction that exceeds a batch comes in parts.
  bool HasBatch(const ChangePosition& limit) const { return FirstPart(limit).changes > 0; }

  WatchBatch TakeBatch(const ChangePosition& limit);

  size_t size_bytes() const { return size_bytes_; }

 private:
  struct Part {
    size_t changes = 0;
    size_t bytes = 0;
    bool has_more = false;
  };

  Part FirstPart(const ChangePosition& limit) const;
  void Keep(ChangePosition position, kv::v1::KeyChange& change);
  void JoinGroups();

  const size_t batch_bytes_max_;
  std::vector<Group> groups_;                    // Ordered by position.
  std::map<ChangePosition, KeyChange> changes_;  // Only the position has the key.
  size_t size_bytes_ = 0;
};

}  // namespace nokv::client
