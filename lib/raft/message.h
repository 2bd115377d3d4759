// The messages between the peers of a Raft group.
//
// Messages may be lost, repeated, delayed and reordered. They may also be malformed: CheckShape()
// is the first of the checks that keep a bad message from crashing this process.
//
// Thread-safety: plain value types.
#pragma once

#include "engine/base/status.h"
#include "lib/raft/config_change.h"
#include "lib/raft/entry.h"
#include "lib/raft/options.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::raft {

// The state after applying all entries up to and including `index`.
struct Snapshot {
  Index index = 0;
  Term term = 0;
  Configuration configuration = {};
  Payload data = {};  // Opaque to the core, e.g. where the receiver finds the data stream.
};

enum class MessageType : uint8_t {
  kPreVote,         // Would the receiver vote for the sender in `term`? Not binding.
  kPreVoteReply,    // reject: true if the receiver would not vote for the sender.
  kVote,            // log_index, log_term: the candidate's last entry.
  kVoteReply,       // reject: true if the vote is refused.
  kAppend,          // log_index, log_term: the entry before `entries`. Also has commit.
  kAppendReply,     // log_index: the last acknowledged entry; if rejected, copied from the append.
  kHeartbeat,       // hint: the leader's commit index. commit: the same, but at most the receiver's
                    // last matching entry. log_index: the leader's first entry if the receiver
                    // needs a snapshot, otherwise 0. Also has round and sent_tick.
  kHeartbeatReply,  // round and sent_tick, copied from the heartbeat.
  kSnapshot,        // The receiver replies with kAppendReply.
  kTimeoutNow,      // The receiver must campaign at once: the leader transfers leadership.
};

struct Message {
  MessageType type = MessageType::kHeartbeat;
  bool reject = false;  // Replies only.
  bool force = false;   // kVote in a leadership transfer: grant it even if the leader is alive.
  PeerId from = kNobody;
  PeerId to = kNobody;
  Term term = 0;  // The sender's term. In a pre-vote and its grant: the next term.
  Index log_index = 0;
  Term log_term = 0;
  Index commit = 0;
  Index hint = 0;          // In a heartbeat: the leader's commit index. In the rejection of an
                           // append: the last index at which the logs may match.
  Term hint_term = 0;      // In the rejection of an append: the term of the entry at `hint`.
  uint64_t round = 0;      // The newest round of ReadIndex confirmations.
  uint64_t sent_tick = 0;  // The leader's tick count when it sent the heartbeat.
  std::vector<Entry> entries = {};
  std::shared_ptr<const Snapshot> snapshot = {};
};

bool IsReply(MessageType type);

// InvalidArgument for a message that no correct peer sends to `options.id`: wrong receiver, term 0,
// numbers out of range, gaps between entries, or more bytes than allowed.
absl::Status CheckShape(const Message& message, const RaftOptions& options);

std::string_view ToString(MessageType type);

// Returns one line, e.g. "1>2 append term=2 prev=3/1 entries=[4/2 5/2] commit=3".
std::string ToString(const Message& message);

}  // namespace nokv::raft
