#include "raftstore/store/peer/peer.h"

#include "raftstore/store/requests/txn_commands.h"
#include "raftstore/store/runtime/injected_fault.h"

#include <utility>

namespace nokv::store {
namespace {

// If less is written in a second, the region counts as quiet.
constexpr uint64_t kQuietBytes = 4 << 10;
// Minimum log size for a truncation of a quiet region.
constexpr uint64_t kQuietLogBytes = 64 << 10;
// Entries that a truncation and a few elections leave.
constexpr raft::Index kEntriesOfStart = 4;

// Limits for a region's share of the memory for entries that wait to be applied.
constexpr uint64_t kApplyingBytesMin = 64 << 10;
constexpr uint64_t kApplyingBytesMax = 4 << 20;

// Estimates the size of a log that was found at startup. The log counts as large enough for a
// truncation, unless it has only the few entries that elections and the last truncation leave.
uint64_t LikelyBytes(const log_store::RegionLog& log) {
  return log.last_index() < log.first_index() + kEntriesOfStart ? 0 : kQuietLogBytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Peer>> Peer::Open(Shared& shared, const RegionMeta& region,
                                                 const log_store::RegionLog& log,
                                                 raft::Index applied, uint64_t seed) {
  const nokv::Peer* const self = region.PeerOn(shared.ident.store_id);
  if (self == nullptr) {
    return DataLossError("{} has no peer on store {}", ToString(region), shared.ident.store_id);
  }
  absl::StatusOr<std::unique_ptr<raft::Raft>> raft =
      raft::Raft::Create(MakeRaftOptions(shared.options, self->id, seed), log,
                         {.hard_state = log.hard_state(),
                          .applied = applied,
                          .configuration = ConfigurationOf(region)});
  if (!raft.ok()) {
    return absl::Status(
        raft.status().code(),
        AbslView(fmt::format("region {}: {}", region.id, StdView(raft.status().message()))));
  }
  return std::unique_ptr<Peer>(new Peer(shared, region, *std::move(raft), log));
}

Peer::Peer(Shared& shared, const RegionMeta& region, std::unique_ptr<raft::Raft> raft,
           const log_store::RegionLog& log)
    : shared_(shared),
      region_(region),
      region_hash_(PartedHashOf(region)),
      encoded_start_(EncodedBound(region.start_key)),
      encoded_end_(EncodedBound(region.end_key)),
      raft_(std::move(raft)),
      log_(log),
      ticks_given_(shared.ticks),
      counted_(shared.peers, 1),
      uncommitted_bytes_(shared.uncommitted_bytes),
      bytes_since_compaction_(LikelyBytes(log)) {
  // Assume that the rows have changed since the last comparison.
  compared.changed_at = raft_->applied();
}

void Peer::AdvanceTicks() {
  if (ticks_given_ == shared_.ticks) return;
  // A store with a slow disk leads only if no other one can.
  raft_->set_election_delay(shared_.disk_pace.is_slow() ? 2 * shared_.options.election_ticks : 0);
  raft_->Tick(shared_.ticks - std::exchange(ticks_given_, shared_.ticks));
}

void Peer::Step(StoreId from, transport::Envelope envelope) {
  if (!IsSameRegion(envelope) && !Injected(Fault::kRegionsNotCompared)) {
    ++shared_.statistics.messages_of_other_regions;
    return RaiseOtherRegion(from, envelope);
  }
  others_use_parts_ |= HaveSameOrigin(envelope.region_hash, region_hash_);
  raft::Message& message = envelope.message;
  const bool is_lost = !MayComeFrom(from, envelope) || message.to != raft_->id() ||
                       message.type == raft::MessageType::kSnapshot;
  const bool has_no_room =
      !message.entries.empty() && (shared_.has_disk_stalled() || shared_.is_disk_at_floor());
  if (is_lost || has_no_room) {
    ++shared_.statistics.messages_dropped;
    return;
  }
  if (message.type == raft::MessageType::kTimeoutNow && shared_.disk_pace.is_slow()) return;
  if (is_frozen_ || is_quarantined_) {
    if (message.type == raft::MessageType::kAppend ||
        message.type == raft::MessageType::kTimeoutNow) {
      return;
    }
    message.commit = 0;  // The peer must not apply anything.
  }
  heard_ticks_[message.from] = shared_.ticks;
  // Ignore the error, because it only means that the sender's message is invalid. Local failures
  // are in raft_->status().
  static_cast<void>(raft_->Step(std::move(message)));
}

void Peer::Return(const transport::Undelivered& undelivered) {
  if (undelivered.is_snapshot) {
    raft_->ReportSnapshot(undelivered.to, raft::SnapshotOutcome::kFailed);
  } else {
    raft_->ReportUnreachable(undelivered.to);
  }
}

bool Peer::HasHeard(raft::PeerId peer) const {
  const auto heard = heard_ticks_.find(peer);
  return heard != heard_ticks_.end() &&
         shared_.ticks - heard->second <= shared_.options.election_ticks;
}

bool Peer::CanTakeOver(raft::PeerId peer) const {
  const std::vector<raft::Progress>& all = raft_->progress();
  const auto found = std::find_if(all.begin(), all.end(), [peer](const raft::Progress& progress) {
    return progress.id == peer;
  });
  return found != all.end() && found->state == raft::ProgressState::kReplicate && HasHeard(peer) &&
         !IsInQuarantine(peer);
}

raft::PeerId Peer::Successor() const {
  raft::PeerId best = raft::kNobody;
  raft::Index best_match = 0;
  for (const raft::Progress& member : raft_->progress()) {
    if (member.id == raft_->id() || !raft_->configuration().IsVoter(member.id)) continue;
    if (member.match <= best_match || !CanTakeOver(member.id)) continue;
    best = member.id;
    best_match = member.match;
  }
  return best;
}

RegionError Peer::Busy(std::string_view what) const {
  return ServerIsBusy(what, shared_.options.busy_wait);
}

void Peer::RefuseBusy(Pending& pending, std::string_view what) {
  ++shared_.statistics.refused_busy;
  pending.Answer(store::Refuse(pending.command, Busy(what)));
}

void Peer::Submit(std::unique_ptr<Pending> pending) {
  const Command& command = pending->command;
  if (!raft_->is_leader() || is_quarantined_) {
    pending->Answer(store::Refuse(command, NotLeaderNow()));
    return;
  }
  if (Refusal refusal = CheckRegion(*ContextOf(command), region_, raft_->id())) {
    pending->Answer(store::Refuse(command, *std::move(refusal)));
    return;
  }
  // Refuse these commands until every store can read the records that they write.
  const bool needs_version = IsTxnCommand(command) || command.prewrite().mutations_hash() != 0;
  if (needs_version && shared_.cluster_version < kTransactionsVersion) {
    pending->Answer(store::Refuse(
        command, ClusterVersionTooLow(shared_.cluster_version, kTransactionsVersion)));
    return;
  }
  switch (command.request_case()) {
    case Command::kGet:
    case Command::kBatchGet:
    case Command::kScan:
    case Command::kCheckReads:
    case Command::kScanLocks:
    case Command::kInspectKey:
      AddRead(std::move(pending));
      return;
    case Command::kTakeTurn:
    case Command::kEndTurns:
      AddTurnCommand(std::move(pending));
      return;
    default:
      IsTxnCommand(command) ? AddTxnCommand(std::move(pending)) : AddWrite(std::move(pending));
  }
}

void Peer::Work() {
  UpdateLeadership();
  if (leading_ != 0) {
    if (raft_->may_evaluate() || Injected(Fault::kEvaluateBeforeOwnTerm)) EvaluateRunnable();
    ProposeStamped();
    MaybeProposeCompaction();
  }
  AskToRead();
  uncommitted_bytes_.Set(raft_->uncommitted_bytes());
}

raft::Ready Peer::TakeReady() {
  const uint64_t share = shared_.options.applying_bytes_max / shared_.peers;
  raft_->set_applying_bytes_max(std::clamp(share, kApplyingBytesMin, kApplyingBytesMax));
  raft::Ready ready = raft_->TakeReady();
  uncommitted_bytes_.Set(raft_->uncommitted_bytes());
  UpdateLeadership();
  TakeReads(ready);
  return ready;
}

// Compares the terms as well, because the peer may have lost leadership and won it again since the
// last call.
void Peer::UpdateLeadership() {
  const raft::Term leading = raft_->is_leader() ? raft_->term() : 0;
  if (leading == leading_) return;
  if (leading_ != 0) LoseLeadership();
  leading_ = leading;
  is_report_due_ = leading != 0;
  if (leading != 0) ++shared_.statistics.elections_won;
  gc_fence_ = raft_->last_index();
}

// Refuses writes that were not proposed. Proposed writes may be in the log of the next leader, so
// their outcome is unknown, and their clients are soon told so. The latches can be released,
// because this peer evaluates nothing until these proposals are resolved.
void Peer::LoseLeadership() {
  if (!Injected(Fault::kStaleEvaluationAccepted)) {
    RefuseUnproposed();
    latches_.Clear();
  }
  const uint64_t known_until =
      shared_.now_nanos +
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.unknown_outcome_wait));
  for (auto& [id, write] : writes_) {
    Pending& pending = *write.pending;
    pending.deadline_nanos = std::min(pending.deadline_nanos, known_until);
    if (Injected(Fault::kUnknownIsRefused))
      pending.Answer(store::Refuse(pending.command, NotLeaderNow()));
    if (write.state == WriteState::kProposed) ForgetBody(write);
  }
  RefuseAllReads();
  ForgetEmptyRanges();
  turns_.Clear(
      [this](Pending& pending) { pending.Answer(store::Refuse(pending.command, NotLeaderNow())); });
}

void Peer::Applied(raft::Index index, raft::Term term, uint64_t bytes,
                   std::span<const bool> effects) {
  ++entries_since_compaction_;
  bytes_since_compaction_ += bytes;
  std::vector<Proposal> lost;
  const std::optional<Proposal> own = proposals_.Resolve(index, term, lost);
  for (const Proposal& proposal : lost) {
    for (const WriteId id : proposal.writes) Refuse(id, StaleCommand(region_));
  }
  if (!own.has_value()) return;
  for (size_t i = 0; i < own->writes.size(); ++i) {
    const bool had_effect = i >= effects.size() || effects[i];
    if (had_effect) {
      Succeed(own->writes[i]);
    } else {
      Refuse(own->writes[i], EpochNotMatch(region_));
    }
  }
}

void Peer::MaybeProposeCompaction() {
  const StoreOptions& options = shared_.options;
  if (entries_since_compaction_ >= options.log_entries ||
      bytes_since_compaction_ >= shared_.region_log_bytes) {
    ProposeCompaction();
  }
}

// Truncates the log of a quiet region. A region with many writes keeps a part of its log for
// members that are away for a short time. Without new writes, that part and the old values in it
// would stay on disk for ever.
bool Peer::CutQuietLog() {
  const uint64_t looked_at = std::exchange(bytes_looked_at_, bytes_since_compaction_);
  const bool is_quiet = bytes_since_compaction_ < looked_at + kQuietBytes;
  if (!is_quiet || bytes_since_compaction_ < kQuietLogBytes || leading_ == 0) return false;
  ProposeCompaction();
  return true;
}

// Proposes an entry that makes all peers truncate their logs. Only entries that every peer already
// has are removed, so any peer can become the leader and bring the others up to date.
void Peer::ProposeCompaction() {
  if (!raft_->may_evaluate() || shared_.is_disk_at_floor()) return;
  entries_since_compaction_ = 0;
  bytes_since_compaction_ = 0;
  bytes_looked_at_ = 0;
  raft::Index index = raft_->applied();
  for (const raft::Progress& peer : raft_->progress()) {
    // A peer that needs a copy of the region anyway needs no older entries. The leader counts too:
    // its own disk may be behind the entries that it has applied.
    if (peer.id != raft_->id() && raft_->NeedsSnapshot(peer)) continue;
    index = std::min(index, peer.match);
  }
  if (shared_.now_nanos < kept_until_nanos_) index = std::min(index, kept_after_);
  // A member or a copy still needs some applied entries. With these counts, CutQuietLog() tries
  // again after a second.
  if (index < raft_->applied()) bytes_since_compaction_ = bytes_looked_at_ = kQuietLogBytes;
  if (index < log_.first_index()) return;
  command::EntryBuilder builder;
  builder.AddCompact(region_.epoch.version, index);
  // If this fails, the next attempt follows after the same number of new entries or bytes.
  static_cast<void>(raft_->Propose({raft::Payload(builder.Take())}, raft_->term()));
}

void Peer::Expire() {
  const auto is_late = [this](const Pending& pending) {
    return pending.deadline_nanos <= shared_.now_nanos;
  };
  std::vector<WriteId> refused;
  for (auto& [id, write] : writes_) {
    Pending& pending = *write.pending;
    if (pending.is_answered() || !is_late(pending)) continue;
    if (write.state == WriteState::kProposed) {
      pending.Answer(absl::DeadlineExceededError(AbslView(
          fmt::format("region {}: the write was proposed, but its outcome was not known in time",
                      region_.id))));
      ForgetBody(write);
    } else {
      refused.push_back(id);
    }
  }
  for (const WriteId id : refused) Refuse(id, Busy("time"));
  turns_.Expire(shared_.now_nanos);

  const auto end_late = [&](auto& waiters) {
    for (Waiter& waiter : waiters) {
      if (is_late(*waiter.pending)) RefuseBusy(*waiter.pending, "time");
    }
    std::erase_if(waiters, [](const Waiter& waiter) { return waiter.pending->is_answered(); });
  };
  end_late(arrived_);
  end_late(ready_reads_);
  end_late(blocked_);
  for (auto& [context, waiters] : confirming_) end_late(waiters);
  for (Confirmed& confirmed : confirmed_) end_late(confirmed.waiters);
}

PeerStatus Peer::status() const {
  return {.region = region_,
          .peer = raft_->id(),
          .term = raft_->term(),
          .leader = raft_->leader(),
          .is_leader = raft_->is_leader(),
          .may_evaluate = raft_->may_evaluate(),
          .first = log_.first_index(),
          .last = raft_->last_index(),
          .committed = raft_->committed(),
          .applied = raft_->applied(),
          .is_frozen = is_frozen_,
          .is_quarantined = is_quarantined_,
          .lag = raft_->lag(),
          .may_need_copy = raft_->may_need_snapshot()};
}

}  // namespace nokv::store
