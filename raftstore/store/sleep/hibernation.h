// Hibernates idle regions and wakes them. For all hibernated regions together, two stores
// exchange only one signal for each heartbeat interval.
//
//   kBeat   The store is alive. `force` asks for beats in return.
//   kSleep  From a leader. `term` and `commit` name its last entry. A follower that can't sleep
//           answers kWake.
//   kWake   From a leader to its followers, or from a follower to its leader.
//
// Each signal has the sender's process in `sent_tick`. In `round` it has the number of kSleep and
// kWake that this process has sent to the receiver. The lane keeps their order, so the receiver
// notices each lost one at the next signal.
//
// A *roll call* proves that all followers on a store still sleep, and so have voted for nobody. It
// is a beat with a timestamp in `hint`. The answer is a beat behind all kWake of its round. It has
// this timestamp in `log_index`, the caller's process in `hint_term`, the number of the caller's
// last signal in `commit`, and that of the last one that may be lost in `log_term`.
//
// Invariant: a peer sleeps on only while those that it depends on do (Peer::DependsOn()). If their
// store falls silent, returns, restarts or loses a signal, the peer is *disturbed*. A few disturbed
// peers wake in each tick, so that they don't delay the regions that clients wait for.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/transport/envelope.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace nokv::store {

class Hibernation {
 public:
  static constexpr size_t kWokenPerTickMax = 64;  // Without a command or a message.

  // Queues a signal behind the messages of this round.
  using Post = std::function<void(StoreId to, transport::Envelope signal)>;

  Hibernation(Shared& shared, PeerTable& peers, Post post)
      : shared_(shared), peers_(peers), post_(std::move(post)) {}

  void Receive(StoreId from, const transport::Envelope& signal);

  // Touches the peer for a Raft message. Returns false if it sleeps on, and must not get it.
  bool TouchForMessage(Peer& peer, const raft::Message& message);

  // Touches the peer for a command. A follower sleeps on if it can name its leader.
  void TouchForCommand(Peer& peer);

  // Makes a hibernated peer wake in its turn, or at once for a command.
  void Disturb(Peer& peer);

  // Call in each round, after its signals. Sends beats, and wakes the peers whose turn it is.
  // Returns true if beats were due.
  bool Run();

  // Call at the end of each round, before its messages are sent. Tells other stores which peers
  // have woken, and lets idle leaders fall asleep.
  void EndRound();

  // Call before the peer is destroyed.
  void Forget(Peer& peer);

  // Calls the roll with the store's newest timestamp, unless a call of this tick has no answer yet.
  void CallRoll(StoreId store);

  // Returns a timestamp after which the receiver of `signal` still slept, or 0. Valid only while
  // its leader sleeps undisturbed.
  uint64_t SleptAfter(const SleepSignal& signal) const;

  struct News {
    bool has_answers = false;  // To roll calls.
    bool has_disturbed_leaders = false;
  };

  News TakeNews() { return std::exchange(news_, {}); }

 private:
  // The answer to a roll call.
  struct Roll {
    uint64_t ts = 0;
    uint64_t received = 0;
    uint64_t lost = 0;
  };

  // What this store has exchanged with another one.
  struct Link {
    uint64_t sent = 0;  // Signals other than beats.
    uint64_t received = 0;
    uint64_t asked_until_tick = 0;  // Until then, the other store wants beats.
    bool is_heard = false;
    uint64_t lost = 0;  // All signals after this one have arrived, in order.
    uint64_t next_call_tick = 0;
    Roll roll = {};
  };

  void Hear(StoreId from, const transport::Envelope& signal);
  void TakeRoll(StoreId from, const Roll& roll);
  void AnswerRollCalls();
  void DisturbAllOf(StoreId store);
  void WakeSome();
  void SendBeats();
  void TellAwake(Peer& peer);
  void PutToSleep(Peer& leader);
  void Send(StoreId to, transport::Envelope signal);

  Shared& shared_;
  PeerTable& peers_;
  const Post post_;

  std::map<StoreId, Link> links_;
  // Disturbed peers. Followers go first, because their regions may have no leader.
  std::set<RegionId> disturbed_followers_;
  std::set<RegionId> disturbed_leaders_;
  std::map<StoreId, uint64_t> roll_calls_;  // The timestamps that this round must answer.
  News news_;
  uint64_t run_tick_ = 0;
  uint64_t beats_due_tick_ = 0;
};

}  // namespace nokv::store
