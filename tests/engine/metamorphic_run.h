// A script at work: one database, what it should hold, and the objects that the script keeps open.
//
// Thread-safety: none.
#pragma once

#include "tests/engine/cursor.h"
#include "tests/engine/metamorphic.h"
#include "tests/engine/peer.h"
#include "tests/engine/trial.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::tests {

class Run {
 public:
  explicit Run(const Script& script);

  ~Run() { ReleaseAll(); }

  std::string Go();

 private:
  struct HeldSnapshot {
    std::unique_ptr<Snapshot> snapshot;
    State state;
    int peer_snapshot;
  };

  struct HeldIterator {
    std::unique_ptr<Iterator> iterator;
    std::unique_ptr<Cursor> cursor;
    uint64_t opened_ms;
  };

  struct HeldPin {
    std::unique_ptr<PinnedValue> pin;
    std::string value;
  };

  void Do(const Op& op);
  void DoWrite(const Op& op);
  void DoBatch(const Op& op);
  void DoLoad(const Op& op);
  void DoTransaction(const Op& op);
  void DoMerge(const Op& op);
  void DoGet(const Op& op);
  void CheckEstimates(ColumnFamilyHandle family, const std::string& key, bool exists);
  void DoMultiGet(const Op& op);
  void DoPin(const Op& op);
  void DoWalk(const Op& op, bool with_peer);
  void DoPrefixWalk(const Op& op);
  void DoOpenIterator(const Op& op);
  void DoWalkOpenIterator(const Op& op);
  void DoSnapshot();
  void DoCheckpoint();
  void DoBackup(const Op& op);
  void DoCrash(const Op& op, Crash crash);
  void DoFlush();
  void DoCreateFamily();
  void DoDropFamily(const Op& op);

  void Write(const WriteBatch& batch, uint64_t level);
  // Adds random changes in key order. Some are deletions of ranges, with new rows in them.
  void AddSorted(Random& random, ColumnFamilyHandle family, WriteBatch* batch);

  // --- metamorphic_transaction.cc
  class Footprint;
  struct TransactionTrial;
  void ChangeInTransaction(TransactionTrial& run, const std::string& key, ColumnFamilyHandle family,
                           Random& random);
  void GetInTransaction(TransactionTrial& run, const std::string& key, ColumnFamilyHandle family);
  // Compares an iterator with the model, and then reads the whole column family.
  void WalkTransaction(TransactionTrial& run, ColumnFamilyHandle family, Random& random);
  void CommitTransaction(TransactionTrial& run, bool is_power);

  void ReleaseAll();
  void ReleaseSnapshot(size_t index);
  void CheckPins();

  const std::string& Key(uint64_t number) const { return keys_[number % keys_.size()]; }

  std::string Value(std::string_view key, uint64_t number);
  std::string Bound(uint64_t number) const;
  ColumnFamilyHandle Family(uint64_t number);
  // Returns a snapshot or, in half of the cases, null for the newest state.
  const HeldSnapshot* SomeSnapshot(uint64_t number) const;
  const State& StateOf(const HeldSnapshot* held);

  const Script& script_;
  const Options options_;
  const std::vector<std::string> keys_;
  const std::unique_ptr<Peer> peer_;
  std::unique_ptr<Trial> trial_;
  std::vector<HeldSnapshot> snapshots_;
  std::vector<HeldIterator> iterators_;
  std::vector<HeldPin> pins_;
  int checkpoint_count_ = 0;
  int family_count_ = 0;
};

}  // namespace nokv::tests
