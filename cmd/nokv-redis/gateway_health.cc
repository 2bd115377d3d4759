#include "cmd/nokv-redis/gateway_health.h"

#include "ops/dashboard/gateway/findings.h"
#include "pd/health_report.h"

#include <string>

namespace nokv::redis {
namespace {

std::vector<daemon::Problem> ProblemsOfRegions(const cluster::ClusterState& state) {
  std::vector<daemon::Problem> problems;
  if (state.lacks_regions) {
    problems.push_back({.text = "regions are missing, because no store has reported them yet"});
  }
  if (state.is_closed) {
    problems.push_back(
        {.text = fmt::format("{} until a restore or an import is complete", kClosedClusterText)});
  }
  for (const uint64_t region : state.lost_regions) {
    problems.push_back({.text = fmt::format("region {} can't be reached", region)});
  }
  return problems;
}

HealthFaults WithNetworkFaults(HealthFaults faults, const cluster::ClusterState& state) {
  for (HealthFault& fault : faults) {
    if (fault.cause == HealthCause::kNotAccepting) fault.detail += ", or --maxclients is reached";
  }
  if (!state.has_pd) faults.push_back({HealthCause::kNoPd});
  if (state.unreachable.have_leaders) {
    faults.push_back({HealthCause::kNoPeers, "a store that leads regions doesn't answer it"});
  }
  return faults;
}

std::string GatewayFaultText(const HealthFault& fault, uint64_t expected_cluster_id) {
  if (fault.cause != HealthCause::kNoPd) return "the gateway " + DescribeFault(fault);
  if (expected_cluster_id == 0) return std::string(kNoPdText);
  return fmt::format("{}, or doesn't match --expect-cluster-id {:016x}", kNoPdText,
                     expected_cluster_id);
}

}  // namespace

std::vector<daemon::Problem> GatewayHealth::Note(const cluster::ClusterState& state,
                                                 std::string_view users_problem) {
  std::vector<daemon::Problem> problems = ProblemsOfRegions(state);
  if (!users_problem.empty()) problems.push_back({.text = std::string(users_problem)});
  const HealthFaults found = WithNetworkFaults(process_.faults(), state);
  MutexLock lock(mutex_);
  state_ = state;
  has_served_ |= problems.empty() && state.has_pd;
  serves_partly_ = has_served_ && problems.empty() && !found.empty() &&
                   !HasFault(found, HealthCause::kNotAccepting) &&
                   !HasFault(found, HealthCause::kCertificateExpired);
  for (const HealthFault& fault : found) {
    problems.push_back({.text = GatewayFaultText(fault, expected_cluster_id_)});
  }
  return problems;
}

HealthFaults GatewayHealth::faults() const {
  MutexLock lock(mutex_);
  return WithNetworkFaults(process_.faults(), state_);
}

meta::v1::ProcessHealth GatewayHealth::Report() const {
  meta::v1::ProcessHealth report = pd::HealthReportOf(faults());
  MutexLock lock(mutex_);
  for (const uint64_t store : state_.unreachable.ids) report.add_unreachable_ids(store);
  return report;
}

bool GatewayHealth::serves_partly() const {
  MutexLock lock(mutex_);
  return serves_partly_;
}

}  // namespace nokv::redis
