#include "raftstore/store/health/health_watch.h"

#include "pd/health_report.h"
#include "raftstore/store/health/failure_reporter.h"

#include <algorithm>

namespace nokv::store {
namespace {

constexpr uint64_t kLookMsMax = 500;  // A longer time between two looks is a pause of the process.
constexpr uint64_t kPingNanos = 800'000'000;
constexpr size_t kHandOversPerLookMax = 256;
constexpr int kRelayedStoresMax = 16;  // As in pd.proto.

// A region accepts no writes during a transfer, so one that fails is not repeated at once.
constexpr uint64_t kHandOverRetryNanos = 4'000'000'000;

// A heartbeat and its reply wait for up to two rounds at each store, and the next rounds may take
// twice as long.
constexpr uint64_t kGraceRounds = 8;
constexpr uint64_t kGraceTimeoutsMax = 3;

}  // namespace

bool HealthWatch::Receive(StoreId from, const transport::Envelope& signal) {
  const raft::Message& message = signal.message;
  if (signal.signal < transport::Signal::kQuestion || message.sent_tick != 0) return false;
  if (signal.signal == transport::Signal::kQuestion) {
    unanswered_.insert(from);
  } else {
    shared_.health.NoteAnswer(from);
  }
  const Standing standing{.now = static_cast<Troubles>(message.log_term),
                          .recent = static_cast<Troubles>(message.commit)};
  shared_.health.NoteStanding(from, message.force ? std::optional(standing) : std::nullopt);
  NoteGrace(from, message.hint);
  return true;
}

bool HealthWatch::Run(bool has_sent_beats) {
  const uint64_t passed_ms = (shared_.now_nanos - run_nanos_) / 1'000'000;
  if (!shared_.is_admitted || (!has_sent_beats && passed_ms < kLookMsMax)) return false;
  run_nanos_ = shared_.now_nanos;
  StoreHealth& health = shared_.health;
  const Standing before = health.standing();
  ChooseStores();
  health.Observe(Look(std::min(passed_ms, kLookMsMax)));
  const bool has_changed = health.standing() != before;
  if (has_changed || shared_.now_nanos >= pings_due_nanos_) Ping();
  for (const StoreId store : std::exchange(unanswered_, {}))
    Send(store, transport::Signal::kAnswer);
  std::erase_if(retry_nanos_, [&](const auto& retry) { return retry.second <= shared_.now_nanos; });
  if (health.steps_aside()) HandOverSome();
  const std::vector<StoreId> missed = std::exchange(unreachable_, health.Unreachable());
  return has_changed || missed != unreachable_;
}

void HealthWatch::EndRound() {
  const absl::Duration time =
      absl::Nanoseconds(parts_.dependencies.clock.MonotonicNanos() - shared_.now_nanos);
  if (time < shared_.options.tick) return;
  NoteGrace(shared_.ident.store_id,
            static_cast<uint64_t>(kGraceRounds * time / shared_.options.tick));
  pings_due_nanos_ = 0;
}

void HealthWatch::NoteGrace(StoreId store, uint64_t ticks) {
  shared_.health.NoteGrace(store,
                           std::min(ticks, kGraceTimeoutsMax * shared_.options.election_ticks));
}

void HealthWatch::ChooseStores() {
  watched_ = named_by_pd_;
  for (const auto& [store, peers] : parts_.peers.stores()) watched_.insert(store);
  watched_.erase(shared_.ident.store_id);
  shared_.health.Watch(watched_);
}

StoreHealth::Observation HealthWatch::Look(uint64_t passed_ms) {
  HealthFaults faults;
  if (parts_.dependencies.process_faults != nullptr) faults = parts_.dependencies.process_faults();
  if (shared_.is_disk_full()) faults.push_back({.cause = HealthCause::kDiskFull});
  if (shared_.disk_pace.is_slow()) faults.push_back({.cause = HealthCause::kDiskSlow});
  const PeerTable& peers = parts_.peers;
  const uint64_t timestamp = std::exchange(last_timestamp_, shared_.last_timestamp);
  return {.passed_ms = passed_ms,
          .faults = std::move(faults),
          .does_disk_hang = shared_.disk_pace.hangs(),
          .has_new_timestamp = timestamp != last_timestamp_,
          .is_cut_off = is_cut_off_,
          .knows_leaders = !peers.all().empty() && peers.IdsIn(WorkList::kLeaderless).empty()};
}

void HealthWatch::Ping() {
  pings_due_nanos_ = shared_.now_nanos + kPingNanos;
  for (const StoreId store : watched_) {
    if (shared_.cluster_version >= kSleepVersion) {
      Send(store, transport::Signal::kQuestion);
    } else {
      shared_.health.NoteAnswer(store);  // It may be unable to decode a signal.
    }
  }
}

void HealthWatch::Send(StoreId to, transport::Signal signal) {
  const Standing& own = shared_.health.standing();
  const uint64_t grace = shared_.health.GraceOf(shared_.ident.store_id);
  post_(to, {.message = {.force = true, .log_term = own.now, .commit = own.recent, .hint = grace},
             .signal = signal});
}

// A sleeping leader wakes only if it has a successor.
void HealthWatch::HandOverSome() {
  StoreHealth& health = shared_.health;
  for (Peer* const peer :
       parts_.peers.In(WorkList::kLeading, last_examined_, kHandOversPerLookMax)) {
    last_examined_ = peer->region().id;
    raft::Raft& raft = peer->raft();
    if (!raft.is_leader() || raft.transferring_to() != raft::kNobody) continue;
    const raft::PeerId successor = peer->Successor();
    if (successor == raft::kNobody || !health.ShouldYieldTo(peer->StoreOf(successor))) continue;
    if (!health.CanElect(peer->region(), shared_.ident.store_id)) continue;
    if (!retry_nanos_.emplace(last_examined_, shared_.now_nanos + kHandOverRetryNanos).second) {
      continue;
    }
    parts_.peers.Touch(*peer);
    if (raft.TransferLeadership(successor).ok()) health.NoteHandOver();
  }
}

void HealthWatch::Complete(pd::v1::StoreHeartbeatRequest& request) const {
  meta::v1::ProcessHealth& own = *request.mutable_stats()->mutable_health();
  own = pd::HealthReportOf(shared_.health.faults());
  for (const StoreId store : unreachable_) own.add_unreachable_ids(store);
  if (FailureReporter* const failure_reporter = parts_.dependencies.failure_reporter)
    failure_reporter->NoteHeartbeat(request);
  Relay(request);
}

void HealthWatch::Relay(pd::v1::StoreHeartbeatRequest& request) const {
  for (const StoreId store : watched_) {
    const Troubles troubles = shared_.health.StandingOf(store).value_or(Standing()).now;
    if ((troubles & TroubleOf(HealthCause::kNoPd)) == 0) continue;
    HealthFaults faults;
    for (const HealthCauseText& known : kHealthCauses) {
      if ((troubles & TroubleOf(known.cause)) != 0) faults.push_back({.cause = known.cause});
    }
    pd::v1::RelayedHealth& relayed = *request.add_relayed_health();
    relayed.set_store_id(store);
    *relayed.mutable_health() = pd::HealthReportOf(faults);
    if (request.relayed_health_size() == kRelayedStoresMax) return;
  }
}

void HealthWatch::Take(const pd::v1::StoreHeartbeatResponse& reply) {
  named_by_pd_ = {reply.watched_store_ids().begin(), reply.watched_store_ids().end()};
  is_cut_off_ = reply.is_cut_off();
  shared_.disk_pace.NoteComparison(reply.is_disk_slow());
}

}  // namespace nokv::store
