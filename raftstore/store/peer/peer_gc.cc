// Garbage collection of old versions in a region: the limits, and whether there is something to
// delete.
#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/resolve.h"
#include "raftstore/store/peer/peer.h"

#include <algorithm>
#include <utility>

namespace nokv::store {

void Peer::ProposeGcLimits() {
  if (!HasOldGcLimits() || core_.region.is_sealed()) return;
  const uint64_t limit_ts = shared_.gc_limit_ts;
  const uint64_t delete_ts = shared_.gc_delete_ts;
  if (!core_.raft->may_evaluate() || shared_.is_disk_at_floor()) return;
  if (mvcc::Injected(mvcc::Fault::kGcLimitNotReplicated)) {
    RaiseGcLimits(limit_ts, delete_ts);
    return;
  }
  command::EntryBuilder builder;
  builder.AddGcLimits(core_.region.epoch.version, std::max(limit_ts, core_.region.gc_limit_ts),
                      std::max(delete_ts, core_.region.gc_delete_ts));
  // If this fails, the next reply of PD contains the limits again.
  static_cast<void>(core_.raft->Propose({raft::Payload(builder.Take())}, core_.raft->term()));
}

const RegionMeta& Peer::RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts) {
  if (limit_ts > core_.region.gc_limit_ts) {
    gc_fence_ = core_.raft->last_index();
    // Nothing is deleted before all regions have reported.
    is_report_due_ |= core_.raft->is_leader();
  }
  core_.region.gc_limit_ts = std::max(core_.region.gc_limit_ts, limit_ts);
  core_.region.gc_delete_ts = std::max(core_.region.gc_delete_ts, delete_ts);
  return core_.region;
}

void Peer::NoteWritten(std::string_view key, std::string_view record) {
  const absl::StatusOr<mvcc::VersionKeyParts> parts = mvcc::SplitVersionKey(key);
  written_from_ = std::min(written_from_, parts.ok() ? parts->timestamp : mvcc::Timestamp());
  reads_.NoteWritten(key, record);
}

// When the limit rises, the log may still contain prewrites that the older limit allowed. So the
// search for old locks must wait until the entries up to `gc_fence_` are applied.
uint64_t Peer::GcDoneUpTo() {
  const uint64_t limit_ts = core_.region.gc_limit_ts;
  if (limit_ts <= gc_done_ts_) return gc_done_ts_;
  if (mvcc::Injected(mvcc::Fault::kOldLocksStay)) return gc_done_ts_ = limit_ts;
  if (!core_.raft->may_evaluate() || core_.raft->applied() < gc_fence_) return gc_done_ts_;
  if (!shared_.locks.CheckComplete(core_.region).ok()) return gc_done_ts_;
  const absl::StatusOr<mvcc::LockPage> old =
      mvcc::ScanLocks(shared_.snapshot, {.start = core_.region.start_key,
                                         .end = core_.region.end_key,
                                         .start_max = mvcc::Timestamp(limit_ts - 1),
                                         .locks_max = 1});
  if (old.ok() && old->locks.empty() && !old->resume.has_value()) gc_done_ts_ = limit_ts;
  return gc_done_ts_;
}

bool Peer::HasGarbage() const {
  return LeadsIn(core_.raft->term()) && !core_.region.is_sealed() &&
         core_.region.gc_delete_ts > swept_ts_ &&
         core_.region.gc_delete_ts >= std::min(next_limit_, written_from_).bits();
}

uint64_t Peer::NextGarbageTs() const {
  const mvcc::Timestamp from = std::min(next_limit_, written_from_);
  if (from == mvcc::Timestamp::Max() || HasGarbage()) return 0;
  return std::max(from.bits(), core_.region.gc_delete_ts + 1);
}

// Later answers don't raise the minimum. PD then waits for the region's own reports again.
void Peer::PermitLocks(raft::Term term, uint64_t gc_limit_ts) {
  if (core_.locking_term == term) return;
  core_.locking_term = term;
  core_.lock_start_min = std::max(core_.lock_start_min, gc_limit_ts);
}

// The sweep may be given up, so the writes before it must still count.
void Peer::BeginSweep() {
  next_limit_ = std::min(next_limit_, std::exchange(written_from_, mvcc::Timestamp::Max()));
}

void Peer::EndSweep(uint64_t limit_ts, mvcc::Timestamp next_limit) {
  swept_ts_ = limit_ts;
  next_limit_ = next_limit;
  // Without records above the limit, no deleted keys are left to skip.
  if (next_limit == mvcc::Timestamp::Max() && written_from_ == mvcc::Timestamp::Max()) {
    reads_.ForgetEmptyRanges();
  }
}

std::optional<raft::Index> Peer::ProposeDeletions(std::span<const mvcc::Change> deletions) {
  command::EntryBuilder builder;
  builder.AddWrite(core_.region.epoch.version, deletions);
  const absl::StatusOr<raft::Index> index =
      core_.raft->Propose({raft::Payload(builder.Take())}, core_.raft->term());
  if (!index.ok()) return std::nullopt;
  return *index;
}

}  // namespace nokv::store
