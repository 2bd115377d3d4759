#include "raftstore/store/peer/commit_turns.h"

#include "percolator/mvcc/key_codec.h"
#include "raftstore/store/requests/turn_commands.h"

#include <algorithm>
#include <iterator>

namespace nokv::store {

void CommitTurns::Note(const Command& command, const CommandResult& answer) {
  const uint64_t lease_nanos = shared_.now_nanos + kTurnLeaseNanos;
  const KeyError& error = answer.commit().key_error();
  if (error.has_commit_ts_too_small() && shared_.turn_room->Enter(error.key().size())) {
    turns_.try_emplace({error.key(), command.commit().start_ts()},
                       Turn{.ticket = Ticket(*shared_.turn_room, error.key().size()),
                            .end_nanos = lease_nanos,
                            .end_nanos_max = shared_.now_nanos + kBehindTurnNanosMax});
  }
  has_news_ = !turns_.empty();
  if (!answer.txn_heart_beat().has_done()) return;
  const kv::v1::TxnHeartBeatRequest& beat = command.txn_heart_beat();
  if (const auto at = turns_.find({beat.primary_key(), beat.start_ts()}); at != turns_.end()) {
    at->second.end_nanos = std::min(lease_nanos, at->second.end_nanos_max);
  }
}

bool CommitTurns::HoldBack(std::unique_ptr<Pending>& pending) {
  const kv::v1::CheckTxnStatusRequest& request = pending->command.check_txn_status();
  if (request.caller_start_ts() == 0) return false;
  const auto turn = turns_.find({request.primary_key(), request.start_ts()});
  if (turn == turns_.end()) return false;
  const uint64_t bytes = pending->ticket.bytes();
  if (!shared_.turn_room->Enter(bytes)) {
    AskToRepeat(*pending);
    return true;
  }
  const uint64_t repeat_nanos = RepeatNanos(*pending, shared_.now_nanos);
  turn->second.pushes.emplace(repeat_nanos, Push{.pending = std::move(pending),
                                                 .ticket = Ticket(*shared_.turn_room, bytes)});
  return true;
}

void CommitTurns::Work(absl::FunctionRef<void(std::unique_ptr<Pending>)> admit) {
  has_news_ = false;
  for (auto at = turns_.begin(); at != turns_.end();) {
    auto& pushes = at->second.pushes;
    const bool is_over = at->second.end_nanos <= shared_.now_nanos ||
                         !shared_.locks.Contains(mvcc::KeyPrefix(at->first.first));
    while (!pushes.empty() && (is_over || pushes.begin()->first <= shared_.now_nanos)) {
      std::unique_ptr<Pending>& push = pushes.begin()->second.pending;
      is_over ? admit(std::move(push)) : AskToRepeat(*push);
      pushes.erase(pushes.begin());
    }
    at = is_over ? turns_.erase(at) : std::next(at);
  }
}

void CommitTurns::DismissAll() {
  for (auto& [name, turn] : turns_) {
    for (auto& [nanos, push] : turn.pushes) core_.Dismiss(*push.pending);
  }
  turns_.clear();
  has_news_ = false;
}

}  // namespace nokv::store
