#include "cmd/nokv/doctor/examination.h"

#include "cmd/nokv/doctor/judge.h"
#include "cmd/nokv/doctor/observe.h"
#include "engine/base/clock.h"

#include <utility>

namespace nokv::doctor {
namespace {

constexpr uint64_t kQuietNanos = 1'000'000'000;

Tick TellWhenSlow(const Listener& listener, const std::string& what) {
  return [&listener, what, due_nanos = SystemClock().MonotonicNanos() + kQuietNanos]() mutable {
    if (SystemClock().MonotonicNanos() < due_nanos) return;
    due_nanos = UINT64_MAX;
    listener.on_waiting(what);
  };
}

Lines ExamineCluster(const Plan& plan, const Caller& caller, const Listener& listener) {
  const auto skipped = [](const char* why) { return Lines{{"PD and stores", kNotChecked, why}}; };
  if (plan.pd_addresses.empty() && plan.stores.empty()) {
    return skipped(plan.program == Program::kPd ? "add --join or --config"
                                                : "add --pd-addr or --config");
  }
  if (plan.tls && (caller.certificates == nullptr || plan.tls->ca_file.empty())) {
    return skipped("calls need usable certificates");
  }
  if (caller.threads_max == 0) return skipped("calls need higher limits");
  const std::optional<ClusterFacts> facts =
      ObserveCluster(plan, caller, TellWhenSlow(listener, "PD and the stores"));
  return facts ? JudgeCluster(plan, *facts) : skipped("this build has no cluster");
}

}  // namespace

Lines Examine(const Plan& plan, const Listener& listener) {
  Lines all;
  const auto add = [&](const Lines& lines) {
    for (const Line& line : lines) listener.on_line(all.emplace_back(line));
  };
  if (plan.directory.empty()) {
    add({{"directory", kNotChecked, "the gateway of a cluster stores no data"}});
  } else {
    const Tick tick = TellWhenSlow(listener, "the disk of " + plan.directory);
    add(JudgeDisk(plan, ObserveDisk(plan.directory, plan.timeout, tick)));
  }
  const LimitFacts limits = ObserveLimits();
  add(JudgeLimits(plan, limits));
  const ClockFacts clock = ObserveClock();
  add({JudgeClock(clock)});

  std::vector<PortFacts> ports;
  for (const Port& port : plan.ports) ports.push_back(ObservePort(port.address, plan.timeout));
  add(JudgePorts(plan, ports));

  Caller caller{.threads_max = CallsWithin(limits)};
  if (plan.tls) {
    add(JudgeTls(plan, ObserveTls(plan, caller.certificates), clock.now_ms));
    Plan for_redis = plan;
    for_redis.tls = daemon::RedisTlsSettings(*plan.tls);
    std::shared_ptr<tls::Certificates> unused;
    if (for_redis.tls) add(JudgeTls(for_redis, ObserveTls(for_redis, unused), clock.now_ms));
  } else {
    add({{"certificate", kNotChecked, "add --tls-cert and --tls-key"}});
  }
  add(ExamineCluster(plan, caller, listener));
  return all;
}

}  // namespace nokv::doctor
