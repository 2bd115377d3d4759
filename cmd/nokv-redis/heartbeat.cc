#include "cmd/nokv-redis/heartbeat.h"

#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "ops/text/text.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <unistd.h>
#include <utility>
#include <vector>

namespace nokv::redis {
namespace {

constexpr uint64_t kReportPeriodMs = 2000;
constexpr uint64_t kLeaveWaitMs = 500;

// PD refuses longer texts.
constexpr size_t kHostBytesMax = 128;
constexpr size_t kProblemBytesMax = 256;

// A string of protobuf must be UTF-8, but the name of a machine may have any bytes. Readers show
// the result with answers::GatewayHost().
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

struct Heartbeat::Shared {
  Mutex mutex;
  CondVar changed;
  bool is_in_flight ABSL_GUARDED_BY(mutex) = false;
  bool has_failed ABSL_GUARDED_BY(mutex) = false;    // The last report that has ended.
  uint64_t leave_end_ms ABSL_GUARDED_BY(mutex) = 0;  // 0 until Leave().
};

Heartbeat::Heartbeat(pd::PdClient& pd, std::string address, const command::Host& host,
                     const Watch& readiness, const GatewayHealth& health)
    : pd_(pd),
      address_(std::move(address)),
      host_(host),
      readiness_(readiness),
      health_(health),
      process_(EntropySeed() | 1),
      started_ms_(host.now_ms()),
      shared_(std::make_shared<Shared>()),
      sent_ms_(started_ms_),
      thread_([this] { Run(); }) {}

Heartbeat::~Heartbeat() {
  Leave();
  thread_.join();
}

void Heartbeat::Leave() {
  MutexLock lock(shared_->mutex);
  if (shared_->leave_end_ms == 0) shared_->leave_end_ms = host_.now_ms() + kLeaveWaitMs;
  shared_->changed.SignalAll();
}

void Heartbeat::Run() {
  do {
    Send(/*is_leaving=*/false);
  } while (AwaitNextReport());
  if (!AwaitAnswer()) return;
  Send(/*is_leaving=*/true);
  AwaitAnswer();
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
  {
    MutexLock lock(shared_->mutex);
    shared_->is_in_flight = true;
  }
  // Other checks report a PD that is down or refuses. An older PD may be upgraded at any time, so
  // the reports go on after Unimplemented.
  pd_.GatewayHeartbeat(std::move(request), [shared = shared_](const auto& answer) {
    if (!answer.ok()) spdlog::debug("cannot report to PD: {}", StdView(answer.status().message()));
    MutexLock lock(shared->mutex);
    shared->is_in_flight = false;
    shared->has_failed = !answer.ok();
    shared->changed.SignalAll();
  });
}

// Returns false if the gateway leaves instead.
bool Heartbeat::AwaitNextReport() {
  const uint64_t due_ms = sent_ms_ + kReportPeriodMs;
  MutexLock lock(shared_->mutex);
  while (shared_->leave_end_ms == 0) {
    const uint64_t now_ms = host_.now_ms();
    if (now_ms < due_ms) {
      shared_->changed.WaitFor(shared_->mutex, std::chrono::milliseconds(due_ms - now_ms));
    } else if (shared_->is_in_flight) {
      shared_->changed.Wait(shared_->mutex);
    } else {
      return true;
    }
  }
  return false;
}

// Returns true if PD has accepted the last report within the time for leaving.
bool Heartbeat::AwaitAnswer() {
  MutexLock lock(shared_->mutex);
  while (shared_->is_in_flight && !shared_->has_failed) {
    const uint64_t now_ms = host_.now_ms();
    if (now_ms >= shared_->leave_end_ms) return false;
    shared_->changed.WaitFor(shared_->mutex,
                             std::chrono::milliseconds(shared_->leave_end_ms - now_ms));
  }
  return !shared_->has_failed;
}

}  // namespace nokv::redis
