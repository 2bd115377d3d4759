// The follower's side of replication: accepts entries, commit indexes and snapshots.
#include "engine/base/check.h"
#include "lib/raft/injected_fault.h"
#include "lib/raft/raft.h"

#include <algorithm>
#include <span>

namespace nokv::raft {

void Raft::Acknowledge(const Message& to, Index index) {
  Send({.type = MessageType::kAppendReply, .to = to.from, .log_index = index});
}

// Appends the entries if this log contains the entry before them (Raft section 5.3).
absl::Status Raft::HandleAppend(const Message& append) {
  // After a restart, the leader's first message may be an append. lag() must be right from then on,
  // not only from the next heartbeat on.
  leader_commit_ = std::max(leader_commit_, append.commit);
  if (append.log_index < log_.committed()) {
    // This append is a duplicate, or a new leader's first probe. Committed entries are the same in
    // every log, so there is nothing to compare.
    Acknowledge(append, log_.committed());
    return absl::OkStatus();
  }
  // A peer without a configuration needs a snapshot first: log entries contain only changes to the
  // configuration, not its initial value.
  if (configuration_.voters.empty() || !log_.Matches(append.log_index, append.log_term)) {
    const Index hint = log_.LastIndexOfTermAtMost(append.log_index, append.log_term);
    Send({.type = MessageType::kAppendReply,
          .reject = true,
          .to = append.from,
          .log_index = append.log_index,
          .hint = hint,
          .hint_term = log_.TermAt(hint).value_or(0)});
    return absl::OkStatus();
  }
  appended_term_ = term_;
  ASSIGN_OR_RETURN(const Index first_new, log_.FirstNew(append.entries));
  const Index last = append.log_index + append.entries.size();
  if (first_new <= last) {
    log_.Append(std::span(append.entries).subspan(first_new - append.log_index - 1));
  }
  // Local entries after `last` may be from an earlier leader and differ from this leader's entries,
  // so don't commit them.
  log_.CommitTo(std::min(append.commit, last));
  Acknowledge(append, last);
  return absl::OkStatus();
}

absl::Status Raft::HandleHeartbeat(const Message& heartbeat) {
  // A correct leader never sends a commit index above the last entry that this peer acknowledged.
  if (heartbeat.commit > log_.last_index() && !Injected(Fault::kCommitPastMatch)) {
    return InvalidArgumentError("heartbeat from {} commits {}, past the end of the log at {}",
                                heartbeat.from, heartbeat.commit, log_.last_index());
  }
  log_.CommitTo(std::min(heartbeat.commit, log_.last_index()));
  // If `log_index` is set, the leader assumes that this peer needs a snapshot. The peer may have
  // got the missing entries in the meantime. Then tell the leader.
  const bool has_first = log_.committed() + 1 >= heartbeat.log_index;
  needs_snapshot_ = heartbeat.log_index != 0 && !has_first;
  if (needs_snapshot_) appended_term_ = 0;
  if (heartbeat.log_index != 0 && has_first) Acknowledge(heartbeat, log_.committed());
  leader_commit_ = heartbeat.hint;
  Send({.type = MessageType::kHeartbeatReply,
        .to = heartbeat.from,
        .round = heartbeat.round,
        .sent_tick = heartbeat.sent_tick});
  return absl::OkStatus();
}

absl::Status Raft::HandleSnapshot(const Message& message) {
  const Snapshot& snapshot = *message.snapshot;
  if (snapshot.index <= log_.committed()) {
    Acknowledge(message, log_.committed());  // The leader may not know our commit index.
    return absl::OkStatus();
  }
  if (log_.Matches(snapshot.index, snapshot.term)) {
    log_.CommitTo(snapshot.index);  // The log already has these entries: keep it.
    Acknowledge(message, snapshot.index);
    return absl::OkStatus();
  }
  if (!snapshot.configuration.Contains(options_.id)) {
    return InvalidArgumentError("snapshot from {} at index {} is of a group without peer {}: {}",
                                message.from, snapshot.index, options_.id,
                                ToString(snapshot.configuration));
  }
  configuration_ = snapshot.configuration;
  log_.Restore(message.snapshot);
  Acknowledge(message, snapshot.index);
  return absl::OkStatus();
}

}  // namespace nokv::raft
