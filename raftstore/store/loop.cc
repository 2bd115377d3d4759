#include "raftstore/store/loop.h"

#include "lib/region/region_proto.h"
#include "pd/timestamp.h"
#include "raftstore/store/health/failure_reporter.h"
#include "raftstore/store/runtime/fatal_damage.h"
#include "raftstore/store/storage/records.h"

#include <algorithm>
#include <span>
#include <utility>

namespace nokv::store {
namespace {

constexpr absl::Duration kTimeAgeMax = absl::Seconds(1);

// PD repeats an order until it is carried out or expires. A repetition is ignored for this time
// after the order was started.
constexpr absl::Duration kOrderRepeatedAfter = absl::Seconds(10);

uint64_t Nanos(absl::Duration duration) {
  return static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
}

}  // namespace

bool Loop::Round(Inputs inputs) {
  if (!failure_.ok()) return false;  // Drop the inputs, because this process is about to end.
  ++shared_.statistics.rounds;
  ReadClock();
  for (const std::function<void()>& task : inputs.tasks) task();
  if (!failure_.ok()) return false;
  peers_.TouchDue();
  StepAll(std::move(inputs.received));
  CheckRollback();
  if (!failure_.ok()) return false;
  for (const transport::Undelivered& lost : inputs.undelivered) {
    Peer* const peer = peers_.Find(lost.region);
    // A sleeping peer expects nothing. The other store notices a lost signal by itself.
    if (peer == nullptr || peer->is_asleep()) continue;
    peers_.Touch(*peer);
    peer->Return(lost);
  }
  TouchConfirmed();
  lost_stores_.Run();
  if (health_.Run(hibernation_.Run())) heartbeats_.ReportStoreSoon();
  SubmitAll(std::move(inputs.commands));
  periodic_.Run();
  if (shared_.is_admitted) incoming_.Continue();
  repair_.Continue();

  shared_.budget.Begin();
  for (Peer* const peer : peers_.touched()) peer->Work();
  RequestTimestamps();
  SendQuestions();
  TakeReadies();
  // Send first, so that other stores work while this one writes, applies and reads.
  if (failure_.ok()) SendAll();
  WriteRound();
  Apply();
  if (failure_.ok()) hibernation_.EndRound();
  if (failure_.ok()) changes_.Run(resolver_.Update());
  SendAll();
  return EndRound();
}

bool Loop::EndRound() {
  for (Peer* const peer : peers_.touched()) {
    if (peer->TakeReportDue()) heartbeats_.ReportSoon(peer->region().id);
    if (peer->writes().TakePermitWanted()) heartbeats_.ReportFirst(peer->region().id);
  }
  if (failure_.ok()) heartbeats_.SendUrgent();
  peers_.EndRound();
  health_.EndRound();
  if (!failure_.ok() || !taken_.empty()) return false;
  return !peers_.touched().empty() || applier_.has_work() || lost_stores_.has_work() ||
         resolver_.has_work() || changes_.has_work();
}

// Call this after the mailbox was drained. Requests that queued during a pause of the process then
// see the ticks that passed. More ticks than two election timeouts make no difference.
void Loop::ReadClock() {
  shared_.now_nanos = dependencies_.clock.MonotonicNanos();
  const uint64_t tick = Nanos(shared_.options.tick);
  const uint64_t passed = (shared_.now_nanos - std::min(ticked_nanos_, shared_.now_nanos)) / tick;
  ticked_nanos_ += passed * tick;
  if (!shared_.is_admitted) return;
  shared_.ticks += std::min<uint64_t>(passed, 2 * shared_.options.election_ticks);
}

void Loop::StepAll(std::vector<Received> received) {
  for (auto& [from, messages, is_end] : received) {
    is_end ? lost_stores_.NoteLost(from) : lost_stores_.NoteHeard(from);
    if (is_end) shared_.read_index_batcher.NoteLost(from);
    if (!messages.empty()) {
      heartbeats_.NoteHeard(from);
      shared_.fence.NoteMark(from, messages.back().restore_id, shared_.now_nanos);
    }
    if (!shared_.is_admitted) {
      shared_.statistics.messages_dropped += messages.size();
      continue;
    }
    for (transport::Envelope& envelope : messages) {
      if (envelope.signal != transport::Signal::kNone) {
        TakeSignal(from, envelope);
        continue;
      }
      Peer* const peer = peers_.Find(envelope.region);
      if (peer == nullptr) {
        ++shared_.statistics.messages_dropped;
        replicas_.NoteInvitation(from, envelope);
        continue;
      }
      if (hibernation_.TouchForMessage(*peer, envelope.message))
        peer->Step(from, std::move(envelope));
    }
  }
}

void Loop::TakeSignal(StoreId from, const transport::Envelope& signal) {
  if (health_.Receive(from, signal)) return;
  if (signal.signal == transport::Signal::kQuestion) {
    outbox_[from].push_back(shared_.read_index_batcher.AnswerTo(signal));
  } else if (signal.signal == transport::Signal::kAnswer) {
    shared_.read_index_batcher.TakeAnswer(from, signal, shared_.now_nanos);
  } else {
    hibernation_.Receive(from, signal);
  }
}

void Loop::SubmitAll(std::vector<std::unique_ptr<Pending>> commands) {
  for (std::unique_ptr<Pending>& pending : commands) {
    const kv::v1::Context* const context = ContextOf(pending->command);
    if (context == nullptr) {
      pending->Answer(Refuse(pending->command, NotServed("the command is empty")));
      continue;
    }
    if (Refusal refusal = CheckStore(*context, shared_.ident)) {
      pending->Answer(Refuse(pending->command, *std::move(refusal)));
      continue;
    }
    if (pending->command.has_changes()) {
      changes_.Serve(std::move(pending));
      continue;
    }
    if (pending->command.has_probe()) {
      probes_.Serve(std::move(pending));
      continue;
    }
    Peer* const peer = peers_.Find(context->region_id());
    if (peer == nullptr) {
      pending->Answer(Refuse(pending->command, RegionNotFound(context->region_id())));
      continue;
    }
    const absl::Duration timeout =
        context->timeout_ms() == 0
            ? shared_.options.timeout_default
            : std::min(absl::Milliseconds(context->timeout_ms()), shared_.options.timeout_max);
    pending->deadline_nanos = shared_.now_nanos + Nanos(timeout);
    hibernation_.TouchForCommand(*peer);
    peers_.Watch(*peer);
    peer->Submit(std::move(pending));
  }
}

// Requests timestamps from PD for all writes that hold their latches, in few calls. The timestamps
// must be requested after the latches were acquired, because snapshot reads rely on this order.
void Loop::RequestTimestamps() {
  const std::vector<TimestampRequest> all = std::exchange(shared_.timestamp_requests, {});
  const uint64_t per_call = pd::kSmallCallMax / pd::PairStep(shared_.last_timestamp);
  for (std::span<const TimestampRequest> left = all; !left.empty();) {
    const std::span<const TimestampRequest> some = left.first(std::min(left.size(), per_call));
    left = left.subspan(some.size());
    ++shared_.statistics.timestamp_calls;
    const uint64_t count = some.size() * pd::PairStep(shared_.last_timestamp);
    const auto asked =
        std::make_shared<const std::vector<TimestampRequest>>(some.begin(), some.end());
    AskForTimestamps(count, [this, asked, count](std::optional<uint64_t> first) {
      Stamp(*asked, first, count);
    });
  }
}

// Requests `count` consecutive timestamps from PD. Calls `take` with the first one, or with nullopt
// on failure.
void Loop::AskForTimestamps(size_t count, std::function<void(std::optional<uint64_t>)> take) {
  pd::v1::TsoRequest request;
  request.set_cluster_id(shared_.ident.cluster_id);
  request.set_count(static_cast<uint32_t>(count));
  const Asked asked{.count = count, .nanos = shared_.now_nanos, .above = shared_.last_timestamp};
  auto done = [this, mailbox = mailbox_, asked,
               take = std::move(take)](absl::StatusOr<pd::v1::TsoResponse> reply) {
    mailbox->Post([this, asked, take, reply = std::move(reply)] { take(LearnFrom(reply, asked)); });
  };
  const auto call = [&pd = dependencies_.pd, request, done = std::move(done)] {
    pd.Tso(request, done);
  };
  dependencies_.sender == nullptr ? call() : dependencies_.sender->Submit(Priority::kHigh, call);
}

// Returns the first timestamp of a reply. Returns nullopt if the reply has the wrong count, or
// timestamps that are not new.
std::optional<uint64_t> Loop::LearnFrom(const absl::StatusOr<pd::v1::TsoResponse>& reply,
                                        const Asked& asked) {
  shared_.statistics.timestamp_latencies.Add(shared_.now_nanos - asked.nanos);
  if (!reply.ok() || reply->count() != asked.count) return std::nullopt;
  const uint64_t first = reply->first_timestamp();
  if (first <= asked.above || first >= UINT64_MAX - asked.count) return std::nullopt;
  shared_.last_timestamp = std::max(shared_.last_timestamp, first + asked.count - 1);
  shared_.readers->gaps().SetNewest(shared_.last_timestamp);
  shared_.pd_clock.Learn(first, asked.nanos, shared_.now_nanos);
  index_bounds_.Learn(first, asked.nanos);
  return first;
}

// Gives the writes the commit timestamps (pd/timestamp.h) among the `count` from `first` on.
void Loop::Stamp(const std::vector<TimestampRequest>& timestamp_requests,
                 std::optional<uint64_t> first, uint64_t count) {
  uint64_t next = first.value_or(0);
  for (const TimestampRequest& request : timestamp_requests) {
    Peer* const peer = peers_.Find(request.region);
    if (peer == nullptr) continue;
    peers_.Touch(*peer);
    next = pd::NextForCommit(next);
    if (!first.has_value()) {
      peer->writes().Stamp(request.write, UnavailableError("no timestamps"));
    } else if (next - *first < count) {
      peer->writes().Stamp(request.write, mvcc::Timestamp(next++));
    } else {
      shared_.timestamp_requests.push_back(request);  // The first call didn't know the step.
    }
  }
}

// Requests a timestamp if the last one is older than a second. The store needs PD's time to know
// which values have expired for reads of the newest versions, and how old a write is.
void Loop::LearnTime() {
  if (!shared_.is_admitted || is_asking_time_) return;
  if (shared_.pd_clock.IsFresh(kTimeAgeMax, shared_.now_nanos)) return;
  is_asking_time_ = true;
  AskForTimestamps(1, [this](std::optional<uint64_t>) { is_asking_time_ = false; });
}

void Loop::RunEvery100Ms() {
  AwaitPd();
  RaiseLineage();
  sizes_.Run();
  if (shared_.fence.Confirm()) heartbeats_.ReportStoreSoon();
  if (catch_up_.Run()) heartbeats_.ReportStoreSoon();
  heartbeats_.Run();
  CollectGarbage();
  LearnTime();
  replicas_.OpenDelayed();
  splitter_.ElectForChildren();
  incoming_.Run();
  merger_.Run();
  if (shared_.is_admitted) repair_.Run();
  RunComparisons();
}

void Loop::RunEverySecond() {
  if (dependencies_.failure_reporter != nullptr) dependencies_.failure_reporter->NoteAlive();
  if (dependencies_.disk != nullptr) shared_.disk = dependencies_.disk();
  WatchDiskPace();
  replicas_.CleanUp();
  stale_.Run();
  copy_server_.CloseUnused();
  index_bounds_.Save();
  locks_.LoadMissing(shared_.db, families_.Of(mvcc::Family::kLock));
}

void Loop::AddStats(pd::v1::StoreStats& stats) const {
  if (dependencies_.scrub != nullptr) *stats.mutable_scrub() = dependencies_.scrub();
  if (dependencies_.probe != nullptr) dependencies_.probe(*stats.mutable_probe());
  if (dependencies_.watches != nullptr) dependencies_.watches(*stats.mutable_watches());
  changes_.ReportLock(*stats.mutable_watches());
  if (dependencies_.traffic != nullptr) {
    dependencies_.traffic(*stats.mutable_traffic());
    stats.mutable_traffic()->set_process(shared_.process);
  }
  for (const auto& [region, bytes] : incoming_.ReceivedBytes()) {
    pd::v1::CopyProgress& copy = *stats.add_copies();
    copy.set_region_id(region);
    copy.set_received_bytes(bytes);
  }
  stats.mutable_catch_up()->set_replicas_behind(catch_up_.report().replicas_behind);
  stats.mutable_catch_up()->set_awaits_redundancy(!redundancy_.missing().empty());
}

void Loop::CollectGarbage() {
  if (Peer* const peer = garbage_.Run(peers_)) peers_.Touch(*peer);
}

void Loop::CarryOut(const pd::v1::Order& order) {
  Peer* const peer = peers_.Find(order.region_id());
  if (peer == nullptr) return;
  if (FromProto(order.epoch()) != peer->region().epoch) return;
  peers_.Touch(*peer);
  peer->NoteUsed();
  if (order.has_change_peers()) return peer->ProposePeers(order.change_peers());
  if (order.has_split()) return splitter_.CarryOut(*peer, order.split());
  if (order.has_merge()) return merger_.CarryOut(*peer, order.merge());
  if (!order.has_transfer_leader()) return;
  const auto tried = tried_orders_.find(order.region_id());
  if (tried != tried_orders_.end() && tried->second.id == order.id() &&
      shared_.now_nanos - tried->second.nanos < Nanos(kOrderRepeatedAfter)) {
    return;
  }
  // If this fails, PD sees that nothing has changed, and repeats the order until it expires.
  const raft::PeerId to = order.transfer_leader().to().id();
  if (!shared_.health.MayYieldTo(peer->StoreOf(to))) return;
  if (!peer->CanTakeOver(to) || !peer->raft().TransferLeadership(to).ok()) return;
  tried_orders_[order.region_id()] = {.id = order.id(), .nanos = shared_.now_nanos};
}

void Loop::TakeSplit(Peer& parent, const RegionMeta& child) {
  Peer* const peer = replicas_.TakeChild(parent, child);
  splitter_.NoteChild(child.id, parent.region().id);
  parent.load.Narrow(parent.region());  // The child has taken its part.
  // The rows that differ may be in either half.
  if (peer != nullptr && parent.is_quarantined()) Quarantine(*peer);
}

// If the entry that was just applied has absorbed a region, destroys that region's peer.
void Loop::TakeAbsorption() {
  if (!applier_.absorption().has_value()) return;
  Peer& left = *applier_.absorption()->left;
  const RegionId right = applier_.absorption()->right;
  const auto copy = replicas_.copies().find(right);
  bool is_damaged = copy != replicas_.copies().end() && copy->second.is_quarantine;
  if (const Peer* const peer = peers_.Find(right)) {
    is_damaged |= peer->is_quarantined();
    left.deleted_rows += peer->deleted_rows;
  }
  index_bounds_.Absorb(left, peers_.Find(right));
  replicas_.TakeAbsorption(left, right);
  if (is_damaged) Quarantine(left);
}

void Loop::TakeNewerRegion(const Region& known) {
  merger_.CatchUpWith(known);
  stale_.LeaveIfRemoved(known);
}

// Drops what refers to a peer that is about to be destroyed.
void Loop::Forget(Peer& peer) {
  const auto is_peer = [&peer](const Taken& taken) { return taken.peer == &peer; };
  std::erase_if(taken_, is_peer);
  for (Written& round : written_) std::erase_if(round.readies, is_peer);
  shared_.read_index_batcher.ChangeMark();
  applier_.Forget(peer);
  repair_.Forget(peer);
  hibernation_.Forget(peer);
  resolver_.Forget(peer);
  tried_orders_.erase(peer.region().id);
}

void Loop::ServeCopy(const raft::v1::CopyRequest& request, CopyReply done) {
  if (request.cluster_id() != shared_.ident.cluster_id) {
    return done(
        FailedPreconditionError("store {} belongs to another cluster", shared_.ident.store_id));
  }
  Peer* const peer = peers_.Find(request.region_id());
  switch (request.step_case()) {
    case raft::v1::CopyRequest::kHashReplica:
    case raft::v1::CopyRequest::kQuarantineReplica:
    case raft::v1::CopyRequest::kReportQuarantine:
    case raft::v1::CopyRequest::kCompareReplicas:
      return done(ServeComparison(peer, request));
    case raft::v1::CopyRequest::kMerge:
      return seals_.Serve(request, std::move(done));
    default:
      break;
  }
  if (peer != nullptr && !peer->is_frozen() && request.open().committed_index() != 0) {
    peers_.Touch(*peer);
    peer->raft().NoteCommitted(request.open().committed_index(), request.open().committed_term());
  }
  // A copy of a replica that differs from the others would spread the damage.
  const bool is_right = peer != nullptr && !peer->is_quarantined();
  copy_server_.Serve(is_right ? peer : nullptr, request, std::move(done));
}

// Transfers the leadership of each region only once. Otherwise, leaderships could move in circles
// when all stores stop.
size_t Loop::HandOver() {
  if (!std::exchange(shared_.is_leaving, true)) {
    heartbeats_.ReportStoreSoon();
    end_lineage_ = written_lineage_ + 1;
    lineage_due_nanos_ = 0;
  }
  size_t under_way = 0;
  for (Peer* const peer : peers_.In(WorkList::kLeading)) {
    const RegionId region = peer->region().id;
    raft::Raft& raft = peer->raft();
    if (!raft.is_leader()) continue;
    if (raft.transferring_to() == raft::kNobody && !handed_over_.contains(region)) {
      const raft::PeerId successor = peer->Successor();
      if (successor == raft::kNobody) continue;
      peers_.Touch(*peer);
      if (raft.TransferLeadership(successor).ok()) handed_over_.insert(region);
    }
    if (raft.transferring_to() != raft::kNobody) ++under_way;
  }
  const size_t reports = heartbeats_.IsEndKnown(end_lineage_) ? 0 : 1;
  return under_way + mailbox_->admission().count() + reports;
}

void Loop::Fail(const absl::Status& why) {
  if (!failure_.ok()) return;
  failure_ = why;
  if (dependencies_.failure_reporter != nullptr) dependencies_.failure_reporter->NoteFailure(why);
  if (dependencies_.on_failure != nullptr) dependencies_.on_failure(WithAdviceOnDamage(why));
}

uint64_t Loop::MillisSince(uint64_t nanos) const {
  return (shared_.now_nanos - std::min(nanos, shared_.now_nanos)) / 1'000'000;
}

Report Loop::MakeReport(size_t asleep_max) {
  Report report;
  report.is_admitted = shared_.is_admitted;
  report.cluster_version = shared_.cluster_version;
  report.catch_up = catch_up_.report();
  report.missing_redundancy = redundancy_.missing();
  report.left_behind = periodic_.left_behind();
  report.disk = {.capacity_bytes = shared_.disk.capacity_bytes,
                 .available_bytes = shared_.disk.available_bytes,
                 .reserve_bytes = shared_.options.disk_reserve_bytes,
                 .is_full = shared_.is_disk_full()};
  report.pd_silent_ms = MillisSince(heartbeats_.answered_nanos());
  report.disk.wait_ms = DiskWaitMs().value_or(0);
  report.disk.is_slow = shared_.disk_pace.is_slow();
  report.health = {.faults = shared_.health.faults(),
                   .reasons_to_avoid = shared_.health.ReasonsToAvoid(),
                   .steps_aside = shared_.health.steps_aside()};
  report.why_not_ready = shared_.alarms.WhyNotReady(shared_.now_nanos);
  report.statistics = shared_.statistics;
  report.statistics.messages_dropped += mailbox_->messages_dropped();
  report.statistics.records_read += shared_.readers->records_read();
  report.statistics.commands_waiting = mailbox_->admission().count();
  report.statistics.unsynced_bytes = shared_.unsynced_bytes;
  report.statistics.copied_out_bytes = copy_server_.sent_bytes();
  report.hot_keys = shared_.traffic->List();
  for (const auto& [store, peers] : peers_.stores()) report.stores.insert(store);
  std::vector<Peer*> listed = peers_.In(WorkList::kAsleep, 0, asleep_max);
  const std::set<RegionId>& leading = peers_.IdsIn(WorkList::kLeading);
  const size_t asleep = peers_.IdsIn(WorkList::kAsleep).size();
  report.asleep = {
      .peers = asleep, .omitted_peers = asleep - listed.size(), .omitted_leaders = leading.size()};
  for (Peer* const peer : peers_.In(WorkList::kAwake)) listed.push_back(peer);
  std::sort(listed.begin(), listed.end(),
            [](const Peer* a, const Peer* b) { return a->region().id < b->region().id; });
  for (Peer* const peer : listed) {
    report.asleep.omitted_leaders -= leading.count(peer->region().id);
    PeerStatus& status = report.peers.emplace_back(peer->status());
    status.has_old_locks = status.may_evaluate && peer->GcDoneUpTo() < status.region.gc_limit_ts;
  }
  return report;
}

}  // namespace nokv::store
