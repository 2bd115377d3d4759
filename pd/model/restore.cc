#include "pd/model/restore.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::pd {
namespace {

absl::Status CheckRestoreField(std::string_view name, std::string_view value, size_t bytes_max) {
  if (value.size() <= bytes_max) return absl::OkStatus();
  return InvalidArgumentError("the {} of a restore has {} bytes; at most {} are allowed", name,
                              value.size(), bytes_max);
}

}  // namespace

absl::Status CheckRestore(const Restore& restore) {
  if (restore.id == 0) return InvalidArgumentError("the ID of a restore must not be 0");
  RETURN_IF_ERROR(CheckRestoreField("source", restore.source, kRestoreSourceBytesMax));
  RETURN_IF_ERROR(
      CheckRestoreField("description", restore.description, kRestoreDescriptionBytesMax));
  return CheckRestoreField("progress", restore.progress, kRestoreProgressBytesMax);
}

RestoreState::RestoreState(std::optional<Restore> saved) : running_(std::move(saved)) {}

absl::StatusOr<bool> RestoreState::Apply(const RestoreChange& change, uint64_t wall_ms) {
  using Kind = RestoreChange::Kind;
  if (change.kind == Kind::kNone) return false;
  RETURN_IF_ERROR(CheckRestore(change.restore));
  const std::optional<Restore> before = running_;
  if (change.kind == Kind::kUpdate) {
    RETURN_IF_ERROR(CheckRuns(change.restore.id));
    running_->progress = change.restore.progress;
    running_->stage_ts = std::max(running_->stage_ts, change.stage_ts);
  } else if (change.kind == Kind::kEnd) {
    if (!running_.has_value()) return false;
    RETURN_IF_ERROR(CheckRuns(change.restore.id));
    opened_ts_ = std::max(running_->stage_ts + 1, change.stage_ts);
    running_.reset();
  } else {
    RETURN_IF_ERROR(Begin(change, wall_ms));
  }
  return running_ != before;
}

absl::Status RestoreState::Begin(const RestoreChange& change, uint64_t wall_ms) {
  Restore next = change.restore;
  if (next.source.empty()) return InvalidArgumentError("a restore needs a source");
  next.began_ms = running_.has_value() ? running_->began_ms : wall_ms;
  // A run that takes over stays in the stage, because the record may be of a restore that has
  // ended. The stores that know the end then don't confirm, and the run deletes nothing.
  next.stage_ts = running_.has_value() ? running_->stage_ts : change.stage_ts;
  if (running_.has_value() && change.kind == RestoreChange::Kind::kBegin) {
    if (running_->source != next.source) {
      return FailedPreconditionError(
          "the cluster has an unfinished restore of other data: {}; run that one again, or drop "
          "its data with --start-over",
          running_->description);
    }
    next.progress = running_->progress;
  }
  running_ = std::move(next);
  return absl::OkStatus();
}

absl::Status RestoreState::CheckRuns(uint64_t id) const {
  if (!running_.has_value()) {
    return FailedPreconditionError("the cluster is open, so this restore has ended");
  }
  if (running_->id == id) return absl::OkStatus();
  return FailedPreconditionError("another restore has taken over the cluster: {}",
                                 running_->description);
}

bool RestoreState::Adopt(const RestoreReport& report, uint64_t stage_ms) {
  if (stage().ts == RestoreStage::kUnordered || report.stage_ts <= stage().ts) return false;
  if (report.id == 0) {
    opened_ts_ = report.stage_ts;
    running_.reset();
    return true;
  }
  // No run has this source, so none trusts the data that is there.
  running_ = Restore{.id = report.id,
                     .source = kLostRestoreSource,
                     .description = "data whose record PD has lost",
                     .began_ms = stage_ms,
                     .stage_ts = report.stage_ts};
  return true;
}

bool RestoreState::DoStoresKeepStages(const Cluster& cluster, uint64_t now_ms) const {
  return std::none_of(heard_.begin(), heard_.end(), [&](const auto& heard) {
    const Store* const store = cluster.FindStore(heard.first);
    return heard.second.report.stage_ts == RestoreStage::kUnordered && store != nullptr &&
           IsAlive(*store, cluster.liveness(), now_ms);
  });
}

void RestoreState::NoteReport(StoreId store, const RestoreReport& report, uint64_t told_id) {
  heard_[store] = {.report = report, .told_id = told_id};
}

absl::Status RestoreState::CheckStores(const Cluster& cluster, uint64_t now_ms) const {
  for (const auto& [id, heard] : heard_) {
    const Store* const store = cluster.FindStore(id);
    if (heard.report.is_supported || store == nullptr) continue;
    if (!IsAlive(*store, cluster.liveness(), now_ms)) continue;
    return FailedPreconditionError(
        "the program of store {} is too old for restores; upgrade all stores first", id);
  }
  return absl::OkStatus();
}

// After a short restore, a store may still report the state before it, and be closed already.
bool RestoreState::HasConfirmed(StoreId store) const {
  const auto heard = heard_.find(store);
  if (heard == heard_.end()) return false;
  const RestoreReport& report = heard->second.report;
  const bool is_behind =
      report.stage_ts != RestoreStage::kUnordered && report.stage_ts < stage().ts;
  return report.id == id() && heard->second.told_id == id() && !is_behind;
}

bool RestoreState::HasConfirmed(const Region& region) const {
  size_t voters = 0;
  size_t confirmed = 0;
  for (const Peer& peer : region.peers) {
    if (peer.role == PeerRole::kLearner) continue;
    ++voters;
    if (HasConfirmed(peer.store)) ++confirmed;
  }
  return 2 * confirmed > voters;
}

std::vector<StoreId> RestoreState::Unconfirmed(const Cluster& cluster, uint64_t now_ms) const {
  const auto is_confirmed = [&](RegionId region) {
    return HasConfirmed(cluster.regions().Find(region)->region);
  };
  std::vector<StoreId> unconfirmed;
  for (const auto& [id, store] : cluster.stores()) {
    const bool is_member = store.record.intent != StoreIntent::kTombstone && !IsJoining(store);
    if (!is_member || HasConfirmed(id)) continue;
    const std::set<RegionId>& regions = cluster.LoadOf(id).regions;
    const bool is_silent = now_ms - store.last_report_ms >= kConfirmationAwaitedMs;
    if (is_silent && std::all_of(regions.begin(), regions.end(), is_confirmed)) continue;
    unconfirmed.push_back(id);
  }
  return unconfirmed;
}

}  // namespace nokv::pd
