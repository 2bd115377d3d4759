#include "tests/simulation/cluster/verdict.h"

#include "ops/health/answers.h"
#include "ops/health/faults.h"
#include "pd/service/monitoring_calls.h"

#include <vector>

namespace nokv::simulation {
namespace {

std::string ProblemLines(const std::vector<answers::Finding>& findings) {
  std::string lines;
  for (const answers::Finding& finding : findings) {
    if (finding.level > answers::Level::kWarning) lines += finding.text + "\n";
  }
  return lines;
}

}  // namespace

Verdict VerdictOf(Cluster& cluster) {
  const uint64_t leader = cluster.LeadingPd();
  if (leader == 0) return {.problems = ProblemLines(answers::JudgeWithoutLeader({}).findings)};
  pd::v1::StatusRequest request;
  request.set_lists_gateways(true);
  const pd::v1::StatusResponse status = *pd::MakeStatus(*cluster.pd(leader).driver(), request);
  Verdict verdict{.problems = ProblemLines(answers::Judge(status, {}, /*now_ms=*/0).findings)};
  for (const auto& fault : answers::FaultsOf(status).findings) verdict.faults += fault.text + "\n";
  return verdict;
}

}  // namespace nokv::simulation
