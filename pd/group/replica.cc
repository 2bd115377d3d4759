#include "pd/group/replica.h"

#include "pd/group/wire.h"
#include "pd/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

// No leader relies on a lease, because the clock of a paused machine stands still. Leaders of
// release 0.1 do, so members still wait for the lease before they replace a dead leader.
// The election timeout matters only if the leader's connections stay open.
constexpr uint32_t kHeartbeatTicks = 5;
constexpr uint32_t kLeaseTicks = 15;
constexpr uint32_t kElectionTicks = 80;

constexpr uint64_t kEntryBytesMax = 14 << 20;
constexpr uint64_t kCaughtUpEntries = 16;
constexpr uint64_t kCopyAgainMs = 100;

absl::Status NotLeading() { return absl::CancelledError("this member no longer leads"); }

}  // namespace

absl::StatusOr<std::unique_ptr<Replica>> Replica::Create(const ReplicaOptions& options,
                                                         std::unique_ptr<MemberLog> log,
                                                         const Moment& now) {
  const raft::PeerId id = log->state().member_id();
  ASSIGN_OR_RETURN(std::unique_ptr<raft::Raft> raft,
                   raft::Raft::Create({.id = id,
                                       .seed = options.seed,
                                       .election_ticks = kElectionTicks,
                                       .heartbeat_ticks = kHeartbeatTicks,
                                       .lease_reads = true,
                                       .lease_ticks = kLeaseTicks,
                                       .only_promises = !Injected(Fault::kLeaderTrustsLease),
                                       .entry_bytes_max = kEntryBytesMax,
                                       .inflight = {64, 1 << 20}},
                                      *log, log->initial_state()));
  // The only voter has promised no lease to anybody, so it needn't wait for its timeout.
  if (raft->configuration().voters == std::vector{id} && !log->HasPendingChange()) {
    raft->Tick(uint64_t{2} * kElectionTicks);
  }
  return std::unique_ptr<Replica>(new Replica(options, std::move(log), std::move(raft), now));
}

Replica::Replica(ReplicaOptions options, std::unique_ptr<MemberLog> log,
                 std::unique_ptr<raft::Raft> raft, const Moment& now)
    : options_(std::move(options)),
      log_(std::move(log)),
      raft_(std::move(raft)),
      now_(now),
      roster_(log_->state().roster()),
      links_(raft_->id()),
      fitness_(raft_->id(), roster_, links_) {
  links_.Follow(roster_, now_.monotonic_ms);
}

void Replica::SetTime(const Moment& now) {
  const uint64_t ticks = now.monotonic_ms / kMemberTickMs - now_.monotonic_ms / kMemberTickMs;
  now_ = now;
  if (ticks > 0) raft_->Tick(ticks);
}

void Replica::RunPeriodicTasks() {
  clock_offset_ms_ =
      links_.MedianClock(roster_, OwnClockOffset(), clock_offset_ms_, now_.monotonic_ms);
  StepAsideIfUnfit();
  if (!raft_->may_evaluate() || raft_->configuration().learners.empty()) return;
  // If this fails, the next tick decides again.
  if (const auto change = PlanPromotion(View())) ProposeChange(*change).IgnoreError();
}

void Replica::StepAsideIfUnfit() {
  raft_->set_election_delay(fitness_.IsImpaired(now_.monotonic_ms) ? 2 * kElectionTicks : 0);
  std::set<raft::PeerId> candidates;
  if (raft_->is_leader() && raft_->transferring_to() == raft::kNobody) {
    for (const raft::Progress& peer : raft_->progress()) {
      if (KeepsUp(peer)) candidates.insert(peer.id);
    }
  }
  const bool is_outpaced = raft_->committed() > log_->last_index();
  const raft::PeerId successor = fitness_.ChooseRelief(candidates, is_outpaced, now_.monotonic_ms);
  if (successor != raft::kNobody) raft_->TransferLeadership(successor).IgnoreError();
}

Work Replica::TakeWork() {
  Work work;
  TakeReadies();
  DriveCopy(work);
  if (LeadsIn(held_term_)) {
    held_.TakeCommitted(raft_->committed(), work.released);
  } else {
    held_.TakeAll(cancelled_);
  }
  work.cancelled = std::exchange(cancelled_, {});
  if (!health().ok()) return work;

  if (has_staged_ && !fitness_.is_writing()) {
    log_->StageTruncation(raft_->applied(), options_.log_entries_kept);
    work.write = log_->TakeWrite();
    writing_ = std::exchange(staged_, {});
    has_staged_ = false;
    fitness_.BeginWrite(now_.monotonic_ms);
  }
  for (const raft::PeerId to : links_.BeginCalls(raft_->leader(), now_.monotonic_ms)) {
    work.calls.push_back({.to = to, .address = links_.Find(to)->address});
    *work.calls.back().request.mutable_parcel() = ParcelFor(to);
  }
  return work;
}

void Replica::TakeReadies() {
  while (failure_.ok() && raft_->HasReady()) {
    raft::Ready ready = raft_->TakeReady();
    Send(ready.messages_now);
    for (const raft::ReadState& read : ready.reads) held_.Confirm(read.context);
    if (ready.has_write() || !ready.committed.empty()) {
      failure_.Update(log_->Stage(ready));
    } else if (IsDiskIdle()) {
      Finish(ready);
      continue;
    } else if (ready.messages_after_persist.empty()) {
      continue;
    }
    staged_.push_back(std::move(ready));
    has_staged_ = true;
  }
}

void Replica::OnWritten() {
  fitness_.EndWrite(now_.monotonic_ms);
  for (raft::Ready& ready : std::exchange(writing_, {})) Finish(ready);
}

void Replica::Finish(raft::Ready& ready) {
  log_->Complete(ready);
  raft_->Persisted(ready.number);
  Send(ready.messages_after_persist);
  const auto adopt = [this](std::string_view roster) {
    roster_.ParseFromString(std::string(roster));  // MemberLog::Stage() has checked it.
    links_.Follow(roster_, now_.monotonic_ms);
  };
  if (ready.snapshot != nullptr) adopt(ready.snapshot->data.view());
  for (const raft::Entry& entry : ready.committed) {
    if (entry.kind == raft::EntryKind::kConfigChange) {
      const raft::ConfigChange change = *raft::DecodeConfigChange(entry.data.view());
      failure_.Update(raft_->ApplyConfigChange(change).status());
      adopt(change.context);
    }
    raft_->Applied(entry.index);
  }
}

void Replica::Send(std::vector<raft::Message>& messages) {
  for (raft::Message& message : std::exchange(messages, {})) {
    const raft::PeerId to = message.to;
    if (!links_.Queue(std::move(message))) raft_->ReportUnreachable(to);
  }
}

v1::Parcel Replica::ParcelFor(raft::PeerId to) {
  v1::Parcel parcel;
  parcel.set_cluster_id(options_.cluster_id);
  parcel.set_from_id(raft_->id());
  parcel.set_to_id(to);
  parcel.set_from_address(options_.address);
  parcel.set_clock_ms(now_.wall_ms);
  parcel.set_applied(raft_->applied());
  parcel.set_write_ms(WriteMs());
  if (security_.has_value()) *parcel.mutable_security() = *security_;
  if (scrub_.has_value()) *parcel.mutable_scrub() = *scrub_;
  *parcel.mutable_health() = fitness_.Report(now_.monotonic_ms);
  links_.Pack(parcel);
  return parcel;
}

absl::StatusOr<v1::Parcel> Replica::Receive(const v1::Parcel& parcel) {
  RETURN_IF_ERROR(health());
  if (WasRemoved(roster_, parcel.from_id())) {
    v1::Parcel response;
    response.set_is_removed(true);
    return response;
  }
  if (parcel.to_id() != raft_->id() || parcel.from_id() == raft_->id()) {
    return FailedPreconditionError("this is PD member {}, not {}", raft_->id(), parcel.to_id());
  }
  Unpack(parcel);
  TakeReadies();
  return ParcelFor(parcel.from_id());
}

void Replica::Unpack(const v1::Parcel& parcel) {
  if (WasRemoved(roster_, parcel.from_id()) || !links_.Hear(parcel, now_.monotonic_ms)) return;
  for (const v1::RaftMessage& wire : parcel.messages()) {
    raft::Message message = FromWire(wire);
    message.from = parcel.from_id();
    message.to = raft_->id();
    // A heartbeat commits only entries that this member has acknowledged.
    if (message.type == raft::MessageType::kHeartbeat && message.term >= raft_->term() &&
        message.commit > raft_->last_index()) {
      failure_.Update(FailedPreconditionError(
          "the directory of PD member {0} is an old copy: it lacks log entries that the member has "
          "acknowledged. Run `nokv pd-member remove {0}`, and join with an empty directory",
          raft_->id()));
      return;
    }
    raft_->Step(std::move(message)).IgnoreError();  // Late messages are refused.
  }
}

void Replica::OnParcelAnswered(raft::PeerId to,
                               const absl::StatusOr<v1::MemberResponse>& response) {
  if (response.ok() && response->parcel().is_removed()) {
    failure_.Update(NotFoundError(
        "PD member {} was removed from its group; it can join again with an empty directory",
        raft_->id()));
  }
  const bool is_answered = response.ok() && response->parcel().from_id() == to;
  links_.EndCall(to, !is_answered);
  if (is_answered) return Unpack(response->parcel());
  raft_->ReportUnreachable(to);
  if (!absl::IsDeadlineExceeded(response.status())) raft_->NoteConnectionLost(to);
}

void Replica::DriveCopy(Work& work) {
  if (awaits_page_ || !IsDiskIdle() || !health().ok()) return;
  if (copy_.has_value() && !copy_->IsValid(raft_->committed())) copy_.reset();
  if (copy_.has_value() && copy_->is_complete()) {
    // If there is a newer leader by now, Raft refuses this, and the copy begins again.
    raft_->Step(copy_->SnapshotFor(raft_->id())).IgnoreError();
    copy_.reset();
    next_copy_ms_ = now_.monotonic_ms + kCopyAgainMs;
    return TakeReadies();
  }
  if (!copy_.has_value()) {
    const bool is_needed = !has_records() || (raft_->needs_snapshot() && raft_->lag() > 0);
    if (!is_needed || raft_->leader() == raft::kNobody || raft_->applied() < raft_->committed() ||
        now_.monotonic_ms < next_copy_ms_) {
      return;
    }
    copy_.emplace(raft_->leader(), raft_->committed());
  }
  const Link* const source = links_.Find(copy_->source());
  if (source == nullptr) return copy_.reset();
  work.calls.push_back({.to = copy_->source(), .address = source->address});
  v1::CopyRecordsRequest& request = *work.calls.back().request.mutable_copy();
  request.set_cluster_id(options_.cluster_id);
  request.set_start_key(copy_->next_key());
  awaits_page_ = true;
}

void Replica::OnPage(const absl::StatusOr<v1::MemberResponse>& response) {
  awaits_page_ = false;
  const std::string start_key = copy_->next_key();
  if (response.ok() && response->has_copy() && copy_->IsValid(raft_->committed()) &&
      copy_->Accept(response->copy())) {
    log_->StagePage(start_key, response->copy());
    has_staged_ = true;
    return;
  }
  copy_.reset();
  next_copy_ms_ = now_.monotonic_ms + kCopyAgainMs;
}

absl::StatusOr<v1::RecordPage> Replica::BeginPage() const {
  // A new leader may need the receiver to commit its first entry, so it can't wait for that.
  if (!raft_->is_leader()) return NotLeading();
  v1::RecordPage page;
  page.set_leader_term(raft_->term());
  page.set_index(raft_->applied());
  page.set_index_term(log_->TermAt(raft_->applied()).value_or(0));
  *page.mutable_roster() = roster_;
  return page;
}

bool Replica::LeadsIn(raft::Term term) const {
  return raft_->is_leader() && raft_->term() == term && health().ok();
}

absl::StatusOr<raft::Index> Replica::Propose(raft::Term term, raft::Payload records) {
  absl::StatusOr<raft::Index> index = raft_->Propose({std::move(records)}, term);
  if (index.ok()) return index;
  if (absl::IsFailedPrecondition(index.status())) return NotLeading();
  return UnavailableError("PD can't save its state: {}", StdView(index.status().message()));
}

void Replica::Hold(raft::Term term, raft::Index index, Release release) {
  if (!LeadsIn(term)) return cancelled_.push_back(std::move(release));
  if (std::exchange(held_term_, term) != term) held_.TakeAll(cancelled_);
  if (Injected(Fault::kDeposedLeaderAnswers)) return held_.Hold(index, std::move(release));
  const uint64_t context = held_.HoldUntilConfirmed(index, std::move(release));
  if (!raft_->ReadIndex(context).ok()) held_.TakeAll(cancelled_);
}

bool Replica::KeepsUp(const raft::Progress& peer) const {
  const Link* const link = links_.Find(peer.id);
  return peer.match > 0 && peer.match + kCaughtUpEntries >= raft_->committed() &&
         (link == nullptr || link->write_ms < kHangingWriteMs / 2);
}

GroupView Replica::View() const {
  GroupView view{.roster = roster_,
                 .leader = raft_->id(),
                 .running = links_.Running(now_.monotonic_ms),
                 .handicaps = fitness_.Handicaps(now_.monotonic_ms)};
  for (const raft::Progress& peer : raft_->progress()) {
    const Link* const link = links_.Find(peer.id);
    const bool keeps_up = KeepsUp(peer) && (link == nullptr || link->is_reachable);
    if (keeps_up && view.running.contains(peer.id)) view.caught_up.insert(peer.id);
  }
  return view;
}

absl::Status Replica::ProposeChange(const ChangeMembers& change) {
  const raft::ConfigChange proposal{.steps = {change.step},
                                    .context = change.roster.SerializeAsString()};
  return raft_->ProposeConfigChange(proposal, raft_->term()).status();
}

absl::Status Replica::Change(const Plan& plan) {
  if (!raft_->may_evaluate()) return NotLeading();
  ASSIGN_OR_RETURN(const NextStep next, plan(View()));
  // These fail while an earlier step is under way.
  if (const auto* const change = std::get_if<ChangeMembers>(&next)) {
    ProposeChange(*change).IgnoreError();
    return absl::CancelledError("a change of the members is not complete yet");
  }
  if (const auto* const pass = std::get_if<PassLeadership>(&next)) {
    raft_->TransferLeadership(pass->to).IgnoreError();
    return absl::CancelledError(fmt::format("member {} has not taken over yet", pass->to));
  }
  return absl::OkStatus();
}

bool Replica::Leave() {
  raft_->StopCampaigning();
  if (!raft_->is_leader()) return true;
  const raft::PeerId successor = ChooseSuccessor(View());
  return successor == raft::kNobody || !raft_->TransferLeadership(successor).ok();
}

Leadership Replica::leadership() const {
  if (const absl::Status status = health(); !status.ok()) {
    return {.refusal = UnavailableError("{}", StdView(status.message()))};
  }
  // A leader's driver needs PD's time.
  if (raft_->may_evaluate() && clock_offset_ms_.has_value()) return {.own_term = raft_->term()};
  const std::set<raft::PeerId> running = links_.Running(now_.monotonic_ms);
  if (const Link* const leader = links_.Find(raft_->leader())) {
    if (running.contains(raft_->leader())) return {.leader_address = leader->address};
  }
  if (HasMajority(roster_, running)) return {};
  std::string silent;
  for (const v1::Member& member : roster_.members()) {
    if (member.is_learner() || running.contains(member.id())) continue;
    silent += fmt::format("{}member {} at {}", silent.empty() ? "" : " and ", member.id(),
                          member.address());
  }
  return {.refusal = UnavailableError("PD has no majority: member {} at {} can't reach {}",
                                      raft_->id(), options_.address, silent)};
}

v1::MembersResponse Replica::members() const {
  v1::MembersResponse response;
  response.set_cluster_id(options_.cluster_id);
  response.set_member_id(raft_->id());
  response.set_term(raft_->term());
  const std::set<raft::PeerId> running = links_.Running(now_.monotonic_ms);
  if (running.contains(raft_->leader())) response.set_leader_id(raft_->leader());
  const raft::Index committed = raft_->committed() + raft_->lag();
  const Link self{.heard_ms = now_.monotonic_ms,
                  .clock_offset_ms = OwnClockOffset(),
                  .applied = raft_->applied(),
                  .write_ms = WriteMs(),
                  .security = security_,
                  .scrub = scrub_,
                  .health = fitness_.Report(now_.monotonic_ms)};
  for (const v1::Member& member : roster_.members()) {
    const Link& link = member.id() == raft_->id() ? self : *links_.Find(member.id());
    v1::MemberStatus& status = *response.add_members();
    *status.mutable_member() = member;
    status.mutable_member()->clear_identity();
    status.set_is_silent(!running.contains(member.id()));
    status.set_silent_ms(now_.monotonic_ms - link.heard_ms);
    status.set_entries_behind(committed - std::min(committed, link.applied));
    status.set_clock_ahead_ms(link.clock_offset_ms.value_or(clock_offset_ms()) - clock_offset_ms());
    status.set_write_ms(link.write_ms);
    if (link.security.has_value()) *status.mutable_security() = *link.security;
    if (link.scrub.has_value()) *status.mutable_scrub() = *link.scrub;
    if (!link.health.has_value()) continue;
    *status.mutable_health()->mutable_faults() = link.health->faults();
    if (links_.HasJustReturned(member.id(), now_.monotonic_ms)) continue;
    for (const raft::PeerId id : link.health->unreachable_ids()) {
      if (links_.HasJustReturned(id, now_.monotonic_ms)) continue;
      status.mutable_health()->add_unreachable_ids(id);
    }
  }
  return response;
}

std::optional<uint64_t> Replica::newest_users_version() const {
  std::optional<uint64_t> newest;
  if (raft_->may_evaluate()) newest = 0;  // It may be the only member.
  for (const v1::Member& member : roster_.members()) {
    const Link* const link = links_.Find(member.id());
    if (link == nullptr || !link->clock_offset_ms.has_value()) continue;  // It was never heard.
    // An older program reports no version, and has no users.
    newest = std::max(newest.value_or(0), link->security ? link->security->users_version() : 0);
  }
  return newest;
}

}  // namespace nokv::pd
