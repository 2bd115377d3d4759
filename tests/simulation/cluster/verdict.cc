#include "tests/simulation/cluster/verdict.h"

#include "ops/health/faults.h"
#include "ops/health/summary.h"
#include "pd/service/monitoring_calls.h"

#include <vector>

namespace nokv::simulation {
namespace {

std::string ProblemLines(const std::vector<health::Finding>& findings) {
  std::string lines;
  for (const health::Finding& finding : findings) {
    if (finding.level > health::Level::kWarning) lines += finding.text + "\n";
  }
  return lines;
}

}  // namespace

Verdict VerdictOf(Cluster& cluster) {
  const uint64_t leader = cluster.LeadingPd();
  if (leader == 0) return {.problems = ProblemLines(health::JudgeWithoutLeader({}).findings)};
  pd::v1::StatusRequest request;
  request.set_lists_gateways(true);
  const pd::v1::StatusResponse status = *pd::MakeStatus(*cluster.pd(leader).driver(), request);
  Verdict verdict{.problems = ProblemLines(health::Judge(status, {}, /*now_ms=*/0).findings)};
  for (const auto& fault : health::FaultsOf(status).findings) verdict.faults += fault.text + "\n";
  return verdict;
}

}  // namespace nokv::simulation
