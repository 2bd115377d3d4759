// The changes of one column family that are not in tables yet, as an index over the log.
//
// Each key has one node with a chain of versions, newest first. A version says where in the log its
// record is. A hash table finds the node for point reads and for updates of existing keys. A tree
// holds the nodes in key order; only a new key is inserted there. So a read costs two cache misses,
// and an update three.
//
// Thread-safety: one writer, and any number of readers at the same time. A reader chooses the state
// that it sees by a bound on the sequence.
#pragma once

#include "engine/log/record.h"
#include "engine/lsm/arena.h"
#include "engine/lsm/key_order.h"
#include "engine/lsm/mem_node.h"
#include "engine/lsm/range_tombstones.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace nokv::lsm {

class MemTable {
 public:
  // `keys_expected` sets the initial size of the hash table, which grows when needed.
  explicit MemTable(size_t keys_expected);
  ~MemTable();

  MemTable(const MemTable&) = delete;
  MemTable& operator=(const MemTable&) = delete;

  // `hash`, here and below, is table::Table::HashKey(key). Returns the node of the key.
  const MemNode* Add(std::string_view key, uint64_t hash, const MemVersion& version);

  void AddRangeTombstone(const table::RangeTombstone& tombstone);

  // The newest version of `key` at or below `bound`, or null.
  const MemVersion* Find(std::string_view key, uint64_t hash, Sequence bound) const;

  // Prefetch what Find(key, hash) will read: first the hash slot, then the node it leads to. To
  // look up many keys, call each function for all keys first, so that the cache misses overlap.
  void PrefetchSlot(uint64_t hash) const;
  void PrefetchNode(uint64_t hash) const;

  // The current set of range tombstones, which is immutable. Null if there are none.
  const RangeTombstones* range_tombstones() const {
    return range_tombstones_.load(std::memory_order_acquire);
  }

  // The range tombstones in the order in which they were added.
  const std::vector<table::RangeTombstone>& range_tombstone_list() const {
    return range_tombstone_list_;
  }

  bool empty() const { return keys() == 0 && range_tombstones() == nullptr; }

  size_t keys() const { return order_.keys(); }

  size_t used_bytes() const {
    return arena_.used_bytes() + order_.used_bytes() + table_bytes_.load(std::memory_order_relaxed);
  }

  // The growth of used_bytes() since the last call. Only for the writer.
  size_t TakeGrowth() {
    const size_t growth = used_bytes() - reported_bytes_;
    if (growth > 0) reported_bytes_ += growth;  // Readers share its cache line.
    return growth;
  }

  // At most `count` keys, chosen by hash. The writer may run at the same time.
  std::vector<std::string_view> SampleKeys(size_t count) const;

  // Finds at least the keys that were added before the call. The writer may run at the same time.
  KeyTree::Cursor NewCursor() const { return order_.NewCursor(); }

 private:
  struct HashTable;

  MemNode* FindNode(std::string_view key, uint64_t hash) const;
  MemNode* NewNode(std::string_view key, const MemVersion& version);
  void InsertIntoHash(MemNode* node, uint64_t hash);
  void GrowHash();

  Arena arena_;
  mutable KeyOrder order_;

  std::atomic<HashTable*> hash_;
  std::vector<std::unique_ptr<HashTable>> hash_tables_;  // Replaced tables are kept for readers.
  std::atomic<size_t> table_bytes_{0};
  size_t reported_bytes_ = 0;

  std::atomic<const RangeTombstones*> range_tombstones_{nullptr};
  std::vector<std::unique_ptr<const RangeTombstones>> range_tombstone_sets_;
  std::vector<table::RangeTombstone> range_tombstone_list_;
};

}  // namespace nokv::lsm
