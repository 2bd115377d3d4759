#include "raftstore/store/sleep/hibernation.h"

#include "percolator/mvcc/watch_fault.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

bool IsDeafFollower(const Peer& peer) {
  return Injected(Fault::kSleepsWithoutLeader) && peer.is_asleep() && !peer.raft().is_leader();
}

}  // namespace

void Hibernation::Receive(StoreId from, const transport::Envelope& signal) {
  Hear(from, signal);
  if (signal.signal == transport::Signal::kBeat) {
    const raft::Message& beat = signal.message;
    if (beat.hint != 0) roll_calls_[from] = beat.hint;
    if (beat.log_index != 0 && beat.hint_term == shared_.process) {
      TakeRoll(from, {.ts = beat.log_index, .received = beat.commit, .lost = beat.log_term});
    }
    return;
  }
  Peer* const peer = peers_.Find(signal.region);
  if (peer != nullptr) {
    peers_.Touch(*peer);
    if (signal.signal == transport::Signal::kWake) return peer->NoteAwake(from);
    if (peer->MayFollowAsleep(from, signal)) {
      peer->FallAsleep();
      return peers_.Relist(*peer);  // The next signal may disturb it.
    }
  }
  if (signal.signal == transport::Signal::kSleep) {
    Send(from, {.region = signal.region, .signal = transport::Signal::kWake});
  }
}

void Hibernation::Hear(StoreId from, const transport::Envelope& signal) {
  const raft::Message& message = signal.message;
  const bool was_silent = !shared_.Hears(from);
  HeardStore& heard = shared_.heard_stores[from];
  Link& link = links_[from];
  const uint64_t expected = link.received + (signal.signal == transport::Signal::kBeat ? 0 : 1);
  const bool has_restarted = heard.process != message.sent_tick;
  const bool has_gap = message.round != expected && !Injected(mvcc::WatchFault::kSignalGapIgnored);
  if (has_gap) link.lost = std::max({link.lost, link.received, message.round});
  if (has_restarted) link.lost = message.round;
  heard = {.process = message.sent_tick, .tick = shared_.ticks};
  link.received = message.round;
  link.is_heard = true;
  if (message.force) link.asked_until_tick = shared_.ticks + shared_.options.election_ticks;
  if (was_silent || has_restarted || has_gap) DisturbAllOf(from);
}

void Hibernation::CallRoll(StoreId store) {
  if (std::exchange(links_[store].next_call_tick, shared_.ticks + 1) > shared_.ticks) return;
  Send(store, {.message = {.hint = shared_.last_timestamp}, .signal = transport::Signal::kBeat});
}

void Hibernation::AnswerRollCalls() {
  for (const auto& [store, ts] : std::exchange(roll_calls_, {})) {
    transport::Envelope answer{.signal = transport::Signal::kBeat};
    answer.message.log_index = ts;
    answer.message.hint_term = shared_.heard_stores[store].process;
    answer.message.commit = links_[store].received;
    answer.message.log_term = links_[store].lost;
    Send(store, std::move(answer));
  }
}

// A follower that has missed its signal to sleep is awake, and never says so.
void Hibernation::TakeRoll(StoreId from, const Roll& roll) {
  Link& link = links_[from];
  if (roll.received < link.roll.received) return;
  link.next_call_tick = 0;
  news_.has_answers = true;
  if (std::exchange(link.roll, roll).lost == roll.lost) return;
  for (Peer* const peer : peers_.In(WorkList::kAsleep)) {
    for (const SleepSignal& signal : peer->sleep_signals) {
      if (peer->is_asleep() && signal.store == from && signal.number <= roll.lost) Disturb(*peer);
    }
  }
}

uint64_t Hibernation::SleptAfter(const SleepSignal& signal) const {
  const Roll& roll = links_.at(signal.store).roll;
  return roll.received >= signal.number ? roll.ts : 0;
}

void Hibernation::DisturbAllOf(StoreId store) {
  for (Peer* const peer : peers_.In(WorkList::kAsleep)) {
    if (peer->is_asleep() && peer->DependsOn(store)) Disturb(*peer);
  }
}

void Hibernation::Disturb(Peer& peer) {
  if (IsDeafFollower(peer)) return;
  peer.Disturb();
  news_.has_disturbed_leaders |= peer.raft().is_leader();
  (peer.raft().is_leader() ? disturbed_leaders_ : disturbed_followers_).insert(peer.region().id);
}

// Replies to a leader's last heartbeats arrive after it has fallen asleep.
bool Hibernation::TouchForMessage(Peer& peer, const raft::Message& message) {
  using Type = raft::MessageType;
  if (peer.is_asleep() && message.type == Type::kHeartbeatReply) return false;
  if (IsDeafFollower(peer) && (message.type == Type::kPreVote || message.type == Type::kVote)) {
    return false;
  }
  peers_.Touch(peer);
  return true;
}

void Hibernation::TouchForCommand(Peer& peer) {
  const bool knows_leader = !peer.raft().is_leader() && peer.IsSoundAsleep();
  knows_leader || IsDeafFollower(peer) ? peers_.Visit(peer) : peers_.Touch(peer);
}

bool Hibernation::Run() {
  if (std::exchange(run_tick_, shared_.ticks) == shared_.ticks) return false;
  for (auto& [store, link] : links_) {
    if (!link.is_heard || shared_.Hears(store)) continue;
    link.is_heard = false;
    DisturbAllOf(store);
  }
  WakeSome();
  if (shared_.ticks < beats_due_tick_) return false;
  SendBeats();
  return true;
}

void Hibernation::WakeSome() {
  size_t left = kWokenPerTickMax;
  for (std::set<RegionId>* const regions : {&disturbed_followers_, &disturbed_leaders_}) {
    while (left > 0 && !regions->empty()) {
      Peer* const peer = peers_.Find(*regions->begin());
      regions->erase(regions->begin());
      if (peer == nullptr || !peer->is_disturbed()) continue;
      peers_.Touch(*peer);
      --left;
    }
  }
  for (Peer* const peer : peers_.SleepingWithGarbage(shared_.gc_delete_ts, left)) {
    peers_.Touch(*peer);
  }
}

// A store whose own regions never sleep only answers. So does one that shares no region with the
// sender yet.
void Hibernation::SendBeats() {
  beats_due_tick_ = shared_.ticks + shared_.options.heartbeat_ticks;
  const bool may_ask = shared_.cluster_version >= kSleepVersion &&
                       shared_.options.sleep_after != absl::InfiniteDuration();
  if (may_ask) {
    for (const auto& [store, peers] : peers_.stores()) {
      if (store != shared_.ident.store_id) links_.try_emplace(store);
    }
  }
  for (const auto& [store, link] : links_) {
    const bool asks = may_ask && peers_.stores().contains(store);
    if (!asks && shared_.ticks >= link.asked_until_tick) continue;
    Send(store, {.message = {.force = asks}, .signal = transport::Signal::kBeat});
  }
}

void Hibernation::EndRound() {
  for (Peer* const peer : peers_.touched()) {
    TellAwake(*peer);
    if (peer->MayLeadAsleep()) PutToSleep(*peer);
  }
  AnswerRollCalls();
}

void Hibernation::Forget(Peer& peer) {
  peer.Wake();
  TellAwake(peer);
}

void Hibernation::TellAwake(Peer& peer) {
  for (const StoreId store : peer.TakeUntold()) {
    Send(store, {.region = peer.region().id, .signal = transport::Signal::kWake});
  }
}

void Hibernation::PutToSleep(Peer& leader) {
  ++shared_.statistics.sleeps;
  leader.FallAsleep();
  const RegionMeta& region = leader.region();
  for (const nokv::Peer& member : region.peers) {
    if (!shared_.Hears(member.store)) continue;  // A store doesn't hear itself either.
    Send(member.store,
         {.region = region.id,
          .epoch = region.epoch,
          .message = {.term = leader.raft().term(), .commit = leader.raft().last_index()},
          .signal = transport::Signal::kSleep});
    if (!leader.raft().configuration().IsVoter(member.id)) continue;
    leader.sleep_signals.push_back({.store = member.store, .number = links_[member.store].sent});
  }
}

void Hibernation::Send(StoreId to, transport::Envelope signal) {
  Link& link = links_[to];
  if (signal.signal != transport::Signal::kBeat) ++link.sent;
  signal.message.round = link.sent;
  signal.message.sent_tick = shared_.process;
  post_(to, std::move(signal));
}

}  // namespace nokv::store
