// The order in which transactions use the contended keys of one region (percolator/README.md, "Hot
// keys"). It protects nothing, so a turn may end at any time.
//
// Turns and the writes that meet them are the *members* of one queue, in order of arrival:
//
//   queued ─► first: no earlier member conflicts ─► granted: earlier latches and locks are gone
//                └─ a write leaves the queue, and takes its latches
//
// Invariant: a queued member is in `woken_`, or among the `followers` of an earlier member. Only a
// write that waits to be repeated may be in neither.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/requests/turn_index.h"
#include "raftstore/store/runtime/pending.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace nokv::store {

class Turns {
 public:
  explicit Turns(PeerCore& core) : core_(core), shared_(core.shared) {}

  // Serves a TakeTurnRequest or an EndTurnsRequest.
  void Serve(std::unique_ptr<Pending> pending);

  // Takes a prewrite that meets a turn, and returns true. It is refused, or comes back in Work().
  bool HoldBack(std::unique_ptr<Pending>& pending);

  // Call when a command has succeeded. If it has committed keys, the turns of its owner end.
  void NoteDone(const kv::v1::Command& command);

  // Call when a write has released its latches.
  void NoteReleased() { has_news_ = !draining_.empty(); }

  // Grants turns. `admit` must ask for the latches of a prewrite whose wait is over.
  void Work(absl::FunctionRef<void(std::unique_ptr<Pending>)> admit);

  // Ends turns whose time is up, and asks waiting clients to repeat their requests.
  void Expire();

  // Ends all turns, and refuses the waiting commands.
  void DismissAll();

  bool has_work() const { return has_news_ || !woken_.empty(); }

  bool empty() const { return members_.empty(); }

 private:
  using Id = TurnIndex::Id;

  enum class Kind : uint8_t {
    kTurn,
    kKeyTurn,  // On a single `key`. Writes pass it, because its owner's may lack `turn_owner`.
    kWrite,
    kPause,  // The turn of all transactions that never ask for one.
  };

  // Identifies a member for repeated requests: the owner or start timestamp, and a key.
  using Name = std::tuple<Kind, uint64_t, std::string>;

  struct Member {
    Id id = 0;
    Name name;
    TurnSpans spans;
    Ticket ticket;
    std::unique_ptr<Pending> pending;  // Null once granted, and until a request is repeated.
    Id rival = 0;
    std::set<Id> followers;
    bool is_granted = false;

    uint64_t came_nanos = 0;
    uint64_t repeat_nanos = 0;  // When `pending` must be answered.
    uint64_t end_nanos = UINT64_MAX;
    uint64_t wanted_nanos = 0;  // Since when it holds up others that have a bounded wait.

    // For a turn that is first:
    uint64_t first_nanos = 0;
    WriteId last_write = 0;    // The last one that came before.
    size_t drained = 0;        // Spans without earlier latches and locks.
    mvcc::Timestamp reported;  // The last transaction whose lock the owner was told to resolve.

    Kind kind() const { return std::get<0>(name); }

    uint64_t owner() const { return std::get<1>(name); }

    const TurnSpan* undrained() const;
  };

  void Take(std::unique_ptr<Pending> pending);
  Member* Find(const Name& name);
  std::vector<Member*> TurnsOf(uint64_t owner);
  void EndAll(uint64_t owner);
  Member* Join(Name name, TurnSpans spans, uint64_t command_bytes);
  void Attach(Member& member, std::unique_ptr<Pending> pending);
  void Remove(Member* member);
  uint64_t WriteWaitNanosMax() const;
  void EndOverdue(const TurnSpans& spans, Kind kind, uint64_t owner);
  const Member* RivalOfWrite(const TurnSpans& spans, const kv::v1::PrewriteRequest& request,
                             Id before) const;
  void Advance(Member& member, absl::FunctionRef<void(std::unique_ptr<Pending>)> admit);
  void Drain(Member& member);
  void ReportLock(Member& member, mvcc::Timestamp unless) const;
  void Grant(Member& member);

  PeerCore& core_;
  Shared& shared_;

  uint64_t long_turns_end_nanos_ = 0;
  std::map<Id, Member> members_;
  std::map<Name, Member*> names_;
  TurnIndex all_;
  TurnIndex first_;        // The members that are first or granted.
  std::set<Id> woken_;     // Queued members that may be first now.
  std::set<Id> draining_;  // Turns that are first, but not granted.
  bool has_news_ = false;  // For `draining_`.
  uint64_t next_pause_nanos_ = 0;
};

}  // namespace nokv::store
