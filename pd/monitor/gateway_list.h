// The Redis gateways that have reported to this leader of PD. Nothing of it is saved.
//
// Thread-safety: safe. The list has its own lock, so a report never waits for the regions.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "pd/model/store.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kGatewaysMax = 1'000;
inline constexpr uint64_t kGatewaySilentMs = 6'000;  // Gateways report every 2 s.
inline constexpr uint64_t kGatewayForgottenMs = 5 * 60'000;

// See GatewayReport in proto/pd.proto.
struct GatewayReport {
  uint64_t process = 0;
  std::string address = {};
  std::string host = {};
  std::string version = {};
  uint64_t uptime_ms = 0;
  uint64_t clients = 0;
  double commands_per_second = 0;
  std::string problem = {};
  ReportedHealth health = {};
};

struct GatewayStatus {
  GatewayReport report = {};
  bool is_silent = false;
  uint64_t silent_ms = 0;
};

class GatewayList {
 public:
  // `clock` must outlive the list.
  explicit GatewayList(Clock& clock) : clock_(clock) {}

  // Replaces the last report with the same address and host, and cuts a long `problem`. Returns
  // InvalidArgument for a malformed report. In a full list, a new gateway takes the place of the
  // one that has been silent for the longest time. Returns ResourceExhausted if none is silent.
  absl::Status Note(GatewayReport report);

  // Does nothing if another process has the address and host by now.
  void Forget(const GatewayReport& report);

  // The result is ordered by address.
  std::vector<GatewayStatus> List();

 private:
  struct Entry {
    GatewayReport report = {};
    uint64_t heard_ms = 0;
  };

  uint64_t NowMs() const { return clock_.MonotonicNanos() / 1'000'000; }

  Clock& clock_;
  Mutex mutex_;
  // The key has the address and the host, because gateways on many hosts may name "0.0.0.0:6379".
  std::map<std::pair<std::string, std::string>, Entry> gateways_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
