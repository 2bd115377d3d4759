#include "ops/backup/cluster/cluster_feed.h"

#include "ops/backup/cluster/cluster_users.h"
#include "ops/backup/cluster/page_scan.h"
#include "percolator/client/cause.h"

#include <vector>

namespace nokv::backup {
namespace {

// Each batch costs the stores a round, so the feed lets changes gather after a small one.
constexpr size_t kSmallBatchBytes = 64 << 10;
constexpr absl::Duration kGatherTime = absl::Milliseconds(100);

constexpr absl::Duration kUsersPollPeriod = absl::Seconds(1);

}  // namespace

absl::StatusOr<client::WatchBatch> ClusterFeed::NextBatch(const FeedPosition& from) {
  const ClusterAccess& access = calls_.access();
  if (!watcher_) {
    client::WatchRequest request{.after = mvcc::Timestamp(from.complete_ts),
                                 .history_id = from.history_id};
    request.ranges.emplace_back();
    ASSIGN_OR_RETURN(watcher_, client::Watcher::Open(access.client, access.executor, request));
    users_version_.reset();
  } else if (was_batch_small_) {
    access.clock.SleepFor(kGatherTime);
  }
  return watcher_->Next();
}

absl::StatusOr<FeedPosition> ClusterFeed::Next(const FeedPosition& from, ChangeVisitor visit) {
  if (watcher_ && since_users_.time() >= kUsersPollPeriod) RETURN_IF_ERROR(PollUsers(visit));
  const absl::StatusOr<client::WatchBatch> batch = NextBatch(from);
  if (!batch.ok()) {
    watcher_.reset();
    const auto cause = client::CauseOf(batch.status());
    if (cause == client::Cause::kSnapshotTooOld) {
      return absl::OutOfRangeError(
          "the cluster has deleted old versions, because the backup lagged by more than --hold or "
          "a disk was full");
    }
    if (cause == client::Cause::kOtherHistory) {
      return absl::OutOfRangeError("a restore, an import or a recovery has changed the cluster");
    }
    return batch.status();
  }
  if (!is_stuck_ && !batch->obstacle.empty()) calls_.progress().Say("waiting: " + batch->obstacle);
  is_stuck_ = !batch->obstacle.empty();
  size_t bytes = 0;
  for (const client::CommittedChanges& transaction : batch->transactions) {
    for (const client::KeyChange& change : transaction.changes) {
      bytes += sizeof(change) + change.key.size() + change.value.size();
      if (IsGatewayRow(change.key) || IsUserRow(change.key)) continue;
      RETURN_IF_ERROR(visit({.commit_ts = transaction.commit.bits(),
                             .row = {change.key, change.value, change.expiry_ms},
                             .is_delete = change.is_delete}));
    }
  }
  was_batch_small_ = bytes < kSmallBatchBytes;
  return FeedPosition{.complete_ts = batch->resolved.bits(), .history_id = batch->history_id};
}

absl::Status ClusterFeed::PollUsers(ChangeVisitor visit) {
  pd::v1::GetUsersRequest request;
  request.set_known_version(users_version_.value_or(0));
  ASSIGN_OR_RETURN(const pd::v1::GetUsersResponse response,
                   calls_.Call(&pd::PdClient::GetUsers, request, kBriefTroubleTimeMax));
  since_users_.Restart();
  if (users_version_ == response.version()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<users::UserRow> rows, ReadUserRows(calls_));
  std::string value;
  for (const users::UserRow& row : rows) AppendRow(value, {row.key, *row.value});
  // The timestamp comes after the read. So it is above that of each backup with older users.
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, calls_.GetTimestamp());
  users_version_ = response.version();
  return visit({.commit_ts = now.bits(), .row = {users::kRowsStart, value}});
}

}  // namespace nokv::backup
