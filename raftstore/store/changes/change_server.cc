#include "raftstore/store/changes/change_server.h"

#include "pd/timestamp.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/watch_fault.h"
#include "proto/pd.pb.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/forgotten.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr uint32_t kChangesWaitMsMax = 60'000;
constexpr uint64_t kWatcherSweepNanos = 100'000'000;
// After its waiting time, a call waits so much longer for progress.
constexpr uint64_t kProgressWaitNanos = 200'000'000;
constexpr uint64_t kLockForgottenNanos = 3'000'000'000;  // Clients call about once a second.
constexpr size_t kWatchersPerRound = 256;
constexpr size_t kChangeBatchesMax = 2;  // Leaves reader threads to other reads.
constexpr size_t kChangeBatchReadsMax = 64;
// The loop searches so many blocks for a hint. Beyond that, reading again is cheaper.
constexpr size_t kHintBlocksMax = 16;
// The loop reads a page itself if it is this small.
constexpr size_t kLoopBlocksMax = 2;
constexpr size_t kLoopChangesMax = 16;

void RefuseChanges(Pending& pending, RegionError error) {
  pending.Answer(Refuse(pending.command, std::move(error)));
}

RegionError ReplacedCall() {
  RegionError error;
  error.set_message("the watcher has made another call");
  error.mutable_stale_command();
  return error;
}

kv::v1::ChangesDelay DelayOf(const Resolution& resolution) {
  kv::v1::ChangesDelay delay;
  delay.set_reason(resolution.lock_start_ts != 0 ? kv::v1::CHANGES_DELAY_REASON_LOCK
                                                 : kv::v1::CHANGES_DELAY_REASON_REGION);
  delay.set_region_id(resolution.region);
  delay.set_lock_key(resolution.lock_key);
  delay.set_lock_start_ts(resolution.lock_start_ts);
  return delay;
}

bool IsSmallPage(const PagePlan& plan, uint64_t large_ts) {
  if (!plan.backlogs.empty() || plan.recent.size() > kLoopBlocksMax) return false;
  size_t changes = 0;
  bool may_be_large = false;
  for (const RecentBlock& block : plan.recent) {
    ForEachReference(block.references, [&](std::string_view reference) {
      if (reference <= plan.after || !plan.rows->Contains(PrefixOf(reference))) return;
      ++changes;
      may_be_large |= plan.with_previous || CommitTsOf(reference) <= large_ts;
    });
  }
  return changes <= kLoopChangesMax && !may_be_large;
}

}  // namespace

ChangeServer::ChangeServer(const StoreParts& parts, Resolver& resolver)
    : parts_(parts),
      shared_(parts.shared),
      resolver_(resolver),
      recent_(shared_.options.recent_commit_bytes_max),
      backlogs_(parts,
                [this](uint64_t group, const absl::Status& status) { TakeScanned(group, status); }),
      watchers_(shared_.options) {}

void ChangeServer::Serve(std::unique_ptr<Pending> pending) {
  if (shared_.cluster_version < kWatchVersion) {
    // A store with an empty disk doesn't know the cluster's version, and must not end a watch.
    RegionError error;
    error.set_message("PD has not admitted this store");
    error.mutable_not_leader();
    if (shared_.is_admitted) error = ClusterVersionTooLow(shared_.cluster_version, kWatchVersion);
    return RefuseChanges(*pending, std::move(error));
  }
  const kv::v1::ChangesRequest& request = pending->command.changes();
  if (Refusal refusal = CheckChanges(request)) return RefuseChanges(*pending, *std::move(refusal));
  const uint64_t id = request.watcher_id();
  if (Watcher* const known = watchers_.Find(id); known != nullptr && known->call.has_value()) {
    RefuseChanges(*known->call->pending, ReplacedCall());
  }
  pending->deadline_nanos =
      shared_.now_nanos + uint64_t{1'000'000} * std::min(request.wait_ms(), kChangesWaitMsMax);
  ChangesCall call{
      .pending = std::move(pending), .number = ++last_call_, .cursor = PositionOf(request.after())};
  if (request.ranges().empty()) {
    watchers_.Erase(id);
    return call.Answer(WatchedKeys(SpansOf(request)), {});
  }
  Watcher* const watcher = watchers_.Enter(request, recent_.newest_ts());
  if (watcher == nullptr) {
    return RefuseChanges(*call.pending, ServerIsBusy("room for watchers", absl::Seconds(1)));
  }
  watcher->last_call = call.number;
  watcher->call = std::move(call);
  due_.Push(id);
}

void ChangeServer::NoteWritten(Peer& peer, std::string_view key, std::string_view record) {
  const absl::StatusOr<bool> is_change = ReferToRow(reference_, key, record);
  if (!is_change.ok()) peer.indexed.above_ts = UINT64_MAX;  // A scan will report the record.
  if (!is_change.value_or(false)) return;
  const uint64_t commit_ts = CommitTsOf(reference_);
  peer.indexed.newest_ts = std::max(peer.indexed.newest_ts, commit_ts);
  if (commit_ts <= FutureTs()) present_ts_ = std::max(present_ts_, commit_ts);
  const mvcc::WriteHead head = *mvcc::DecodeWriteHead(record);
  if (head.kind == mvcc::WriteKind::kPut && !head.has_value) {
    large_ts_ = std::max(large_ts_, commit_ts);
  }
  recent_.Add(reference_);
  watchers_.NoteChange(reference_, peer.raft().is_leader() ? &due_ : nullptr);
}

void ChangeServer::Run(bool has_resolver_news) {
  recent_.Evict(FutureTs());
  // Many watchers learn of a new coverage a little later, because elections come in bursts.
  if (shared_.now_nanos >= sweep_nanos_ ||
      (swept_version_ != resolver_.coverage_version() && watchers_.size() <= kWatchersPerRound)) {
    sweep_nanos_ = shared_.now_nanos + kWatcherSweepNanos;
    swept_version_ = resolver_.coverage_version();
    watchers_.Sweep(shared_.now_nanos, resolver_, due_);
    backlogs_.Trim();
    // Watchers that are still there ask for their scans again.
    for (auto& [group, waiting] : scanning_) {
      while (!waiting.empty()) due_.Push(waiting.Pop());
    }
  }
  while (has_resolver_news && !resolving_.empty()) due_.Push(resolving_.Pop());
  const auto round_nanos = absl::ToInt64Nanoseconds(shared_.options.round_time);
  const uint64_t until_nanos =
      has_work() ? shared_.clock.MonotonicNanos() + static_cast<uint64_t>(round_nanos) : 0;
  for (size_t i = 0; i < kWatchersPerRound && has_work(); ++i) {
    if (!unread_.empty() && can_read()) {
      Advance(unread_.Pop());
    } else {
      Advance(!unscanned_.empty() && backlogs_.has_room() ? unscanned_.Pop() : due_.Pop());
    }
    if (shared_.clock.MonotonicNanos() >= until_nanos) break;
  }
  if (!reads_.empty()) SubmitReads();
}

bool ChangeServer::has_work() const {
  return !due_.empty() || (!unread_.empty() && can_read()) ||
         (!unscanned_.empty() && backlogs_.has_room());
}

void ChangeServer::NoteLock(const Resolution& resolution) {
  if (shared_.now_nanos - held_nanos_ >= kLockForgottenNanos) {
    held_ = resolution;
    held_since_nanos_ = shared_.now_nanos;
  }
  if (held_.lock_start_ts == resolution.lock_start_ts) held_nanos_ = shared_.now_nanos;
}

void ChangeServer::ReportLock(pd::v1::WatchReport& report) const {
  const uint64_t stuck_ms = (held_nanos_ - held_since_nanos_) / 1'000'000;
  if (shared_.now_nanos - held_nanos_ >= kLockForgottenNanos || stuck_ms <= report.stuck_ms())
    return;
  report.set_stuck_ms(stuck_ms);
  report.set_obstacle(fmt::format("transaction {} holds a lock on {} in region {}",
                                  held_.lock_start_ts, mvcc::ShowKey(held_.lock_key),
                                  held_.region));
}

bool ChangeServer::can_read() const {
  return running_batches_ < kChangeBatchesMax && reads_.size() < kChangeBatchReadsMax;
}

// Only a writer that invents its timestamp commits above this, unless the store can't reach PD.
uint64_t ChangeServer::FutureTs() const {
  return shared_.last_timestamp + pd::MakeTimestamp(10'000, 0);
}

// The index has all changes of the replica above the result.
uint64_t ChangeServer::UnindexedTs(const Peer& peer) const {
  if (Injected(mvcc::WatchFault::kIndexCompleteAfterEviction)) return peer.indexed.above_ts;
  return std::max(peer.indexed.above_ts, std::min(peer.indexed.newest_ts, recent_.evicted_ts()));
}

ChangeServer::Limits ChangeServer::LimitsOf(const Watcher& watcher) const {
  Limits limits{.gc_limit_ts = shared_.gc_limit_ts};
  for (const KeySpan& span : watcher.keys.spans) {
    resolver_.ForEachCovered(span, [&](const Peer& peer) {
      limits.gc_limit_ts = std::max(limits.gc_limit_ts, peer.region().gc_limit_ts);
      limits.unindexed_ts = std::max(limits.unindexed_ts, UnindexedTs(peer));
    });
  }
  return limits;
}

Resolution ChangeServer::Resolve(const Watcher& watcher, uint64_t wanted_ts) {
  Resolution lowest{.ts = UINT64_MAX};
  for (const KeySpan& span : watcher.keys.spans) {
    Resolution next = resolver_.Resolve(span, wanted_ts);
    if (next.ts < lowest.ts) lowest = std::move(next);
  }
  return lowest;
}

void ChangeServer::Advance(uint64_t id) {
  Watcher* const watcher = watchers_.Find(id);
  if (watcher == nullptr || !watcher->call.has_value()) return;
  watcher->used_nanos = shared_.now_nanos;
  Pending& pending = *watcher->call->pending;
  const bool is_hint = watcher->call->request().hint_only();
  Refusal refusal = shared_.fence.Pass(pending, shared_.now_nanos);
  pending.permit.reset();  // A restore need not wait, because each step checks again.
  if (!refusal.has_value()) refusal = shared_.fence.CheckSnapshot(pending.command);
  if (refusal.has_value()) {
    RefuseChanges(pending, *std::move(refusal));
  } else if (is_hint) {
    AdvanceHint(*watcher, *watchers_.Covered(*watcher, resolver_));
  } else {
    AdvancePage(*watcher, watchers_.Covered(*watcher, resolver_));
  }
  if (!pending.is_answered()) return;
  // Only a hint that has timed out is likely to be renewed.
  is_hint&& shared_.now_nanos < pending.deadline_nanos ? watchers_.Erase(id)
                                                       : watcher->call.reset();
}

void ChangeServer::AdvanceHint(Watcher& watcher, const WatchedKeys& covered) {
  ChangesCall& call = *watcher.call;
  if (covered.hash != watcher.keys.hash) {
    RegionError error;
    error.set_message("this store doesn't lead all of these keys");
    error.mutable_not_leader();
    return RefuseChanges(*call.pending, std::move(error));
  }
  // After the first step, only real changes open the watcher's window.
  bool read_again = watcher.last_ts > watcher.since_ts;
  if (std::exchange(call.coverage, covered.hash) == 0) {
    const uint64_t unindexed_ts = LimitsOf(watcher).unindexed_ts;
    const std::vector<RecentBlock> blocks = recent_.Find(watcher.since_ts + 1, watcher.last_ts);
    // A bound in the future would make the caller read again and again.
    read_again = blocks.size() > kHintBlocksMax ||
                 (unindexed_ts > watcher.since_ts && unindexed_ts <= FutureTs());
    for (size_t i = 0; i < blocks.size() && !read_again; ++i) {
      ForEachReference(blocks[i].references, [&](std::string_view reference) {
        read_again |=
            CommitTsOf(reference) > watcher.since_ts && covered.rows.Contains(PrefixOf(reference));
      });
    }
    watcher.last_ts = 0;
  }
  if (!read_again && shared_.now_nanos < call.pending->deadline_nanos) return;
  CommandResult result;
  result.mutable_changes()->mutable_hint()->set_read_again(read_again);
  call.pending->Answer(std::move(result));
}

// Returns the timestamp that the call needs resolved. It stays fixed for an idle watcher, which
// would otherwise chase the store's newest timestamp.
uint64_t ChangeServer::WantedTs(Watcher& watcher) const {
  ChangesCall& call = *watcher.call;
  if (call.progress_ts == 0 && shared_.now_nanos >= call.pending->deadline_nanos) {
    call.progress_ts = std::max(shared_.last_timestamp, watcher.since_ts + 1);
  }
  const uint64_t changed_ts =
      std::min(watcher.last_ts, std::max(present_ts_, shared_.last_timestamp));
  return std::max({changed_ts, call.unindexed_ts, call.request().reach_ts(), call.progress_ts});
}

void ChangeServer::AdvancePage(Watcher& watcher, const Covered& covered) {
  ChangesCall& call = *watcher.call;
  const kv::v1::ChangesRequest& request = call.request();
  if (std::exchange(call.coverage, covered->hash) != covered->hash) {
    call.cursor = PositionOf(request.after());
    call.unindexed_ts = std::min(LimitsOf(watcher).unindexed_ts, shared_.last_timestamp);
  }
  const uint64_t deadline_nanos = call.pending->deadline_nanos;
  const bool is_new_coverage = covered->hash != request.known_coverage();
  if (covered->spans.empty()) {
    if (is_new_coverage || shared_.now_nanos >= deadline_nanos) call.Answer(*covered, {});
    return;
  }

  const uint64_t wanted_ts = WantedTs(watcher);
  const bool is_overdue = shared_.now_nanos >= deadline_nanos + kProgressWaitNanos;
  const auto must_answer = [&] {
    const auto is_reached = [&](uint64_t ts) { return ts != 0 && ts <= PassedTsOf(call.cursor); };
    return is_new_coverage || is_overdue || is_reached(request.reach_ts()) ||
           is_reached(call.progress_ts);
  };
  Resolution resolution;
  if (wanted_ts > PassedTsOf(call.cursor)) resolution = Resolve(watcher, wanted_ts);
  // A busy store resolves further during each read, so empty reads could go on for ever.
  const bool has_read_enough = std::exchange(call.has_read, false) && must_answer();
  if (resolution.ts > PassedTsOf(call.cursor) && !has_read_enough &&
      !MoveCursor(watcher, covered, resolution.ts)) {
    return;
  }
  const uint64_t passed_ts = PassedTsOf(call.cursor);
  if (must_answer()) {
    kv::v1::ChangesPage page;
    if (is_overdue && passed_ts < wanted_ts) {
      *page.mutable_delay() = DelayOf(resolution);
      if (resolution.lock_start_ts != 0) NoteLock(resolution);
      if (passed_ts < resolution.ts) {
        page.mutable_delay()->set_reason(kv::v1::CHANGES_DELAY_REASON_CATCHING_UP);
      }
    }
    return call.Answer(*covered, std::move(page));
  }
  if (passed_ts < wanted_ts && passed_ts >= resolution.ts) resolving_.Push(request.watcher_id());
}

// Moves the cursor to `resolved_ts` if nothing lies in between. Otherwise starts a read or a
// scan, or queues for one. Returns false if the call was answered, or waits for a reader thread.
bool ChangeServer::MoveCursor(Watcher& watcher, const Covered& covered, uint64_t resolved_ts) {
  ChangesCall& call = *watcher.call;
  const kv::v1::ChangesRequest& request = call.request();
  const Limits limits = LimitsOf(watcher);
  const uint64_t passed_ts = PassedTsOf(call.cursor);
  if (passed_ts < limits.gc_limit_ts && !Injected(mvcc::WatchFault::kGcLimitCheckedOnce)) {
    const Command& command = call.pending->command;
    call.pending->Answer(RefuseKey(command, *RefuseBelow(command, limits.gc_limit_ts)));
    return false;
  }
  const uint64_t bytes_max = request.bytes_max() == 0 ? UINT64_MAX : request.bytes_max();
  PagePlan plan{.rows = {covered, &covered->rows},
                .after = call.cursor,
                .through = PositionAfter(resolved_ts),
                .bytes_max = std::min(bytes_max, shared_.options.page_bytes_max),
                .key_only = request.key_only(),
                .with_previous = request.with_previous()};
  if (passed_ts < limits.unindexed_ts && !AddBacklogs(watcher, plan)) return true;
  plan.recent = recent_.Find(std::max(watcher.first_ts, passed_ts + 1),
                             std::min(watcher.last_ts, CommitTsOf(plan.through)));
  if (IsSmallPage(plan, large_ts_)) {
    const MemoryReads memory(MemoryReads::Sources::kMemory);
    kv::v1::ChangesPage page;
    if (auto through = ReadChanges(
            shared_.snapshot, plan, [] { return false; }, page);
        through.ok()) {
      call.cursor = *std::move(through);
      if (page.changes().empty()) return true;
      call.Answer(*covered, std::move(page));
      return false;
    }
  }
  if (can_read()) {
    reads_.push_back({.call = std::move(call), .covered = covered, .plan = std::move(plan)});
    watcher.call.reset();
  } else {
    unread_.Push(request.watcher_id());
  }
  return false;
}

// Adds a backlog for each region that has changes before the index. Returns false if the watcher
// must wait for a scan.
bool ChangeServer::AddBacklogs(const Watcher& watcher, PagePlan& plan) {
  const uint64_t group = watcher.keys.hash;
  RowSet missing;
  RowSet all;
  for (const KeySpan& span : watcher.keys.spans) {
    resolver_.ForEachCovered(span, [&](const Peer& peer) {
      if (UnindexedTs(peer) <= PassedTsOf(plan.after)) return;
      const RowRange rows = RowsOf(Overlap(span, peer.region()));
      all.Append(rows);
      const std::shared_ptr<const Backlog> found = backlogs_.Find(group, rows, plan.after);
      if (found == nullptr) return missing.Append(rows);
      if (std::count(plan.backlogs.begin(), plan.backlogs.end(), found) == 0) {
        plan.backlogs.push_back(found);
      }
    });
  }
  if (missing.ranges().empty()) {
    for (const auto& each : plan.backlogs) plan.through = std::min(plan.through, each->through);
    return true;
  }
  // A page must not need more backlogs than are certain to be kept.
  if (plan.backlogs.size() >= Backlogs::kScansMax) missing = std::move(all);
  backlogs_.Scan(group, std::move(missing), plan.after, plan.through);
  WatcherQueue& queue = backlogs_.IsScanning(group) ? scanning_[group] : unscanned_;
  queue.Push(watcher.call->request().watcher_id());
  return false;
}

void ChangeServer::TakeScanned(uint64_t group, const absl::Status& status) {
  for (WatcherQueue& waiting = scanning_[group]; !waiting.empty();) {
    const uint64_t id = waiting.Pop();
    Watcher* const watcher = watchers_.Find(id);
    if (watcher == nullptr || !watcher->call.has_value()) continue;
    if (status.ok()) {
      unread_.Push(id);
    } else {
      std::exchange(watcher->call, std::nullopt)->pending->Answer(status);
    }
  }
  scanning_.erase(group);
}

// The state is pinned in the round in which the plans were checked against the GC limits.
void ChangeServer::SubmitReads() {
  ++running_batches_;

  // The calls hold tickets of the mailbox, so they are destroyed first.
  struct Batch {
    std::shared_ptr<Mailbox> mailbox;
    std::unique_ptr<nokv::Snapshot> state;
    std::shared_ptr<std::vector<Read>> reads;
  };

  const auto batch = std::make_shared<Batch>(
      Batch{parts_.mailbox, shared_.db.NewSnapshot(),
            std::make_shared<std::vector<Read>>(std::exchange(reads_, {}))});
  const auto page_nanos =
      static_cast<uint64_t>(absl::ToInt64Nanoseconds(shared_.options.page_time));
  parts_.readers().Submit(Priority::kHigh, [this, batch, page_nanos, &db = shared_.db,
                                            &clock = shared_.clock, families = parts_.families] {
    const LockIndex no_locks;
    const EngineSnapshot snapshot(db, families, no_locks, batch->state.get());
    for (Read& read : *batch->reads) {
      const uint64_t until_nanos = clock.MonotonicNanos() + page_nanos;
      kv::v1::ChangesPage page;
      absl::StatusOr<std::string> through = ReadChanges(
          snapshot, std::exchange(read.plan, {}),
          [&] { return clock.MonotonicNanos() >= until_nanos; }, page);
      read.has_failed = !through.ok();
      if (read.has_failed) {
        read.call.pending->Answer(through.status());
        continue;
      }
      read.call.cursor = *std::move(through);
      if (!page.changes().empty()) read.call.Answer(*read.covered, std::move(page));
    }
    batch->mailbox->Post([this, reads = batch->reads] {
      --running_batches_;
      for (Read& read : *reads) TakeBack(read);
    });
  });
}

// A call whose page was empty goes on waiting.
void ChangeServer::TakeBack(Read& read) {
  const uint64_t id = read.call.request().watcher_id();
  Watcher* const watcher = watchers_.Find(id);
  if (read.has_failed && watcher != nullptr) backlogs_.Drop(watcher->keys.hash);
  if (read.call.pending->is_answered()) return;
  if (watcher == nullptr || watcher->last_call != read.call.number) {
    return read.call.Answer(*read.covered, {});
  }
  read.call.has_read = true;
  watcher->call = std::move(read.call);
  due_.Push(id);
}

}  // namespace nokv::store
