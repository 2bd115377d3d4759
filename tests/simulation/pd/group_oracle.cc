#include "tests/simulation/pd/group_oracle.h"

#include "pd/timestamp.h"

#include <algorithm>

namespace nokv::simulation {

void GroupOracle::RequireAtLeast(const char* what, uint64_t found, uint64_t promised) {
  if (found >= promised) return;
  Violate(fmt::format("{} went back: {} after {} was acknowledged", what, found, promised));
}

void GroupOracle::SawCluster(uint64_t cluster_id) {
  if (cluster_id_ == 0) cluster_id_ = cluster_id;
  if (cluster_id == 0 || cluster_id == cluster_id_) return;
  Violate(fmt::format("there are two clusters: {:016x} and {:016x}", cluster_id_, cluster_id));
}

void GroupOracle::SawTimestamps(const Promises& before, const pd::v1::TsoResponse& given,
                                uint64_t now_ms) {
  const uint64_t first = given.first_timestamp();
  if (!timestamps_.Add(first, given.count())) {
    return Violate(fmt::format("the timestamp {} was given twice", first));
  }
  RequireAtLeast("the timestamp", first, before.timestamp);
  promises_.timestamp = timestamps_.highest();
  if (now_ms < limits_lead_from_ms_ || pd::PhysicalMs(first) <= now_ms) return;
  lead_ms_ = std::max(lead_ms_, pd::PhysicalMs(first) - now_ms);
  if (lead_ms_ > kAheadMsMax) Violate(fmt::format("a timestamp is {} ms ahead", lead_ms_));
}

void GroupOracle::SawIds(const pd::v1::AllocIdResponse& given) {
  if (ids_.Add(given.first_id(), given.count())) return;
  Violate(fmt::format("one of {} IDs from {} on was given twice", given.count(), given.first_id()));
}

void GroupOracle::SawHeartbeat(const Promises& before,
                               const pd::v1::StoreHeartbeatResponse& response) {
  SawCluster(response.cluster_id());
  if (response.has_refusal()) return Violate("PD refuses: " + response.refusal().message());
  RequireAtLeast("the GC limit", response.gc_limit_ts(), before.gc_limit_ts);
  RequireAtLeast("the cluster version", response.cluster_version(), before.cluster_version);
  SawCopyRate(before, response.copy_bytes_per_second());
  promises_.gc_limit_ts = std::max(promises_.gc_limit_ts, response.gc_limit_ts());
  promises_.cluster_version = std::max(promises_.cluster_version, response.cluster_version());
}

void GroupOracle::SawCopyRate(const Promises& before, uint64_t rate) {
  RequireAtLeast("the copy rate", rate, before.copy_rate);
}

void GroupOracle::SawUsers(const Promises& before, uint64_t version,
                           const std::set<std::string>& names) {
  RequireAtLeast("the version of the users", version, before.users_version);
  if (users_.try_emplace(version, names).first->second != names) {
    Violate(fmt::format("version {} has had different users", version));
  }
  promises_.users_version = std::max(promises_.users_version, version);
}

void GroupOracle::WroteCopyRate(uint64_t rate) {
  promises_.copy_rate = std::max(promises_.copy_rate, rate);
}

void GroupOracle::SawHolds(const Promises& before, const pd::v1::DiagnoseResponse& response) {
  std::set<std::string> found;
  for (const pd::v1::GcHold& hold : response.gc_holds()) found.insert(hold.name());
  for (const auto& [name, place] : holds_) {
    if (place <= before.holds && !found.contains(name)) Violate("PD has lost the GC hold " + name);
  }
}

void GroupOracle::SawError(const absl::Status& status) {
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) return;
  Violate("a client got " + status.ToString());
}

void GroupOracle::SawRecords(const pd::SavedState& saved) {
  SawCluster(saved.cluster_id);
  RequireAtLeast("the time mark", pd::MakeTimestamp(saved.time_mark_ms, 0), promises_.timestamp);
  RequireAtLeast("the ID mark", saved.id_mark, ids_.highest());
  RequireAtLeast("the saved copy rate", saved.scheduling.copy_bytes_per_second,
                 promises_.copy_rate);
  RequireAtLeast("the saved GC limit", saved.gc_limits.limit_ts, promises_.gc_limit_ts);
  RequireAtLeast("the saved cluster version", saved.cluster_version, promises_.cluster_version);
  std::map<std::string, uint64_t> holds = holds_;
  for (const pd::GcHold& hold : saved.gc_holds) holds.erase(hold.name);
  if (!holds.empty()) Violate("the records lack the GC hold " + holds.begin()->first);
  std::set<std::string> names;
  for (const pd::SavedUser& one : saved.user_records.all) names.insert(one.user.name);
  SawUsers(promises_, saved.user_records.settings.version, names);
  std::set<std::string> boundaries = boundaries_;
  for (const std::string& key : saved.boundaries) boundaries.erase(key);
  if (!boundaries.empty()) Violate("the records lack the border " + *boundaries.begin());
}

}  // namespace nokv::simulation
