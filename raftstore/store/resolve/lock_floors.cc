#include "raftstore/store/resolve/lock_floors.h"

#include "percolator/mvcc/key_codec.h"
#include "percolator/mvcc/lock_tag.h"
#include "percolator/mvcc/record.h"
#include "percolator/mvcc/watch_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::store {
namespace {

constexpr size_t kLocksPerStep = 2048;

// With this pause for each of their steps, sweeps take about a tenth of the loop's time.
constexpr uint64_t kSweepPauseNanos = 500'000;

}  // namespace

void LockFloors::BeginRound() {
  has_read_ = false;
  has_work_ = false;
}

LockFloors::Limit LockFloors::Find(const Question& question, Sweep& sweep) {
  if (!shared_.locks.CheckComplete(question.peer.region()).ok()) return {};
  Limit limit{.ts = question.ts};
  if (shared_.locks.keys().empty()) return limit;
  const std::string start = EncodedBound(question.span.start);
  const std::string end = EncodedBound(question.span.end);
  RowRange rows = question.peer.rows();
  if (start > rows.start) rows.start = start;
  if (!end.empty() && (rows.end.empty() || end < rows.end)) rows.end = end;
  if (Pass(question, rows, limit) == nullptr) return limit;
  if (sweep.finished_ts < std::min(limit.ts, question.wanted_ts)) Continue(question, sweep);
  limit.ts = std::min(limit.ts, sweep.finished_ts);
  return limit;
}

void LockFloors::Continue(const Question& question, Sweep& sweep) {
  if (shared_.now_nanos < sweep.resume_nanos) return;
  if (std::exchange(sweep.round, shared_.statistics.rounds) == shared_.statistics.rounds) return;
  RowRange rows = question.peer.rows();
  if (sweep.next.has_value()) rows.start = *sweep.next;
  Limit limit{.ts = sweep.next.has_value() ? sweep.running_ts : question.ts};
  ++sweep.steps;
  if (const std::string* const next = Pass(question, rows, limit)) {
    sweep.next = *next;
    sweep.running_ts = limit.ts;
    has_work_ = true;
    return;
  }
  sweep = {.finished_ts = std::max(sweep.finished_ts, limit.ts),
           .resume_nanos = shared_.now_nanos + sweep.steps * kSweepPauseNanos};
}

// Lowers `limit` for the first locks of `rows`. Returns the first lock that is left out, or null.
const std::string* LockFloors::Pass(const Question& question, const RowRange& rows, Limit& limit) {
  LockIndex::Floor previous;
  size_t left = kLocksPerStep;
  for (auto lock = shared_.locks.From(rows.start); lock != shared_.locks.keys().end(); ++lock) {
    auto& [key, floor] = *lock;
    if (!rows.end.empty() && key >= rows.end) break;
    if (left-- == 0) return &key;
    if (floor.ts == 0) {
      // Old locks may need the disk, so these reads get a budget of their own.
      if (!std::exchange(has_read_, true)) shared_.budget.Begin();
      if (shared_.budget.is_spent()) return &key;
      floor = Read(key);
      shared_.budget.Spend(kCommandOverheadBytes);
    }
    if (floor.ts == 0) {
      limit = {.ts = 0, .key = key};
      break;
    }
    if (floor.ts > question.ts || std::exchange(previous, floor) == floor) continue;
    const uint64_t below = slow_.Meet(question.peer, key, floor, question.wanted_ts) - 1;
    if (below < limit.ts) limit = {.ts = below, .key = key, .start_ts = floor.start_ts};
  }
  return nullptr;
}

// The floor stays unknown while the lock is damaged.
LockIndex::Floor LockFloors::Read(std::string_view key) const {
  const auto bytes = shared_.snapshot.Get(mvcc::Family::kLock, key);
  if (!bytes.ok() || !bytes->has_value()) return {};
  const absl::StatusOr<mvcc::LockRecord> lock = mvcc::DecodeLock(**bytes);
  if (!lock.ok()) return {};
  const bool is_ignored =
      Injected(mvcc::WatchFault::kSecondaryLockIgnored) && mvcc::KeyPrefix(lock->primary) != key;
  if (lock->kind == mvcc::LockKind::kLockOnly || is_ignored) return {.ts = UINT64_MAX};
  const uint64_t ts = Injected(mvcc::WatchFault::kFloorTakenAtApply)
                          ? shared_.last_timestamp + 1
                          : std::max(lock->min_commit.bits(), lock->start.bits() + 1);
  return {.ts = ts, .tag = mvcc::TagOf(*lock), .start_ts = lock->start.bits()};
}

}  // namespace nokv::store
