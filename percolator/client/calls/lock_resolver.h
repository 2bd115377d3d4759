// Handles the locks of other transactions that block an operation.
//
// A reader ignores the locks of transactions that commit above its timestamp or never. It does not
// wait for live transactions: see "A reader meets a lock" in percolator/README.md. A writer must
// wait until the lock is gone.
//
// A user may not ask for the status of others' transactions. It lets the store do that, also if it
// has met the lock before checking was turned on.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/backoff.h"
#include "percolator/client/calls/lock_cleaner.h"
#include "percolator/client/calls/status_source.h"
#include "percolator/client/commit.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace nokv::client {

// The timestamp of a read, and the transactions whose locks the read ignores.
struct ReadPoint {
  struct Ignored {
    mvcc::Timestamp start;
    uint64_t tag;

    bool operator==(const Ignored&) const = default;
  };

  // Max() reads the newest versions. Pass() replaces Max() with a timestamp from PD.
  mvcc::Timestamp at = {};
  bool is_of_many_keys = false;
  std::vector<Ignored> ignored = {};
  std::optional<VersionCheck> guard = {};  // Set for an unconfirmed read. Then `at` is ignored.

  template <typename Request>
  static std::optional<VersionCheck> GuardOf(const Request& request) {
    return request.is_unconfirmed ? std::optional(request.guard) : std::nullopt;
  }

  template <typename Request>
  void Fill(Request& request) const {
    if (guard) {
      request.mutable_unconfirmed_guard()->set_key(guard->key);
      request.mutable_unconfirmed_guard()->set_version(guard->version.bits());
      return;
    }
    request.set_read_ts(at.bits());
    FillIgnored(request);
  }

  template <typename Request>
  void FillIgnored(Request& request) const {
    for (const Ignored& transaction : ignored) {
      request.add_ignored_start_ts(transaction.start.bits());
      request.add_ignored_tags(transaction.tag);
    }
  }
};

class LockResolver {
 public:
  // Receives the kind of wait before the command is sent again, or a failure.
  using Next = std::function<void(absl::StatusOr<Wait>)>;

  LockResolver(Core& core, StatusSource& statuses, LockCleaner& cleaner)
      : core_(core), statuses_(statuses), cleaner_(cleaner) {}

  // Call this when a read was refused because of a lock. `next` must keep `read` alive.
  void Pass(const errors::v1::KeyError& error, ReadPoint& read, uint64_t deadline_nanos, Next next);

  // Call this when a write was refused because of a lock. `next` gets kNone if the lock is gone,
  // and kLocked if the write must wait for the lock.
  //
  // Garbage collection also rolls back a lock whose outcome is forgotten. If that transaction has
  // committed, only the recovery of an old replica can have brought the lock back.
  enum class IfForgotten : uint8_t { kWait, kRollBack };
  void Clear(const errors::v1::KeyError& error, uint64_t deadline_nanos, Next next,
             IfForgotten if_forgotten = IfForgotten::kWait);

  // Implements Client::SettleLock().
  void Settle(const MetLock& lock, const SettleRequest& request, Done<SettledLock> done);

 private:
  void PassThroughStore(const MetLock& lock, ReadPoint& read, uint64_t deadline_nanos, Next next);
  void ClearThroughStore(const MetLock& lock, uint64_t deadline_nanos, Next next);

  // Sends KvSettleLock.
  void AskStore(const MetLock& lock, mvcc::Timestamp reader, bool is_of_many_keys,
                uint64_t deadline_nanos, Done<SettledLock> done);

  void PassOver(const MetLock& lock, const OtherStatus& status, ReadPoint& read, const Next& next);

  // Commits or removes the lock. With `is_of_many_keys`, does the same for all locks of the
  // transaction in the region.
  void Resolve(const MetLock& lock, const OtherStatus& status, bool is_of_many_keys,
               uint64_t deadline_nanos, Next next);

  Core& core_;
  StatusSource& statuses_;
  LockCleaner& cleaner_;
};

}  // namespace nokv::client
