// Garbage collection of old versions in a region: the limits, and whether there is something to
// delete.
#include "percolator/mvcc/injected_fault.h"
#include "percolator/mvcc/resolve.h"
#include "raftstore/store/peer/peer.h"

#include <algorithm>
#include <utility>

namespace nokv::store {

void Peer::ProposeGcLimits(uint64_t limit_ts, uint64_t delete_ts) {
  if (region_.gc_limit_ts >= limit_ts && region_.gc_delete_ts >= delete_ts) return;
  if (!raft_->may_evaluate() || shared_.is_disk_at_floor()) return;
  if (mvcc::Injected(mvcc::Fault::kGcLimitNotReplicated)) {
    RaiseGcLimits(limit_ts, delete_ts);
    return;
  }
  command::EntryBuilder builder;
  builder.AddGcLimits(region_.epoch.version, std::max(limit_ts, region_.gc_limit_ts),
                      std::max(delete_ts, region_.gc_delete_ts));
  // If this fails, the next reply of PD contains the limits again.
  static_cast<void>(raft_->Propose({raft::Payload(builder.Take())}, raft_->term()));
}

const RegionMeta& Peer::RaiseGcLimits(uint64_t limit_ts, uint64_t delete_ts) {
  if (limit_ts > region_.gc_limit_ts) {
    gc_fence_ = raft_->last_index();
    is_report_due_ |= raft_->is_leader();  // Nothing is deleted before all regions have reported.
  }
  region_.gc_limit_ts = std::max(region_.gc_limit_ts, limit_ts);
  region_.gc_delete_ts = std::max(region_.gc_delete_ts, delete_ts);
  return region_;
}

void Peer::NoteWritten(std::string_view key, std::string_view record) {
  const absl::StatusOr<mvcc::VersionKeyParts> parts = mvcc::SplitVersionKey(key);
  written_from_ = std::min(written_from_, parts.ok() ? parts->timestamp : mvcc::Timestamp());
  if (empty_ranges_.empty()) return;
  const absl::StatusOr<mvcc::WriteHead> write = mvcc::DecodeWriteHead(record);
  if (!parts.ok() || !write.ok()) return ForgetEmptyRanges();
  if (write->kind != mvcc::WriteKind::kPut) return;
  const absl::StatusOr<std::string> user_key = mvcc::DecodeUserKey(parts->prefix);
  if (!user_key.ok()) return ForgetEmptyRanges();
  empty_ranges_.NotePut(*user_key);
  LimitEmptyRanges();
}

// When the limit rises, the log may still contain prewrites that the older limit allowed. So the
// search for old locks must wait until the entries up to `gc_fence_` are applied.
uint64_t Peer::GcDoneUpTo() {
  const uint64_t limit_ts = region_.gc_limit_ts;
  if (limit_ts <= gc_done_ts_) return gc_done_ts_;
  if (mvcc::Injected(mvcc::Fault::kOldLocksStay)) return gc_done_ts_ = limit_ts;
  if (!raft_->may_evaluate() || raft_->applied() < gc_fence_) return gc_done_ts_;
  const absl::StatusOr<mvcc::LockPage> old =
      mvcc::ScanLocks(shared_.snapshot, {.start = region_.start_key,
                                         .end = region_.end_key,
                                         .start_max = mvcc::Timestamp(limit_ts - 1),
                                         .locks_max = 1});
  if (old.ok() && old->locks.empty() && !old->resume.has_value()) gc_done_ts_ = limit_ts;
  return gc_done_ts_;
}

bool Peer::HasGarbage() const {
  return LeadsIn(raft_->term()) && region_.gc_delete_ts > swept_ts_ &&
         region_.gc_delete_ts >= std::min(next_limit_, written_from_).bits();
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
    ForgetEmptyRanges();
  }
}

std::optional<raft::Index> Peer::ProposeDeletions(std::span<const mvcc::Change> deletions) {
  command::EntryBuilder builder;
  builder.AddWrite(region_.epoch.version, deletions);
  const absl::StatusOr<raft::Index> index =
      raft_->Propose({raft::Payload(builder.Take())}, raft_->term());
  if (!index.ok()) return std::nullopt;
  return *index;
}

}  // namespace nokv::store
