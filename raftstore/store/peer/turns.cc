#include "raftstore/store/peer/turns.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/resolve.h"
#include "raftstore/store/requests/turn_commands.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

// A pause must be longer than the clients' backoff after a conflict, which is up to 200 ms.
constexpr uint64_t kTurnPauseNanos = 250'000'000;
constexpr uint64_t kTurnPauseIntervalNanos = 1'200'000'000;

constexpr uint64_t kLongTurnNanos = 60'000'000'000;
constexpr uint64_t kWritePlaceNanos = 300'000'000;  // The time in which to repeat a write.
constexpr uint64_t kYoungLockNanos = 50'000'000;    // A healthy commit is over in this time.
constexpr uint64_t kTurnSpanBytes = 128;            // Memory of a span, without its keys.

// If two transactions each have a turn that the other one wants, both would wait for ever. So a
// request whose owner has other turns waits 400 to 800 ms at most. How long depends on the owner
// ID, which is random, so usually only one of the two gives up.
bool IsDeadlocked(const kv::v1::TakeTurnRequest& request, uint64_t waited_nanos) {
  constexpr uint64_t kNanos = 400'000'000;
  return request.has_other_turns() &&
         waited_nanos >= kNanos + (request.owner() >> 32) * kNanos / UINT32_MAX;
}

bool HasLockIn(const LockIndex& locks, const TurnSpan& span) {
  const auto next = locks.keys().lower_bound(mvcc::KeyPrefix(span.start));
  return next != locks.keys().end() && next->first < mvcc::KeyPrefix(span.end);
}

// A repeated prewrite must not wait for a turn that waits for its locks.
bool HasLockedAlready(const mvcc::Snapshot& snapshot, const kv::v1::PrewriteRequest& request) {
  const auto lock = mvcc::GetLock(snapshot, request.mutations(0).key());
  return lock.ok() && lock->has_value() && (*lock)->start.bits() == request.start_ts();
}

}  // namespace

const TurnSpan* Turns::Member::undrained() const {
  if (drained < spans.writes.size()) return &spans.writes[drained];
  const size_t read = drained - spans.writes.size();
  return read < spans.reads.size() ? &spans.reads[read] : nullptr;
}

void Turns::Serve(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  if (Refusal refusal = CheckTurn(command, core_.region, shared_.options)) {
    return pending->Answer(Refuse(command, *std::move(refusal)));
  }
  if (command.has_take_turn()) return Take(std::move(pending));
  const kv::v1::EndTurnsRequest& request = command.end_turns();
  if (request.only_extends()) {
    for (Member* const turn : TurnsOf(request.owner())) {
      turn->end_nanos = std::max(turn->end_nanos, shared_.now_nanos + kTurnLeaseNanos);
    }
  } else if (request.ends_all()) {
    EndAll(request.owner());
  } else {
    for (const auto& key : request.keys()) Remove(Find({Kind::kKeyTurn, request.owner(), key}));
  }
  CommandResult result;
  result.mutable_end_turns()->mutable_done();
  pending->Answer(std::move(result));
}

void Turns::Take(std::unique_ptr<Pending> pending) {
  const kv::v1::TakeTurnRequest& request = pending->command.take_turn();
  TurnSpans spans = SpansOf(request);
  Name name{Kind::kTurn, request.owner(), ""};
  if (!HasSpans(request)) {
    // The owner must not wait for itself.
    const Member* const own = Find(name);
    if (own != nullptr &&
        (ShareKeys(spans.writes, own->spans.writes) || ShareKeys(spans.writes, own->spans.reads))) {
      return GrantTurn(*pending);
    }
    name = {Kind::kKeyTurn, request.owner(), request.key()};
  }
  EndOverdue(spans, std::get<Kind>(name), request.owner());
  Member* const member = Join(std::move(name), std::move(spans), pending->ticket.bytes());
  if (member == nullptr) return core_.RefuseBusy(*pending, "turns");
  Attach(*member, std::move(pending));
  if (member->is_granted) return Grant(*member);
  // A dead process may have left many transactions, so don't wait a tick for each.
  if (member->reported != mvcc::Timestamp()) ReportLock(*member, member->reported);
}

bool Turns::HoldBack(std::unique_ptr<Pending>& pending) {
  if (members_.empty()) return false;
  const kv::v1::PrewriteRequest& request = pending->command.prewrite();
  const auto count = static_cast<uint64_t>(request.mutations_size());
  if (count == 0 || count > shared_.options.keys_max) return false;
  TurnSpans spans = SpansOf(request);
  Name name{Kind::kWrite, request.start_ts(), spans.writes.front().start};
  // A commit that can lose and come back with a turn need not spoil a long job.
  const bool is_commit = request.mutations_hash() != 0 && !request.is_blind();
  const bool asks_soon = request.will_take_turn() && (is_commit || request.gives_way());
  EndOverdue(spans, asks_soon ? Kind::kTurn : Kind::kWrite, request.turn_owner());
  Member* member = Find(name);
  const Member* const rival =
      RivalOfWrite(spans, request, member != nullptr ? member->id : UINT64_MAX);
  const bool is_overdue =
      member != nullptr &&
      member->came_nanos + (asks_soon ? kBehindTurnNanosMax : WriteWaitNanosMax()) <=
          shared_.now_nanos;
  if (rival == nullptr || HasLockedAlready(shared_.snapshot, request) ||
      (is_overdue && !asks_soon)) {
    Remove(member);
    return false;
  }
  // This transaction has read before the turns ahead of it write, so it would lose for ever.
  const bool needs_pause = !request.is_blind() && !request.will_take_turn() &&
                           request.turn_owner() == 0 && shared_.now_nanos >= next_pause_nanos_;
  if (is_overdue || MustGiveWay(request)) {
    GiveWay(*pending, spans, rival->spans);
    Remove(member);
  } else {
    EndAll(request.turn_owner());  // Earlier members may wait for them.
    member = Join(std::move(name), spans, pending->ticket.bytes());
    member != nullptr ? Attach(*member, std::move(pending)) : core_.RefuseBusy(*pending, "turns");
  }
  if (needs_pause) Join({Kind::kPause, 0, ""}, std::move(spans), 0);
  return true;
}

// Returns a member for which a write must wait, or null. The owner of a turn has queued already, so
// its write passes the members that are not first.
const Turns::Member* Turns::RivalOfWrite(const TurnSpans& spans,
                                         const kv::v1::PrewriteRequest& request, Id before) const {
  const uint64_t owner = request.turn_owner();
  bool passes_queue = owner != 0;
  for (const Id id : first_.Rivals(spans)) {
    const Member& other = members_.at(id);
    if (other.kind() == Kind::kTurn && other.owner() != owner) return &other;
    passes_queue |= other.kind() != Kind::kPause || !request.will_take_turn();
  }
  const Id last = passes_queue ? 0 : all_.LastRival(spans, before);
  return last == 0 ? nullptr : &members_.at(last);
}

// A job that has lost its turn to a waiting write would lose it every time. So its next attempt
// gets more time.
uint64_t Turns::WriteWaitNanosMax() const {
  return shared_.now_nanos < long_turns_end_nanos_ ? kLongTurnNanos : kBehindTurnNanosMax;
}

// Ends the turns that have held up a member of `kind` for too long. Only a turn's written keys may
// hold up other turns without limit, because users who may only read must not stop writers.
void Turns::EndOverdue(const TurnSpans& spans, Kind kind, uint64_t owner) {
  for (const Id id : first_.Rivals(spans)) {
    Member& other = members_.at(id);
    if (other.kind() != Kind::kTurn || other.owner() == owner) continue;
    if (kind != Kind::kWrite && !ShareKeys(spans.writes, other.spans.reads)) continue;
    if (other.wanted_nanos == 0) other.wanted_nanos = shared_.now_nanos;
    const bool is_written = ShareKeys(spans.writes, other.spans.writes);
    const uint64_t nanos_max = is_written ? WriteWaitNanosMax() : kBehindTurnNanosMax;
    if (other.wanted_nanos + nanos_max > shared_.now_nanos) continue;
    if (is_written && nanos_max < kLongTurnNanos) {
      long_turns_end_nanos_ = shared_.now_nanos + 2 * kLongTurnNanos;
    }
    ++shared_.statistics.turns_expired;
    Remove(&other);
  }
}

Turns::Member* Turns::Find(const Name& name) {
  const auto found = names_.find(name);
  return found == names_.end() ? nullptr : found->second;
}

std::vector<Turns::Member*> Turns::TurnsOf(uint64_t owner) {
  std::vector<Member*> turns;
  for (const Kind kind : {Kind::kTurn, Kind::kKeyTurn}) {
    for (auto at = names_.lower_bound({kind, owner, ""}); at != names_.end(); ++at) {
      if (at->second->kind() != kind || at->second->owner() != owner) break;
      turns.push_back(at->second);
    }
  }
  return turns;
}

void Turns::EndAll(uint64_t owner) {
  for (Member* const turn : TurnsOf(owner)) Remove(turn);
}

// Returns the member with this name, and queues it if it is new. Null if there is no room.
Turns::Member* Turns::Join(Name name, TurnSpans spans, uint64_t command_bytes) {
  if (Member* const known = Find(name)) return known;
  uint64_t bytes = command_bytes;
  for (const auto* list : {&spans.writes, &spans.reads}) {
    for (const TurnSpan& span : *list)
      bytes += kTurnSpanBytes + span.start.size() + span.end.size();
  }
  if (!shared_.turn_room->Enter(bytes)) return nullptr;
  const Id id = ++shared_.last_id;
  Member& member = members_[id];
  member.id = id;
  member.name = std::move(name);
  member.spans = std::move(spans);
  member.ticket = Ticket(*shared_.turn_room, bytes);
  member.came_nanos = shared_.now_nanos;
  names_.emplace(member.name, &member);
  all_.Add(id, member.spans);
  woken_.insert(id);
  return &member;
}

void Turns::Attach(Member& member, std::unique_ptr<Pending> pending) {
  // The client has given up an earlier request, but its stream counts it until it is answered.
  if (member.pending != nullptr) AskToRepeat(*member.pending);
  member.pending = std::move(pending);
  const uint64_t now_nanos = shared_.now_nanos;
  member.repeat_nanos = RepeatNanos(*member.pending, now_nanos);
  if (member.kind() == Kind::kTurn) {
    member.end_nanos = now_nanos + kTurnLeaseNanos;
  } else if (member.kind() == Kind::kKeyTurn) {
    member.end_nanos = member.repeat_nanos = member.pending->deadline_nanos;
  } else {
    woken_.insert(member.id);
    member.end_nanos = std::max(member.repeat_nanos, now_nanos) + kWritePlaceNanos;
    // The next tick may come too late, and the client would not know that nothing was written.
    if (member.repeat_nanos <= now_nanos) AskToRepeat(*std::exchange(member.pending, nullptr));
  }
}

void Turns::Remove(Member* member) {
  if (member == nullptr) return;
  const Id id = member->id;
  if (member->pending != nullptr) AskToRepeat(*member->pending);
  if (const auto rival = members_.find(member->rival); rival != members_.end()) {
    rival->second.followers.erase(id);
  }
  if (member->kind() == Kind::kWrite) {
    shared_.statistics.behind_turn_latencies.Add(shared_.now_nanos - member->came_nanos);
  }
  woken_.merge(member->followers);
  woken_.erase(id);
  draining_.erase(id);
  all_.Remove(id, member->spans);
  first_.Remove(id, member->spans);
  names_.erase(member->name);
  members_.erase(id);
}

void Turns::NoteDone(const Command& command) {
  if (members_.empty()) return;
  const kv::v1::PrewriteRequest& prewrite = command.prewrite();
  const uint64_t owner =
      prewrite.is_one_phase() ? prewrite.turn_owner() : command.commit().turn_owner();
  if (!prewrite.keeps_turn()) EndAll(owner);
}

void Turns::Work(absl::FunctionRef<void(std::unique_ptr<Pending>)> admit) {
  if (std::exchange(has_news_, false)) {
    for (auto at = draining_.begin(); at != draining_.end();) Drain(members_.at(*at++));
  }
  while (!woken_.empty()) Advance(members_.at(woken_.extract(woken_.begin()).value()), admit);
}

// A member waits for its last rival, which usually leaves last. So it is rarely woken in vain.
void Turns::Advance(Member& member, absl::FunctionRef<void(std::unique_ptr<Pending>)> admit) {
  if (member.kind() == Kind::kWrite) {
    if (member.pending == nullptr) return;  // Its repeat wakes it.
    if (RivalOfWrite(member.spans, member.pending->command.prewrite(), member.id) == nullptr) {
      admit(std::move(member.pending));
      return Remove(&member);
    }
  }
  member.rival = all_.LastRival(member.spans, member.id);
  if (member.rival != 0) {
    members_.at(member.rival).followers.insert(member.id);
    return;
  }
  first_.Add(member.id, member.spans);
  if (member.kind() == Kind::kKeyTurn) return Grant(member);
  if (member.kind() == Kind::kTurn) {
    member.first_nanos = shared_.now_nanos;
    member.last_write = shared_.last_id;
    draining_.insert(member.id);
    return Drain(member);
  }
  member.end_nanos = shared_.now_nanos + kTurnPauseNanos;
  next_pause_nanos_ = shared_.now_nanos + kTurnPauseIntervalNanos;
  for (const auto& [id, other] : members_) {
    if (other.kind() == Kind::kWrite) woken_.insert(id);
  }
}

void Turns::Drain(Member& member) {
  while (const TurnSpan* const span = member.undrained()) {
    if (core_.latches.IsWantedUpTo(member.last_write, span->start, span->end)) return;
    if (HasLockIn(shared_.locks, *span)) return;
    ++member.drained;
  }
  draining_.erase(member.id);
  Grant(member);
}

void Turns::Grant(Member& member) {
  if (!std::exchange(member.is_granted, true)) {
    shared_.statistics.turn_latencies.Add(shared_.now_nanos - member.came_nanos);
  }
  if (member.pending == nullptr) return;
  if (member.kind() == Kind::kKeyTurn) {
    member.end_nanos = shared_.now_nanos + member.pending->command.take_turn().ttl_ms() * 1'000'000;
  }
  GrantTurn(*std::exchange(member.pending, nullptr));
}

// Tells the owner of the lock that delays its turn, because only clients resolve locks.
void Turns::ReportLock(Member& member, mvcc::Timestamp unless) const {
  const TurnSpan& span = *member.undrained();
  const absl::StatusOr<mvcc::LockPage> page =
      mvcc::ScanLocks(shared_.snapshot, {.start = span.start, .end = span.end, .locks_max = 1});
  if (!page.ok()) return std::exchange(member.pending, nullptr)->Answer(page.status());
  if (page->locks.empty() || page->locks.front().lock.start == unless) return;
  const mvcc::FoundLock& found = page->locks.front();
  member.reported = found.lock.start;
  const std::unique_ptr<Pending> pending = std::move(member.pending);
  pending->Answer(RefuseKey(pending->command, Locked({.key = found.key, .lock = found.lock})));
}

void Turns::Expire() {
  const uint64_t now_nanos = shared_.now_nanos;
  NoteReleased();
  for (auto at = members_.begin(); at != members_.end();) {
    Member& member = (at++)->second;
    if (member.end_nanos <= now_nanos) {
      if (member.kind() == Kind::kTurn) ++shared_.statistics.turns_expired;
      Remove(&member);
    } else if (member.pending == nullptr) {
      continue;
    } else if (IsDeadlocked(member.pending->command.take_turn(), now_nanos - member.came_nanos)) {
      RefuseAsDeadlock(*member.pending);
      Remove(&member);
    } else if (member.repeat_nanos <= now_nanos) {
      AskToRepeat(*std::exchange(member.pending, nullptr));
    } else if (draining_.contains(member.id) && member.first_nanos + kYoungLockNanos <= now_nanos) {
      ReportLock(member, mvcc::Timestamp());
    }
  }
}

void Turns::DismissAll() {
  while (!members_.empty()) {
    Member& member = members_.begin()->second;
    if (member.pending != nullptr) core_.Dismiss(*member.pending);
    Remove(&member);
  }
  has_news_ = false;
}

}  // namespace nokv::store
