#include "ops/backup/cluster/cluster_snapshot.h"

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/cluster_users.h"
#include "ops/backup/cluster/page_scan.h"
#include "ops/backup/cluster/snapshot_hold.h"
#include "percolator/client/cause.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

// A PD that doesn't know the call can't close its cluster either.
absl::Status CheckIsOpen(const ClusterCalls& calls) {
  const absl::StatusOr<pd::v1::StatusResponse> status =
      calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest());
  if (absl::IsUnimplemented(status.status())) return absl::OkStatus();
  RETURN_IF_ERROR(status.status());
  if (!status->has_restore()) return absl::OkStatus();
  return FailedPreconditionError(
      "the cluster can't be backed up, because the restore of {} is not complete\n"
      "wait for the restore, or run its command again if it was interrupted",
      status->restore().description());
}

absl::Status LostHoldError() {
  return FailedPreconditionError(
      "the snapshot is lost: its service safe point (GC hold) could not be renewed for {} s, and "
      "the cluster has deleted old versions\n"
      "check the connection to PD, and run this command again",
      absl::ToInt64Seconds(SnapshotHold::kLifetime));
}

class HeldSnapshot final : public ClusterSnapshot {
 public:
  HeldSnapshot(const ClusterCalls& calls, uint64_t cluster_id, std::unique_ptr<SnapshotHold> hold,
               std::vector<users::UserRow> user_rows, mvcc::Timestamp taken)
      : calls_(calls),
        cluster_id_(cluster_id),
        hold_(std::move(hold)),
        user_rows_(std::move(user_rows)),
        taken_(taken),
        age_(calls.access().clock) {}

  uint64_t cluster_id() const override { return cluster_id_; }

  uint64_t timestamp() const override { return hold_->timestamp().bits(); }

  uint64_t time_ms() const override { return taken_.millis(); }

  bool has_users() const override { return !user_rows_.empty(); }

  absl::StatusOr<std::vector<Span>> Spans() override {
    ASSIGN_OR_RETURN(const std::vector<pd::v1::Route> routes, calls_.ListRoutes());
    std::vector<Span> spans(1);
    for (const pd::v1::Route& route : routes) {
      if (!route.region().start_key().empty()) {
        spans.push_back({.start = route.region().start_key()});
      }
      spans.back().size_bytes = route.size_bytes();
    }
    return spans;
  }

  absl::Status Scan(const KeyRange& range, RowVisitor visit) override {
    auto user = std::partition_point(user_rows_.begin(), user_rows_.end(),
                                     [&](const auto& row) { return row.key < range.start; });
    bool goes_on = true;
    const auto visit_users = [&](std::string_view end) -> absl::Status {
      for (; goes_on && user != user_rows_.end() && (end.empty() || user->key < end); ++user) {
        ASSIGN_OR_RETURN(goes_on, visit({.key = user->key, .value = *user->value}));
      }
      return absl::OkStatus();
    };
    const auto merge = [&](const Row& row) -> absl::StatusOr<bool> {
      if (IsUserRow(row.key)) return true;  // Only PD's users count.
      RETURN_IF_ERROR(visit_users(row.key));
      if (!goes_on) return false;
      ASSIGN_OR_RETURN(goes_on, visit(row));
      return goes_on;
    };
    RETURN_IF_ERROR(ScanStores(range, merge));
    return visit_users(range.end);
  }

  absl::Status NoteBackup(uint64_t size_bytes) override {
    pd::v1::NoteBackupRequest request;
    pd::v1::BackupNote& note = *request.mutable_backup();
    note.set_snapshot_ts(timestamp());
    note.set_size_bytes(size_bytes);
    note.set_duration_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(age_.time())));
    const absl::Status status = ClusterCalls(calls_.access(), NoProgress())
                                    .Call(&pd::PdClient::NoteBackup, request, kBriefTroubleTimeMax)
                                    .status();
    return absl::IsUnimplemented(status) ? absl::OkStatus() : status;
  }

 private:
  // A store refuses reads below its GC safe point. So a lost hold can't cause missing rows.
  absl::Status ScanStores(const KeyRange& range, RowVisitor visit) const {
    if (hold_->is_lost()) return LostHoldError();
    const absl::Status status = ScanPages(
        calls_,
        {.range = range, .at = hold_->timestamp(), .may_retry = [this] { return MayRetry(); }},
        visit);
    // The caller may have lost its permission, or `visit` may be unable to write a file.
    if (absl::IsPermissionDenied(status)) RETURN_IF_ERROR(CheckIsAdministrator(calls_, "a backup"));
    return client::CauseOf(status) == client::Cause::kSnapshotTooOld ? LostHoldError() : status;
  }

  absl::Status MayRetry() const { return hold_->is_lost() ? LostHoldError() : CheckIsOpen(calls_); }

  const ClusterCalls calls_;
  const uint64_t cluster_id_;
  const std::unique_ptr<SnapshotHold> hold_;
  const std::vector<users::UserRow> user_rows_;
  const mvcc::Timestamp taken_;
  const Stopwatch age_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ClusterSnapshot>> ClusterSnapshot::Take(const ClusterAccess& access,
                                                                       Progress& progress,
                                                                       uint64_t at_ts) {
  const ClusterCalls calls(access, progress);
  ASSIGN_OR_RETURN(const uint64_t cluster_id, calls.GetClusterId());
  RETURN_IF_ERROR(CheckIsAdministrator(calls, "a backup"));
  // Check before and after: a timestamp from the time of a restore would show a part of its data,
  // even if the scans come after its end.
  RETURN_IF_ERROR(CheckIsOpen(calls));
  ASSIGN_OR_RETURN(std::unique_ptr<SnapshotHold> hold, SnapshotHold::Take(calls, at_ts));
  ASSIGN_OR_RETURN(std::vector<users::UserRow> user_rows, ReadUserRows(calls));
  RETURN_IF_ERROR(CheckIsOpen(calls));
  mvcc::Timestamp taken = hold->timestamp();
  if (at_ts != 0) {
    // A time inside a restore has a part of its data, and a recovery changes what earlier times
    // had.
    pd::v1::TsoRequest request;
    request.set_cluster_id(cluster_id);
    request.set_count(1);
    ASSIGN_OR_RETURN(const pd::v1::TsoResponse now, calls.Call(&pd::PdClient::Tso, request));
    taken = mvcc::Timestamp(now.first_timestamp());
    if (at_ts < now.history_ts()) {
      return UnreadableTimeError(at_ts, "a restore, an import or a recovery changed the cluster at",
                                 now.history_ts());
    }
  }
  return std::make_unique<HeldSnapshot>(calls, cluster_id, std::move(hold), std::move(user_rows),
                                        taken);
}

}  // namespace nokv::backup
