#include "pd/server/shared_state.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

// If more time passes between two ticks, PD was paused. If a save takes longer, the disk has
// stalled, and stores have to wait for PD's answers.
constexpr uint64_t kGapMsMax = 4'000;

// Returns the first millisecond for which no timestamp below `timestamp` was issued.
uint64_t FirstMillisecond(uint64_t timestamp) {
  return PhysicalMs(timestamp) + (CounterOf(timestamp) > 0 ? 1 : 0);
}

}  // namespace

SharedState::SharedState(const PlacementOptions& settings, const PlacementEnvironment& environment,
                         std::shared_ptr<StateWriter> writer, const SavedState& saved,
                         uint64_t identity)
    : options(settings),
      env(environment),
      storage(std::move(writer)),
      process(identity),
      started_ms(NowMs()),
      timestamps(
          options.timestamps,
          std::max(saved.time_mark_ms, FirstMillisecond(options.timestamp_start)),
          [this](uint64_t high_water_ms) {
            save_begun_ms.store(NowMs());
            const absl::Status status = storage->SaveTimeMark(high_water_ms);
            save_begun_ms.store(0);
            return status;
          },
          env.clock),
      ids(saved.id_mark, options.id_start,
          [this](uint64_t high_water_mark) { return storage->SaveIdMark(high_water_mark); }),
      // A PD that replaces a lost one doesn't know which restores there have been.
      history_ts(std::max<uint64_t>(saved.history_ts,
                                    options.timestamp_start > 1 ? options.timestamp_start : 0)),
      commit_marks_ts(saved.commit_marks_ts),
      tasks(env.executor),
      cluster(options.liveness),
      operators(options.operators),
      scheduling(saved.scheduling),
      saved_version(saved.cluster_version),
      gc(options.gc),
      saved_gc_limits(saved.gc_limits),
      saved_history_ts_(saved.history_ts),
      last_tick_ms_(started_ms) {}

// The next batch saves it. So it is durable no later than the change that has caused it.
void SharedState::BeginHistoryLocked(uint64_t now_ts) {
  history_ts = std::max(now_ts, history_ts + 1);
}

// Older stores may have begun transactions with any timestamp so far, and these must still commit.
void SharedState::BeginCommitMarksLocked() {
  if (commit_marks_ts != 0 || cluster.version() < kCommitMarksVersion) return;
  const uint64_t lead_ms = timestamps.LeadMs();
  commit_marks_ts = MakeTimestamp(timestamps.NowMs() + lead_ms + 1, 0);
}

uint64_t SharedState::NowMs() const { return env.clock.MonotonicNanos() / 1'000'000; }

void SharedState::CountTimestamps(const TimestampRange& range) {
  timestamps_given.fetch_add(range.count, std::memory_order_relaxed);
  if (timestamps.TakeExtendRequest()) {
    tasks.Submit(Priority::kHigh, [this] { timestamps.Extend(); });
  }
}

absl::StatusOr<uint64_t> SharedState::TakeIds(uint64_t count) {
  ASSIGN_OR_RETURN(const uint64_t first, ids.Take(count));
  ids_given.fetch_add(count, std::memory_order_relaxed);
  return first;
}

// Call this before the regions are applied, so that PD never allocates IDs that are in use.
absl::Status SharedState::ObserveIds(std::span<const Region* const> regions) {
  uint64_t largest = 0;
  const auto note = [&largest](uint64_t id) {
    if (id <= kIdMax) largest = std::max(largest, id);  // Regions with larger IDs are refused.
  };
  for (const Region* const region : regions) {
    note(region->id);
    for (const Peer& peer : region->peers) {
      note(peer.id);
      note(peer.store);
    }
  }
  return largest == 0 ? absl::OkStatus() : ids.Observe(largest);
}

// While PD doesn't answer, it can't know which stores are silent. So this time doesn't count as
// silence of any store.
void SharedState::ExcusePause() {
  MutexLock lock(mutex);
  const uint64_t now_ms = NowMs();
  const uint64_t passed_ms = now_ms - std::exchange(last_tick_ms_, now_ms);
  const bool hangs = is_saving && now_ms - saving_since_ms_ > kGapMsMax;
  if (passed_ms <= kGapMsMax && !hangs) return;
  cluster.ExcuseSilence(passed_ms, now_ms);
  gc.ExtendHolds(passed_ms);
}

VersionStatus SharedState::VersionLocked() const {
  return {.version = saved_version, .holders = cluster.VersionHolders(NowMs())};
}

absl::Status SharedState::CheckMayGrowLocked(std::string_view what) const {
  if (saved_version >= kSplitsVersion) return absl::OkStatus();
  return FailedPreconditionError(
      "{} before cluster version {}; this is {}; start and upgrade all stores first", what,
      kSplitsVersion, VersionLocked().Explain());
}

Route SharedState::RouteOfLocked(const KnownRegion& known, uint64_t now_ms) {
  Route route{.region = known.region,
              .leader = known.leader,
              .peers = {},
              .pending_peers = known.pending_peers,
              .down_peers = known.down_peers,
              .left_behind_peers = known.left_behind_peers,
              .quarantined_peers = known.quarantined_peers,
              .size_bytes = known.stats.size_bytes,
              .replicas_wanted = known.replicas_wanted,
              .is_start_kept = cluster.boundaries().IsKept(known.region.start_key),
              .reads_per_second = known.stats.reads_per_second,
              .writes_per_second = known.stats.writes_per_second};
  for (const Peer& peer : known.region.peers) {
    PeerAddress address{.peer = peer};
    if (const Store* store = cluster.FindStore(peer.store); store != nullptr) {
      address.address = ConfirmedAddress(*store);
      address.state = cluster.StateOf(*store, now_ms);
    }
    route.peers.push_back(std::move(address));
  }
  return route;
}

void SharedState::NoteChangesLocked(const Applied& applied) {
  dirty_regions.insert(applied.dirty.begin(), applied.dirty.end());
  for (const std::string& key : applied.kept_boundaries) unsaved_plans.NoteBoundary(key);
}

}  // namespace nokv::pd
