// The names and sentences with which logs, metrics and the status describe faults.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/health.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace nokv {

struct HealthCauseText {
  HealthCause cause = {};
  std::string_view name;      // For labels and JSON.
  std::string_view sentence;  // Follows the name of the process, as in "store 2 has a full disk".
  std::string_view advice;    // The operator's next step.
};

inline constexpr std::array<HealthCauseText, 8> kHealthCauses = {{
    {HealthCause::kDiskFull, "disk_full", "has a full disk", "free space there, or grow the disk"},
    {HealthCause::kDiskSlow, "disk_slow", "has a disk that hangs or is slow",
     "read the system's log there; replace the disk if it does not recover"},
    {HealthCause::kDiskFailed, "disk_failed", "has a disk that has failed or is read-only",
     "repair or replace the disk, and start the process again"},
    {HealthCause::kNoPd, "no_pd", "can't reach PD", "check the network between it and PD"},
    {HealthCause::kNoPeers, "no_peers", "can't reach its peers",
     "check the network and the firewalls between them, in both directions"},
    {HealthCause::kNotAccepting, "not_accepting", "accepts no connections",
     "look for a client that leaks connections, or raise the limit of open files"},
    {HealthCause::kCertificateExpired, "certificate_expired", "has an expired certificate",
     "replace the file, which needs no restart"},
    {HealthCause::kCpuStarved, "cpu_starved", "is starved of CPU",
     "raise its CPU limit, or move other work off its machine"},
}};

// A newer program may report a cause that this one doesn't know.
constexpr HealthCauseText HealthTextOf(HealthCause cause) {
  for (const HealthCauseText& text : kHealthCauses) {
    if (text.cause == cause) return text;
  }
  return {cause, "unknown", "is unhealthy", "read its log"};
}

// Returns the sentence and the detail: "accepts no connections: it has no file descriptors left".
inline std::string DescribeFault(const HealthFault& fault) {
  const std::string sentence(HealthTextOf(fault.cause).sentence);
  return fault.detail.empty() ? sentence : sentence + ": " + fault.detail;
}

inline bool HasFault(const HealthFaults& faults, HealthCause cause) {
  return std::any_of(faults.begin(), faults.end(),
                     [cause](const HealthFault& fault) { return fault.cause == cause; });
}

}  // namespace nokv
