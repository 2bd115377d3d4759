// The turns of serializable commits among readers.
//
// A reader that meets a lock raises `min_commit_ts` at the primary (a *push*), and the commit must
// check its reads again. So after a commit was refused for this reason, later pushes wait until the
// transaction is decided. The wait has the limits of any turn, and heartbeats of the lock extend
// it.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/runtime/pending.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace nokv::store {

class CommitTurns {
 public:
  explicit CommitTurns(PeerCore& core) : core_(core), shared_(core.shared) {}

  // Call with the answer of each transaction command. It may begin, extend or end a turn.
  void Note(const kv::v1::Command& command, const kv::v1::CommandResult& answer);

  // Takes a push that must wait, and returns true. It is refused, or comes back in Work().
  bool HoldBack(std::unique_ptr<Pending>& pending);

  // Passes the pushes of turns that have ended to `admit`, and asks clients to repeat late ones.
  void Work(absl::FunctionRef<void(std::unique_ptr<Pending>)> admit);

  void NoteTick() { has_news_ = !turns_.empty(); }

  void DismissAll();

  bool has_work() const { return has_news_; }

  bool empty() const { return turns_.empty(); }

 private:
  struct Push {
    std::unique_ptr<Pending> pending;
    Ticket ticket;
  };

  struct Turn {
    Ticket ticket;
    uint64_t end_nanos = 0;
    uint64_t end_nanos_max = 0;
    std::multimap<uint64_t, Push> pushes = {};  // By RepeatNanos().
  };

  PeerCore& core_;
  Shared& shared_;
  std::map<std::pair<std::string, uint64_t>, Turn> turns_;  // By primary key and start timestamp.
  bool has_news_ = false;
};

}  // namespace nokv::store
