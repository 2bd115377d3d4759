// Finds out the status of other transactions, by asking the regions of their primary keys.
//
// Operations that are blocked by the same transaction at the same time share one request. The
// source remembers facts that can't change: an outcome, and the timestamp below which a live
// transaction will not commit.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/recent_map.h"
#include "percolator/client/routing/environment.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/timestamp.h"
#include "proto/errors.pb.h"
#include "proto/kv.pb.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

namespace nokv::client {

struct Core;

// A lock of another transaction that has blocked an operation.
struct MetLock {
  explicit MetLock(const errors::v1::KeyError& error);

  std::string key;
  std::string primary;
  mvcc::TransactionName transaction;
  uint64_t ttl_ms = 0;
  uint64_t txn_size = 0;
  uint64_t tag = 0;
  bool is_hidden = false;  // Then the primary and the hash are not known.

  // Returns true if the lock has expired by PD's time. Then its owner counts as dead.
  bool HasExpired(uint64_t now_ms) const { return transaction.start.millis() + ttl_ms <= now_ms; }
};

struct OtherStatus {
  enum class State : uint8_t {
    kCommitted,
    kRolledBack,
    kAlive,
    // The primary key has neither a lock nor a record: the transaction is still locking its keys.
    kMissing,
  };

  State state = State::kMissing;
  // The commit timestamp. For kAlive and kMissing: the transaction will commit at this timestamp or
  // later, or never.
  mvcc::Timestamp commit = {};

  bool is_final() const { return state == State::kCommitted || state == State::kRolledBack; }

  // Returns true if a reader at `at` may ignore the transaction's locks.
  bool IsInvisibleAt(mvcc::Timestamp at) const {
    return state == State::kRolledBack || commit > at;
  }
};

class StatusSource {
 public:
  using Done = std::function<void(absl::StatusOr<OtherStatus>)>;

  explicit StatusSource(Core& core) : core_(core) {}

  // Asks for the status of the lock's transaction. A reader passes its timestamp. A live
  // transaction can then no longer commit at or before that timestamp. A writer passes 0. If the
  // lock has expired, the transaction is rolled back.
  void Ask(const MetLock& lock, mvcc::Timestamp reader, uint64_t deadline_nanos, Done done);

 private:
  struct Waiter {
    mvcc::Timestamp reader;
    uint64_t deadline_nanos;
    Done done;
  };

  struct Question {
    MetLock lock;
    // Timestamp of the reader that asked first, before `now` was requested.
    mvcc::Timestamp first_reader;
    uint64_t deadline_nanos;
    mvcc::Timestamp now = {};     // Taken from PD for this question.
    mvcc::Timestamp reader = {};  // The highest reader timestamp that the answer covers.
    std::vector<Waiter> waiters = {};
  };

  static constexpr size_t kKnownMax = 16 << 10;

  void AskPrimary(uint64_t id, mvcc::Timestamp now);
  void Take(uint64_t id, const absl::StatusOr<OtherStatus>& answer);
  void EndLate(uint64_t id);

  Core& core_;
  // The IDs are this process's tags of the transactions. They cover the primary key, because
  // anybody can use the start and the hash of another transaction with a primary key of its own.
  std::unordered_map<uint64_t, Question> questions_;
  RecentMap<uint64_t, OtherStatus> known_{kKnownMax};
};

}  // namespace nokv::client
