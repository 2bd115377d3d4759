// Reports this gateway to PD every 2 s, on a thread of its own, so that PD can list it.
//
// At most one report is in flight. So no report overtakes the one that says that the gateway
// leaves.
//
// Thread-safety: none.
#pragma once

#include "cmd/nokv-redis/gateway_health.h"
#include "cmd/nokv-redis/watch.h"
#include "engine/base/call_results.h"
#include "engine/base/periodic_call.h"
#include "gateway/command/host.h"
#include "pd/client/pd_client.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::redis {

class Heartbeat {
 public:
  // `address` is the one of the Redis port, and `readiness` has the problems of /readyz. The other
  // arguments must outlive this object.
  Heartbeat(pd::PdClient& pd, std::string address, const command::Host& host,
            const Watch& readiness, const GatewayHealth& health);

  // Leaves, and waits for PD's answer until 0.5 s after the first Leave(). Doesn't wait if the last
  // report has failed.
  ~Heartbeat();

  Heartbeat(const Heartbeat&) = delete;
  Heartbeat& operator=(const Heartbeat&) = delete;

  // Begins to tell PD that the gateway stops.
  void Leave();

 private:
  absl::Duration Report();
  void Send(bool is_leaving);
  bool AwaitAnswer(uint64_t end_ms);

  pd::PdClient& pd_;
  const std::string address_;
  const command::Host& host_;
  const Watch& readiness_;
  const GatewayHealth& health_;
  const uint64_t process_;
  const uint64_t started_ms_;
  const CallResults<bool> answers_;  // True for a report that PD has accepted.
  uint64_t leave_end_ms_ = 0;

  // These describe the last report, and belong to the thread until Leave().
  uint64_t sent_ms_;
  uint64_t sent_commands_ = 0;
  bool has_left_ = false;
  bool is_in_flight_ = false;
  bool has_failed_ = false;  // The last report that has ended.

  std::optional<PeriodicCall> ticker_;
};

}  // namespace nokv::redis
