// Turns: the order in which transactions may change a hot key.
//
// A client that wants to change a hot key queues for it, and starts when it is first. This avoids
// attempts that would only conflict. It protects nothing, so a turn may end at any time: by its
// owner, by a timeout, or when this peer loses leadership.
//
// Invariant: a queue is never empty. Its first member has the turn, and its TakeTurn request has
// been answered.
//
// Thread-safety: none; a region owns its own.
#pragma once

#include "raftstore/store/runtime/pending.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::store {

class Turns {
 public:
  // For all queues of one region together. More requests are refused.
  static constexpr size_t kMembersMax = 16'384;

  // Queues a checked TakeTurnRequest, and answers it when its turn comes.
  void Take(std::unique_ptr<Pending> pending, uint64_t now_nanos);

  // Ends the owner's turn on the key, or removes it from the queue.
  void End(std::string_view key, uint64_t owner, uint64_t now_nanos);

  // Ends turns whose time is up, and refuses requests that have waited too long.
  void Expire(uint64_t now_nanos);

  // Call when this peer loses leadership. `refuse` answers the waiting requests.
  void Clear(const std::function<void(Pending&)>& refuse);

  bool empty() const { return lines_.empty(); }

  size_t members() const { return members_; }

 private:
  struct Member {
    std::unique_ptr<Pending> pending;  // Null once this member has the turn.
    uint64_t owner = 0;
    uint64_t ttl_nanos = 0;
    uint64_t came_nanos = 0;
    uint64_t end_nanos = 0;  // End of its turn.
    bool has_other_turns = false;
  };

  using Line = std::deque<Member>;
  using Lines = std::map<std::string, Line, std::less<>>;

  // Gives the turn to the first member if it doesn't have it yet.
  void Advance(Line& line, uint64_t now_nanos);

  Lines lines_;
  size_t members_ = 0;
};

}  // namespace nokv::store
