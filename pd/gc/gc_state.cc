#include "pd/gc/gc_state.h"

#include "pd/follow_hold.h"
#include "pd/timestamp.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

// Each increase of the limit costs each awake region a log entry. So the limit rises in steps of
// lag_ms / kStepsPerLag.
constexpr uint64_t kStepsPerLag = 10;
constexpr uint64_t kStepMsMin = 1000;

constexpr uint64_t kStalledMarginMs = 60 * 1000;

uint64_t BehindMs(uint64_t timestamp, uint64_t pd_ms) {
  return pd_ms - std::min(pd_ms, PhysicalMs(timestamp));
}

bool IsFollowHold(const GcHold& hold) { return hold.name.starts_with(kFollowHoldPrefix); }

}  // namespace

absl::Status CheckGcHold(const GcHold& hold) {
  if (hold.name.empty() || hold.name.size() > kGcHoldNameBytesMax) {
    return InvalidArgumentError("the name of a GC hold has {} bytes; 1 to {} are allowed",
                                hold.name.size(), kGcHoldNameBytesMax);
  }
  const bool is_printable =
      std::all_of(hold.name.begin(), hold.name.end(), [](char c) { return c >= ' ' && c <= '~'; });
  if (!is_printable) {
    return InvalidArgumentError("the name of a GC hold has bytes that are not printable ASCII");
  }
  // A request that releases a hold has no time to live.
  if (hold.start_ts == 0) return absl::OkStatus();
  if (hold.ttl_ms < kGcHoldTtlMsMin || hold.ttl_ms > kGcHoldTtlMsMax) {
    return InvalidArgumentError("GC hold '{}': the time to live is {} ms; {} to {} ms are allowed",
                                hold.name, hold.ttl_ms, kGcHoldTtlMsMin, kGcHoldTtlMsMax);
  }
  return absl::OkStatus();
}

GcProgress GcProgressOf(const Cluster& cluster, uint64_t told_limit_ts) {
  if (const std::optional<RegionId> before = cluster.regions().FindHole(); before.has_value()) {
    return {.has_hole = true, .region = *before};
  }
  const RegionRanking& awake = cluster.index().by_gc_limit();
  if (awake.empty() || (cluster.index().asleep() > 0 && told_limit_ts < awake.begin()->first)) {
    return {.done_ts = told_limit_ts};
  }
  return {.done_ts = awake.begin()->first, .region = awake.begin()->second};
}

bool GcStatus::is_stalled() const { return delete_behind_ms > 2 * lag_ms + kStalledMarginMs; }

GcHold GcStatus::SlowestContinuousBackup() const {
  const auto slowest =
      std::min_element(continuous_backups.begin(), continuous_backups.end(),
                       [](const GcHold& a, const GcHold& b) { return a.start_ts < b.start_ts; });
  return slowest == continuous_backups.end() ? GcHold() : *slowest;
}

std::string GcStatus::Explain() const {
  if (limits.limit_ts == 0) return "old versions are kept until the cluster has version 2";
  std::string text = fmt::format("the GC limit is {} s behind", limit_behind_ms / 1000);
  if (held_by.has_value()) {
    text += fmt::format(", held back by '{}' at timestamp {}", held_by->name, held_by->start_ts);
  }
  if (limits.delete_ts == limits.limit_ts) return text;
  text += limits.delete_ts == 0
              ? "; nothing is deleted yet"
              : fmt::format("; old versions are deleted after {} s", delete_behind_ms / 1000);
  if (!waits_for.has_value()) return text;
  if (!waits_for->has_hole) {
    return text + fmt::format(", until region {} has resolved its locks below the limit",
                              waits_for->region);
  }
  if (waits_for->region == RegionId{}) {
    return text + ", until the region of the first keys has reported";
  }
  return text + fmt::format(", until the region after region {} has reported", waits_for->region);
}

void GcState::Load(const GcLimits& limits, const std::vector<GcHold>& holds,
                   uint64_t monotonic_ms) {
  limits_ = limits;
  first_limit_ts_ = limits.limit_ts;
  for (const GcHold& hold : holds) {
    holds_[hold.name] = {.hold = hold, .expires_ms = monotonic_ms + hold.ttl_ms};
  }
}

size_t GcState::CountHolds(std::string_view prefix) const {
  size_t count = 0;
  for (auto at = holds_.lower_bound(std::string(prefix));
       at != holds_.end() && at->first.starts_with(prefix); ++at) {
    ++count;
  }
  return count;
}

absl::Status GcState::CheckRoomFor(const std::string& name) const {
  const auto check = [&name](size_t count, size_t count_max, std::string_view whose) {
    if (count < count_max) return absl::OkStatus();
    return ResourceExhaustedError(
        "GC hold '{}': there are already {} holds{}; release one, or wait until one expires", name,
        count, whose);
  };
  const size_t of_users = CountHolds(kUserHoldPrefix);
  if (!name.starts_with(kUserHoldPrefix)) return check(holds_.size() - of_users, kGcHoldsMax, "");
  const size_t slash = std::min(name.find('/', kUserHoldPrefix.size()), name.size());
  RETURN_IF_ERROR(
      check(CountHolds(name.substr(0, slash + 1)), kHoldsOfOneUserMax, " of this user"));
  return check(of_users, kUserHoldsMax, " of users");
}

absl::StatusOr<bool> GcState::Hold(const GcHold& hold, uint64_t monotonic_ms) {
  RETURN_IF_ERROR(CheckGcHold(hold));
  if (hold.start_ts == 0) return holds_.erase(hold.name) > 0;
  if (hold.start_ts < limits_.limit_ts && !IsFollowHold(hold)) return false;
  const auto found = holds_.find(hold.name);
  if (found == holds_.end()) RETURN_IF_ERROR(CheckRoomFor(hold.name));
  const bool is_changed = found == holds_.end() || found->second.hold != hold;
  holds_[hold.name] = {.hold = hold, .expires_ms = monotonic_ms + hold.ttl_ms};
  return is_changed;
}

std::optional<GcHold> GcState::FindHold(const std::string& name) const {
  const auto found = holds_.find(name);
  if (found == holds_.end()) return std::nullopt;
  return found->second.hold;
}

void GcState::ExtendHolds(uint64_t missed_ms) {
  for (auto& [name, held] : holds_) held.expires_ms += missed_ms;
}

std::vector<std::string> GcState::Expire(uint64_t monotonic_ms) {
  std::vector<std::string> expired;
  for (const auto& [name, held] : holds_) {
    if (held.expires_ms <= monotonic_ms && !IsFollowHold(held.hold)) expired.push_back(name);
  }
  for (const std::string& name : expired) holds_.erase(name);
  return expired;
}

uint64_t GcState::WantedLimit(uint64_t pd_ms) const {
  const auto behind = [pd_ms](uint64_t lag_ms) {
    return MakeTimestamp(pd_ms - std::min(pd_ms, lag_ms), 0);
  };
  if (!is_lag_short_) return behind(options_.lag_ms);
  return std::clamp(oldest_commit_ts_, behind(options_.lag_ms), behind(options_.full_disk_lag_ms));
}

const GcHold* GcState::OldestHold(uint64_t pd_ms) const {
  const GcHold* oldest = nullptr;
  for (const auto& [name, held] : holds_) {
    // A full disk needs the space soon, but a short outage of a bucket must not cost any history.
    const uint64_t lag_ms_max =
        is_disk_full_ ? std::min(held.hold.ttl_ms, kFollowLagMsMax) : held.hold.ttl_ms;
    const bool would_yield =
        held.hold.start_ts < limits_.limit_ts || BehindMs(held.hold.start_ts, pd_ms) > lag_ms_max;
    if (would_yield && IsFollowHold(held.hold)) continue;
    if (oldest == nullptr || held.hold.start_ts < oldest->start_ts) oldest = &held.hold;
  }
  return oldest;
}

void GcState::RaiseLimit(uint64_t pd_ms) {
  uint64_t wanted = WantedLimit(pd_ms);
  if (const GcHold* oldest = OldestHold(pd_ms)) wanted = std::min(wanted, oldest->start_ts);
  const uint64_t step_ms = std::max(is_lag_short_ ? 0 : options_.lag_ms / kStepsPerLag, kStepMsMin);
  if (wanted < limits_.limit_ts + MakeTimestamp(step_ms, 0)) return;
  limits_.limit_ts = wanted;
  if (first_limit_ts_ == 0) first_limit_ts_ = wanted;
}

void GcState::Advance(uint64_t pd_ms, const GcProgress& progress) {
  RaiseLimit(pd_ms);
  limits_.delete_ts = std::clamp(progress.done_ts, limits_.delete_ts, limits_.limit_ts);
  waits_for_.reset();
  const bool has_cause = progress.has_hole || progress.region != RegionId{};
  if (limits_.delete_ts < limits_.limit_ts && has_cause) waits_for_ = progress;
}

GcStatus GcState::StatusAt(uint64_t pd_ms) const {
  GcStatus status{.limits = limits_,
                  .lag_ms = options_.lag_ms,
                  .holds = holds_.size(),
                  .waits_for = waits_for_,
                  .short_lag_ms = is_lag_short_ ? options_.full_disk_lag_ms : 0};
  const GcHold* const oldest = OldestHold(pd_ms);
  if (oldest != nullptr && oldest->start_ts < WantedLimit(pd_ms)) status.held_by = *oldest;
  for (const auto& [name, held] : holds_) {
    if (IsFollowHold(held.hold)) status.continuous_backups.push_back(held.hold);
  }
  if (limits_.limit_ts == 0) return status;
  status.limit_behind_ms = BehindMs(limits_.limit_ts, pd_ms);
  const uint64_t deleted_ts = limits_.delete_ts == 0 ? first_limit_ts_ : limits_.delete_ts;
  status.delete_behind_ms = BehindMs(deleted_ts, pd_ms);
  return status;
}

std::vector<GcHold> GcState::holds() const {
  std::vector<GcHold> holds;
  holds.reserve(holds_.size());
  for (const auto& [name, held] : holds_) holds.push_back(held.hold);
  return holds;
}

}  // namespace nokv::pd
