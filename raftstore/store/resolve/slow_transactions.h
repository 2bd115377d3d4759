// Deals with transactions whose locks hold back a resolved timestamp.
//
// Most locks go by themselves. After 50 ms the store asks for the transaction's status, and settles
// the locks if it has ended. A live transaction is *pushed* after 0.5 s: it will commit above the
// present time. A serializable commit must then check its reads again, so the time between two
// pushes doubles.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/storage/lock_index.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace nokv::store {

class SlowTransactions {
 public:
  explicit SlowTransactions(const StoreParts& parts) : parts_(parts), shared_(parts.shared) {}

  // Returns the lowest timestamp at which the lock of the encoded `key` may commit. Takes the next
  // step against its transaction if that is not above `wanted_ts`.
  uint64_t Meet(const Peer& peer, std::string_view key, LockIndex::Floor floor, uint64_t wanted_ts);

  // Call at each tick. Forgets transactions that are no longer met.
  void Expire();

  // Returns true once after an answer.
  bool TakeNews() { return std::exchange(has_news_, false); }

 private:
  struct Transaction {
    uint64_t first_met_nanos = 0;
    uint64_t last_met_nanos = 0;
    uint64_t ask_nanos = 0;
    uint64_t push_nanos = 0;
    uint64_t min_commit_ts = 0;  // According to its primary.
    bool is_asked = false;
    bool was_pushed = false;
  };

  void Ask(const Peer& peer, std::string_view key, LockIndex::Floor floor,
           Transaction& transaction);
  void TakeAnswer(uint64_t tag, const kv::v1::SettleLockResponse& answer);

  const StoreParts& parts_;
  Shared& shared_;
  std::unordered_map<uint64_t, Transaction> by_tag_;
  size_t questions_ = 0;  // Without an answer.
  bool has_news_ = false;
};

}  // namespace nokv::store
