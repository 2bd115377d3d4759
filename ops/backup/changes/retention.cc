#include "ops/backup/changes/retention.h"

#include <algorithm>

namespace nokv::backup {
namespace {

absl::Time MomentOf(const DatedBackup& backup) {
  return absl::FromUnixMillis(static_cast<int64_t>(backup.time_ms));
}

size_t OldestKeptByCount(std::span<const DatedBackup> backups, const Retention& retention) {
  size_t oldest = backups.size() - 1;
  absl::Time counted = absl::InfiniteFuture();
  for (uint64_t left = retention.count; left > 0 && oldest > 0; --oldest) {
    const DatedBackup& backup = backups[oldest];
    if (!backup.is_planned || absl::AbsDuration(counted - MomentOf(backup)) < retention.period) {
      continue;
    }
    if (--left == 0) break;
    counted = MomentOf(backup);
  }
  return oldest;
}

size_t OldestKeptByTime(std::span<const DatedBackup> backups, absl::Duration time) {
  if (time == absl::ZeroDuration()) return backups.size() - 1;
  const absl::Time start = MomentOf(backups.back()) - time;
  const auto first_within = std::find_if(backups.begin(), backups.end(),
                                         [&](const DatedBackup& b) { return MomentOf(b) > start; });
  return std::max<size_t>(static_cast<size_t>(first_within - backups.begin()), 1) - 1;
}

}  // namespace

std::vector<uint32_t> ExpiredBackups(std::span<const DatedBackup> backups,
                                     const Retention& retention) {
  if (retention.keeps_all() || backups.empty()) return {};
  std::vector<uint32_t> ids(
      std::min(OldestKeptByCount(backups, retention), OldestKeptByTime(backups, retention.time)));
  for (size_t i = 0; i < ids.size(); ++i) ids[i] = backups[i].id;
  return ids;
}

}  // namespace nokv::backup
