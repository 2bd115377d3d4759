#include "raftstore/store/peer/confirmed_time.h"

#include "percolator/mvcc/watch_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::store {

uint64_t ConfirmedTime::Get() {
  // The entries up to the index may have a split, whose child already has another leader.
  if (attempt_.has_value() && attempt_->witnesses.empty() && attempt_->context == 0 &&
      attempt_->index <= core_.raft->applied()) {
    core_.confirmed_ts = std::max(core_.confirmed_ts, attempt_->ts);
    attempt_.reset();
  }
  if (Injected(mvcc::WatchFault::kConfirmedBeforeTimestamp) && core_.confirmed_ts != 0) {
    return core_.shared.last_timestamp;
  }
  return core_.confirmed_ts;
}

bool ConfirmedTime::Want() {
  is_wanted_ = !attempt_.has_value() && core_.shared.ticks >= retry_tick_;
  return is_wanted_;
}

void ConfirmedTime::Work() {
  if (std::exchange(is_wanted_, false)) {
    attempt_ = Attempt{.ts = core_.shared.last_timestamp,
                       .index = core_.raft->committed(),
                       .witnesses = witnesses_.Ask(core_)};
    if (attempt_->witnesses.empty()) AskRaft();
    return;
  }
  if (!attempt_.has_value() || attempt_->witnesses.empty()) return;
  const ReadIndexBatcher::Verdict verdict = Witnesses::Judge(core_, attempt_->witnesses);
  if (verdict == ReadIndexBatcher::Verdict::kOpen) return;
  attempt_->witnesses.clear();
  if (verdict == ReadIndexBatcher::Verdict::kFailed) AskRaft();
}

void ConfirmedTime::AskRaft() {
  attempt_->context = ++core_.shared.last_id;
  if (core_.raft->ReadIndex(attempt_->context).ok()) return;
  attempt_.reset();
  retry_tick_ = core_.shared.ticks + 1;
}

void ConfirmedTime::TakeReads(const raft::Ready& ready) {
  if (!attempt_.has_value() || attempt_->context == 0) return;
  for (const raft::ReadState& read : ready.reads) {
    if (read.context != attempt_->context) continue;
    attempt_->index = read.index;
    attempt_->context = 0;
    return;
  }
  const auto& dropped = ready.dropped_reads;
  if (std::count(dropped.begin(), dropped.end(), attempt_->context) > 0) attempt_.reset();
}

void ConfirmedTime::Reset() {
  is_wanted_ = false;
  attempt_.reset();
  core_.confirmed_ts = 0;
}

}  // namespace nokv::store
