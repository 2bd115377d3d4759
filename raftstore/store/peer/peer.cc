#include "raftstore/store/peer/peer.h"

#include "engine/base/random.h"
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

// Otherwise each child of a split would wait for an election timeout before its first election. A
// crash may have lost a term, so the log counts only when the promises of the last process are
// over.
bool MayHavePromised(const Shared& shared, const log_store::RegionLog& log) {
  return log.hard_state().term > raft::kBootstrapTerm ||
         (shared.ident.incarnation > 1 && shared.ticks <= shared.options.election_ticks);
}

// The length of this store's leases, and of those that its followers protect. 0 without leases.
uint64_t LeaseMillis(const StoreOptions& options) {
  if (!options.lease_reads) return 0;
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(options.tick * LeaseTicks(options)));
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
                          .configuration = ConfigurationOf(region),
                          .may_have_promised = MayHavePromised(shared, log)});
  if (!raft.ok()) {
    return absl::Status(
        raft.status().code(),
        AbslView(fmt::format("region {}: {}", region.id, StdView(raft.status().message()))));
  }
  return std::unique_ptr<Peer>(new Peer(shared, region, *std::move(raft), log));
}

Peer::Peer(Shared& shared, const RegionMeta& region, std::unique_ptr<raft::Raft> raft,
           const log_store::RegionLog& log)
    : load(shared.ident.identity ^ region.id),
      shared_(shared),
      core_{.shared = shared, .region = region, .raft = std::move(raft)},
      reads_(core_),
      writes_(core_, reads_),
      region_hash_(PartedHashOf(region)),
      encoded_start_(EncodedBound(region.start_key)),
      encoded_end_(EncodedBound(region.end_key)),
      log_(log),
      ticks_given_(shared.ticks),
      marked_term_(core_.raft->term()),
      counted_(shared.peers, 1),
      uncommitted_bytes_(shared.uncommitted_bytes),
      bytes_since_compaction_(LikelyBytes(log)) {
  shared.unindexed_nanos[region.id] = shared.now_nanos;
  // Assume that the rows have changed since the last comparison.
  compared.changed_at = core_.raft->applied();
  // The first comparison is due at a random time, so that not all regions are due at once.
  Random random(shared.ident.identity ^ shared.ident.incarnation ^ region.id);
  const int64_t interval_nanos = absl::ToInt64Nanoseconds(shared.options.compare_interval);
  compared.due_nanos = shared.now_nanos + 1 + random.Uniform(static_cast<uint64_t>(interval_nanos));
  // A split or a move has just created this peer, so it gets the time to find its leader.
  if (shared.has_caught_up || (shared.is_admitted && !IsVoting())) {
    freshness_.AssumeCurrent(shared.ticks);
  }
}

bool Peer::IsVoting() const { return core_.raft->configuration().IsVoter(core_.raft->id()); }

void Peer::ObserveFreshness() {
  const raft::Raft& raft = *core_.raft;
  freshness_.Observe(
      {.tick = shared_.ticks,
       .has_leader = raft.is_leader() || HasHeard(raft.leader()),
       .needs_copy = is_frozen_ || core_.is_quarantined || raft.needs_snapshot(),
       .is_in_term = freshness_.is_behind() && raft.log().Matches(raft.applied(), raft.term()),
       .leader_committed = raft.committed() + raft.lag(),
       .committed = raft.committed(),
       .applied = raft.applied()},
      shared_.options.election_ticks);
}

bool Peer::CampaignsLate() const {
  return shared_.health.ShouldCampaignLate(core_.region, shared_.ident.store_id);
}

void Peer::SetElectionDelay() {
  core_.raft->set_election_delay(CampaignsLate() ? 2 * shared_.options.election_ticks : 0);
  core_.raft->set_grace(shared_.health.GraceOf(core_.region));
}

void Peer::NoteLostStores() {
  if (shared_.lost_stores.empty() || !shared_.lost_stores.contains(StoreOf(AwaitedPeer()))) return;
  SetElectionDelay();
  core_.raft->NoteConnectionLost(AwaitedPeer());
}

void Peer::AdvanceTicks() {
  if (ticks_given_ == shared_.ticks || sleep_.is_asleep) return;
  SetElectionDelay();
  core_.raft->Tick(shared_.ticks - std::exchange(ticks_given_, shared_.ticks));
  peer_states_ = PeerStates();
  ObserveFreshness();
}

void Peer::Step(StoreId from, transport::Envelope envelope) {
  if (!IsSameRegion(envelope) && !Injected(Fault::kRegionsNotCompared)) {
    ++shared_.statistics.messages_of_other_regions;
    return RaiseOtherRegion(from, envelope);
  }
  others_use_parts_ |= HaveSameOrigin(envelope.region_hash, region_hash_);
  raft::Message& message = envelope.message;
  const bool is_lost = !MayComeFrom(from, envelope) || message.to != core_.raft->id() ||
                       message.type == raft::MessageType::kSnapshot;
  const bool has_no_room =
      !message.entries.empty() && (shared_.has_disk_stalled() || shared_.is_disk_at_floor());
  if (is_lost || has_no_room) {
    ++shared_.statistics.messages_dropped;
    return;
  }
  if (message.type == raft::MessageType::kTimeoutNow && !shared_.health.AcceptsTransferFrom(from))
    return;
  if (is_frozen_ || core_.is_quarantined) {
    if (message.type == raft::MessageType::kAppend ||
        message.type == raft::MessageType::kTimeoutNow) {
      return;
    }
    message.commit = 0;  // The peer must not apply anything.
  }
  // A heartbeat commits only entries that this peer has acknowledged.
  if (message.type == raft::MessageType::kHeartbeat && message.term >= core_.raft->term() &&
      message.commit > core_.raft->last_index()) {
    shared_.rolled_back_region = region().id;
  }
  heard_ticks_[message.from] = shared_.ticks;
  sleep_.has_lost_leader = false;
  if (message.type == raft::MessageType::kHeartbeatReply) TakeHeartbeatReply(from, message);
  // Ignore the error, because it only means that the sender's message is invalid. Local failures
  // are in Raft::status().
  static_cast<void>(core_.raft->Step(std::move(message)));
}

// A store adds two fields to a heartbeat reply, which older programs ignore: its mark in
// `hint_term`, and LeaseMillis() in `hint`.
void Peer::CompleteHeartbeatReply(raft::Message& reply) const {
  if (reply.term == marked_term_) reply.hint_term = shared_.read_index_batcher.mark();
  reply.hint = LeaseMillis(shared_.options);
}

void Peer::TakeHeartbeatReply(StoreId from, raft::Message& reply) {
  if (reply.hint < LeaseMillis(shared_.options) && !Injected(Fault::kLeaseWithoutPromise)) {
    reply.sent_tick = 0;  // Raft then doesn't count the reply for its lease.
  }
  if (leading_ == 0 || reply.term != leading_) return;
  shared_.read_index_batcher.NoteMark(from, reply.hint_term);
  reads_.witnesses().NoteReply(
      {.id = reply.from, .store = from, .mark = reply.hint_term, .heard_tick = shared_.ticks});
}

void Peer::Return(const transport::Undelivered& undelivered) {
  if (undelivered.is_snapshot) {
    core_.raft->ReportSnapshot(undelivered.to, raft::SnapshotOutcome::kFailed);
  } else {
    core_.raft->ReportUnreachable(undelivered.to);
  }
}

bool Peer::HasHeard(raft::PeerId peer) const {
  if (sleep_.is_asleep) return SilentTicksAsleep(peer) <= shared_.options.election_ticks;
  const auto heard = heard_ticks_.find(peer);
  return heard != heard_ticks_.end() &&
         shared_.ticks - heard->second <= shared_.options.election_ticks;
}

bool Peer::CanTakeOver(raft::PeerId peer) const {
  const std::vector<raft::Progress>& all = core_.raft->progress();
  const auto found = std::find_if(all.begin(), all.end(), [peer](const raft::Progress& progress) {
    return progress.id == peer;
  });
  return found != all.end() && found->state == raft::ProgressState::kReplicate && HasHeard(peer) &&
         !IsInQuarantine(peer) && !shared_.lost_stores.contains(StoreOf(peer));
}

raft::PeerId Peer::Successor() const {
  raft::PeerId best = raft::kNobody;
  std::pair<uint32_t, raft::Index> best_cost = {UINT32_MAX, 0};
  for (const raft::Progress& member : core_.raft->progress()) {
    if (member.id == core_.raft->id() || !core_.raft->configuration().IsVoter(member.id)) continue;
    const Standing standing = shared_.health.StandingOf(StoreOf(member.id)).value_or(Standing());
    if (member.match == 0 || !CanTakeOver(member.id) || (standing.now & kDiskHangs) != 0) continue;
    const std::pair cost(RankOf(standing.recent), core_.raft->last_index() - member.match);
    if (cost >= best_cost) continue;
    best = member.id;
    best_cost = cost;
  }
  return best;
}

void Peer::Submit(std::unique_ptr<Pending> pending) {
  NoteUsed();
  // Many regions may have lost their leaders together. Those with clients go first.
  if (std::exchange(sleep_.has_lost_leader, false) && !CampaignsLate()) {
    core_.raft->Campaign().IgnoreError();
  }
  if (IsAboutToLead()) return early_.push_back(std::move(pending));
  const Command& command = pending->command;
  if (!core_.raft->is_leader() || core_.is_quarantined) {
    pending->Answer(store::Refuse(command, core_.NotLeaderNow()));
    return;
  }
  // Only leaders decide this, because a follower may have missed the end of a restore.
  if (Refusal refusal = shared_.fence.Pass(*pending, shared_.now_nanos)) {
    pending->Answer(store::Refuse(command, *std::move(refusal)));
    return;
  }
  if (core_.region.is_sealed() && !Injected(Fault::kSealedAcceptsWrites)) {
    pending->Answer(store::Refuse(command, Sealed(core_.region, shared_.options.busy_wait)));
    return;
  }
  if (Refusal refusal = CheckRegion(*ContextOf(command), core_.region, core_.raft->id())) {
    if (refusal->has_epoch_not_match()) refusal = core_.OtherVersion(command);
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
  ChooseAuthor(pending->command, shared_.cluster_version);
  if (absl::Status locks = shared_.locks.CheckComplete(core_.region); !locks.ok()) {
    return pending->Answer(std::move(locks));
  }
  load.Note(command, shared_.now_nanos);
  if (Refusal refusal = shared_.traffic->Admit(command, shared_.now_nanos)) {
    pending->Answer(store::Refuse(command, *std::move(refusal)));
    return;
  }
  switch (command.request_case()) {
    case Command::kGet:
    case Command::kBatchGet:
    case Command::kScan:
    case Command::kCheckReads:
    case Command::kScanLocks:
    case Command::kInspectKey:
      reads_.Add(std::move(pending));
      return;
    case Command::kSettleLock:  // It needs a client, so the process takes it before the store.
      pending->Answer(store::Refuse(command, NotServed("this store can't settle locks")));
      return;
    default:
      writes_.Add(std::move(pending));
  }
}

void Peer::Work() {
  UpdateLeadership();
  if (!early_.empty() && !IsAboutToLead()) {
    for (std::unique_ptr<Pending>& pending : std::exchange(early_, {})) Submit(std::move(pending));
  }
  if (leading_ != 0 && !sleep_.is_asleep) {
    writes_.Work();
    MaybeProposeCompaction();
  }
  reads_.AskToRead();
  confirmed_time_.Work();
  uncommitted_bytes_.Set(core_.raft->uncommitted_bytes());
}

raft::Ready Peer::TakeReady() {
  const uint64_t share = shared_.options.applying_bytes_max / shared_.peers;
  core_.raft->set_applying_bytes_max(std::clamp(share, kApplyingBytesMin, kApplyingBytesMax));
  raft::Ready ready = core_.raft->TakeReady();
  const bool has_new_term = std::exchange(marked_term_, core_.raft->term()) != core_.raft->term();
  if (has_new_term && !Injected(Fault::kMarkOutlivesTerm)) shared_.read_index_batcher.ChangeMark();
  for (raft::Message& message : ready.messages_now) {
    if (message.type == raft::MessageType::kHeartbeatReply) CompleteHeartbeatReply(message);
  }
  uncommitted_bytes_.Set(core_.raft->uncommitted_bytes());
  UpdateLeadership();
  reads_.TakeReads(ready);
  confirmed_time_.TakeReads(ready);
  return ready;
}

// Compares the terms as well, because the peer may have lost leadership and won it again since the
// last call.
void Peer::UpdateLeadership() {
  const raft::Term leading = core_.raft->is_leader() ? core_.raft->term() : 0;
  if (leading == leading_) return;
  if (leading_ != 0) LoseLeadership();
  leading_ = leading;
  is_report_due_ = leading != 0;
  if (leading != 0) ++shared_.statistics.elections_won;
  if (leading != 0 && !core_.raft->was_asked_to_campaign()) {
    ++shared_.statistics.elections_after_timeout;
  }
  NoteUsed();
  size = RegionSize();  // It is not measured under other leaders.
  gc_fence_ = core_.raft->last_index();
}

void Peer::LoseLeadership() {
  writes_.LoseLeadership();
  reads_.DismissAll();
  reads_.witnesses().Clear();
  confirmed_time_.Reset();
  reads_.ForgetEmptyRanges();
}

void Peer::Applied(raft::Index index, raft::Term term, uint64_t bytes,
                   std::span<const bool> effects) {
  ++entries_since_compaction_;
  sleep_.applied_tick = shared_.ticks;
  bytes_since_compaction_ += bytes;
  writes_.Applied(index, term, effects);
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
  if (!is_quiet || !HasLongLog() || leading_ == 0) return false;
  ProposeCompaction();
  return true;
}

bool Peer::HasLongLog() const { return bytes_since_compaction_ >= kQuietLogBytes; }

// Proposes an entry that makes all peers truncate their logs. Only entries that every peer already
// has are removed, so any peer can become the leader and bring the others up to date.
void Peer::ProposeCompaction() {
  if (!core_.raft->may_evaluate() || shared_.is_disk_at_floor()) return;
  entries_since_compaction_ = 0;
  bytes_since_compaction_ = 0;
  bytes_looked_at_ = 0;
  raft::Index index = core_.raft->applied();
  for (const raft::Progress& peer : core_.raft->progress()) {
    // A peer that needs a copy of the region anyway needs no older entries. The leader counts too:
    // its own disk may be behind the entries that it has applied.
    if (peer.id != core_.raft->id() && core_.raft->NeedsSnapshot(peer)) continue;
    index = std::min(index, peer.match);
  }
  if (shared_.now_nanos < kept_until_nanos_) index = std::min(index, kept_after_);
  // A member or a copy still needs some applied entries. With these counts, CutQuietLog() tries
  // again after a second.
  if (index < core_.raft->applied()) bytes_since_compaction_ = bytes_looked_at_ = kQuietLogBytes;
  if (index < log_.first_index()) return;
  command::EntryBuilder builder;
  builder.AddCompact(core_.region.epoch.version, index);
  // If this fails, the next attempt follows after the same number of new entries or bytes.
  static_cast<void>(core_.raft->Propose({raft::Payload(builder.Take())}, core_.raft->term()));
}

void Peer::Expire() {
  writes_.Expire();
  reads_.Expire();
}

PeerStatus Peer::status() const {
  return {.region = core_.region,
          .peer = core_.raft->id(),
          .term = core_.raft->term(),
          .leader = core_.raft->leader(),
          .is_leader = core_.raft->is_leader(),
          .may_evaluate = core_.raft->may_evaluate(),
          .first = log_.first_index(),
          .last = core_.raft->last_index(),
          .committed = core_.raft->committed(),
          .applied = core_.raft->applied(),
          .is_frozen = is_frozen_,
          .is_quarantined = core_.is_quarantined,
          .lag = core_.raft->lag(),
          .may_need_copy = core_.raft->may_need_snapshot(),
          .is_asleep = sleep_.is_asleep};
}

}  // namespace nokv::store
