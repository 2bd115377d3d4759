#include "cmd/nokv-redis/heartbeat.h"

#include "engine/base/random.h"
#include "ops/text/text.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <unistd.h>
#include <utility>
#include <vector>

namespace nokv::redis {
namespace {

constexpr uint64_t kReportPeriodMs = 2000;
constexpr uint64_t kLeaveWaitMs = 500;
constexpr uint64_t kLateAnswerPauseMs = 10;

// PD refuses longer texts.
constexpr size_t kHostBytesMax = 128;
constexpr size_t kProblemBytesMax = 256;

// A string of protobuf must be UTF-8, but the name of a machine may have any bytes. Readers show
// the result with health::GatewayHost().
std::string MachineName() {
  std::array<char, kHostBytesMax + 1> name = {};
  if (gethostname(name.data(), kHostBytesMax) != 0) return "";
  return cli::Escape(name.data()).substr(0, kHostBytesMax);
}

std::string SummaryOf(const std::vector<daemon::Problem>& problems) {
  if (problems.empty()) return "";
  std::string text = problems.front().text;
  if (problems.size() > 1) {
    text += ", and " + cli::Counted(problems.size() - 1, "more problem", "more problems");
  }
  return text.substr(0, kProblemBytesMax);
}

}  // namespace

Heartbeat::Heartbeat(pd::PdClient& pd, std::string address, const command::Host& host,
                     const Watch& readiness, const GatewayHealth& health)
    : pd_(pd),
      address_(std::move(address)),
      host_(host),
      readiness_(readiness),
      health_(health),
      process_(EntropySeed() | 1),
      started_ms_(host.now_ms()),
      sent_ms_(started_ms_),
      ticker_(std::in_place, [this](const auto&) { return Report(); }) {}

Heartbeat::~Heartbeat() {
  Leave();
  if (!has_left_ && AwaitAnswer(leave_end_ms_)) Send(/*is_leaving=*/true);
  AwaitAnswer(leave_end_ms_);
}

void Heartbeat::Leave() {
  if (!ticker_) return;
  ticker_.reset();
  leave_end_ms_ = host_.now_ms() + kLeaveWaitMs;
  if (AwaitAnswer(/*end_ms=*/0)) Send(/*is_leaving=*/true);
}

absl::Duration Heartbeat::Report() {
  AwaitAnswer(/*end_ms=*/0);
  if (is_in_flight_) return absl::Milliseconds(kLateAnswerPauseMs);
  Send(/*is_leaving=*/false);
  return absl::Milliseconds(kReportPeriodMs);
}

void Heartbeat::Send(bool is_leaving) {
  const uint64_t now_ms = host_.now_ms();
  const uint64_t commands = host_.statistics.commands.value();
  // A rate for a shorter time than the period would exaggerate.
  const uint64_t period_ms = std::max(now_ms - std::exchange(sent_ms_, now_ms), kReportPeriodMs);
  const uint64_t new_commands = commands - std::exchange(sent_commands_, commands);

  pd::v1::GatewayHeartbeatRequest request;
  request.set_is_leaving(is_leaving);
  pd::v1::GatewayReport& report = *request.mutable_report();
  report.set_process(process_);
  report.set_address(address_);
  report.set_host(MachineName());
  report.set_version(NOKV_VERSION);
  report.set_uptime_ms(now_ms - started_ms_);
  report.set_clients(host_.statistics.clients());
  report.set_commands_per_second(1e3 * static_cast<double>(new_commands) /
                                 static_cast<double>(period_ms));
  report.set_problem(SummaryOf(readiness_.problems()));
  *report.mutable_health() = health_.Report();
  has_left_ = is_leaving;
  is_in_flight_ = true;
  // Other checks report a PD that is down or refuses. An older PD may be upgraded at any time, so
  // the reports go on after Unimplemented.
  pd_.GatewayHeartbeat(std::move(request), [results = answers_](const auto& answer) {
    if (!answer.ok()) spdlog::debug("cannot report to PD: {}", StdView(answer.status().message()));
    results.Put(answer.ok());
  });
}

// Returns true if PD has accepted the last report by `end_ms`. Doesn't wait after a failure.
bool Heartbeat::AwaitAnswer(uint64_t end_ms) {
  const absl::Duration left = absl::Milliseconds(end_ms) - absl::Milliseconds(host_.now_ms());
  const bool may_wait = is_in_flight_ && !has_failed_;
  for (const bool is_accepted : answers_.Take(may_wait ? left : absl::ZeroDuration())) {
    is_in_flight_ = false;
    has_failed_ = !is_accepted;
  }
  return !is_in_flight_ && !has_failed_;
}

}  // namespace nokv::redis
