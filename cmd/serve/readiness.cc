#include "cmd/serve/readiness.h"

#include "engine/base/health_text.h"

namespace nokv::serve {
namespace {

constexpr uint64_t kPdSilentMsMax = 5'000;

absl::Duration Millis(uint64_t ms) { return absl::Milliseconds(static_cast<int64_t>(ms)); }

}  // namespace

std::vector<daemon::Problem> ProblemsOf(const Overview& overview, const std::string& pd_address) {
  if (!overview.is_admitted) {
    return {{.text = fmt::format("PD at {} has not admitted this store yet", pd_address)}};
  }
  std::vector<daemon::Problem> problems;
  problems.reserve(overview.unready.size());
  for (const store::UnreadyReason& reason : overview.unready) {
    problems.push_back({.text = reason.text, .age = Millis(reason.age_ms)});
  }
  return problems;
}

std::vector<daemon::Problem> NoticesOf(const Overview& overview, const std::string& pd_address) {
  std::vector<daemon::Problem> notices;
  const store::HealthReport& health = overview.health;
  if (overview.pd_silent_ms > kPdSilentMsMax &&
      !HasFault(health.reasons_to_avoid, HealthCause::kNoPd)) {
    notices.push_back(
        {.text = fmt::format(
             "PD at {} does not answer or has no majority, so nothing can be written", pd_address),
         .age = Millis(overview.pd_silent_ms)});
  }
  for (const HealthFault& fault : health.faults) {
    const bool has_line = fault.cause == HealthCause::kNoPd ||
                          fault.cause == HealthCause::kDiskFull ||
                          HasFault(health.reasons_to_avoid, fault.cause);
    if (!has_line) notices.push_back({.text = store::FaultText(fault)});
  }
  if (health.steps_aside) {
    notices.push_back({.text = "this store hands its leaderships to stores that are healthier or "
                               "easier to reach; see `nokv status`"});
  }
  return notices;
}

}  // namespace nokv::serve
