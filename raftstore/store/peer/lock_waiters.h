// Prewrites that wait at the leader until a lock of another transaction is gone.
//
// A healthy transaction ends within milliseconds. Waiting for it here saves the client a timestamp,
// a status request and a second attempt. A waiting command has no latches, and begins again
// afterwards. The store's admission limits the number of commands.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_core.h"

#include <memory>
#include <vector>

namespace nokv::store {

// Whether a read or prewrite that has met this lock should wait (Context.waits_for_locks_after).
bool MayWaitForLock(const Pending& pending, const errors::v1::Locked& lock, Shared& shared);

class LockWaiters {
 public:
  explicit LockWaiters(PeerCore& core) : core_(core) {}

  // Takes `pending` and returns true if `answer` names a lock for which it should wait.
  bool TryAdd(std::unique_ptr<Pending>& pending, const CommandResult& answer);

  // Call when locks may have ended, and as time passes.
  void NoteChange() { has_work_ = !empty(); }

  // Returns the commands that wait no longer, in order of arrival.
  std::vector<std::unique_ptr<Pending>> TakeReady();

  void DismissAll();

  bool has_work() const { return has_work_; }

  bool empty() const { return waiters_.empty(); }

 private:
  struct Waiter {
    std::unique_ptr<Pending> pending;
    errors::v1::KeyError lock;
  };

  PeerCore& core_;
  std::vector<Waiter> waiters_;
  bool has_work_ = false;
};

}  // namespace nokv::store
