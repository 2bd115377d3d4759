#include "ops/backup/changes/timeline.h"

#include "ops/backup/changes/times.h"
#include "pd/timestamp.h"

#include <algorithm>
#include <map>

namespace nokv::backup {

std::string TimeText(const TimeRange& range) {
  return fmt::format("{} to {}", TimeText(range.first_ts + pd::kTimestampsPerMs - 1),
                     TimeText(range.last_ts));
}

absl::StatusOr<Timeline> Timeline::Read(const Archive& archive) {
  Timeline timeline(*archive.store());
  ASSIGN_OR_RETURN(timeline.backups_, archive.List());
  std::stable_sort(timeline.backups_.begin(), timeline.backups_.end(),
                   [](const auto& a, const auto& b) { return a.timestamp < b.timestamp; });
  ASSIGN_OR_RETURN(timeline.index_, timeline.files_.Index());
  return timeline;
}

std::vector<ArchiveInfo> Timeline::BasesOf(const Chain& chain) const {
  std::vector<ArchiveInfo> bases = backups_;
  std::erase_if(bases, [&](const ArchiveInfo& backup) {
    return backup.cluster_id != chain.cluster_id || backup.timestamp < chain.after_ts ||
           (backup.timestamp > chain.complete_ts && chain.last != index_.last);
  });
  return bases;
}

bool Timeline::BeginsChain(uint32_t backup_id) const {
  return std::any_of(index_.chains.begin(), index_.chains.end(), [&](const Chain& chain) {
    const std::vector<ArchiveInfo> bases = BasesOf(chain);
    return !bases.empty() && bases.front().id == backup_id;
  });
}

std::vector<TimeRange> Timeline::Ranges() const {
  std::vector<TimeRange> ranges;
  for (const Chain& chain : index_.chains) {
    const std::vector<ArchiveInfo> bases = BasesOf(chain);
    if (bases.empty() || bases.front().timestamp >= chain.complete_ts) continue;
    ranges.push_back({.first_ts = bases.front().timestamp, .last_ts = chain.complete_ts});
  }
  return ranges;
}

absl::Status Timeline::CheckIsOneCluster(uint64_t at_ts) const {
  std::map<uint64_t, const ArchiveInfo*> newest;
  for (const ArchiveInfo& backup : backups_) {
    if (backup.status.ok() && backup.timestamp <= at_ts) newest[backup.cluster_id] = &backup;
  }
  if (newest.size() < 2) return absl::OkStatus();
  std::string choices;
  for (const auto& [cluster_id, backup] : newest) {
    choices +=
        fmt::format("{} {} for cluster {:016x} ({} keys at {})", choices.empty() ? ":" : ", or",
                    backup->id, cluster_id, backup->rows, TimeText(backup->timestamp));
  }
  return FailedPreconditionError(
      "--at can't choose between the backups of {} clusters\nadd the ID of a backup{}",
      newest.size(), choices);
}

absl::StatusOr<uint64_t> Timeline::Latest(uint32_t backup_id) const {
  if (backup_id == 0) RETURN_IF_ERROR(CheckIsOneCluster(UINT64_MAX));
  SegmentHeader last;
  if (index_.last != 0) {
    const absl::StatusOr<Segment> segment = files_.Read(index_.last);
    if (absl::IsDataLoss(segment.status())) {
      return DataLossError("{}\n`nokv backup list` shows the times that can still be restored",
                           StdView(segment.status().message()));
    }
    RETURN_IF_ERROR(segment.status());
    last = segment->header;
  }
  uint64_t cluster_id = last.cluster_id;
  for (const ArchiveInfo& backup : backups_) {
    const bool is_chosen = backup_id == 0 || backup.id == backup_id;
    if (is_chosen && backup.status.ok()) cluster_id = backup.cluster_id;
  }
  // Without an ID, even the changes of another cluster count: Plan() then refuses their time.
  uint64_t latest_ts = backup_id == 0 || cluster_id == last.cluster_id ? last.complete_ts : 0;
  for (const ArchiveInfo& backup : backups_) {
    if (backup.cluster_id == cluster_id) latest_ts = std::max(latest_ts, backup.timestamp);
  }
  for (const ArchiveInfo& backup : backups_) {
    if (last.number == 0) RETURN_IF_ERROR(backup.status);
    if (backup.status.ok()) continue;
    return FailedPreconditionError(
        "the latest state is unclear, because backup {} can't be read: {}\n"
        "restore a backup by its ID, or the state of {} with --at {}",
        backup.id, StdView(backup.status.message()), TimeText(latest_ts), latest_ts);
  }
  return latest_ts;
}

absl::Status Timeline::CheckGapBefore(const Chain& chain) const {
  const bool is_needed = std::any_of(backups_.begin(), backups_.end(), [&](const auto& backup) {
    return backup.cluster_id == chain.cluster_id && backup.timestamp < chain.after_ts;
  });
  return chain.is_cut && is_needed ? files_.Read(chain.first - 1).status() : absl::OkStatus();
}

absl::StatusOr<RestorePlan> Timeline::Plan(uint64_t at_ts, uint32_t backup_id) const {
  if (backup_id == 0) RETURN_IF_ERROR(CheckIsOneCluster(at_ts));
  const auto chain = std::find_if(index_.chains.begin(), index_.chains.end(),
                                  [&](const Chain& c) { return c.complete_ts >= at_ts; });
  const bool has_chain = chain != index_.chains.end();
  // A backup of a past moment has the users of its creation. If that is later, it is tried last.
  std::vector<ArchiveInfo> bases = backups_;
  std::stable_partition(bases.begin(), bases.end(), [&](const ArchiveInfo& backup) {
    return backup.created_ms > pd::PhysicalMs(at_ts);
  });
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (!base->status.ok() || base->timestamp > at_ts) continue;
    if (backup_id != 0 && base->id != backup_id) continue;
    RestorePlan plan{.backup_id = base->id, .changes = {.after_ts = at_ts}};
    if (base->timestamp < at_ts) {
      if (!has_chain || base->cluster_id != chain->cluster_id) continue;
      if (base->timestamp < chain->after_ts) continue;
      ASSIGN_OR_RETURN(plan.changes, files_.After(*chain, base->timestamp));
    }
    plan.changes.complete_ts = at_ts;
    return plan;
  }

  std::string cause = "it is outside the stored times";
  if (backup_id != 0) cause = fmt::format("no stored changes lead there from backup {}", backup_id);
  if (const absl::Status gap = has_chain ? CheckGapBefore(*chain) : absl::OkStatus(); !gap.ok()) {
    cause = StdView(gap.message());
  }
  std::string advice;
  for (const TimeRange& range : Ranges()) {
    advice += (advice.empty() ? "choose a time from " : ", or from ") + TimeText(range);
  }
  if (advice.empty()) advice = "restore a backup by its ID; other times need `nokv backup follow`";
  return NotFoundError("{} can't be restored: {}\n{}", TimeText(at_ts), cause, advice);
}

absl::Status Timeline::Verify(Executor& executor, Progress& progress) const {
  if (index_.last == 0) return absl::OkStatus();
  progress.BeginStep("checking the changes", index_.size_bytes);
  for (const Chain& chain : index_.chains) {
    RETURN_IF_ERROR(CheckGapBefore(chain));
    const std::vector<ArchiveInfo> bases = BasesOf(chain);
    if (bases.empty()) continue;
    RETURN_IF_ERROR(VerifyAfter(chain, bases.front().timestamp, executor, progress));
    if (chain.last < index_.last) RETURN_IF_ERROR(files_.Read(chain.last + 1).status());
  }
  return files_.Read(index_.last).status();
}

absl::Status Timeline::VerifyAfter(const Chain& chain, uint64_t ts, Executor& executor,
                                   Progress& progress) const {
  ASSIGN_OR_RETURN(const Chain needed, files_.After(chain, ts));
  return files_.Replay(needed, executor, progress,
                       [](const CommittedRow&) { return absl::OkStatus(); });
}

absl::Status Timeline::Trim(Executor& executor, Progress& progress) const {
  if (index_.chains.empty()) return absl::OkStatus();
  uint64_t oldest_ts = UINT64_MAX;
  for (const ArchiveInfo& backup : backups_) {
    if (!backup.status.ok()) return absl::OkStatus();
    if (backup.cluster_id == index_.chains.back().cluster_id) {
      oldest_ts = std::min(oldest_ts, backup.timestamp);
    }
  }
  const auto chain = std::find_if(index_.chains.begin(), index_.chains.end() - 1,
                                  [&](const Chain& c) { return c.complete_ts > oldest_ts; });
  ASSIGN_OR_RETURN(const Chain needed, files_.After(*chain, oldest_ts));
  progress.BeginStep("deleting old changes", 0);
  return files_.DeleteBefore(needed.first, executor, progress);
}

}  // namespace nokv::backup
