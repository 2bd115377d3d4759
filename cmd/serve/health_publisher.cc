#include "cmd/serve/health_publisher.h"

#include "cmd/serve/readiness.h"
#include "engine/base/call_results.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/poller.h"

#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <optional>
#include <utility>
#include <vector>

namespace nokv::serve {
namespace {

void WarnOfProblem(const std::string& line) { spdlog::warn("{}", line); }

}  // namespace

HealthPublisher::HealthPublisher(const StoreSecurity& store_security, std::string pd_address,
                                 Clock& clock)
    : store_security_(store_security),
      pd_address_(std::move(pd_address)),
      clock_(clock),
      process_(clock, store_security.guard()->certificates),
      problems_(clock, WarnOfProblem),
      notices_(clock, WarnOfProblem) {}

void HealthPublisher::Take(const store::Report& report) {
  auto overview = std::make_shared<const Overview>(OverviewOf(report));
  MutexLock lock(mutex_);
  overview_ = std::move(overview);
}

std::shared_ptr<const Overview> HealthPublisher::LatestOverview() {
  const std::optional<HealthFault> fault = failure_reporter_.fault();
  MutexLock lock(mutex_);
  if (!fault.has_value()) return overview_;
  auto overview = std::make_shared<Overview>(*overview_);
  overview->health = {.faults = {*fault}, .reasons_to_avoid = {*fault}};
  overview->unready = {{.text = store::FaultText(*fault)}};
  return overview;
}

void HealthPublisher::WatchProblems() {
  const std::shared_ptr<const Overview> overview = LatestOverview();
  std::vector<daemon::Problem> problems = ProblemsOf(*overview, pd_address_);
  std::vector<daemon::Problem> notices = NoticesOf(*overview, pd_address_);
  store_security_.AddProblems(problems, notices);
  problems_.Observe(problems);
  notices_.Observe(notices);
}

// Uses a client of its own, because the blocked loop may hold the thread of `pd`.
void HealthPublisher::ReportLoopFailure(const pd::GrpcPdClient& pd) {
  std::optional<pd::v1::StoreHeartbeatRequest> heartbeat = failure_reporter_.Look();
  if (!heartbeat.has_value()) return;
  const CallResults<absl::StatusOr<pd::v1::StoreHeartbeatResponse>> answer;
  const std::unique_ptr<Executor> executor = NewThreadPool(1);
  pd::GrpcPdClient client({.address = pd_address_,
                           .cluster_id = heartbeat->cluster_id(),
                           .timeout = absl::Seconds(1),
                           .remembered_members = {pd.address()},
                           .credentials = store_security_.credentials()},
                          *executor, clock_, net::Poller::OfCalls());
  client.StoreHeartbeat(*std::move(heartbeat), answer.callback());
  answer.Await().IgnoreError();
}

absl::Status HealthPublisher::CheckReady() {
  WatchProblems();
  const auto alarms = store_security_.ForEverybody(LatestOverview()->why_not_ready);
  std::string text = fmt::format("{}\n", fmt::join(alarms, "\n"));
  text += problems_.ToText();
  const size_t begin = text.find_first_not_of('\n');
  if (begin == std::string::npos) return absl::OkStatus();
  return UnavailableError("{}", text.substr(begin, text.find_last_not_of('\n') + 1 - begin));
}

std::string HealthPublisher::Details() {
  return fmt::format("{}cluster version {}\n", notices_.ToText(),
                     LatestOverview()->cluster_version);
}

}  // namespace nokv::serve
