// `nokv backup follow`: one thread stores the changes, and another makes the full backups.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/changes/timeline.h"
#include "ops/backup/cluster/cluster_feed.h"
#include "ops/backup/cluster/cluster_users.h"
#include "ops/backup/rows/background_job.h"
#include "ops/health/findings.h"
#include "ops/text/text.h"
#include "pd/follow_hold.h"
#include "pd/timestamp.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <set>
#include <sys/stat.h>

namespace nokv::cli {
namespace {

// The follower notices within this time that somebody has deleted a segment or a full backup.
constexpr absl::Duration kChainCheckPeriod = absl::Minutes(10);
constexpr absl::Duration kFollowRetryTime = absl::Seconds(1);
// Scrubs between two full backups. Together they download the changes about twice.
constexpr int kScrubsPerFullBackup = 4;
constexpr int kScrubThreads = 4;  // Few, so that new segments get most of the network.

struct Scrub {
  absl::Duration due = {};  // By PD's clock.
  uint64_t damaged_ts = 0;  // Full backups up to here need a damaged file to reach the present.
  bool knows_base = false;  // This run has made or read a full backup.
};

// Reads the segments after the full backup `base`, and once also the backup if it is from an
// earlier run. Returns false if they couldn't be read.
bool ScrubFrom(const backup::ArchiveInfo& base, const backup::Archive& archive,
               const backup::Timeline& timeline, backup::Progress& progress, Scrub& scrub) {
  const std::unique_ptr<Executor> threads = NewThreadPool(kScrubThreads);
  absl::Status status =
      timeline.VerifyAfter(timeline.index().chains.back(), base.timestamp, *threads, progress);
  if (status.ok() && !scrub.knows_base) {
    status = archive.Verify({&base.id, 1}, *threads, progress);
    scrub.knows_base = status.ok();
  }
  if (status.ok() || absl::IsCancelled(status)) return status.ok();
  const bool is_damaged = absl::IsDataLoss(status);
  if (is_damaged) scrub.damaged_ts = base.timestamp;
  progress.Say(fmt::format(
      "WARNING: {}: {}",
      is_damaged ? "a new full backup is needed" : "the check of the backup is repeated later",
      StdView(status.message())));
  return is_damaged;
}

// Makes a full backup if one is due. Returns the time until the next look.
absl::StatusOr<absl::Duration> BackUpIfDue(BackupFlags flags, absl::Duration period,
                                           const backup::ClusterCalls& calls,
                                           backup::SegmentWriter& writer, Scrub& scrub) {
  ASSIGN_OR_RETURN(const backup::Archive archive, OpenArchive(flags, backup::Archive::Use::kList));
  ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive));
  if (timeline.index().chains.empty()) return backup::SegmentWriter::kIdlePeriod;
  std::vector<backup::ArchiveInfo> bases = timeline.BasesOf(timeline.index().chains.back());
  std::erase_if(bases, [&](const auto& base) { return base.timestamp <= scrub.damaged_ts; });
  writer.set_base_ts(bases.empty() ? 0 : bases.front().timestamp);
  if (!bases.empty()) {
    ASSIGN_OR_RETURN(const mvcc::Timestamp now_ts, calls.GetTimestamp());
    const absl::Duration now = absl::Milliseconds(now_ts.millis());
    const uint64_t base_ts = bases.back().timestamp;
    const absl::Duration left = absl::Milliseconds(pd::PhysicalMs(base_ts)) + period - now;
    if (now >= scrub.due && ScrubFrom(bases.back(), archive, timeline, calls.progress(), scrub)) {
      scrub.due = now + std::max(period / kScrubsPerFullBackup, kChainCheckPeriod);
    }
    if (base_ts <= scrub.damaged_ts) return absl::ZeroDuration();
    if (left > absl::ZeroDuration()) return std::min(left, kChainCheckPeriod);
  }
  flags.retention.period = period;
  // After a gap or damage, the new backup comes before its time. So it replaces no other.
  if (bases.empty() && flags.retention.count != 0) ++flags.retention.count;
  RETURN_IF_ERROR(RunBackupCreate(flags));
  scrub.knows_base = true;
  std::fflush(stdout);
  return absl::ZeroDuration();
}

// Runs until the command is stopped.
absl::Status KeepFullBackups(const BackupFlags& flags, absl::Duration period,
                             const backup::ClusterCalls& calls, backup::SegmentWriter& writer) {
  absl::Duration pause = absl::InfiniteDuration();
  absl::Duration retry_time = kFollowRetryTime;
  Scrub scrub;
  for (uint64_t chain = 0;;) {
    const backup::Stopwatch waiting(calls.access().clock);
    do {
      RETURN_IF_ERROR(calls.Pause());
    } while (chain == writer.chain() && waiting.time() < pause);
    chain = writer.chain();
    const absl::StatusOr<absl::Duration> next = BackUpIfDue(flags, period, calls, writer, scrub);
    retry_time = next.ok() ? kFollowRetryTime : std::min(2 * retry_time, kChainCheckPeriod);
    pause = next.value_or(retry_time);
    if (next.ok() || absl::IsCancelled(next.status())) continue;
    calls.progress().Say(fmt::format("WARNING: the full backup is repeated in {}: {}",
                                     absl::FormatDuration(pause),
                                     StdView(next.status().message())));
  }
}

// Ends at failures that need other settings or credentials, and outlasts all others.
absl::Status StoreChanges(backup::SegmentWriter& writer, backup::Progress& progress) {
  absl::StatusCode reported = absl::StatusCode::kOk;
  while (progress.Advance(0).ok()) {
    absl::Status status = writer.Step();
    if (absl::IsCancelled(status)) break;
    if (absl::IsAlreadyExists(status) || absl::IsPermissionDenied(status) ||
        absl::IsUnauthenticated(status) ||
        (!status.ok() && writer.chain() == 0 && !backup::IsPassing(status))) {
      return status;
    }
    if (std::exchange(reported, status.code()) != status.code()) {
      progress.Say(status.ok() ? "following again"
                               : fmt::format("WARNING: retrying: {}", StdView(status.message())));
    }
    if (!status.ok()) SystemClock().SleepFor(kFollowRetryTime);
  }
  return writer.Flush();
}

// Returns the followers that --forget means. `expected` are those with a place of this name.
absl::StatusOr<std::set<std::string>> FollowersToForget(const BackupFlags& flags,
                                                        const std::set<std::string>& expected) {
  if (!flags.follower.empty()) {
    const std::string id = flags.follower == "none" ? "" : flags.follower;
    if (expected.contains(id)) return std::set<std::string>{id};
    return WithHint(NotFoundError("the cluster expects no follower {} at {}",
                                  Escape(flags.follower), BackupsPath(flags)),
                    "`nokv status` names the followers and their places");
  }
  // The place may be gone, or on another machine.
  if (const auto store = OpenBackupStore(flags, backup::Archive::Use::kList); store.ok()) {
    absl::StatusOr<std::set<std::string>> noted = backup::FollowersOf(**store);
    if (noted.ok() && !noted->empty()) return noted;
  }
  if (expected.size() <= 1) return expected;
  return WithHint(FailedPreconditionError("{} followers have a place with the name {}",
                                          expected.size(), BackupsPath(flags)),
                  "choose one with --follower; `nokv status` names them");
}

absl::Status ForgetFollower(const BackupFlags& flags, const backup::ClusterCalls& calls) {
  const std::string place = BackupsPath(flags);
  const auto get_status = [&] {
    return calls.Call(&pd::PdClient::GetStatus, pd::v1::StatusRequest());
  };
  ASSIGN_OR_RETURN(const pd::v1::StatusResponse before, get_status());
  std::set<std::string> expected;
  for (const pd::v1::GcHold& hold : health::ContinuousBackupsOf(before)) {
    const std::string_view id = pd::FollowerOfHold(hold.name()).id;
    if (hold.name() == backup::FollowHoldName(place, id)) expected.emplace(id);
  }
  ASSIGN_OR_RETURN(const std::set<std::string> ids, FollowersToForget(flags, expected));
  for (const std::string& id : ids) {
    RETURN_IF_ERROR(backup::ReleaseFollowHold(calls, backup::FollowHoldName(place, id)));
  }
  ASSIGN_OR_RETURN(const pd::v1::StatusResponse after, get_status());
  for (const pd::v1::GcHold& hold : health::ContinuousBackupsOf(after)) {
    const pd::BackupFollower other = pd::FollowerOfHold(hold.name());
    calls.progress().Say(fmt::format("the continuous backup to {} is still expected{}{}",
                                     other.place, other.id.empty() ? "" : " from follower ",
                                     other.id));
  }
  PrintLine(flags.json ? JsonText({{"forgotten", place}})
                       : "the cluster no longer expects this continuous backup to " + place);
  return absl::OkStatus();
}

absl::Status FollowCluster(const BackupFlags& flags, absl::Duration period, absl::Duration hold,
                           const backup::ClusterCalls& calls) {
  ASSIGN_OR_RETURN(const uint64_t cluster_id, calls.GetClusterId());
  RETURN_IF_ERROR(backup::CheckIsAdministrator(calls, "a backup"));
  if (flags.forgets) return ForgetFollower(flags, calls);
  ::umask(::umask(S_IRWXO) | S_IRWXO);  // The segments have the hashes of passwords.
  const absl::Status suits = OpenArchive(flags, backup::Archive::Use::kList).status();
  if (!absl::IsNotFound(suits)) RETURN_IF_ERROR(suits);
  ASSIGN_OR_RETURN(const auto store, OpenBackupStore(flags, backup::Archive::Use::kAdd));
  const std::string place = BackupsPath(flags);
  backup::FollowerHold own_hold(calls, *store, place, hold);
  backup::ClusterFeed feed(calls, own_hold);
  backup::SegmentWriter writer(*store, feed, calls.access().clock, calls.progress());
  RETURN_IF_ERROR(writer.Open(cluster_id));
  RETURN_IF_ERROR(own_hold.Open());
  calls.progress().Say(fmt::format("storing the changes of cluster {:016x} in {}, as follower {}",
                                   cluster_id, place, own_hold.id()));

  const std::unique_ptr<Executor> thread = NewThreadPool(1);
  backup::BackgroundJob full_backups(*thread);
  full_backups.Submit([&] { return KeepFullBackups(flags, period, calls, writer); });
  absl::Status status = StoreChanges(writer, calls.progress());
  CancelProgress();
  return status;
}

}  // namespace

absl::Status RunBackupFollow(const BackupFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.backups, "--backups"));
  if (!flags.names_cluster()) {
    return WithHint(InvalidArgumentError("--pd-addr or --config is required"),
                    "name a cluster; for an embedded database, use `nokv backup create`");
  }
  ASSIGN_OR_RETURN(const absl::Duration period, TimeOf("--full-every", flags.full_every));
  ASSIGN_OR_RETURN(const absl::Duration hold, TimeOf("--hold", flags.hold));
  if (hold < absl::Seconds(1) || hold > absl::Hours(24)) {
    return InvalidArgumentError("--hold {} is out of range\nchoose 1s to 24h", flags.hold);
  }
  RETURN_IF_ERROR(BackupPdAddress(flags).status());
  const auto progress = ShowProgress({.json = flags.json, .shows_steps = false});
  return WithClusterAccess(flags, [&](const backup::ClusterAccess& access) {
    return FollowCluster(flags, period, hold, backup::ClusterCalls(access, *progress));
  });
}

}  // namespace nokv::cli
